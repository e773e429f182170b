import { expect, test } from "vitest";
import { utf8, WireWriter } from "#base";
import { defaultConfig } from "#config";
import type { RevisionHash } from "#mvcc";
import type { PeerHost } from "#peer";
import { Entry, EntryType, Operation, wrapRequest } from "#proto";
import { MemoryLogStorage } from "#raft";
import type { Replica } from "#replica";
import type { State } from "#state";
import { createPeerHost } from "./peer-host.js";

const [PUBLISHING, SILENT] = [0xa1n, 0xa2n];

function v2Publication(): Uint8Array {
  const w = new WireWriter();
  w.bytesField(0x12, utf8("PUT"));
  w.bytesField(0x1a, utf8(`/0/members/${PUBLISHING.toString(16)}/attributes`));
  w.bytesField(0x22, utf8('{"name":"m1","clientURLs":["http://a:2379"]}'));
  return w.finish();
}

function publication(): Uint8Array {
  const { field } = Operation.ClusterMemberAttrSet;
  const body = Operation.ClusterMemberAttrSet.encode({ memberID: PUBLISHING });
  return wrapRequest(1, 2, new Uint8Array(), field, body, 0, body.length);
}

/** A member that has applied the first of two entries. */
function hostOf(storage: MemoryLogStorage, isLearner: boolean, store = {}): PeerHost {
  const last = { index: 2, term: 2 };
  const node = {
    term: 2,
    last,
    committed: { index: 1, term: 2 },
    status: () => ({ isLearner, members: [], configuration: { voters: new Set() } }),
  };
  const replica = {
    health: { isStuck: false },
    appliedIndex: 1,
    node,
    driver: { storage },
  } as unknown as Replica;
  const state = { members: { member: () => undefined, list: () => [] }, store } as unknown as State;
  const unused = undefined as never;
  const history = { peerStatusFor: () => ({}) } as never;
  return createPeerHost(
    state,
    replica,
    {
      archive: {},
      diskCheck: unused,
      fullDisk: {} as never,
      hashKv: async () => ({ ok: true, value: { hash: 1, revision: 9, compactRevision: 0 } }),
      history,
      remainingTtls: {} as never,
      removal: {} as never,
      votingRight: unused,
    },
    { cluster: unused, lease: unused },
    { clock: unused, config: defaultConfig(), failure: unused },
  );
}

test.each([
  ["3.5", v2Publication()],
  ["today", publication()],
])("a member is known to have had a log although its publication is not applied yet: %s", (_, data) => {
  const storage = new MemoryLogStorage();
  storage.append([new Entry(2, 1), new Entry(2, 2, EntryType.Normal, data)]);
  const host = hostOf(storage, false);
  expect(host.peerStatusOf(PUBLISHING).isPublished).toBe(true);
  expect(host.peerStatusOf(SILENT).isPublished).toBe(false);
});

test("a learner does not report entries that it does not know to be committed", () => {
  const storage = new MemoryLogStorage();
  storage.append([new Entry(2, 1), new Entry(2, 2)]);
  expect(hostOf(storage, false).peerStatusOf(SILENT).last).toBe(2);
  expect(hostOf(storage, true).peerStatusOf(SILENT).last).toBe(1);
});

test("revision 0 is the current one, unless a compaction at revision 0 has left a hash, as in etcd", async () => {
  const hashes: RevisionHash[] = [];
  const host = hostOf(new MemoryLogStorage(), false, { currentRevision: 9, compactionHashes: () => hashes });
  expect(await host.hashKv(0)).toMatchObject({ value: { hash: 1, compactRevision: 0 } });
  hashes.push({ hash: 2, revision: 0, compactRevision: -1 });
  expect(await host.hashKv(0)).toMatchObject({ value: { revision: 9, hash: 2, compactRevision: -1 } });
});
