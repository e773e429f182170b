// Runs the scenarios of the contract against one subject: a server that is started for each scenario, or one
// that is running.

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { TestClient } from "../../support/index.js";
import {
  type Case,
  expectedOutput,
  loadScenarios,
  recordOutput,
  type Scenario,
  type Side,
  saveScenario,
} from "./scenario.js";
import { factsOf, type MemberFacts, Session } from "./session.js";

interface Server {
  readonly endpoint: string;
  destroy(): Promise<void>;
}

export interface Subject {
  readonly name: string;
  readonly side: Side;
  /** Whether each scenario gets a new server: some need flags of their own, or a store without a history. */
  readonly isOwn: boolean;
  start(scenario: Scenario): Promise<Server>;
}

const rewrite = process.env.REWRITE === "1";

/** A server that other code starts and stops. @param endpoint is asked when the first scenario begins */
export function running(name: string, side: Side, endpoint: () => string): Subject {
  return { name, side, isOwn: false, start: async () => ({ endpoint: endpoint(), destroy: async () => {} }) };
}

export function runContract(subject: Subject): void {
  describe(`contract, ${subject.name}`, () => {
    for (const scenario of loadScenarios()) {
      const isPossible = subject.isOwn || (scenario.flags.length === 0 && !scenario.absolute);
      // Scenarios with a server each run side by side: most of their time is waiting.
      const options = { concurrent: subject.isOwn };
      describe.runIf(isPossible)(scenario.name, options, () => runScenario(scenario, subject));
    }
  });
}

function runScenario(scenario: Scenario, subject: Subject): void {
  const { side } = subject;
  let server: Server;
  let client: TestClient;
  let facts: MemberFacts;
  beforeAll(async () => {
    server = await subject.start(scenario);
    client = new TestClient(server.endpoint);
    await client.ready();
    facts = await factsOf(client, server.endpoint);
  });
  afterAll(async () => {
    client?.close();
    await server?.destroy();
    if (rewrite && side !== "ours") saveScenario(scenario);
  });
  for (const testCase of scenario.cases) {
    const isPossible = !testCase.skippedOn.includes(side) && (subject.isOwn || !testCase.isAlone);
    test.runIf(isPossible)(testCase.name, { concurrent: false }, async () => {
      const options = { endpoint: server.endpoint, facts, absolute: scenario.absolute };
      const session = await Session.begin(client, options);
      check(testCase, side, await session.run(testCase.commands));
    });
  }
}

function check(of: Case, side: Side, output: readonly string[]): void {
  if (rewrite && side !== "ours") {
    recordOutput(of, side, output);
    return;
  }
  const expected = expectedOutput(of, side);
  expect(expected, "the case has no expectation yet").toBeDefined();
  expect(output.join("\n")).toBe(expected!.join("\n"));
}
