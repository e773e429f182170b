// How four common installers lay a member out: where its program, unit, settings, certificates and data are. Each
// script installs one member of the Go etcd, from the programs and certificates in /mnt/backups.

/**
 * @typedef {{ name: string, list: string, urls: Record<string, string> }} Member
 *
 * @typedef {object} Layout
 * @property {"http" | "https"} scheme
 * @property {[client: number, peer: number]} ports
 * @property {boolean} [hasPatroni]
 * @property {{ username: string, password: string }} [login] of the administrator and the writer, under RBAC
 * @property {number} [quotaBytes]
 * @property {"halfway" | "end"} [back] from where the suite goes back to the Go etcd
 * @property {string} [leftovers] the files of the former etcd, which the operator deletes before going back
 * @property {string} [prepare] the script for every new machine, also after the adoption
 * @property {(member: Member) => string} [install]
 */

const UNIT = "/etc/systemd/system/etcd.service";
const CERTIFICATES = "/mnt/backups/applications";
const USER = "useradd --system --user-group --uid 900 etcd";

/** @type {(path: string, text: string) => string} */
const file = (path, text) => `mkdir -p $(dirname ${path}); cat >${path} <<'END'\n${text}\nEND`;
/** @type {(lines: string) => string} */
const unit = (lines) => file(UNIT, `[Service]\nType=notify\n${lines}\n[Install]\nWantedBy=multi-user.target`);
/** @type {(flags: Record<string, string>) => string} */
const variables = (flags) =>
  Object.entries(flags)
    .map(([name, value]) => `ETCD_${name.toUpperCase().replaceAll("-", "_")}="${value}"`)
    .join("\n");
/** @type {(ca: string, own: string) => Record<string, string>} */
const mutualTls = (ca, own) =>
  Object.fromEntries(
    ["", "peer-"].flatMap((port) => [
      [`${port}trusted-ca-file`, ca],
      [`${port}cert-file`, `${own}.pem`],
      [`${port}key-file`, `${own}.key`],
      [`${port}client-cert-auth`, "true"],
    ]),
  );

/** @type {Record<string, Layout>} */
export const LAYOUTS = {
  // Debian's package of etcd 3.4, without TLS. The name is the machine's, and the flags are in DAEMON_ARGS.
  debian: {
    scheme: "http",
    ports: [2379, 2380],
    back: "end",
    prepare: `${USER}; install -d -o etcd -g etcd -m 700 /var/lib/etcd`,
    install: ({ list, urls }) => `SYSTEMD_OFFLINE=1 dpkg -i /mnt/backups/etcd-server.deb
${file("/etc/default/etcd", `${variables(urls)}\nDAEMON_ARGS="--initial-cluster ${list} --auto-compaction-retention 2h"`)}`,
  },

  // One certificate for all members and both ports, and a shell around the program.
  autobase: {
    scheme: "https",
    ports: [2379, 2380],
    back: "halfway",
    leftovers: "/usr/local/bin/etcd /etc/etcd/etcd.conf /etc/etcd/tls",
    hasPatroni: true,
    prepare: USER,
    install: ({ name, list, urls }) => `install /mnt/backups/etcd-3.5 /usr/local/bin/etcd
install -d -o etcd -g etcd -m 700 /var/lib/etcd /etc/etcd /etc/etcd/tls
install -o etcd -m 400 ${CERTIFICATES}/{ca.pem,server.pem,server.key} /etc/etcd/tls
${file(
  "/etc/etcd/etcd.conf",
  variables({
    name,
    ...urls,
    "initial-cluster": list,
    "initial-cluster-token": "etcd-postgres-cluster",
    "initial-cluster-state": "new",
    "data-dir": "/var/lib/etcd",
    "election-timeout": "5000",
    "heartbeat-interval": "1000",
    "initial-election-tick-advance": "false",
    "auto-compaction-retention": "1",
    ...mutualTls("/etc/etcd/tls/ca.pem", "/etc/etcd/tls/server"),
  }),
)}
${unit(`User=etcd\nWorkingDirectory=/var/lib/etcd\nEnvironmentFile=/etc/etcd/etcd.conf\nExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/local/bin/etcd"\nRestart=on-failure\nLimitNOFILE=4096`)}`,
  },

  // It runs as root, here with etcd 3.7, other ports and a drop-in.
  kubespray: {
    scheme: "https",
    ports: [2479, 2480],
    back: "end",
    leftovers: "/usr/local/bin/etcd /etc/etcd.env /etc/ssl/etcd",
    install: ({ name, list, urls }) => `install /mnt/backups/etcd-3.7 /usr/local/bin/etcd
install -d -m 700 /var/lib/etcd /etc/ssl/etcd/ssl; install -m 600 ${CERTIFICATES}/{ca.pem,${name}.pem,${name}.key} /etc/ssl/etcd/ssl
${file(
  "/etc/etcd.env",
  variables({
    name,
    ...urls,
    "initial-cluster": list,
    "initial-cluster-token": "k8s_etcd",
    "data-dir": "/var/lib/etcd",
    metrics: "basic",
    proxy: "off",
    "auto-compaction-retention": "8",
    ...mutualTls("/etc/ssl/etcd/ssl/ca.pem", `/etc/ssl/etcd/ssl/${name}`),
  }),
)}
${unit("User=root\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd\nNotifyAccess=all\nRestart=always")}
${file(`${UNIT}.d/override.conf`, "[Service]\nExecStart=\nExecStart=/usr/local/bin/etcd --snapshot-count 5000")}`,
  },

  // A package named etcd, a YAML file, and RBAC by password.
  pigsty: {
    scheme: "https",
    ports: [2379, 2380],
    back: "end",
    login: { username: "root", password: "secret" },
    quotaBytes: 2 ** 33,
    prepare: `${USER}; install -d -o etcd -g etcd -m 750 /data/etcd`,
    install: ({ name, list, urls }) => {
      const tls =
        "\n  cert-file: /etc/etcd/server.pem\n  key-file: /etc/etcd/server.key\n  trusted-ca-file: /etc/etcd/ca.pem";
      const flags = {
        name,
        ...urls,
        "initial-cluster": list,
        "data-dir": "/data/etcd",
        "quota-backend-bytes": 2 ** 33,
      };
      const yaml = Object.entries(flags).map(([flag, value]) => `${flag}: ${value}\n`);
      return `install -D /mnt/backups/etcd-3.5 package/usr/bin/etcd
${file("package/DEBIAN/control", "Package: etcd\nVersion: 3.5\nArchitecture: all\nMaintainer: nobody\nDescription: etcd")}
dpkg-deb -Znone --build package; dpkg -i package.deb; rm -r package package.deb
install -d -o etcd -g etcd -m 750 /etc/etcd; install -o etcd -m 644 ${CERTIFICATES}/ca.pem /etc/etcd
for kind in pem key; do install -o etcd -m 600 ${CERTIFICATES}/${name}.$kind /etc/etcd/server.$kind; done
${file("/etc/etcd/etcd.conf", `${yaml.join("")}auto-compaction-mode: periodic\nauto-compaction-retention: 24h\nclient-transport-security:${tls}\npeer-transport-security:${tls}`)}
${unit("User=etcd\nExecStart=/usr/bin/etcd --config-file /etc/etcd/etcd.conf\nRestart=on-failure")}`;
    },
  },

  // A cluster that has been migrated to etcd-ts by hand.
  migrated: {
    scheme: "http",
    ports: [2379, 2380],
    install: ({ name, list, urls }) => `dpkg -i /mnt/backups/current.deb
${file("/etc/default/etcd", variables({ name, ...urls, "initial-cluster": list }))}`,
  },
};
