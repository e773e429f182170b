// The auth module: users, roles and permissions (RBAC), identifying the sender of a request, and authorizing
// it. Start reading at DESIGN.md and auth.ts.

export { Access, accessesOf } from "./access.js";
export { Auth } from "./auth.js";
export { ANONYMOUS, Identity, ROOT } from "./identity.js";
export { AUTH_OPERATIONS, ROOT_OPERATIONS } from "./operations.js";
export { type Permission, PermissionType } from "./record.js";
export { SimpleTokens } from "./simple-tokens.js";
export { parseTokenOptions, type TokenOptions } from "./token-options.js";
export { type KeptToken, type Login, NO_TOKENS, type TokenProvider } from "./tokens.js";
