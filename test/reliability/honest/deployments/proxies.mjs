// The proxies between the clients and the members. Their settings are the defaults, apart from what etcd's
// traffic needs: HTTP/2, long streams, large bodies, and another member when one is down.
//
// HAProxy, nginx and Caddy terminate TLS. With mTLS they verify the client, and present the application's
// certificate to the members. They forward JSON over HTTP/1.1, because without TLS the Go etcd takes all of
// HTTP/2 for gRPC.

import { ROUTER } from "./network.mjs";

export const GRPC_PORT = 2379;
const JSON_PORT = 8080;
/** The file in the proxy's working directory that has its `config`. */
export const CONFIG = "proxy.conf";

/**
 * @typedef {object} Backends
 * @property {string[]} endpoints `host:port` of each member
 * @property {string[]} etcd the server's command
 * @property {string} keys the directory with the certificates
 * @property {boolean} hasTls
 * @property {boolean} hasMtls
 * @typedef {{ command: string[], config?: string, jsonPort?: number }} Proxy
 */

/** @type {Record<string, (backends: Backends) => Proxy>} */
export const PROXIES = { haproxy, nginx, caddy, gateway, "grpc-proxy": grpcProxy };

/** @param {Backends} backends @returns {Proxy} */
function haproxy({ endpoints, keys, hasTls, hasMtls }) {
  const verify = `verify required ca-file ${keys}/ca.pem`;
  const front = `ssl crt ${keys}/server.pem ${hasMtls ? verify : ""}`;
  const back = `ssl ${verify} ${hasMtls ? `crt ${keys}/app.pem` : ""}`;
  const listen = (port, alpn, plain) => `
listen port${port}
  bind ${ROUTER}:${port} ${hasTls ? `${front} alpn ${alpn}` : plain}
  ${endpoints.map((to, i) => `server m${i + 1} ${to} check ${hasTls ? `${back} alpn ${alpn}` : plain}`).join("\n  ")}
`;
  const config = `
global
  maxconn 1500
defaults
  mode http
  balance roundrobin
  option redispatch
  timeout connect 10s
  timeout client 1h
  timeout server 1h
${listen(GRPC_PORT, "h2", "proto h2")}${listen(JSON_PORT, "http/1.1", "")}`;
  return { command: ["haproxy", "-db", "-f", CONFIG], config, jsonPort: JSON_PORT };
}

/** @param {Backends} backends @returns {Proxy} */
function nginx({ endpoints, keys, hasTls, hasMtls }) {
  // Idle connections to members expire during a reboot, because nginx would fail a call on each stale one.
  const server = (listen, module, scheme) => `
  server {
    listen ${ROUTER}:${listen} ${hasTls ? "ssl" : ""};
    ${module}_read_timeout 1h; ${module}_send_timeout 1h;
    ${hasMtls ? `${module}_ssl_certificate ${keys}/app.pem; ${module}_ssl_certificate_key ${keys}/app.pem.key;` : ""}
    location / { ${module}_pass ${scheme}${hasTls ? "s" : ""}://${module}-members; }
  }
  upstream ${module}-members { ${endpoints.map((to) => `server ${to};`).join(" ")} keepalive 32; keepalive_timeout 5s; }`;
  const config = `
daemon off; master_process off; user root; pid nginx.pid; error_log stderr;
events { worker_connections 4000; }
http {
  access_log off; client_body_temp_path bodies; client_max_body_size 0; client_body_timeout 1h;
  proxy_http_version 1.1; proxy_set_header Connection ""; proxy_buffering off;
  ssl_certificate ${keys}/server.pem; ssl_certificate_key ${keys}/server.pem.key;
  ${hasMtls ? `ssl_verify_client on; ssl_client_certificate ${keys}/ca.pem;` : ""}
  ${server(`${GRPC_PORT} http2`, "grpc", "grpc")}
  ${server(JSON_PORT, "proxy", "http")}
}`;
  return { command: ["nginx", "-e", "stderr", "-p", ".", "-c", CONFIG], config, jsonPort: JSON_PORT };
}

/** @param {Backends} backends @returns {Proxy} */
function caddy({ endpoints, keys, hasTls, hasMtls }) {
  const [ca, app] = [[`${keys}/ca.pem`], `${keys}/app.pem`];
  const front = {
    default_sni: "etcd.test",
    ...(hasMtls && { client_authentication: { trusted_ca_certs_pem_files: ca } }),
  };
  const back = {
    root_ca_pem_files: ca,
    ...(hasMtls && { client_certificate_file: app, client_certificate_key_file: `${app}.key` }),
  };
  const forward = (versions) => ({
    handler: "reverse_proxy",
    upstreams: endpoints.map((dial) => ({ dial })),
    load_balancing: { try_duration: "5s" },
    transport: { protocol: "http", versions, tls: hasTls ? back : undefined },
  });
  const server = {
    listen: [`${ROUTER}:${GRPC_PORT}`],
    protocols: ["h1", "h2", "h2c"],
    automatic_https: { disable: true },
    // Clients send no server name for an IP address.
    strict_sni_host: false,
    tls_connection_policies: hasTls ? [front] : undefined,
    routes: [
      { match: [{ path: ["/v3/*"] }], handle: [forward(["1.1"])] },
      { handle: [forward(hasTls ? ["2"] : ["h2c", "2"])] },
    ],
  };
  const certificates = { load_files: [{ certificate: `${keys}/server.pem`, key: `${keys}/server.pem.key` }] };
  const config = {
    admin: { disabled: true },
    apps: { http: { servers: { server } }, tls: { certificates } },
  };
  return { command: ["caddy", "run", "--config", CONFIG], config: JSON.stringify(config) };
}

/** @param {Backends} backends @returns {Proxy} */
function gateway({ endpoints, etcd }) {
  // By default, the Go gateway avoids a member for a minute, and so has none left after a rolling restart.
  const flags = [`--endpoints=${endpoints}`, `--listen-addr=${ROUTER}:${GRPC_PORT}`, "--retry-delay=1s"];
  return { command: [...etcd, "gateway", "start", ...flags] };
}

/** @param {Backends} backends @returns {Proxy} */
function grpcProxy({ endpoints, etcd, keys, hasTls }) {
  const flags = [
    `--endpoints=${endpoints.map((to) => `${hasTls ? "https" : "http"}://${to}`)}`,
    `--listen-addr=${ROUTER}:${GRPC_PORT}`,
    `--advertise-client-url=${ROUTER}:${GRPC_PORT}`,
  ];
  if (hasTls)
    flags.push(
      `--cacert=${keys}/ca.pem`,
      // The Go proxy does not start with a CA alone. This certificate names no user.
      `--cert=${keys}/server.pem`,
      `--key=${keys}/server.pem.key`,
      `--trusted-ca-file=${keys}/ca.pem`,
      `--cert-file=${keys}/server.pem`,
      `--key-file=${keys}/server.pem.key`,
    );
  return { command: [...etcd, "grpc-proxy", "start", ...flags] };
}
