// Sends random writes of every kind, from the differential test's generator, to the running members of a
// cluster. A call that gets no response, as during an election, is neither counted nor retried.

import { type DescMessage, fromBinary, type MessageShape } from "@bufbuild/protobuf";
import { StatusCode } from "#proto";
import {
  CompactionRequestSchema,
  type ResponseHeaderSchema,
} from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import {
  findMethod,
  methodPath,
  type ProcessMember,
  TestClient,
  type TestCluster,
} from "../../support/index.js";
import { type Operation, Operations } from "../differential/operations.js";

const WRITERS = 16;
const UNANSWERED: readonly number[] = [StatusCode.Unavailable, StatusCode.DeadlineExceeded];

export class WriteLoad {
  /** Calls that a member answered, by method. */
  readonly answered = new Map<string, number>();
  readonly #cluster: TestCluster;
  readonly #operations: Operations;
  readonly #clients = new Map<ProcessMember, TestClient>();
  #turn = 0;

  constructor(cluster: TestCluster, seed: number) {
    this.#cluster = cluster;
    this.#operations = new Operations(seed);
  }

  /** Writes until `count` more calls have been answered. */
  async write(count: number): Promise<void> {
    let left = count;
    const writer = async (): Promise<void> => {
      while (left > 0) {
        const operation = this.#nextWrite();
        if (!(await this.#perform(operation))) continue;
        left--;
        this.answered.set(operation.method, (this.answered.get(operation.method) ?? 0) + 1);
      }
    };
    await Promise.all(Array.from({ length: WRITERS }, writer));
  }

  #nextWrite(): Operation {
    for (;;) {
      const operation = this.#operations.next();
      if (operation.write) return operation;
    }
  }

  /** @returns whether there was an answer, be it a refusal */
  async #perform({ method: name, bytes }: Operation): Promise<boolean> {
    const method = findMethod(name);
    const outcome = await this.#nextClient().unaryBytes(methodPath(method), bytes);
    if (!("response" in outcome)) return !UNANSWERED.includes(outcome.code);
    const { header } = fromBinary(method.output as DescMessage, outcome.response) as unknown as {
      header?: MessageShape<typeof ResponseHeaderSchema>;
    };
    const operations = this.#operations;
    operations.revision = Math.max(operations.revision, Number(header?.revision ?? 0));
    if (name === "KV.Compact") {
      const { revision } = fromBinary(CompactionRequestSchema, bytes);
      operations.compacted = Math.max(operations.compacted, Number(revision));
    }
    return true;
  }

  #nextClient(): TestClient {
    const { members } = this.#cluster;
    const member = members[this.#turn++ % members.length];
    let client = this.#clients.get(member);
    if (client === undefined) {
      client = new TestClient(member.endpoint);
      this.#clients.set(member, client);
    }
    return client;
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }
}
