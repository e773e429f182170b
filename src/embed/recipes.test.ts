import { expect, test } from "vitest";
import { electionMethods, InProcessClients, lockMethods } from "#proxy";
import { RpcServer } from "#rpc";
import { RECIPES } from "./recipes.js";

test("a member offers every method of Lock and Election", () => {
  const clients = new InProcessClients(new RpcServer(), "lock");
  const methods = [...lockMethods(clients.withClient), ...electionMethods(clients.withClient)];
  clients.close();
  const offered = Object.entries(RECIPES).flatMap(([service, kinds]) =>
    Object.entries(kinds).map(([name, kind]) => ({ service, name, kind })),
  );
  expect(offered).toEqual(methods.map(({ service, name, kind }) => ({ service, name, kind })));
});
