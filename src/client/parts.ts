/**
 * The client's low-level building blocks, for authors of proxies and custom transports. They include the
 * retry loop, the message codecs and the transport interfaces.
 * @module etcd-ts/parts
 */

export { type Caller, createCaller, pathOf, type UnaryMethod } from "./caller.js";
export { dialTimeoutOfFlag, keepaliveOfFlag } from "./config.js";
export { describeTarget, parseEndpoint } from "./endpoint.js";
export { isTooLarge, statusText } from "./errors.js";
export {
  decodeDeleteResponse,
  decodeGetResponse,
  decodePutResponse,
  decodeTxnResponse,
  encodeDelete,
  encodePut,
  encodeRange,
  encodeTxn,
  rangeResponseIn,
} from "./kv-messages.js";
export { fetchPage, type Page } from "./page.js";
export { deleteRequest, OPEN_END, prefixEnd, putRequest, rangeOf, rangeRequest } from "./range.js";
export { pagesOf } from "./recipes/pages.js";
export { rpcConnector } from "./rpc-transport.js";
export { connectionOptions } from "./tls.js";
export {
  CallFailure,
  type CallSettings,
  type ClientStream,
  type Connection,
  type Connector,
  type ConnectSettings,
  type Pem,
  type StreamObserver,
  type Target,
  type TlsOptions,
} from "./transport.js";
export { txnRequest } from "./txn.js";
export { whenAborted } from "./within.js";
