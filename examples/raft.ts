// The Raft library without etcd: three members in one process replicate a log. A real driver would write to
// disk where this one uses `storage`, and would send the messages over a network. The order of the steps in
// `work` matters; the documentation of `Ready` explains why.
//
//   node examples/raft.ts

import { type Entry, EntryType, type RaftMessage } from "etcd-ts/proto";
import { confChangeOf, MemoryLogStorage, RawNode, StepResult } from "etcd-ts/raft";

const below = (bound: number): number => Math.floor(Math.random() * bound);
const random = { below, uint32: () => below(2 ** 32), float: Math.random };
const peers = [1n, 2n, 3n].map((id) => ({ id, context: new Uint8Array() }));
const members = new Map(peers.map(({ id }) => [id, createMember(id)]));

type Member = ReturnType<typeof createMember>;

function createMember(id: bigint) {
  const storage = new MemoryLogStorage();
  const node = new RawNode({ id, storage, random });
  node.bootstrap(peers);
  return { node, storage, log: [] as string[] };
}

function send(messages: readonly RaftMessage[]): void {
  for (const message of messages) members.get(message.to)?.node.step(message);
}

function apply({ node, log }: Member, entry: Entry): void {
  const change = entry.type === EntryType.Normal ? undefined : confChangeOf(entry);
  if (change !== undefined) node.applyConfChange(change);
  else if (entry.data.length > 0) log.push(new TextDecoder().decode(entry.data));
}

function work(member: Member): void {
  const { node, storage } = member;
  const ready = node.ready();
  send(ready.messages);
  if (ready.snapshot !== undefined) storage.applySnapshot(ready.snapshot);
  storage.append(ready.entries);
  if (ready.hardState !== undefined) storage.setHardState(ready.hardState);
  send(ready.messagesAfterPersist);
  for (const entry of ready.committedEntries) apply(member, entry);
  node.advance();
}

let isProposed = false;
while ([...members.values()].some(({ log }) => log.length === 0)) {
  for (const member of members.values()) {
    member.node.tick(); // A real driver ticks every 100 ms.
    while (member.node.hasReady()) work(member);
    if (member.node.isLeader && !isProposed) {
      const text = new TextEncoder().encode("hello, world");
      isProposed = member.node.propose([text]) === StepResult.Ok;
    }
  }
}
for (const [id, { log }] of members) console.log(id, log);
