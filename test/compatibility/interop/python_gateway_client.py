"""Exercises the Python package etcd3gw, which speaks JSON, against HOST PORT. Prints one line for each step."""
import sys

import etcd3gw
from etcd3gw.exceptions import WatchTimedOut

client = etcd3gw.Etcd3Client(host=sys.argv[1], port=int(sys.argv[2]), api_path="/v3/", timeout=10)


def step(name, value):
    print(f"{name}: {value!r}", flush=True)


step("put", client.put("a", "1"))
step("get", client.get("a"))
step("get nothing", client.get("nothing"))
step("create again", client.create("a", "2"))
step("replace", client.replace("a", "1", "3"))
step("replace again", client.replace("a", "1", "4"))
for i in range(3):
    client.put(f"p/{i}", str(i))
step("prefix", client.get_prefix("p/", sort_order="descend", sort_target="key"))
step("delete", client.delete("p/0"))
step("delete again", client.delete("p/0"))
step("delete prefix", client.delete_prefix("p/"))

lease = client.lease(60)
client.put("leased", "1", lease=lease)
step("lease keys", lease.keys())
step("lease left", 55 < lease.ttl() <= 60)
step("lease refreshed", lease.refresh())
step("lease revoked", lease.revoke())
step("leased after revoke", client.get("leased"))

events, cancel = client.watch("a", start_revision=2)
event = next(events)
cancel()
step("watch", (event["kv"]["key"], event["kv"]["value"]))
try:
    client.watch_once("nothing", timeout=1)
except WatchTimedOut:
    step("watch of nothing", "timed out")

with client.lock("l", ttl=60) as lock:
    step("locked", lock.is_acquired())
    step("locked by another", client.lock("l", ttl=60).acquire())
step("unlocked", lock.is_acquired())
step("status", sorted(client.status())[0])
step("members", [member["name"] for member in client.members()])
