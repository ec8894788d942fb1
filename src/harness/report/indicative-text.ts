import { isIndicativeOnly } from "../metrics/indicative.ts";
import type { Samples } from "../model/samples.ts";
import { formatDuration } from "./format.ts";

/** Null: the figures are exact, as far as the load can tell. */
export function indicativeText(samples: Samples): string | null {
  if (!isIndicativeOnly(samples)) return null;
  return `indicative only (start lag p99 ${formatDuration(samples.startLag.p99Ns)}): the machine was too busy for exact latencies`;
}
