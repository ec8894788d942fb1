/** The warning for a run on a noisy host. */
import { isIndicativeOnly } from "../metrics/indicative.ts";
import type { Samples } from "../model/samples.ts";
import { formatDuration } from "./format.ts";

/** The warning that latencies are unreliable, or null if the load generator's scheduling delay was low enough. */
export function indicativeText(samples: Samples): string | null {
  if (!isIndicativeOnly(samples)) return null;
  return `indicative only (scheduling delay p99 ${formatDuration(samples.startLag.p99Ns)}): the host was too busy for exact latencies`;
}
