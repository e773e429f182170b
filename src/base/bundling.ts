// An application may bundle this package into its own script. The server then runs, but it cannot reach the
// package's other files: the scripts of its worker threads, the web console, and the packages that it
// loads on first use. The errors for those cases end with the same advice.

/** The remedy for everything that a bundled copy of the package cannot do. */
export const LEAVE_EXTERNAL =
  "Leave the package out of the bundle (in esbuild, with --external:etcd-ts), and install it beside the application";

/**
 * Returns true if an application has bundled this package. Our own bundles do not count, because they keep the
 * URL of each module (scripts/own-url.mjs). In dist/esm and dist/cjs, this module is a file of its
 * own (scripts/library.mjs).
 */
export function isBundled(): boolean {
  // In a CommonJS bundle, `import.meta` is an empty object.
  const url: string | undefined = import.meta.url;
  // Webpack and Turbopack keep the URL of the module's source.
  const isRewritten =
    typeof __webpack_require__ !== "undefined" || typeof __turbopack_context__ !== "undefined";
  return isRewritten || url?.includes("/base/bundling.") !== true;
}

declare const __webpack_require__: unknown;
declare const __turbopack_context__: unknown;

/**
 * Returns the `require` of a module, for the packages that it loads on first use. Bundlers follow a direct call
 * of `createRequire`, and then fail on native addons and on optional packages that are not installed.
 */
export function requireOf(moduleUrl: string): NodeJS.Require {
  return process.getBuiltinModule("node:module").createRequire(moduleUrl);
}
