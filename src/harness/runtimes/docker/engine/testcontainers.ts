/** Loads `testcontainers` from the bundle that the build writes next to this file. */

import { createRequire } from "node:module";
import type * as testcontainers from "testcontainers";
import { compiledUrl } from "../../../../env/node/compiled.ts";

export type Testcontainers = typeof testcontainers;

/** Loads testcontainers, which only runs in containers need. */
export function loadTestcontainers(): Testcontainers {
  return createRequire(compiledUrl(import.meta.url))("./testcontainers.bundle.cjs") as Testcontainers;
}
