// Finds the files that a run of CI has to test.

import { execFileSync } from "node:child_process";

const DAY_SECONDS = 24 * 60 * 60;

/**
 * Returns the paths that differ from the base, including uncommitted changes of tracked files and both names of a moved file.
 * The base is `since`, or the commit at which the branch has left its upstream. A fresh clone has neither,
 * so its base is the commit of a day before its newest one. Without a commit that old, every file counts.
 * @param {string} directory of the checkout
 * @param {string | undefined} since a revision
 * @returns {{ paths: string[], base: string }} `base` describes the base to a reader
 */
export function findChanges(directory, since) {
  const git = (...args) =>
    execFileSync("git", args, { cwd: directory, encoding: "utf8", stdio: "pipe" })
      .split(/[\0\n]/)
      .filter(Boolean);
  const after = (commit, base) => ({
    paths: git("diff", "-z", "--name-only", "--no-renames", commit, "--"),
    base,
  });
  if (since !== undefined) return after(since, since);

  const [upstream] = git("for-each-ref", "--format=%(upstream)", "--points-at=HEAD", "refs/heads").flatMap(
    (name) => git("for-each-ref", "--format=%(refname:short)", name),
  );
  if (upstream !== undefined && git("rev-list", "-1", `${upstream}..HEAD`).length > 0)
    return after(git("merge-base", upstream, "HEAD")[0], upstream);

  const dayBefore = Number(git("log", "-1", "--format=%ct")[0]) - DAY_SECONDS;
  const [commit] = git("rev-list", "-1", "--first-parent", `--before=@${dayBefore}`, "HEAD");
  if (commit === undefined) return { paths: git("ls-files", "-z"), base: "the first commit" };
  return after(commit, `${commit.slice(0, 8)}, which is a day older`);
}
