// Who belongs to the cluster of a stopped member, from its database alone.

import { existsSync } from "node:fs";
import { Membership } from "#cluster";
import { databasePaths, dataDirPaths } from "#storage";
import { FileBackend, readDatabase } from "./file-backend.js";

/** Undefined without a database. @throws Error when it cannot be read */
export function membersOf(dataDir: string) {
  const { bbolt } = databasePaths(dataDirPaths(dataDir).snap);
  if (!existsSync(bbolt)) return undefined;
  const membership = membershipIn(bbolt);
  return { version: membership.version, names: membership.list().map(({ name }) => name) };
}

export function membershipIn(database: string): Membership {
  return readDatabase(database, (file) => {
    const membership = new Membership(new FileBackend(file));
    membership.restore();
    return membership;
  });
}
