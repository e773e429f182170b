// Tests which variables are redacted because of their names.

import { expect, test } from "vitest";
import { withoutPassword } from "./passwords.js";

test.each([
  ["ETCD_S3_SECRET_KEY", "***"],
  ["ETCD_S3_ACCESS_KEY", "***"],
  ["ETCD_S3_SESSION_TOKEN", "***"],
  ["ETCD_ROOT_PASS", "***"],
  ["ETCD_PWD", "***"],
  ["ETCD_KEY_FILE", "value"],
  ["ETCD_INITIAL_CLUSTER_TOKEN", "value"],
])("%s is shown as %s", (name, shown) => {
  expect(withoutPassword(name, "value")).toBe(shown);
});

test.each(["ETCD_USER", "ETCD_AUTH", "--discovery-user"])("%s is shown without its password", (name) => {
  expect(withoutPassword(name, "root:value")).toBe("root:***");
});
