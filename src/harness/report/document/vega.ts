/** Loads Vega and Vega-Lite from the bundle that the build writes next to this file. */

import { createRequire } from "node:module";
import type * as vega from "vega";
import type * as vegaLite from "vega-lite";
import { compiledUrl } from "../../../env/node/compiled.ts";

interface Vega {
  readonly vega: typeof vega;
  readonly vegaLite: typeof vegaLite;
}

/** Vega takes long to load, and most results have no chart. */
export function loadVega(): Vega {
  return createRequire(compiledUrl(import.meta.url))("./vega.bundle.cjs") as Vega;
}
