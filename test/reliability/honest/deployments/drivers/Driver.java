// The driver for jetcd. ../driver.mjs describes the protocol.

import static java.lang.System.getenv;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.Observers;
import java.io.File;
import java.util.Scanner;
import java.util.concurrent.Executors;

record Driver(String call) {
  static volatile Client client;

  public static void main(String[] args) {
    var threads = Executors.newCachedThreadPool();
    for (var lines = new Scanner(System.in, UTF_8); lines.hasNextLine(); ) {
      var words = lines.nextLine().split(" ");
      threads.execute(() -> new Driver(words[0]).run(words));
    }
    System.exit(0);
  }

  void run(String[] words) {
    try {
      switch (words[1]) {
        case "connect" -> connect();
        case "put" -> put(bytes(words[2]), Integer.parseInt(words[3]));
        case "list" -> list(bytes(words[2]));
        case "watch" -> watch(bytes(words[2]), Long.parseLong(words[3]));
        case "lease" -> lease(bytes(words[2]), Long.parseLong(words[3]));
        default -> throw new IllegalArgumentException(words[1]);
      }
    } catch (Exception error) {
      reply("error " + error);
      error.printStackTrace();
    }
  }

  void connect() throws Exception {
    var builder = Client.builder().endpoints(getenv("DRIVER_URLS").split(","));
    if (getenv("DRIVER_USER") != null) {
      builder.user(bytes(getenv("DRIVER_USER"))).password(bytes(getenv("DRIVER_PASSWORD")));
    }
    if (getenv("DRIVER_CA") != null) {
      // jetcd verifies one name for all endpoints.
      builder.authority("etcd.test").sslContext(tls -> {
        tls.trustManager(new File(getenv("DRIVER_CA")));
        if (getenv("DRIVER_CERT") != null) {
          tls.keyManager(new File(getenv("DRIVER_CERT")), new File(getenv("DRIVER_KEY")));
        }
      });
    }
    client = builder.build();
    reply("ok");
  }

  void put(ByteSequence key, int size) throws Exception {
    reply("ok " + client.getKVClient().put(key, bytes("x".repeat(size))).get().getHeader().getRevision());
  }

  void list(ByteSequence prefix) throws Exception {
    var response = client.getKVClient().get(prefix, GetOption.builder().isPrefix(true).build()).get();
    reply("ok " + response.getKvs().stream().mapToInt(kv -> kv.getValue().size()).sum());
  }

  void watch(ByteSequence prefix, long revision) {
    var options = WatchOption.builder().isPrefix(true).withRevision(revision).withCreateNotify(true).build();
    // jetcd also reports the errors from which it recovers, so only the completion ends a watch.
    client.getWatchClient().watch(prefix, options, Watch.listener(response -> {
      if (response.isCreatedNotify()) {
        reply("ok");
      }
      for (var event : response.getEvents()) {
        reply("item " + event.getKeyValue().getModRevision() + " " + event.getKeyValue().getValue().size());
      }
    }, System.err::println, () -> reply("error the watch was closed")));
  }

  void lease(ByteSequence key, long ttl) throws Exception {
    var id = client.getLeaseClient().grant(ttl).get().getID();
    client.getKVClient().put(key, ByteSequence.EMPTY, PutOption.builder().withLeaseId(id).build()).get();
    reply("ok");
    client.getLeaseClient().keepAlive(id, Observers.<LeaseKeepAliveResponse>builder()
        .onNext(response -> reply("item " + response.getTTL()))
        .onError(System.err::println)
        .onCompleted(() -> reply("error the renewals have stopped"))
        .build());
  }

  void reply(String text) {
    System.out.println(call + " " + text.replaceAll("\\s+", " "));
  }

  static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }
}
