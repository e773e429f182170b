// Installs and builds what all deployments share: the drivers, the two servers' commands, and the certificates.

import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildGoProgram } from "../../../../tools/bench/go-program.mjs";
import { MEMBER_ADDRESSES, ROUTER } from "./network.mjs";

export const ROOT = join(import.meta.dirname, "../../../..");
const CACHE = join(ROOT, ".cache/deployments");
const DRIVERS = join(import.meta.dirname, "drivers");

/**
 * @typedef {{ name: string, etcd: string[], etcdctl: string[], standbyFlag: string }} Server
 * @typedef {object} Programs
 * @property {Server} ours
 * @property {Server} oracle
 * @property {Record<string, string[]>} drivers the command for each client
 * @property {string} delay
 * @property {string} keys the directory with the certificates
 */

/** @param {string} checkout @param {string} keys @returns {Programs} */
export function preparePrograms(checkout, keys) {
  if (!existsSync(join(checkout, "dist/client/index.js")))
    throw new Error(`${checkout} is not a built checkout of etcd-ts; run \`npm run build\` there`);
  for (const name of ["test-packages", "test-drivers"])
    execFileSync(join(ROOT, "scripts", name), { stdio: "inherit" });
  const reference = execFileSync(join(ROOT, "scripts/reference-etcd-3.7"), {
    encoding: "utf8",
    stdio: "pipe",
  }).trim();
  createCertificates(keys);
  const node = process.execPath;
  const classPath = `${join(CACHE, "java")}:${readFileSync(join(CACHE, "classpath"), "utf8")}`;
  return {
    ours: {
      name: "etcd-ts",
      etcd: [node, join(checkout, "bin/etcd")],
      etcdctl: [node, join(checkout, "bin/etcdctl")],
      standbyFlag: "--standby",
    },
    oracle: {
      name: "go",
      etcd: [join(reference, "etcd")],
      etcdctl: [join(reference, "etcdctl")],
      standbyFlag: "--learner",
    },
    drivers: {
      go: [buildGoProgram(join(DRIVERS, "go"), join(CACHE, "go"))],
      jetcd: ["java", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp", classPath, "Driver"],
      grpcio: [join(CACHE, "python/bin/python"), "-Xfaulthandler", join(DRIVERS, "driver.py")],
      etcd3: [...withHostNames(keys), node, join(DRIVERS, "etcd3.mjs")],
      json: [`NODE_EXTRA_CA_CERTS=${keys}/ca.pem`, node, join(DRIVERS, "json.mjs")],
      ours: [node, join(DRIVERS, "ours.mjs"), checkout],
    },
    delay: buildGoProgram(join(import.meta.dirname, "delay"), join(CACHE, "delay")),
    keys,
  };
}

/** Returns a prefix that gives a command its own /etc/hosts. @param {string} directory @returns {string[]} */
function withHostNames(directory) {
  const hosts = join(directory, "hosts");
  writeFileSync(
    hosts,
    [ROUTER, ...MEMBER_ADDRESSES].map((each) => `${each} host${each.split(".")[3]}.etcd.test\n`).join(""),
  );
  return ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts];
}

/** Writes NAME.pem and NAME.pem.key, which is where HAProxy expects the key. @param {string} cwd */
function createCertificates(cwd) {
  writeFileSync(join(cwd, "openssl.cnf"), "");
  const create = (name, subject, more) => {
    const request = "req -config openssl.cnf -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
    const command = `${request} -out ${name}.pem -keyout ${name}.pem.key -subj ${subject} ${more}`;
    execFileSync("openssl", command.split(" "), { cwd, stdio: "pipe" });
  };
  const signed = "-CA ca.pem -CAkey ca.pem.key -addext extendedKeyUsage=serverAuth,clientAuth";
  const addresses = [ROUTER, ...MEMBER_ADDRESSES].map((address) => `IP:${address}`);
  create("ca", "/CN=ca", "-addext basicConstraints=critical,CA:TRUE");
  create("server", "/O=etcd", `${signed} -addext subjectAltName=DNS:etcd.test,DNS:*.etcd.test,${addresses}`);
  for (const user of ["root", "app", "other"]) create(user, `/CN=${user}`, signed);
}
