import { expect, test } from "vitest";
import { type CommandTable, replay, runCommand } from "./index.js";

const COMMANDS: CommandTable = {
  say: (args) => args.join(" "),
  count: (_, below) => `${below.length} below\n`,
  nothing: () => "",
};
const SESSION = { run: (line: string, below: string[]) => runCommand(COMMANDS, line, below) };

const SCENARIO = `# A comment alone.

# One that names its block.
say a  b
count
  x
  y
----
a b
2 below

nothing
`;

test("a scenario with the correct output is unchanged by its replay", async () => {
  expect(await replay(SCENARIO, SESSION)).toBe(SCENARIO);
});

test("output that is missing, wrong or left over is replaced", async () => {
  const wrong = SCENARIO.replace("a b\n2 below", "b a").replace("nothing", "nothing\n----\nsomething");
  expect(await replay(wrong, SESSION)).toBe(SCENARIO);
});

test("a module may define a placeholder for empty output, and comments are not empty output", async () => {
  expect(await replay("# A comment.\n\nnothing\n", SESSION, "ok")).toBe(
    "# A comment.\n\nnothing\n----\nok\n",
  );
});

test("an unknown command ends the scenario", async () => {
  for (const line of ["shout a", "constructor"])
    await expect(replay(line, SESSION)).rejects.toThrow(`unknown command: ${line}`);
});
