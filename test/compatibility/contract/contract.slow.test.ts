// The contract: every scenario of cases/*.txt against every target. See scenario.ts for the files and
// session.ts for the commands. TARGETS chooses the targets, CASES the files; REWRITE=1 records the Go etcd's
// responses.
//
// CONTRACT_ENDPOINTS=127.0.0.1:2379,127.0.0.1:22379 asks servers that are running already, each for itself,
// in place of the targets. They lose their data. CONTRACT_SIDE=3.5 or 3.7 says that they are the reference's.

import { newMember, referenceRelease, selectedTargets, type TargetName } from "../../support/index.js";
import type { Side } from "./scenario.js";
import { runContract, running, type Subject } from "./subject.js";

function ownMember(target: TargetName): Subject {
  const side = target === "process" ? "ours" : referenceRelease();
  return {
    name: target,
    side,
    isOwn: true,
    async start(scenario) {
      const member = newMember(target, side === "3.5" ? scenario.flags35 : scenario.flags);
      await member.start();
      return member;
    },
  };
}

const endpoints = process.env.CONTRACT_ENDPOINTS?.split(",");
const side = (process.env.CONTRACT_SIDE ?? "ours") as Side;
const subjects =
  endpoints === undefined
    ? selectedTargets().map(ownMember)
    : endpoints.map((endpoint) => running(endpoint, side, () => endpoint));

for (const subject of subjects) runContract(subject);
