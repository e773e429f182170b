import { expect, test } from "vitest";
import { type Container, type ContainerProcess, processOf } from "./pod.js";

function processWith(fields: Partial<Container>): ContainerProcess {
  const spec = { containers: [{ name: "etcd", image: "etcd", ...fields }] };
  const config = { Env: ["PATH=/bin", "OPTIONS=a=b"], Entrypoint: ["entry"], Cmd: ["default"] };
  const sandbox = { ip: "10.0.0.1", enter: [], etcFiles: [], pathOf: () => "/volume" };
  return processOf({ metadata: { name: "etcd-0", namespace: "db" }, spec }, { rootfs: "/", config }, sandbox);
}

test.each([
  [{}, ["entry", "default"]],
  [{ args: ["a"] }, ["entry", "a"]],
  [{ command: ["c"] }, ["c"]],
  [{ command: ["c"], args: ["a"] }, ["c", "a"]],
])("a container with %j runs %j", (fields, argv) => {
  expect(processWith(fields).argv).toEqual(argv);
});

test("references expand to the pod's earlier variables, and not to those of the image", () => {
  const { argv, env } = processWith({
    command: ["$(URL)", "$$(URL)", "$(OPTIONS)"],
    env: [
      { name: "POD", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
      { name: "URL", value: "http://$(POD)" },
      { name: "PATH", value: "/opt" },
    ],
  });
  expect(argv).toEqual(["http://etcd-0", "$(URL)", "$(OPTIONS)"]);
  expect(Object.fromEntries(env)).toEqual({
    PATH: "/opt",
    OPTIONS: "a=b",
    POD: "etcd-0",
    URL: "http://etcd-0",
  });
});

test("a variable from a source that the stand-in lacks is an error", () => {
  expect(() => processWith({ env: [{ name: "PASSWORD", valueFrom: {} }] })).toThrow("does not implement");
});
