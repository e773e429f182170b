"""The driver for Python's etcd3 on grpcio. ../driver.mjs describes the protocol."""

import os
import sys
import threading
import time
from collections.abc import Callable
from urllib.parse import urlparse

import etcd3
import grpc

Reply = Callable[[str], None]
FAILURES = (grpc.RpcError, etcd3.exceptions.Etcd3Exception)
client: etcd3.Etcd3Client


def connect(reply: Reply) -> None:
    global client
    # The library takes only one endpoint.
    url = urlparse(os.environ["DRIVER_URLS"].split(",")[0])
    client = etcd3.client(
        url.hostname,
        url.port,
        ca_cert=os.getenv("DRIVER_CA"),
        cert_cert=os.getenv("DRIVER_CERT"),
        cert_key=os.getenv("DRIVER_KEY"),
        user=os.getenv("DRIVER_USER"),
        password=os.getenv("DRIVER_PASSWORD"),
    )
    reply("ok")


def put(reply: Reply, key: str, size: str) -> None:
    reply(f"ok {client.put(key, b'x' * int(size)).header.revision}")


def list_prefix(reply: Reply, prefix: str) -> None:
    reply(f"ok {sum(len(value) for value, _ in client.get_prefix(prefix))}")


def watch(reply: Reply, prefix: str, revision: str) -> None:
    events, _ = client.watch_prefix(prefix, start_revision=int(revision))
    reply("ok")
    for event in events:
        reply(f"item {event.mod_revision} {len(event.value)}")
    reply("error the watch was closed")


def lease(reply: Reply, key: str, ttl: str) -> None:
    granted = client.lease(int(ttl))
    client.put(key, b"", lease=granted)
    reply("ok")
    # The library leaves the renewals to the application.
    while True:
        try:
            for response in granted.refresh():
                reply(f"item {response.TTL}")
        except FAILURES as error:
            print(f"a renewal failed: {error!r}", file=sys.stderr)
        time.sleep(int(ttl) / 6)


VERBS = {"connect": connect, "put": put, "list": list_prefix, "watch": watch, "lease": lease}


def run(call: str, verb: str, *arguments: str) -> None:
    def reply(text: str) -> None:
        os.write(sys.stdout.fileno(), f"{call} {' '.join(text.split())}\n".encode())

    try:
        VERBS[verb](reply, *arguments)
    except Exception as error:
        reply(f"error {error.__context__ or error!r}")


for line in sys.stdin:
    threading.Thread(target=run, args=line.split(), daemon=True).start()
