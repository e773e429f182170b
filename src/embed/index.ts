// What our own modules may import from the embed module. Applications get only what public.ts lists.

export * from "./config.js";
export * from "./config-check.js";
export { type StartOptions, WITH_IO_THREADS } from "./embed-options.js";
export * from "./public.js";
