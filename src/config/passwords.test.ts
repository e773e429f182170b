// Tests which variables are redacted because of their names.

import { expect, test } from "vitest";
import { withoutPassword } from "./passwords.js";

test.each([
  ["ETCD_S3_SECRET_KEY", "***"],
  ["ETCD_S3_ACCESS_KEY", "***"],
  ["ETCD_S3_SESSION_TOKEN", "***"],
  ["ETCD_KEY_FILE", "value"],
  ["ETCD_INITIAL_CLUSTER_TOKEN", "value"],
])("%s is shown as %s", (name, shown) => {
  expect(withoutPassword(name, "value")).toBe(shown);
});
