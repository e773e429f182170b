// The Python package etcd3gw (Debian: python3-etcd3gw), a client of the JSON gateway, against a member.
// TARGETS=reference checks the test itself.

import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { have, newMember, PYTHON, selectedTargets, type Target } from "../../support/index.js";
import { runTool } from "./tool.js";

const EXPECTED = `
put: True
get: [b'1']
get nothing: []
create again: False
replace: True
replace again: False
prefix: [(b'2', {'key': b'p/2', 'create_revision': '6', 'mod_revision': '6', 'version': '1'}), (b'1', {'key': b'p/1', 'create_revision': '5', 'mod_revision': '5', 'version': '1'}), (b'0', {'key': b'p/0', 'create_revision': '4', 'mod_revision': '4', 'version': '1'})]
delete: True
delete again: False
delete prefix: True
lease keys: [b'leased']
lease left: True
lease refreshed: 60
lease revoked: True
leased after revoke: []
watch: (b'a', b'1')
watch of nothing: 'timed out'
locked: True
locked by another: False
unlocked: False
status: 'dbSize'
members: ['default']
`.trimStart();

for (const target of selectedTargets()) {
  describe.skipIf(!have("pythonGateway"))(`python etcd3gw against ${target}`, () => {
    let member: Target;
    beforeAll(async () => {
      member = newMember(target);
      await member.start();
    });
    afterAll(async () => {
      await member?.destroy();
    });

    test("every step of the script gives the expected result", async () => {
      const [host, port] = member.endpoint.split(":");
      const script = join(import.meta.dirname, "python_gateway_client.py");
      const { stdout, stderr } = await runTool(PYTHON, [script, host, port]);
      expect(stdout + stderr).toBe(EXPECTED);
    });
  });
}
