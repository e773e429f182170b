// Tests that auth tokens survive a clean restart, unless something has invalidated them since.

import { beforeEach, expect, test } from "vitest";
import { type Clock, NODE_CLOCK, Secret, utf8 } from "#base";
import { FaultyDisk } from "../sim/disk/faulty-disk.js";
import { Life } from "./testkit.js";

const FILE = "/d/member/tokens.json";
const PASSWORD = { hashed: Buffer.from("a hash").toString("base64"), plain: new Secret("") };

let disk: FaultyDisk;
let token: string;

beforeEach(async () => {
  disk = new FaultyDisk();
  const life = await Life.begin(disk);
  const { auth } = life.server.state;
  auth.addUser("root", PASSWORD, false);
  auth.grantRole("root", "root");
  auth.enable();
  const login = {
    user: "root",
    revision: auth.revision,
    prefix: auth.tokenPrefix(),
    index: 7,
    isAsked: true,
  };
  token = String(auth.login(login, NODE_CLOCK.now()));
  await life.server.stop();
});

/** Who the token stands for after a start, which removes the file. */
async function userAfter(clock: Clock = NODE_CLOCK): Promise<string | undefined> {
  const { server } = await Life.begin(disk, { clock });
  expect(await disk.stat(FILE)).toBeUndefined();
  const user = server.state.auth.identify(token, undefined, clock.now())?.user;
  await server.stop();
  return user;
}

test("a token is valid after a restart, and after another one", async () => {
  expect(await userAfter()).toBe("root");
  expect(await userAfter()).toBe("root");
});

test("a member's downtime counts towards a token's expiry", async () => {
  const later = Object.create(NODE_CLOCK, { wallTime: { value: () => Date.now() + 400_000 } });
  expect(await userAfter(later)).toBeUndefined();
});

test("a change of users that this member did not see in memory invalidates the saved tokens", async () => {
  const kept = disk.clone();
  const { server } = await Life.begin(disk);
  server.state.auth.changePassword("root", PASSWORD);
  await server.stop();
  const file = await disk.open(FILE, "w+");
  const old = await kept.open(FILE, "r");
  await file.write(0, await old.read(0, 4096));
  expect(await userAfter()).toBeUndefined();
});

test("a truncated token file is ignored", async () => {
  const file = await disk.open(FILE, "w+");
  await file.write(0, utf8('{"authRevision":'));
  expect(await userAfter()).toBeUndefined();
});
