import { expect, test } from "vitest";
import { electionpb, lockpb } from "#proto";
import { electionHandlers, InProcessClients, lockHandlers } from "#proxy";
import { RpcServer } from "#rpc";
import { RECIPES } from "./recipes.js";

test.each([
  ["v3lockpb.Lock", lockpb.Lock, lockHandlers],
  ["v3electionpb.Election", electionpb.Election, electionHandlers],
] as const)("a member offers every method of %s", (service, { typeName, methods }, handlersOf) => {
  const { withClient } = new InProcessClients(new RpcServer(), "lock");
  const kinds = methods.map(({ name, methodKind }) => [
    name,
    methodKind === "unary" ? "unary" : "serverStream",
  ]);
  expect(service).toBe(typeName);
  expect(Object.entries(RECIPES[service])).toEqual(kinds);
  expect(Object.keys(handlersOf(withClient))).toEqual(methods.map(({ name }) => name));
});
