// An administrator with a copy of the setup directory, which is a model of what `etcdutl setup` writes.

import { CA_FILES, type Goal, type Origin, ownCertificates, SETTINGS_FILE, type Wanted } from "../goal.js";
import { withRevision } from "../history.js";
import type { History, Variables } from "../ports.js";
import {
  adoptionSteps,
  afterStart,
  contactsOf,
  type Earlier,
  leavingOf,
  type Place,
  planSteps,
  type Step,
  stepsBack,
} from "../steps.js";
import { variablesOf } from "./site.js";

export const TOKEN = "ours";
export const NO_HISTORY: History = { revisions: [], items: new Map() };

export interface Change {
  /** Such as "a b c=c2 (s)": a name, its address if that differs, and parentheses for a standby. */
  readonly machines?: string;
  /** Variables for all members. An empty value removes one. */
  readonly env?: Variables;
  /** The names of the trusted CAs, of which the last has signed the certificates. */
  readonly cas?: readonly string[];
  /** Another one renews the certificates. */
  readonly serial?: number;
}

export class Directory {
  wanted: readonly Wanted[] = [];
  history: History = NO_HISTORY;
  /** The content of admin/unfinished.json. */
  record: Earlier | undefined;
  origins: readonly Origin[] = [];
  /** What admin/history has, if that lacks the last change. */
  savedHistory: History | undefined;
  private state: Required<Change> = { machines: "", env: {}, cas: ["first"], serial: 1 };

  setup(change: Change): this {
    const earlier = this.earlier;
    const env = Object.entries({ ...this.state.env, ...change.env }).filter(([, value]) => value !== "");
    this.state = { ...this.state, ...change, env: Object.fromEntries(env) };
    const places = placesOf(this.state.machines);
    this.wanted = places.map((place) => this.memberAt(place, places));
    const record = afterStart(earlier, places);
    if (record.begun.length > 0 || record.applied.length !== places.length) this.record = record;
    this.history = withRevision(this.history, this.wanted);
    return this;
  }

  copy(): Directory {
    return Object.assign(new Directory(), this);
  }

  /** Makes a change by hand, in a fresh checkout. Unlike `setup`, that does not add to admin/history. */
  edit(change: Change): this {
    this.savedHistory ??= this.history;
    this.history = this.savedHistory;
    return this.setup(change);
  }

  /** @param steps replaces the whole plan */
  goal(steps?: readonly Step[]): Goal {
    const { wanted, earlier, history } = this;
    const adopted = wanted.filter(({ host }) => this.origins.some((one) => one.host === host));
    const last = steps?.at(-1)?.name;
    return {
      kind: last === "returned" ? "back" : last === "restore" || last === "remove" ? last : "apply",
      origins: this.origins,
      steps: steps ?? [...adoptionSteps(adopted, leavingOf(earlier, wanted)), ...planSteps(earlier, wanted)],
      wanted,
      places: contactsOf(earlier, wanted).map(
        (place) => wanted.find(({ host }) => host === place.host) ?? place,
      ),
      token: TOKEN,
      isNew: earlier.applied.length === 0,
      history,
      savedHistory: this.savedHistory ?? history,
      isDryRun: false,
      overwrites: false,
      restoresDropIn: false,
      author: "someone",
      restoreArgs: [],
      command: "etcdutl apply",
      setupCommand: "etcdutl setup",
    };
  }

  get stepsBack(): Step[] {
    return stepsBack(this.wanted, leavingOf(this.earlier, this.wanted));
  }

  private get earlier(): Earlier {
    return this.record ?? { applied: this.wanted, begun: [] };
  }

  private memberAt(place: Place, all: readonly Place[]): Wanted {
    const { name, host, isStandby } = place;
    const listed = all.filter((one) => isStandby || !one.isStandby);
    const variables = {
      ETCD_NAME: name,
      ...(isStandby ? { ETCD_INITIAL_CLUSTER_STATE: "existing" } : { ETCD_AUTO_JOIN: "true" }),
      ETCD_INITIAL_CLUSTER: listed.map((one) => `${one.name}=https://${one.host}:2380`).join(),
      ETCD_INITIAL_CLUSTER_TOKEN: TOKEN,
      ETCD_INITIAL_ADVERTISE_PEER_URLS: `https://${host}:2380`,
      ETCD_ADVERTISE_CLIENT_URLS: `https://${host}:2379`,
      ...this.state.env,
    };
    const { cas, serial } = this.state;
    const files = new Map([
      [
        SETTINGS_FILE,
        Object.entries(variables)
          .map(([variable, value]) => `${variable}=${value}\n`)
          .join(""),
      ],
      ...CA_FILES.map((file) => [file, `${cas.join("\n")}\n`] as const),
      ...ownCertificates(name).map((file) => [file, `${host} by ${cas.at(-1)}, number ${serial}`] as const),
    ]);
    return { ...place, files, variables: variablesOf(files) };
  }
}

export function placesOf(machines: string): Place[] {
  return machines.split(" ").map((word) => {
    const [name, host = name] = word.replace(/[()]/g, "").split("=");
    return { name, host, isStandby: word.startsWith("(") };
  });
}
