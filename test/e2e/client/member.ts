// One member, and a client of it, for all tests of a file or a `describe`.

import { afterAll, beforeAll } from "vitest";
import { Client } from "#client";
import { newMember, type ProcessMember, type TargetName } from "../../support/index.js";

interface Started {
  readonly member: ProcessMember;
  readonly client: Client;
}

/** @param onStart gets the member and its client before the first test. Both are gone after the last one */
export function startMember(target: TargetName, onStart: (started: Started) => void): void {
  let member: ProcessMember | undefined;
  let client: Client | undefined;

  beforeAll(async () => {
    member = newMember(target);
    await member.start();
    client = new Client({ endpoints: [member.endpoint] });
    onStart({ member, client });
  });

  afterAll(async () => {
    client?.close();
    await member?.destroy();
  });
}
