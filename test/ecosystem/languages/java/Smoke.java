// The Java client jetcd against the endpoint given: each step prints what came back.

import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.watch.WatchResponse;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.TimeUnit;

class Smoke {
  static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }

  public static void main(String[] args) throws Exception {
    try (var client = Client.builder().endpoints("http://" + args[0]).build()) {
      var kv = client.getKVClient();
      var key = bytes("smoke/a");
      kv.put(key, bytes("1")).get();
      var got = kv.get(key).get();
      System.out.println("get: " + got.getKvs().get(0).getKey() + "=" + got.getKvs().get(0).getValue());

      var isOne = new Cmp(key, Cmp.Op.EQUAL, CmpTarget.value(bytes("1")));
      var put = Op.put(key, bytes("2"), PutOption.DEFAULT);
      System.out.println("txn: " + kv.txn().If(isOne).Then(put).commit().get().isSucceeded());

      var responses = new ArrayBlockingQueue<WatchResponse>(10);
      var options = WatchOption.builder().isPrefix(true).withRevision(got.getHeader().getRevision() + 1).build();
      try (var watcher = client.getWatchClient().watch(bytes("smoke/"), options, responses::add)) {
        for (var event : responses.poll(20, TimeUnit.SECONDS).getEvents()) {
          var changed = event.getKeyValue();
          System.out.println("watch: " + event.getEventType() + " " + changed.getKey() + "=" + changed.getValue());
        }
      }

      var leases = client.getLeaseClient();
      var lease = leases.grant(60).get().getID();
      var leased = bytes("smoke/leased");
      kv.put(leased, bytes("x"), PutOption.builder().withLeaseId(lease).build()).get();
      System.out.println("keepalive: " + leases.keepAliveOnce(lease).get().getTTL());
      leases.revoke(lease).get();
      System.out.println("after revoke: " + kv.get(leased, GetOption.DEFAULT).get().getCount());
    }
  }
}
