// What our own modules may import from the client module. Applications get only what public.ts lists.

export * from "./discover.js";
export * from "./maintenance.js";
export * from "./parts.js";
export * from "./public.js";
export { Hold } from "./recipes/hold.js";
export { decodePassword, enableWithRole, setRootPassword } from "./root-password.js";
