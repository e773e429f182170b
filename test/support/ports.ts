// Gives the suites the port allocator of the modules' tests. The import is relative, because some suites are
// bundled without the condition that resolves `#testing`.

export { freePort } from "../../src/testing/ports.js";
