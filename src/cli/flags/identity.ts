// The flag that all commands which read backups share. `loadIdentities` of #backup reads its files.

import { type Flag, flag } from "./flag.js";

export const IDENTITY: Flag = flag(
  "identity",
  [],
  "file with the private key for encrypted backups, as age-keygen writes it (may be repeated)",
  // A path may contain commas.
  { parse: (path) => (path === "" ? [] : [path]) },
);
