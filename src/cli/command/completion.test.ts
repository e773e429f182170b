import { describe, expect, test } from "vitest";
import { ROOT } from "../etcdctl/commands/index.js";
import { candidates } from "./completion.js";

/** The candidates without their descriptions. */
async function after(line: string): Promise<string> {
  const text = await candidates(ROOT, line.split(" "));
  return text.replace(/\t.*/g, "").trimEnd().replaceAll("\n", " ");
}

describe("completion candidates", () => {
  test.each([
    ["me", "member"],
    ["member ", "add remove update list promote"],
    ["--hex member pro", "promote"],
    ["member add --l", "--learner"],
    ["get --from", "--from-key"],
    ["get a --disc", "--discovery-srv --discovery-srv-name"],
    ["get -w ", "fields json protobuf simple table"],
    ["get --order ", ""],
    ["snapshot ", "save"],
    ["get ", ""],
    ["put a", ""],
    ["nonsense ", ""],
  ])("%s", async (line, expected) => {
    expect(await after(line)).toBe(expected);
  });
});
