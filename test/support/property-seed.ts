// Runs before each test file, and gives the property tests a fixed seed, so that a commit passes or fails the
// same way every time. PROPERTY_SEED selects other cases.

import * as fc from "fast-check";

fc.configureGlobal({ seed: Number(process.env["PROPERTY_SEED"] ?? 1) });
