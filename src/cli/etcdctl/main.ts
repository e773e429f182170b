// The entry point of `etcdctl`. It runs the command with the real process's standard input, signals,
// arguments and environment, and exits with the command's exit code.

import { readSync } from "node:fs";
import { isatty } from "node:tty";
import { ifReadable } from "#base";
import { rawArguments, rawEnvironment, runToExit } from "../command/process.js";
import { LineReader } from "./line-reader.js";
import { runEtcdctl } from "./run.js";

function interrupted(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => controller.abort(signal));
  return controller.signal;
}

/**
 * Created lazily, because most commands read no input, and opening the stream would add a tenth to their
 * time.
 */
let stdin: LineReader | undefined;

async function* input(): AsyncGenerator<Uint8Array> {
  yield* process.stdin;
}

function readByte(): Uint8Array | undefined {
  const byte = Buffer.alloc(1);
  // The read fails if another process has made the input non-blocking.
  return ifReadable(() => byte.subarray(0, readSync(0, byte)));
}

if (process.argv[2] === "__supervise")
  void import("./lock/supervisor.js").then(({ supervise }) => supervise());
// The exit is explicit, because an open standard input would keep the process alive.
else
  void runToExit((streams) =>
    runEtcdctl({
      streams,
      get stdin() {
        stdin ??= new LineReader(input(), readByte);
        return stdin;
      },
      get terminal() {
        return isatty(0) ? process.stdin : undefined;
      },
      get program() {
        // Bun lacks this module.
        return process.getBuiltinModule("node:sea")?.isSea()
          ? [process.execPath]
          : [process.execPath, process.argv[1]];
      },
      interrupted,
      env: rawEnvironment(),
      argv: rawArguments(),
      inheritsOutput: true,
    }),
  );
