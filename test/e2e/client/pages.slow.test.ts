import { resolve } from "node:path";
import { test } from "vitest";
import { expectExamplesToRun } from "./page-examples.js";

test("the examples of the manual compile and run", () =>
  expectExamplesToRun(resolve(import.meta.dirname, "../../..")));
