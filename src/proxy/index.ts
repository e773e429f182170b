// The proxy module: services that work by calling a server or a cluster. It contains the Lock and Election
// services, the JSON gateway, the gRPC proxy and the TCP gateway.

export type { WithClient } from "./call.js";
export { electionHandlers, lockHandlers } from "./concurrency.js";
export { type Discovery, discoveredMembers } from "./discovered-members.js";
export * from "./grpc-proxy/start.js";
export { InProcessClients, inProcessConnector } from "./in-process.js";
export { JsonGateway } from "./json/gateway.js";
export { messageToJson } from "./json/json-writer.js";
export { type Gateway, type GatewayOptions, startGateway } from "./tcp-gateway.js";
