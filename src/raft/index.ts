// What our own modules may import from the raft module. Applications get only what public.ts lists.

export * from "./public.js";
