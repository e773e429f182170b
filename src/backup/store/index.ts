// Where backups are kept and how their files are encoded. Nothing in this directory knows what the files
// contain.

export { readDecoded } from "./decoding.js";
export { type Encoding, encodingOf, PLAIN, splitEncoding } from "./encoding.js";
export { type Identities, loadIdentities } from "./keys.js";
export { isDenied, isTransient, openStore, unlessDenied, withStore } from "./open-store.js";
export { parseBucketUrl } from "./s3-client.js";
export * from "./store.js";
