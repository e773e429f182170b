// What can be checked of the Helm chart without a cluster. `npm run suite helm` runs it in one.

import { execFile } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { describe, expect, onTestFinished, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { have } from "../../support/index.js";
import { helmBin } from "../../support/programs.js";

const CONTRIB = resolve(import.meta.dirname, "../../../contrib");
const CHART = join(CONTRIB, "helm/etcd");
/** These avoid generating keys, which takes most of Helm's time. */
const BASE = "image=etcd:1,tls.client.source=cert-manager,tls.peer.source=cert-manager";

async function helm(command: "lint" | "template", values: string, chart = CHART): Promise<string> {
  const name = command === "lint" ? "--strict" : "db";
  const args = [command, name, chart, "--namespace=prod", `--set=${BASE},${values}`];
  return (await promisify(execFile)(join(helmBin(), "helm"), args)).stdout;
}

/** Returns the rendered objects by "KIND/NAME", and hooks without the checksum in their names. */
async function render(values: string, chart = CHART) {
  const objects = parseAllDocuments(await helm("template", values, chart)).map((document) => document.toJS());
  return Object.fromEntries(
    objects.map((object) => {
      const { name, annotations } = object.metadata;
      return [
        `${object.kind}/${annotations?.["helm.sh/hook"] ? name.replace(/-[0-9a-f]{5}$/, "") : name}`,
        object,
      ];
    }),
  );
}

/** Copies the chart to `path` in a new directory, and returns that directory. Symlinks are not followed. */
function copyChart(path: string): string {
  const directory = mkdtempSync(join(tmpdir(), "etcd-test-chart-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  cpSync(CHART, join(directory, path), { recursive: true, verbatimSymlinks: true });
  return directory;
}

/** Renders a parent chart that has `own` below `etcd` in its values, and further `files`. */
function renderParent(own: object, values: string, files: Record<string, string> = {}) {
  const parent = copyChart("charts/etcd");
  const chart = {
    apiVersion: "v2",
    name: "shop",
    version: "1.0.0",
    dependencies: [{ name: "etcd", version: "*" }],
  };
  const all = { ...files, "Chart.yaml": JSON.stringify(chart), "values.yaml": JSON.stringify({ etcd: own }) };
  for (const [path, text] of Object.entries(all)) {
    mkdirSync(dirname(join(parent, path)), { recursive: true });
    writeFileSync(join(parent, path), text);
  }
  return render(`${BASE},${values}`.replace(/(^|,)/g, "$1etcd."), parent);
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
    ["auth.rootpassword.secretName=p", "no value auth.rootpassword"],
    ["backup.claimname=a", "claimname"],
    ["recovery.force=true", "are for one outage"],
    ["tls.client.extraNames={a b}", "extraNames"],
    ["tls.client.source=none,tls.client.extraNames={a}", "extraNames needs"],
    ["fullnameOverride=1st", "cannot name a StatefulSet"],
    ["tls.client.source=none", "every pod could read and change all keys"],
    ["tls.client.requireCertificate=false", "every pod could read and change all keys"],
    ["tls.peer.source=secret", "must be set together"],
    ["backup.claimName=a,backup.url=s3://b", "only one of"],
    ["backup.continuous=true", "backup.continuous needs"],
    ["backup.restore=a.db", "backup.restore needs"],
    ["backup.claimName=a,backup.restore=000001-new-1@now", "restore"],
    ["backup.recipients={AGE-SECRET-KEY-1}", "recipients"],
    ["backup.recipients={none,age1a}", "recipients"],
    ["survivor=db-etcd-3", "from db-etcd-0 to db-etcd-2"],
    ["prefixQuotas={/a/*=1MB}", "prefixQuotas"],
    ["survivor=1", "survivor"],
    ["survivor=db-etcd-1,updateStrategy=OnDelete", "survivor needs"],
    ["survivor=db-etcd-1,replicas=1,retiringPods=2", "survivor needs retiringPods=0"],
    ["service.nodePort=30000", "needs service.type"],
    ["service.extraSpec.selector.a=b", "selector"],
    ["networkPolicy.enabled=false,networkPolicy.egress[0].to[0].ipBlock.cidr=10.0.0.0/8", "would ignore"],
  ])("rejects %s", async (values, message) => {
    await expect(helm("template", values)).rejects.toMatchObject({
      stderr: expect.stringContaining(message),
    });
  });

  test("prefix quotas reach the members as text", async () => {
    const objects = await render('prefixQuotas={/*/=0.5 GiB,/$(A)"\\,/=1M}');
    expect(objects["StatefulSet/db-etcd"].spec.template.spec.containers[0].args).toEqual(
      expect.arrayContaining(['--prefix-quotas="/*/=0.5 GiB","/$$(A)"",/=1M"']),
    );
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
    expect(volumes).toContainEqual({ name: "identity", secret: { secretName: "key", optional: true } });
  });

  test("a survivor's pod starts although the Secret with the private key has been deleted", async () => {
    const objects = await render("survivor=db-etcd-1,backup.claimName=a,backup.identitySecretName=key");
    const { initContainers, volumes } = objects["StatefulSet/db-etcd"].spec.template.spec;
    expect(volumes).toContainEqual({ name: "identity", secret: { secretName: "key", optional: true } });
    expect(initContainers[0].args).toContain("--identity=/etc/etcd/identity/identity");
  });

  test.each([
    ["recipients={none}", ["--backup-recipients=none"]],
    ["recipients=none", ["--backup-recipients=none"]],
    ["keep=1", []],
  ])("only the word none ends the encryption: backup.%s gives %j", async (value, flags) => {
    const objects = await render(`backup.claimName=a,backup.${value}`);
    const [{ args }] = objects["StatefulSet/db-etcd"].spec.template.spec.containers;
    expect(args.filter((word: string) => word.includes("recipients"))).toEqual(flags);
  });

  test.each([
    ["backup.claimName=a", ["--from=/backup"]],
    ["backup.url=s3://b/p,recovery.force=true", ["--from=s3://b/p", "--force"]],
    ["backup.claimName=a,recovery.noBackups=true", []],
    ["replicas=3", []],
  ])("with %s, the survivor runs etcdutl recover with %j", async (values, flags) => {
    const objects = await render(`survivor=db-etcd-1,${values}`);
    const [{ command, args }] = objects["StatefulSet/db-etcd"].spec.template.spec.initContainers;
    expect(command).toEqual(["etcdutl", "recover"]);
    expect(args.filter((word: string) => /^--(from|force)/.test(word))).toEqual(flags);
  });

  test("without a view of the cluster, the ID of a recovery follows the values alone", async () => {
    const idOf = async (values: string): Promise<string> =>
      atob((await render(values))["Secret/db-etcd-recovery"].data.id);
    const values = ["survivor=", "survivor=db-etcd-1", "survivor=db-etcd-1,recovery.number=2"];
    expect(await Promise.all(values.map(idOf))).toEqual(["", "db-etcd-1/1/", "db-etcd-1/2/"]);
    expect(await idOf("backup.claimName=a,backup.restore=a.db")).toBe("prod/db-etcd/a.db/1/");
  });

  test.each([
    ["replicas=3", { valueFrom: { secretKeyRef: { name: "db-etcd-formed", optional: true } } }, true],
    ["env.ETCD_INITIAL_CLUSTER_STATE=new", { value: "new" }, false],
  ])("with %s, the state of the cluster comes from %j", async (values, source, hasRole) => {
    const objects = await render(values);
    const [{ env }] = objects["StatefulSet/db-etcd"].spec.template.spec.containers;
    expect(env.filter(({ name }: { name: string }) => name === "ETCD_INITIAL_CLUSTER_STATE")).toMatchObject([
      source,
    ]);
    expect("Role/db-etcd-formed" in objects).toBe(hasRole);
  });

  test("Argo CD neither applies nor prunes the record that the cluster exists", async () => {
    const { metadata, ...content } = (await render("replicas=3"))["Secret/db-etcd-formed"];
    expect(metadata.annotations["argocd.argoproj.io/hook"]).toBe("Skip");
    expect(content).toEqual({ apiVersion: "v1", kind: "Secret" });
  });

  test("the certificate has the further names and the load balancer's address", async () => {
    const values =
      "tls.client.extraNames={etcd.example,2001:db8::1},service.extraSpec.loadBalancerIP=192.0.2.10";
    const { spec } = (await render(values))["Certificate/db-etcd-server"];
    expect([spec.dnsNames.at(-1), spec.ipAddresses]).toEqual(["etcd.example", ["2001:db8::1", "192.0.2.10"]]);
    const { data } = (await render(`${values},tls.client.source=generated`))["Secret/db-etcd-server"];
    expect(new X509Certificate(atob(data["tls.crt"])).subjectAltName).toMatch(
      /DNS:etcd.example, IP Address:2001:DB8:0:0:0:0:0:1, IP Address:192.0.2.10$/,
    );
  });

  test.each([
    ["everyone, like the client port", "replicas=3", undefined],
    ["the clients, the members and the Jobs", "networkPolicy.clientsFrom[0].a=b", 3],
    ["the scrapers too", "networkPolicy.clientsFrom[0].a=b,networkPolicy.metricsFrom[0].c=d", 4],
    [
      "no scraper if it could then write",
      "networkPolicy.clientsFrom[0].a=b,networkPolicy.metricsFrom[0].c=d,tls.client.source=none,auth.allowAnonymous=true",
      3,
    ],
    ["no client if the peer port has no TLS", "tls.peer.source=none", 2],
  ])("the tunnel of Istio's ambient mode admits %s", async (_, values, count) => {
    const { ingress } = (await render(values))["NetworkPolicy/db-etcd"].spec;
    const rule = ingress.find(({ ports }: { ports: { port: number }[] }) => ports[0].port === 15008);
    expect(rule.from?.length).toBe(count);
  });

  test("a parent chart may keep the values of Bitnami's chart and its own beside this chart's", async () => {
    const own = {
      ...{ prefix: "/shop", path: "/", ttl: 5, name: "etcd", timeout: 30 },
      ...{ replicaCount: 3, image: { tag: "3" }, persistence: { size: "1Gi" }, autoCompactionMode: "" },
      auth: { rbac: { create: false, rootPassword: "unused" }, tls: { enabled: false } },
      service: { peerPort: 2380, ports: { client: 2379 }, nodePorts: { client: "" } },
    };
    expect((await renderParent(own, "replicas=3"))["StatefulSet/db-etcd"].spec.replicas).toBe(3);
    await expect(renderParent(own, "backup.claimname=a")).rejects.toThrow("claimname");
    await expect(renderParent(own, "image=")).rejects.toThrow("image is required");
  });

  test.each([
    ["auth.rootpassword.secretName=p", "auth.rootPassword"],
    ["auht.rootPassword.secretName=p", "auth"],
    ["backups.url=s3://b/p", "backup"],
    ["bakup.url=s3://b/p", "backup"],
    ["networkPolicy.clientFrom[0].a=b", "networkPolicy.clientsFrom"],
    ["audit_log=true", "auditLog"],
  ])("below a parent, %s is a misspelling of %s", async (values, meant) => {
    await expect(renderParent({}, values)).rejects.toThrow(`Did you mean ${meant}?`);
  });

  test("a value of Bitnami's chart whose effect would be lost is rejected until ours says the same", async () => {
    const own = {
      replicaCount: 5,
      autoCompactionRetention: "1000",
      extraEnvVars: [{ name: "ETCD_QUOTA_BACKEND_BYTES", value: "4294967296" }],
      persistence: { size: "10Gi", storageClass: "fast" },
      auth: { rbac: { create: true } },
      disasterRecovery: { enabled: true },
    };
    const ours = [
      "replicas=5",
      "env.ETCD_AUTO_COMPACTION_RETENTION=1000",
      "env.ETCD_QUOTA_BACKEND_BYTES=4294967296",
      "storage.size=10Gi",
      "storage.className",
      "auth.rootPassword.secretName",
      "backup.claimName",
    ];
    const rejection = renderParent(own, "replicas=3");
    for (const value of ours) await expect(rejection).rejects.toThrow(`: set ${value}`);
    const values = ours.map((value) => (value.includes("=") ? value : `${value}=a`)).join();
    expect((await renderParent(own, values))["StatefulSet/db-etcd"].spec.replicas).toBe(5);
    const both = { auth: { rbac: { create: false, enabled: true } } };
    await expect(renderParent(both, "replicas=3")).rejects.toThrow("auth.rootPassword.secretName");
    await expect(renderParent({ configuration: "a: b" }, "replicas=3")).rejects.toThrow("into env");
  });

  test.each([
    [{ persistence: { storageClass: "-" } }, "-", ""],
    [{ global: { storageClass: "fast" }, persistence: { storageClass: "slow" } }, "slow-1", "slow-1"],
  ])("with %j, the chart asks for a StorageClass, and takes %s", async (own, answer, rendered) => {
    await expect(renderParent(own, "replicas=3")).rejects.toThrow(/: set storage\.className$/m);
    const objects = await renderParent(own, `storage.className=${answer}`);
    expect(objects["StatefulSet/db-etcd"].spec.volumeClaimTemplates[0].spec.storageClassName).toBe(rendered);
  });

  test.each([
    [{ storageClass: "fast" }, "replicas=3", "fast"],
    [{ defaultStorageClass: "fast" }, "replicas=3", "fast"],
    [{ storageClass: "fast", defaultStorageClass: "slow" }, "replicas=3", "fast"],
    [{ storageClass: "-" }, "replicas=3", ""],
    [{ storageClass: "" }, "replicas=3", undefined],
    [{ storageClass: "fast" }, "storage.className=slow", "slow"],
    [{ storageClass: "fast" }, "storage.ignoreGlobalClass=true", undefined],
  ])(
    "with the global values %j and %s, a new release has the StorageClass %j",
    async (global, values, name) => {
      const objects = await renderParent({ global }, values);
      expect(objects["StatefulSet/db-etcd"].spec.volumeClaimTemplates[0].spec.storageClassName).toBe(name);
    },
  );

  test("a parent gets this chart's name from Bitnami's helper, unless another dependency brings that helper", async () => {
    const calling = (context: string): Record<string, string> => ({
      "templates/a.yaml": `{kind: ConfigMap, apiVersion: v1, metadata: {name: {{ include "common.names.fullname" ${context} }} }}`,
    });
    const library = {
      "charts/cache/Chart.yaml": "{apiVersion: v2, name: cache, version: 1.0.0}",
      "charts/cache/charts/common/Chart.yaml":
        "{apiVersion: v2, name: common, version: 1.0.0, type: library}",
      "charts/cache/charts/common/templates/_a.tpl": '{{ define "common.names.fullname" }}theirs{{ end }}',
    };
    expect(await renderParent({}, "replicas=3", calling(".Subcharts.etcd"))).toHaveProperty(
      "ConfigMap/db-etcd",
    );
    expect(await renderParent({}, "replicas=3", { ...calling("."), ...library })).toHaveProperty(
      "ConfigMap/theirs",
    );
    await expect(renderParent({}, "replicas=3", calling("."))).rejects.toThrow(
      "Add that to its dependencies",
    );
  });

  test("the template that rejects misspelt values knows those of the schema", () => {
    const { properties } = JSON.parse(readFileSync(join(CHART, "values.schema.json"), "utf8"));
    const lists = parse(
      readFileSync(join(CHART, "templates/_open-values.tpl"), "utf8").replace(/^\{\{.*$/gm, ""),
    );
    for (const [path, keys] of Object.entries(lists))
      expect(keys).toEqual(Object.keys(path === "." ? properties : properties[path].properties));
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

  test("the values for pods, the Service and the service account reach their objects", async () => {
    const values = [
      "podLabels.team=a,affinity.nodeAffinity.x=y,serviceAccount.annotations.role=r,openShift=true",
      "extraVolumes[0].name=ca,extraVolumeMounts[0].name=ca,extraVolumeMounts[0].mountPath=/ca",
      "service.type=LoadBalancer,service.annotations.a=b,service.extraSpec.loadBalancerSourceRanges={10.0.0.0/8}",
      "networkPolicy.enabled=false",
    ];
    const objects = await render(values.join());
    const { metadata, spec } = objects["StatefulSet/db-etcd"].spec.template;
    expect(metadata.labels).toEqual({ ...objects["Service/db-etcd"].spec.selector, team: "a" });
    expect(spec.affinity).toEqual({ nodeAffinity: { x: "y" } });
    expect(spec.volumes).toContainEqual({ name: "ca" });
    expect(spec.containers[0].volumeMounts).toContainEqual({ name: "ca", mountPath: "/ca" });
    expect(JSON.stringify(objects)).not.toMatch(/\b1001\b/);
    expect(objects["ServiceAccount/db-etcd"].metadata.annotations).toEqual({ role: "r" });
    expect(objects["Service/db-etcd"]).toMatchObject({
      metadata: { annotations: { a: "b" } },
      spec: { type: "LoadBalancer", loadBalancerSourceRanges: ["10.0.0.0/8"] },
    });
    expect(objects["NetworkPolicy/db-etcd"]).toBeUndefined();
  });

  test("without a view of the cluster, an upgrade is checked by a Job that needs no other object", async () => {
    const { spec } = (await render("replicas=3"))["Job/db-etcd-check"];
    expect(Object.keys(spec.template.spec)).not.toContain("volumes");
    expect(Object.keys(spec.template.spec)).not.toContain("serviceAccountName");
  });

  test.each([
    ["replicas=1,retiringPods=2", "3 rolling", "3 rolling"],
    ["updateStrategy=OnDelete", "3 on-delete", "3 on-delete"],
    ["survivor=db-etcd-1", "3 force-new-cluster 1", "3 force-again 1"],
    ["survivor=db-etcd-1,recovery.force=true", "3 force-anyway 1", "3 force-again 1"],
    ["backup.claimName=a,backup.restore=a.db", "3 restore", "3 restore-again"],
  ])("with %s, an upgrade is checked as %s, and a rollback as %s", async (values, upgrade, rollback) => {
    const objects = await render(values);
    const checks = ["check", "rollback"].map((name) => {
      const { metadata, spec } = objects[`Job/db-etcd-${name}`];
      return [metadata.annotations["helm.sh/hook"], ...spec.template.spec.containers[0].args.slice(1)].join(
        " ",
      );
    });
    expect(checks).toEqual([`pre-upgrade ${upgrade}`, `pre-rollback ${rollback}`]);
  });

  test.each([
    ["monitoring.dashboard=true", true],
    ["image=etcd:2", false],
    ["retiringPods=1", false],
    ["updateStrategy=OnDelete", false],
    ["survivor=db-etcd-1", false],
  ])("a rollback from a revision with %s changes no pod: %s", async (values, isSame) => {
    const [target, current] = await Promise.all(["replicas=3", values].map((set) => render(set)));
    const [{ valueFrom }, { value }] = target["Job/db-etcd-rollback"].spec.template.spec.containers[0].env;
    const { name, key } = valueFrom.secretKeyRef;
    expect(atob(current[`Secret/${name}`].data[key]) === value).toBe(isSame);
  });

  test("no Job gets an Istio sidecar, even if the members ask for one", async () => {
    const objects = await render(String.raw`podLabels.sidecar\.istio\.io/inject=yes`);
    const injected = Object.values(objects)
      .filter(({ spec }) => spec?.template)
      .map(({ kind, spec }) => `${kind} ${spec.template.metadata.labels["sidecar.istio.io/inject"]}`);
    expect(injected.sort()).toEqual([...Array(4).fill("Job false"), "StatefulSet yes"]);
  });

  test.each(["backup.restore=a.db", "survivor=db-etcd-1"])(
    "%s uses the members' WAL directory",
    async (step) => {
      const objects = await render(`backup.claimName=a,env.ETCD_WAL_DIR=/wal/own,${step}`);
      const [{ args }] = objects["StatefulSet/db-etcd"].spec.template.spec.initContainers;
      expect(args).toEqual(expect.arrayContaining(["--wal-dir=/wal/own", "--once=$(RECOVERY_ID)"]));
    },
  );

  test("no member gets an empty value", async () => {
    const objects = await render(
      "backup.claimName=a,backup.recipients=null,prefixQuotas=null,survivor=db-etcd-1",
    );
    const { containers, initContainers } = objects["StatefulSet/db-etcd"].spec.template.spec;
    for (const { args, env } of [...containers, ...initContainers]) {
      expect(args.filter((word: string) => word.endsWith("="))).toEqual([]);
      expect(env).not.toContainEqual(expect.objectContaining({ value: "" }));
    }
  });

  test("a Job that changes gets another name, so that kubectl can apply the chart again", async () => {
    const name = "n".repeat(52);
    const namesFor = async (image: string): Promise<string[]> => {
      const objects = await render(
        `fullnameOverride=${name},survivor=${name}-1,auth.rootPassword.secretName=p,image=${image}`,
      );
      return Object.values(objects).flatMap(({ kind, metadata }) => (kind === "Job" ? metadata.name : []));
    };
    const names = [...(await namesFor("etcd:1")), ...(await namesFor("etcd:2"))];
    expect(new Set(names).size).toBe(8);
    expect(names.filter(({ length }) => length > 63)).toEqual([]);
  });

  test("a script can find each Job by a label, or by a fixed name", async () => {
    const jobsOf = async (values: string): Promise<string[]> =>
      Object.values(await render(`auth.rootPassword.secretName=p,${values}`))
        .filter(({ kind }) => kind === "Job")
        .map(({ metadata }) => `${metadata.labels["app.kubernetes.io/component"]}: ${metadata.name}`)
        .sort();
    expect((await jobsOf("replicas=3")).join()).toMatch(
      /^await: db-etcd-await-\w{5},check: db-etcd-check-\w{5},check: db-etcd-rollback-\w{5},formed: db-etcd-formed-\w{5}$/,
    );
    expect((await jobsOf("fixedJobNames=true")).slice(0, 3)).toEqual([
      "await: db-etcd-await",
      "check: db-etcd-check",
      "check: db-etcd-rollback",
    ]);
  });

  test("readiness depends on the disk, and liveness does not", async () => {
    const [container] = (await render("replicas=3"))["StatefulSet/db-etcd"].spec.template.spec.containers;
    expect(container.readinessProbe.httpGet.path).toBe("/readyz?exclude=listed&include=disk");
    expect(container.livenessProbe.httpGet.path).toBe("/livez");
  });

  test("a pod is not ready before minReadySeconds, unless the cluster has no quorum without it", async () => {
    const [two, three] = await Promise.all(
      ["replicas=2", "replicas=3"].map(async (values) => (await render(values))["StatefulSet/db-etcd"].spec),
    );
    expect(two.template.spec.containers[0].readinessProbe.initialDelaySeconds).toBeUndefined();
    const { initialDelaySeconds } = three.template.spec.containers[0].readinessProbe;
    expect(initialDelaySeconds).toBeGreaterThanOrEqual(three.minReadySeconds);
  });

  test("only a survivor is restarted while it is not ready, and a former budget is removed", async () => {
    const budgetOf = async (values: string): Promise<unknown> =>
      (await render(values))["StatefulSet/db-etcd"].spec.updateStrategy.rollingUpdate.maxUnavailable;
    expect(await Promise.all(["survivor=db-etcd-1", "survivor="].map(budgetOf))).toEqual([2, null]);
  });

  test.each([
    ["requests.cpu=5,resources.requests.memory=16Gi", { requests: { cpu: "100m", memory: "256Mi" } }],
    [
      "requests=null,resources.limits.cpu=50m,resources.limits.memory=1G",
      { requests: { memory: "256Mi" }, limits: { cpu: "50m", memory: "1G" } },
    ],
  ])("the Jobs fit beside members with the resources %s", async (values, expected) => {
    const objects = await render(`auth.rootPassword.secretName=p,resources.${values}`);
    const resourcesOf = (name: string): object => objects[name].spec.template.spec.containers[0].resources;
    expect(resourcesOf("Job/db-etcd-await")).toEqual(expected);
    expect(resourcesOf("Job/db-etcd-check")).toEqual(expected);
    expect(resourcesOf("StatefulSet/db-etcd")).not.toEqual(expected);
  });

  test("an anti-affinity of the members does not match the Jobs, which the NetworkPolicy still admits", async () => {
    const objects = await render(
      "auth.rootPassword.secretName=p,affinity.podAntiAffinity.x=y,networkPolicy.clientsFrom[0].a=b",
    );
    const NAME = "app.kubernetes.io/name";
    const nameOf = (object: string): string => objects[object].spec.template.metadata.labels[NAME];
    const { podSelector } = objects["NetworkPolicy/db-etcd"].spec.ingress[0].from.at(-1);
    for (const job of ["Job/db-etcd-check", "Job/db-etcd-rollback"]) {
      expect(nameOf(job)).not.toBe(nameOf("StatefulSet/db-etcd"));
      expect(podSelector.matchExpressions[0]).toMatchObject({
        key: NAME,
        values: expect.arrayContaining([nameOf(job)]),
      });
    }
  });

  test("the values of version 0.1.0, as --reuse-values passes them, give the same objects", async () => {
    const added =
      "survivor recovery updateStrategy rolloutCheck service networkPolicy affinity podLabels serviceAccount " +
      "extraVolumes extraVolumeMounts openShift selectorLabels";
    const values = parse(readFileSync(join(CHART, "values.yaml"), "utf8"));
    for (const name of added.split(" ")) delete values[name];
    const copy = copyChart(".");
    writeFileSync(join(copy, "values.yaml"), JSON.stringify(values));
    const given = "auth.rootPassword.secretName=p";
    expect(await render(given, copy)).toEqual(await render(given));
  });

  test("two copies in one parent chart are rejected unless each has its own selector", async () => {
    const parent = copyChart("charts/etcd");
    const dependencies = ["a", "b"].map((alias) => ({ name: "etcd", version: "*", alias }));
    const chart = { apiVersion: "v2", name: "shop", version: "1.0.0", dependencies };
    writeFileSync(join(parent, "Chart.yaml"), JSON.stringify(chart));
    const valuesOf = (name: string): string =>
      `${BASE},fullnameOverride=${name},monitoring.serviceMonitor=true`.replace(/(^|,)/g, `$1${name}.`);
    const values = `${valuesOf("a")},${valuesOf("b")}`;
    await expect(helm("template", values, parent)).rejects.toThrow("would share their Services");
    const objects = await render(`${values},a.selectorLabels.etcd=a,b.selectorLabels.etcd=b`, parent);
    for (const name of ["a", "b"]) {
      expect(objects[`Service/${name}`].spec.selector).toEqual({ etcd: name });
      expect(objects[`PodDisruptionBudget/${name}`].spec.selector.matchLabels).toEqual({ etcd: name });
      expect(objects[`ServiceMonitor/${name}`].spec.selector.matchLabels["etcd-ts/cluster"]).toBe(name);
    }
  });

  test("a copy has the alerts and the dashboard of contrib/, for the job that it scrapes", async () => {
    const objects = await render(
      "monitoring.serviceMonitor=true,monitoring.alerts=true,monitoring.dashboard=true",
      copyChart("."),
    );
    const read = (file: string): string => readFileSync(join(CONTRIB, file), "utf8");
    const { replacement } = objects["ServiceMonitor/db-etcd"].spec.endpoints[0].relabelings[0];
    const alerts = read("prometheus/alerts.yml").replaceAll('job="etcd"', `job="${replacement}"`);
    expect(objects["PrometheusRule/db-etcd"].spec).toEqual(parse(alerts));
    expect(objects["ConfigMap/db-etcd-dashboard"].data["etcd-ts.json"]).toBe(read("grafana/etcd.json"));
  });
});
