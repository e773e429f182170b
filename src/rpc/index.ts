// The rpc module implements gRPC, HTTP/2 and TLS for both clients and servers, directly on Node's sockets. It
// knows nothing about etcd's services. DESIGN.md explains its layers.

export { ADDRESSES } from "./addresses.js";
export { BoundPort, type ListenAddress, listenOn } from "./bound-port.js";
export { BUDGETS, HTTP_LIMITS } from "./budgets.js";
export type { Attachment, CallAudit, CallMeter, CallOrigin, ConnectionSlot } from "./call-meter.js";
export { CallStatus, RpcStatusError } from "./call-status.js";
export { commonNameIn, isValidFor, namesOf } from "./certificate-names.js";
export { Usage } from "./certificate-path.js";
export type { ClientCall, ClientObserver } from "./client-call.js";
export { type CallMetadata, type CallOptions, ClientConnection } from "./client-connection.js";
export { CLIENT_MARK } from "./client-mark.js";
export { remoteName } from "./connection.js";
export { type ConnectionGroup, TransportCounters } from "./connection-group.js";
export { type ConnectOptions, dial, type ServerAddress } from "./dial.js";
export { type DialOptions, dialTls } from "./dial-tls.js";
export { parseTimeout } from "./grpc-timeout.js";
export { HeaderField } from "./header-field.js";
export { canonicalAddress } from "./hosts-file.js";
export { tiedPair } from "./http-bridge.js";
export { type Caller, connectInProcess } from "./in-process.js";
export { checkTlsInternals } from "./internals-check.js";
export { type ListenerOptions, RpcListener } from "./listener.js";
export { handshakeInMemory } from "./memory-handshake.js";
export { Metadata } from "./metadata.js";
export { BACKGROUND_CLOCK, NODE_CLOCK } from "./node-clock.js";
export { TLS_EXPECTED } from "./refusal.js";
export { resolverConfig, searchedNames } from "./search-list.js";
export { RpcServer, type RpcServerOptions } from "./server.js";
export type { CallObserver, CallTimer, Handler, Method, ServerCall } from "./server-call.js";
export type { ServerConnection } from "./server-connection.js";
export { type ServerTls, TlsFileError, TlsRules, type TlsSettings } from "./tls.js";
export { explainTlsError, type TlsFault } from "./tls-errors.js";
export { suiteOptions } from "./tls-suites.js";
export { authoritiesIn, serverNameFault, trustOptions } from "./trust.js";
