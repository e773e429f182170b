// Runs the plans for all small clusters on a model of the membership and of auto-join, to check the order of the
// steps. simulation.test.ts runs the decisions of each step.

import { expect, test } from "vitest";
import { afterStart, contactsOf, type Earlier, type Place, planSteps, type Step } from "./steps.js";

/** Every description of these machines, which has at least one voter and at most one standby. */
function descriptions(hosts: readonly string[]): Place[][] {
  let all: Place[][] = [[]];
  for (const host of hosts)
    all = all.flatMap((some) => [
      some,
      ...[false, true].map((isStandby) => [...some, { name: host, host, isStandby }]),
    ]);
  return all.filter((one) => votersIn(one).length > 0 && one.length - votersIn(one).length <= 1);
}

function votersIn(places: readonly Place[]): string[] {
  return places.flatMap(({ host, isStandby }) => (isStandby ? [] : host));
}

class Cluster {
  readonly voters: Set<string>;
  readonly learners: Set<string>;
  /** The lists of the voters that run with auto-join. */
  private readonly lists = new Map<string, string>();
  /** How many voters the cluster had at each restart of one. */
  readonly sizesAtRestarts: number[] = [];
  /** The voters that auto-join would have removed during a slow restart. */
  readonly endangered: string[] = [];

  constructor(
    applied: readonly Place[],
    private readonly down = new Set<string>(),
  ) {
    this.voters = new Set(votersIn(applied));
    this.learners = new Set(applied.flatMap(({ host, isStandby }) => (isStandby ? host : [])));
    for (const host of this.voters) this.lists.set(host, votersIn(applied).join(""));
  }

  /** Takes the steps for `count` machines in all, and returns false if that was the end of the plan. */
  run(earlier: Earlier, wanted: readonly Place[], count = Number.POSITIVE_INFINITY): boolean {
    const turns = planSteps(earlier, wanted)
      .filter(({ name: action }) =>
        ["repair", "drop", "join", "update", "remove", "standby"].includes(action),
      )
      .flatMap(({ name: action, places }) => places.map(({ host }) => ({ action, host })));
    for (const { action, host } of turns.slice(0, count)) {
      this.take(action, host, votersIn(wanted).join(""));
      if (!this.hasQuorum()) throw new Error(`${action} ${host} loses the quorum`);
    }
    return count < turns.length;
  }

  hasQuorum(): boolean {
    return 2 * [...this.voters].filter((host) => !this.down.has(host)).length > this.voters.size;
  }

  isAt(wanted: readonly Place[]): boolean {
    const hasRole = ({ host, isStandby }: Place): boolean =>
      isStandby
        ? this.learners.has(host)
        : this.voters.has(host) && this.lists.get(host) === votersIn(wanted).join("");
    return this.voters.size + this.learners.size === wanted.length && wanted.every(hasRole);
  }

  private take(action: Step["name"], host: string, list: string): void {
    const isVoter = this.voters.has(host);
    if (action === "repair" && this.down.delete(host) && isVoter) this.lists.set(host, list);
    if (action === "drop" && (this.down.has(host) || !isVoter)) this.remove(host);
    if (action === "remove" || (action === "standby" && isVoter)) {
      if (isVoter) this.awaitOthers(host);
      this.remove(host);
    }
    if (action === "standby" || (action === "join" && !isVoter)) this.learners.add(host);
    if (this.learners.size > 2) throw new Error(`${host} exceeds --max-learners`);
    if (action === "join" && this.learners.delete(host)) {
      this.awaitOthers(host);
      this.voters.add(host);
    }
    if (action === "update" && isVoter && this.lists.get(host) !== list) this.restart(host, list);
  }

  private restart(host: string, list: string): void {
    this.awaitOthers(host);
    this.sizesAtRestarts.push(this.voters.size);
    const lists = [...this.lists].filter(([other]) => other !== host).map(([, one]) => one);
    const isAgreed = (one: string): boolean =>
      2 * lists.filter((other) => other === one).length > this.voters.size &&
      [...one].every((listed) => this.lists.get(listed) === one);
    if (lists.some((one) => !one.includes(host) && isAgreed(one))) this.endangered.push(host);
    this.lists.set(host, list);
  }

  private remove(host: string): void {
    for (const set of [this.voters, this.learners, this.lists]) set.delete(host);
  }

  private awaitOthers(host: string): void {
    const missing = [...this.voters].find((other) => other !== host && this.down.has(other));
    if (missing !== undefined) throw new Error(`${host} waits for ${missing}, which is down`);
  }
}

const describe = (...all: (readonly Place[])[]): string =>
  all.map((one) => one.map(({ host, isStandby }) => (isStandby ? `(${host})` : host)).join("")).join(" to ");

test("every change among five machines keeps the quorum, also with one of them down", () => {
  const all = descriptions([..."abcde"]);
  const faults: string[] = [];
  for (const applied of all)
    for (const wanted of all)
      for (const down of [[], ...applied.map(({ host }) => [host])]) {
        const cluster = new Cluster(applied, new Set(down));
        if (!cluster.hasQuorum()) continue;
        cluster.run({ applied, begun: [] }, wanted);
        const label = `${describe(applied, wanted)} without [${down}]`;
        if (!cluster.isAt(wanted)) faults.push(`${label} is incomplete`);
        if (cluster.endangered.length > 0)
          faults.push(`${label} lets auto-join remove ${cluster.endangered}`);
        const fewest = Math.min(3, votersIn(wanted).length);
        if (cluster.sizesAtRestarts.some((size) => size < fewest)) faults.push(`${label} pauses writes`);
      }
  expect(faults.slice(0, 5)).toEqual([]);
  expect(all).toHaveLength(106);
});

test("after an interruption at any step, the plan for any other description reaches it", () => {
  const all = descriptions([..."abc"]);
  const faults: string[] = [];
  // The others are the same with other names.
  const starts = all.filter((one) => /^ab?c?(\(c\))?$/.test(describe(one)));
  for (const applied of starts)
    for (const begun of all)
      for (const wanted of all)
        for (let count = 0, hasMore = true; hasMore; count++) {
          const cluster = new Cluster(applied);
          const earlier = { applied, begun: [] };
          hasMore = cluster.run(earlier, begun, count);
          cluster.run(afterStart(earlier, begun), wanted);
          if (!cluster.isAt(wanted)) faults.push(`${describe(applied, begun, wanted)} after ${count} steps`);
        }
  expect(faults.slice(0, 5)).toEqual([]);
  expect(starts.length).toBeGreaterThan(4);
});

const at = (name: string, host = name): Place => ({ name, host, isStandby: false });

test("only a cluster that has never been complete is bootstrapped", () => {
  const actions = (earlier: Earlier): string =>
    planSteps(earlier, [at("b")])
      .map(({ name: action }) => action)
      .join();
  expect(actions({ applied: [at("a")], begun: [at("b")] })).not.toMatch(/bootstrap|rbac/);
  expect(actions({ applied: [], begun: [at("a")] })).toContain("vacant,bootstrap,rbac");
});

test("a member moves before its former address is removed", () => {
  const steps = planSteps({ applied: [at("a"), at("b")], begun: [] }, [at("a"), at("b", "c")]);
  expect(steps.filter(({ name: action }) => action === "move" || action === "remove")).toEqual([
    { name: "move", places: [at("b", "c")] },
    { name: "remove", places: [at("b")] },
  ]);
});

test("a run looks for the cluster at its known members first", () => {
  const contacts = contactsOf({ applied: [at("a"), at("b")], begun: [at("d")] }, [at("c"), at("b")]);
  expect(describe(contacts)).toBe("bacd");
});

test("the standby is updated before any voter", () => {
  const applied = [at("a"), { ...at("s"), isStandby: true }];
  const updates = planSteps({ applied, begun: [] }, applied).filter(
    ({ name: action }) => action === "update",
  );
  expect(describe(updates.flatMap(({ places }) => places))).toBe("(s)a");
});
