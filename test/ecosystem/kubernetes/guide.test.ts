// The suites run the guides' steps with `bash -e`, but a reader's shell continues after a failure. These tests run
// steps in such a shell, with functions in place of the programs.

import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { scriptsOf } from "./guide.js";

const DOCS = resolve(import.meta.dirname, "../../../docs");
const PROGRAMS = "kubectl kubeadm helm etcdctl etcdutl flock ls mkdir mv rmdir xargs".split(" ");

/** Runs a step in which every command that begins with `failing` fails. All others print 3. */
function paste(script: string, failing: string) {
  const cwd = mkdtempSync(join(tmpdir(), "etcd-test-guide-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, "saved.yaml"), "earlier values");
  const stubs = PROGRAMS.map(
    (name) => `${name}() { echo "${name} $*" >>calls; [[ "${name} $*" != "$FAILING"* ]] && echo 3; }\n`,
  );
  const env = { PATH: process.env.PATH, FAILING: failing, POD: "etcd-1" };
  const { status } = spawnSync("bash", ["--norc", "-c", stubs.join("") + script], { cwd, env });
  const read = (file: string): string => readFileSync(join(cwd, file), "utf8").trim();
  return { status, calls: read("calls").split("\n"), saved: read("saved.yaml") };
}

test.each([
  ["kubernetes.md", "Take over", "kubectl -n kube-system get configmap", 1, 3],
  ["kubernetes.md", "Go back", "kubectl -n kube-system get configmap", 0, 1],
  ["kubernetes.md", "To etcd 3.5", "flock", 0, 2],
  ["kubernetes.md", "Restore", "flock", 0, 3],
  ["kubernetes.md", "Restore", "etcdutl snapshot restore", 1, 3],
  ["kubernetes.md", "Restore", "ls /var/lib/etcd/member", 2, 3],
  ["helm.md", "A lost volume", "kubectl wait --timeout=0 --for=condition=Ready pod/etcd-0 pod/etcd-2", 0, 1],
  ["helm.md", "Restore", "helm get values", 0, 2],
  ["helm.md", "Restore", "helm install", 1, 2],
])("in %s, a step of %s stops and fails when `%s` fails", (file, heading, failing, index, count) => {
  const { status, calls, saved } = paste(scriptsOf(join(DOCS, file), heading, count)[index], failing);
  expect(calls.at(-1)).toContain(failing);
  expect(status).toBe(1);
  expect(saved).toBe("earlier values");
});

test("a restore with Helm ends without backup.restore, even if the saved values have it", () => {
  const { calls } = paste(scriptsOf(join(DOCS, "helm.md"), "Restore", 2)[1], "nothing");
  expect(calls.at(-1)).toMatch(/^helm upgrade .* --set backup.restore= /);
});
