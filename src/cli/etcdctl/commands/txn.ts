// `etcdctl txn`, which reads a transaction from standard input and runs it. The input has three lists, each
// terminated by an empty line: the conditions, the operations to run if all are true, and the operations to
// run otherwise.

import { EMPTY_BYTES, ExitCode, ExitError, quoteText, rawBytes } from "#base";
import { type CompareOperator, compare, encodeTxn, type TxnOp, txnRequest } from "#client";
import type { Compare } from "#proto";
import type { Invocation } from "../../command/command.js";
import { parseFlags } from "../../command/pflag.js";
import { clampToNumber, FlagError, FlagValues, flag, parsed, parseInt64 } from "../../flags/index.js";
import type { Output } from "../../print/index.js";
import type { Context, CtlCommand } from "../context.js";
import { splitWords, unquote } from "../words.js";
import { DEL, delRequest } from "./del.js";
import { GET, getRequest } from "./get.js";
import { PUT, putRequestOf } from "./put.js";

export const TXN: CtlCommand = {
  args: "[options]",
  long: `Runs an atomic transaction. Standard input has three parts, and an empty line ends each of them:
1) conditions, all of which must hold,
2) the get, put and del requests to apply if they do,
3) the requests to apply if one does not.

This input takes a job if it is still free, and otherwise reads its state:

value("job") = "free"

put job "taken"

get job
`,
  flags: [flag("interactive", false, "prompt for each part of the transaction", { short: "i" })],
  run: txn,
};

async function txn(context: Context): Promise<Output> {
  context.exactly(0, "txn command does not accept argument");
  const caller = await context.caller();
  const prompt = (text: string): void => {
    if (context.flags.bool("interactive")) context.streams.out(`${text}\n`);
  };
  prompt("compares:");
  const conditions = await readList(context, (line) => Promise.resolve(parseCompare(line)));
  prompt("success requests (get, put, del):");
  const success = await readList(context, (line) => parseOperation(context, line));
  prompt("failure requests (get, put, del):");
  // The last empty line is optional, because editors remove empty lines at the end of a file.
  const failure = await readList(context, (line) => parseOperation(context, line), "or end of input");
  const request = encodeTxn(txnRequest({ compare: conditions, success, failure }));
  return { kind: "txn", bytes: await caller.unary("/etcdserverpb.KV/Txn", request) };
}

async function readList<T>(
  context: Context,
  parse: (line: string) => Promise<T>,
  end: "empty line" | "or end of input" = "empty line",
): Promise<T[]> {
  const list: T[] = [];
  for (;;) {
    const line = await context.host.stdin.line();
    if (line === undefined) {
      // An unterminated line is rejected, because its value may be truncated.
      if (end === "empty line" || (await context.host.stdin.rest()).length > 0) throw badInput("EOF");
      return list;
    }
    const text = line.trim();
    if (text === "") return list;
    list.push(await parse(text));
  }
}

function badInput(message: string): ExitError {
  return new ExitError(ExitCode.InvalidInput, message);
}

async function parseOperation({ streams }: Context, line: string): Promise<TxnOp> {
  const [name, ...words] = splitWords(line);
  if (words.length === 0) throw badInput(`invalid txn compare request: ${line}`);
  const callOf = (command: CtlCommand): Invocation => {
    const flags = new FlagValues(command.flags ?? []);
    return { args: parseFlags(flags, words), flags };
  };
  try {
    // Standard input holds the transaction, so the value of a put cannot come from there.
    if ("put".startsWith(name)) return await putRequestOf(callOf(PUT), async () => EMPTY_BYTES);
    if ("get".startsWith(name)) return getRequest(callOf(GET));
    if ("del".startsWith(name)) return await delRequest(callOf(DEL), (text) => streams.err(text));
  } catch (error) {
    if (!(error instanceof FlagError)) throw error;
  }
  throw badInput(`invalid txn request: ${line}`);
}

/** Parses `target("key") op "value"`. */
function parseCompare(line: string): Compare {
  const paren = line.indexOf("(");
  if (paren < 0) throw badInput(`malformed comparison: ${line}`);
  const target = line.slice(0, paren);
  const [, quotedKey, operator = "", quotedValue] = COMPARISON.exec(line.slice(paren + 1)) ?? [];
  const [key, value] = [quotedKey, quotedValue].map((quoted) => (quoted ? unquote(quoted) : undefined));
  if (key === undefined || value === undefined) {
    // The message shows the parts before the first error.
    const got = `${target}(${quoteText(key ?? "")}) ${key === undefined ? "" : operator} ""`;
    throw badInput(`malformed comparison: ${line}; got ${got}`);
  }
  if (!isOperator(operator)) throw badInput(`malformed comparison: ${line} (unknown operator ${operator})`);
  const compared = (text: string): Compare => comparison(line, target, rawBytes(key), operator, text);
  return parsed(value, compared, () => badInput(`invalid txn compare request: ${line}`));
}

/** Matches `"key") op "value"` up to the first error. */
const COMPARISON = /^\s*("(?:\\.|[^"\\])*"|`[^`]*`)(?:\)\s*(\S+)(?:\s*("(?:\\.|[^"\\])*"|`[^`]*`))?)?/;

function isOperator(text: string): text is CompareOperator {
  return text === "=" || text === "!=" || text === ">" || text === "<";
}

function comparison(line: string, target: string, key: Uint8Array, operator: CompareOperator, value: string) {
  switch (target) {
    case "ver":
    case "version":
      return compare.version(key, operator, clampToNumber(parseInt64(value)));
    case "c":
    case "create":
      return compare.createRevision(key, operator, clampToNumber(parseInt64(value)));
    case "m":
    case "mod":
      return compare.modRevision(key, operator, clampToNumber(parseInt64(value)));
    case "val":
    case "value":
      return compare.value(key, operator, rawBytes(value));
    case "lease":
      return compare.lease(key, operator, parseInt64(value, 16));
    default:
      throw badInput(`malformed comparison: ${line} (unknown target ${target})`);
  }
}
