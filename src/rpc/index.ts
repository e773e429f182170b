// The rpc module implements gRPC, HTTP/2 and TLS for both clients and servers, directly on Node's sockets. It
// knows nothing about etcd's services. DESIGN.md explains its layers.

export { Reservation, Upload, type UploadOwner } from "#fairness";
export { BUDGETS, MESSAGE_BYTES_MAX } from "./budgets.js";
export { ADDRESSES } from "./dns/addresses.js";
export { canonicalAddress } from "./dns/hosts-file.js";
export { resolverConfig, searchedNames } from "./dns/search-list.js";
export type {
  Attachment,
  CallAudit,
  CallMeter,
  CallOrigin,
  ConnectionSlot,
  Relay,
} from "./grpc/call-meter.js";
export { CallStatus, RpcStatusError } from "./grpc/call-status.js";
export type { ClientCall, ClientObserver } from "./grpc/client-call.js";
export { type CallMetadata, type CallOptions, ClientConnection } from "./grpc/client-connection.js";
export { parseTimeout } from "./grpc/grpc-timeout.js";
export { tiedPair } from "./grpc/http-bridge.js";
export { type Caller, connectInProcess } from "./grpc/in-process.js";
export { Metadata } from "./grpc/metadata.js";
export { RpcServer, type RpcServerOptions } from "./grpc/server.js";
export type { CallObserver, CallTimer, Handler, Method, ServerCall } from "./grpc/server-call.js";
export type { ServerConnection } from "./grpc/server-connection.js";
export { remoteName } from "./http2/connection.js";
export { ConnectionGroup } from "./http2/connection-group.js";
export { HeaderField } from "./http2/header-field.js";
export { resetSocket } from "./http2/reset-socket.js";
export { BoundPort, type ListenAddress, listenOn } from "./net/bound-port.js";
export { type ConnectOptions, dial } from "./net/dial.js";
export { BoundedHttpServer } from "./net/http-server.js";
export { RpcListener } from "./net/listener.js";
export { type Liveness, livenessOfAll, observeLiveness, wasClosed } from "./net/liveness.js";
export { TLS_EXPECTED } from "./net/rejection.js";
export { withTcpKeepalive } from "./net/tcp-keepalive.js";
export { IoThreads } from "./threads/io-threads.js";
export { ThreadedPort } from "./threads/threaded-port.js";
export { type DialOptions, dialTls } from "./tls/dial-tls.js";
export { checkTlsInternals } from "./tls/internals-check.js";
export { handshakeInMemory } from "./tls/memory-handshake.js";
export { OpenConnections } from "./tls/open-connections.js";
export { type ServerTls, TlsFileError, TlsRules, type TlsSettings } from "./tls/tls.js";
export { explainTlsError, type TlsFault } from "./tls/tls-errors.js";
export { suiteOptions } from "./tls/tls-suites.js";
export { authoritiesIn, serverNameFault, trustOptions } from "./tls/trust.js";
export { commonNameIn, commonNameOf, isValidFor, namesOf } from "./x509/certificate-names.js";
export { Usage } from "./x509/certificate-path.js";
export { CLIENT_MARK } from "./x509/client-mark.js";
export { revokedSerials } from "./x509/revocation-list.js";
export { firstSerial, newSerial, renewedSerial } from "./x509/serials.js";
export { systemAuthorities } from "./x509/system-authorities.js";
