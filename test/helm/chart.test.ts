// What can be checked of the Helm chart without a cluster. `npm run test:helm` runs it in one.

import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { describe, expect, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { have } from "../support/index.js";
import { helmBin } from "../support/programs.js";

const CONTRIB = resolve(import.meta.dirname, "../../contrib");
/** These avoid generating keys, which takes most of Helm's time. */
const BASE = "image=etcd:1,tls.client.source=cert-manager,tls.peer.source=cert-manager";

async function helm(command: "lint" | "template", values: string): Promise<string> {
  const name = command === "lint" ? "--strict" : "db";
  const args = [command, name, join(CONTRIB, "helm/etcd"), "--namespace=prod", `--set=${BASE},${values}`];
  return (await promisify(execFile)(join(helmBin(), "helm"), args)).stdout;
}

/** Returns the rendered objects by "KIND/NAME". */
async function render(values: string) {
  const objects = parseAllDocuments(await helm("template", values)).map((document) => document.toJS());
  return Object.fromEntries(objects.map((object) => [`${object.kind}/${object.metadata.name}`, object]));
}

describe.skipIf(!have("helm"))("the Helm chart", () => {
  test("passes helm lint", async () => {
    expect(await helm("lint", "monitoring.serviceMonitor=true,auth.rootPassword.secretName=p")).toContain(
      "0 chart(s) failed",
    );
  });

  test.each([
    ["image=", "image is required"],
    ["replicaCount=3", "replicaCount"],
    ["fullnameOverride=1st", "cannot name a StatefulSet"],
    ["tls.client.source=none", "every pod could read and change all keys"],
    ["tls.client.requireCertificate=false", "every pod could read and change all keys"],
    ["tls.peer.source=secret", "must be set together"],
    ["backup.claimName=a,backup.url=s3://b", "only one of"],
    ["backup.continuous=true", "backup.continuous needs"],
    ["backup.restore=a.db", "backup.restore needs"],
    ["backup.claimName=a,backup.restore=000001-new-1@now", "restore"],
    ["backup.recipients={AGE-SECRET-KEY-1}", "recipients"],
  ])("rejects %s", async (values, message) => {
    await expect(helm("template", values)).rejects.toMatchObject({
      stderr: expect.stringContaining(message),
    });
  });

  test("members get the public keys, and only the restore step gets the private key", async () => {
    const backup =
      "claimName=a compression=gzip recipients={age1a,age1b} identitySecretName=key restore=a.db.age";
    const objects = await render(`auditLog=true,backup.${backup.replaceAll(" ", ",backup.")}`);
    const { containers, initContainers, volumes } = objects["StatefulSet/db-etcd"].spec.template.spec;
    expect(containers[0].args).toEqual(
      expect.arrayContaining([
        "--backup-compression=gzip",
        "--backup-recipients=age1a,age1b",
        "--audit-log=stdout",
      ]),
    );
    expect(JSON.stringify(containers)).not.toContain("identity");
    expect(initContainers[0].args[0]).toBe("/backup/a.db.age");
    expect(initContainers[0].args).toContain("--identity=/etc/etcd/identity/identity");
    expect(initContainers[0].volumeMounts).toContainEqual({
      name: "identity",
      mountPath: "/etc/etcd/identity",
      readOnly: true,
    });
    expect(volumes).toContainEqual({ name: "identity", secret: { secretName: "key" } });
  });

  test("cert-manager signs peers with a CA of their own, also if clients have another issuer", async () => {
    const objects = await render("tls.client.issuerRef.name=company");
    const { volumes } = objects["StatefulSet/db-etcd"].spec.template.spec;
    const issuerOf = (volume: string): string => {
      const { secretName } = volumes.find(({ name }: { name: string }) => name === volume).secret;
      expect(objects[`Certificate/${secretName}`].spec.secretName).toBe(secretName);
      return objects[`Certificate/${secretName}`].spec.issuerRef.name;
    };
    expect(issuerOf("server")).toBe("company");
    const { secretName } = objects[`Issuer/${issuerOf("peer")}`].spec.ca;
    expect(objects[`Certificate/${secretName}`].spec.isCA).toBe(true);
  });

  test("has the alerts and the dashboard of contrib/, for the job that it scrapes", async () => {
    const objects = await render(
      "monitoring.serviceMonitor=true,monitoring.alerts=true,monitoring.dashboard=true",
    );
    const read = (file: string): string => readFileSync(join(CONTRIB, file), "utf8");
    const { replacement } = objects["ServiceMonitor/db-etcd"].spec.endpoints[0].relabelings[0];
    const alerts = read("prometheus/alerts.yml").replaceAll('job="etcd"', `job="${replacement}"`);
    expect(objects["PrometheusRule/db-etcd"].spec).toEqual(parse(alerts));
    expect(objects["ConfigMap/db-etcd-dashboard"].data["etcd-ts.json"]).toBe(read("grafana/etcd.json"));
  });
});
