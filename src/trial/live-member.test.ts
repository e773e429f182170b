import { expect, onTestFinished, test } from "vitest";
import { Client } from "#client";
import { freePort } from "../../test/support/index.js";
import { liveMember } from "./live-member.js";
import { MemberError } from "./ports.js";

test("a hash ends when the member is down, without waiting for its own long timeout", async () => {
  const client = new Client({ endpoints: [`127.0.0.1:${await freePort()}`] });
  onTestFinished(() => client.close());
  const member = liveMember(client, { clusterId: 1n, localId: 1n }, { timeoutMs: 10 });
  await expect(member.hash()).rejects.toThrow(MemberError);
});
