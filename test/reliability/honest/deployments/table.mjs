// The deployments that the suite tests. Most faults need only two ordinary things at once, so every possible
// pair of values meets in some row. After a change, table.test.ts lists the pairs that are missing.

export const COLUMNS = {
  client: ["go", "jetcd", "grpcio", "etcd3", "json", "ours"],
  path: ["direct", "haproxy", "nginx", "caddy", "gateway", "grpc-proxy"],
  distance: ["near", "80ms"],
  memory: ["unlimited", "512MiB"],
  security: ["none", "mtls", "passwords", "jwt"],
  members: ["1-member", "3-members", "5-members", "3+standby"],
  others: ["alone", "300-idle", "40-slow"],
  event: ["calm", "restart", "power-loss", "outage", "new-user"],
};

/** The pairs that the Go etcd does not support, and why. */
export const IMPOSSIBLE = {
  "json grpc-proxy": "The gRPC proxy has no JSON gateway.",
  "json mtls": "With authentication on, the JSON gateway rejects a client certificate that names a user.",
  "grpc-proxy mtls": "TLS ends at the gRPC proxy, which rejects a certificate of its own that names a user.",
};

// CI runs the first rows. The first three have what it takes to silence an idle watch, to deadlock a burst, and
// to shrink a distant client's window.
const TABLE = `
go     direct     near unlimited none      1-member  alone    outage
go     haproxy    near unlimited none      1-member  alone    calm
grpcio direct     80ms 512MiB    passwords 1-member  300-idle new-user
jetcd  caddy      near 512MiB    mtls      1-member  40-slow  calm
json   nginx      80ms unlimited jwt       1-member  alone    calm
jetcd  haproxy    80ms unlimited none      3-members alone    power-loss
grpcio nginx      near unlimited mtls      3-members alone    outage
etcd3  caddy      80ms unlimited jwt       1-member  300-idle power-loss
json   gateway    near 512MiB    none      1-member  300-idle outage
ours   grpc-proxy 80ms unlimited passwords 3-members 300-idle power-loss
jetcd  nginx      80ms unlimited passwords 1-member  300-idle restart
grpcio caddy      80ms unlimited passwords 3-members alone    outage
etcd3  gateway    80ms 512MiB    mtls      1-member  alone    new-user
ours   direct     80ms unlimited jwt       3-members alone    restart
go     nginx      near 512MiB    mtls      3-members alone    power-loss
grpcio gateway    80ms unlimited none      3-members 40-slow  power-loss
etcd3  grpc-proxy near 512MiB    none      1-member  alone    outage
json   direct     near unlimited passwords 5-members 40-slow  power-loss
ours   haproxy    near unlimited none      3-members 40-slow  outage
go     caddy      80ms 512MiB    mtls      5-members alone    new-user
jetcd  gateway    80ms unlimited jwt       5-members alone    outage
grpcio grpc-proxy 80ms 512MiB    jwt       5-members alone    calm
etcd3  direct     80ms unlimited none      3-members alone    calm
json   haproxy    near 512MiB    jwt       3+standby 40-slow  new-user
ours   nginx      near 512MiB    none      5-members alone    new-user
go     gateway    80ms 512MiB    passwords 3+standby 300-idle calm
jetcd  grpc-proxy 80ms unlimited none      3-members alone    new-user
etcd3  haproxy    80ms unlimited mtls      5-members 300-idle restart
ours   caddy      80ms 512MiB    none      3+standby alone    calm
go     grpc-proxy near 512MiB    jwt       3+standby 40-slow  restart
jetcd  direct     near unlimited mtls      3+standby alone    outage
grpcio haproxy    80ms unlimited passwords 3+standby alone    restart
etcd3  nginx      80ms unlimited passwords 3+standby 40-slow  power-loss
json   caddy      80ms 512MiB    none      3-members alone    restart
ours   gateway    near 512MiB    mtls      1-member  alone    restart
`;

/** @typedef {Record<keyof typeof COLUMNS, string> & { number: number }} Row */

/** @type {Row[]} */
export const ROWS = TABLE.trim()
  .split("\n")
  .map((line, i) => {
    const values = line.split(/ +/);
    return {
      number: i + 1,
      ...Object.fromEntries(Object.keys(COLUMNS).map((name, at) => [name, values[at]])),
    };
  });

/** @param {string[]} words row numbers and values @returns {Row[]} the rows that have any of them */
export function selectRows(words) {
  const has = (row, word) => Object.values(row).map(String).includes(word);
  for (const word of words)
    if (!ROWS.some((row) => has(row, word))) throw new Error(`no row has "${word}"; --list prints the rows`);
  return ROWS.filter((row) => words.some((word) => has(row, word)));
}

/** @param {Row} row @returns {string} */
export function describeRow(row) {
  const cells = Object.entries(COLUMNS).map(([name, values]) =>
    row[name].padEnd(Math.max(...values.map(({ length }) => length))),
  );
  return [String(row.number).padStart(2), ...cells].join(" ");
}
