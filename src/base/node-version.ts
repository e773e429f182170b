// npm only warns if it installs a package for a Node that is too old. A member would then misjudge its free disk
// space, or fail in the middle of a request, so it does not start.

import { ConfigError } from "#config";

/** The same as `engines` in package.json. */
const [MAJOR_MIN, MINOR_MIN] = [26, 4];

/** @param version the version of Node, such as "26.15.1" */
export function checkNodeVersion(version: string): void {
  const [major, minor] = version.split(".").map(Number);
  if (major > MAJOR_MIN || (major === MAJOR_MIN && minor >= MINOR_MIN)) return;
  throw new ConfigError(
    `a member needs Node ${MAJOR_MIN}.${MINOR_MIN} or later, but this is Node ${version}; upgrade Node, or install a release package, which includes it`,
  );
}
