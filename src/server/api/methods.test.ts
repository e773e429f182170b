import { expect, test, vi } from "vitest";
import { METHODS } from "./methods.js";
import type { Services } from "./services.js";

const uses = vi.hoisted(() => ({ count: 0 }));
vi.mock("./reflection.js", () => ({
  get reflect() {
    uses.count++;
    return () => undefined;
  },
}));

test("the module with the message descriptors is not loaded until a client needs it", () => {
  const rows = METHODS.filter(({ service }) => service.startsWith("grpc.reflection"));
  const before = uses.count;
  for (const { handler } of rows) handler({} as Services);
  expect([rows.length, uses.count - before]).toEqual([2, 0]);
});
