// Runs the same command lines on two members that start out equal: the Go etcdctl on a Go member, and ours on
// a member of either kind. Each line must print the same and exit with the same code, ignoring what differs
// between any two members.

import { fromBinary, toJson } from "@bufbuild/protobuf";
import { expect } from "vitest";
import { rpcpb } from "#proto";
import { newMember, type Target, type TargetName } from "../../support/index.js";
import { type Call, type Outcome, runOurs, runReference } from "./in-process.js";

export interface Line extends Omit<Call, "args"> {
  readonly args: string;
  /** What ours does where 3.5, which the reference is, and 3.7 differ on purpose. */
  readonly expected?: Outcome;
  /** Rewrites the output of both. */
  readonly blot?: (text: string) => string;
}

/** A login waits for the hash of a password, which takes seconds on a busy machine. */
const PATIENCE = ["--dial-timeout=60s", "--command-timeout=60s"];

export class Twins {
  readonly theirs: Target = newMember("reference");
  readonly ours: Target;

  /** @param kind of the member that our etcdctl works on */
  constructor(kind: TargetName) {
    this.ours = newMember(kind);
  }

  async start(): Promise<void> {
    await Promise.all([this.theirs.start(), this.ours.start()]);
  }

  async destroy(): Promise<void> {
    await Promise.all([this.theirs.destroy(), this.ours.destroy()]);
  }

  async compare({ args, expected: known, blot = (text) => text, ...rest }: Line): Promise<void> {
    const words = args.split(" ").map((word) => (word === "''" ? "" : word));
    const call = ({ endpoint }: Target): Call => ({
      ...rest,
      args: [...words, "--endpoints", endpoint, ...PATIENCE],
    });
    const expected = known ?? (await runReference(call(this.theirs)));
    const actual = await runOurs(call(this.ours));
    const seen = (outcome: Outcome): Outcome => normalized(args, outcome, blot);
    expect(seen(actual)).toEqual(seen(expected));
  }
}

function normalized(args: string, { stdout, stderr, code }: Outcome, blot: Required<Line>["blot"]): Outcome {
  const isProtobuf = args.includes("-w protobuf") && code === 0;
  return {
    stdout: blotted(isProtobuf ? decoded(stdout) : stdout, blot),
    stderr: blotted(stderr, blot),
    code,
  };
}

function blotted(text: string, blot: Required<Line>["blot"]): string {
  return blot(
    text
      .replace(/^\{"level":"(warn|info)".*\n/gm, "")
      .replace(/^stty: .*\n/gm, "")
      .replace(/("(?:cluster_id|member_id|clusterId|memberId|leader)":"?)\d+/g, "$1ID")
      .replace(/("(?:ClusterID|MemberID)" : )\d+/g, "$1ID")
      .replace(/127\.0\.0\.1:\d+/g, "ADDRESS"),
  );
}

/** A protobuf output as text. All answers begin with a header, and unknown fields are kept as they came. */
function decoded(output: string): string {
  const message = fromBinary(rpcpb.AuthUserAddResponseSchema, Buffer.from(output, "latin1"));
  const rest = (message.$unknown ?? []).map(({ no, data }) => `${no}:${Buffer.from(data).toString("hex")}`);
  return `${JSON.stringify(toJson(rpcpb.AuthUserAddResponseSchema, message))} ${rest.join(" ")}`;
}
