// `etcd-ts/raft` on its own: a cluster of one whose storage threads answer through `step`, as the first release's did, and the
// functions about configurations and messages.

export function* raftCalls({ raft, proto }, release) {
  const { ConfChange, ConfChangeV2, ConfChangeSingle, ConfState, Entry, RaftMessage } = proto;
  const three = raft.Configuration.fromConfState(new ConfState([1n, 2n, 3n]));
  const addition = new ConfChange(1n, proto.ConfChangeType.AddNode, 4n);
  const joint = new ConfChangeV2(0, [new ConfChangeSingle(1, 1n), new ConfChangeSingle(0, 5n)]);
  const change = (one) => {
    const result = raft.changeConfiguration(three, raft.toV2(one));
    return result.ok ? result.configuration.describe() : result.problem;
  };
  const entry = raft.confChangeEntry(addition);
  yield [
    "raft configurations",
    [
      three.describe(),
      change(addition),
      change(joint),
      entry,
      raft.confChangeOf(entry),
      raft.leavesJoint(raft.toV2(addition)),
      new raft.JointQuorum(raft.Majority.of([1n, 2n])).voteResult(
        new Map([
          [1n, true],
          [2n, true],
        ]),
      ),
    ],
  ];
  const types = Object.values(proto.MessageType);
  yield [
    "raft messages",
    [
      types.map(raft.dependsOnDisk),
      types.map(raft.isLocalMessage),
      types.map(raft.isResponse),
      raft.isStorageThread(raft.APPEND_THREAD),
      raft.describeEntry(new Entry(1, 2)),
      raft.describeEntries([new Entry(1, 2)]),
      raft.describeMessage(new RaftMessage()),
    ],
  ];
  yield ["raft records", [new raft.ReadState(1, new Uint8Array()), new raft.Ready(), new raft.SoftState()]];
  yield ["raft with advance", run(raft, proto, false, "step")];
  yield ["raft with storage threads", run(raft, proto, true, release === "4bf73d9" ? "step" : "stepOwn")];
  if (release === "4bf73d9") {
    const node = newNode(raft, false).node;
    yield ["raft describeStatus", raft.describeStatus(node.basicStatus())];
  }
}

function newNode(raft, asyncStorageWrites) {
  const storage = new raft.MemoryLogStorage();
  const random = { uint32: () => 1, below: (n) => Math.floor(n / 2), float: () => 0.5 };
  const node = new raft.RawNode({ id: 1n, storage, random, asyncStorageWrites });
  return { node, storage };
}

/** Elects itself, proposes, and returns what it applied. @param deliver the method that takes responses of storage threads */
function run(raft, proto, asyncStorageWrites, deliver) {
  const { node, storage } = newNode(raft, asyncStorageWrites);
  const applied = [];
  const persist = (entries, state) => {
    storage.append(entries);
    if (state !== undefined) storage.setHardState(state);
  };
  const apply = (entries) => {
    for (const entry of entries) {
      if (entry.type === proto.EntryType.Normal) applied.push(Buffer.from(entry.data).toString());
      else node.applyConfChange(raft.confChangeOf(entry));
    }
  };
  const work = () => {
    while (node.hasReady()) {
      const ready = node.ready();
      if (!asyncStorageWrites) {
        persist(ready.entries, ready.hardState);
        apply(ready.committedEntries);
        node.advance();
        continue;
      }
      for (const message of ready.messages) {
        if (message.to === raft.APPEND_THREAD) persist(message.entries, ready.hardState);
        if (message.to === raft.APPLY_THREAD) apply(message.entries);
        for (const response of message.responses) node[deliver](response);
      }
    }
  };
  node.bootstrap([{ id: 1n, context: new Uint8Array() }]);
  work();
  node.campaign();
  work();
  const result = node.propose([Buffer.from("a"), Buffer.from("b")]);
  work();
  return { applied, result, commit: node.commitIndex, isLeader: node.isLeader };
}
