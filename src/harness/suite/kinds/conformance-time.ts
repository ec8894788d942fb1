/** Estimates how long a suite's conformance test takes on two cores, if no row hangs. */
import type { ConformanceSettings } from "../suite.ts";

/** Launches, the quick rows, and waiting for leases and elections. */
const FIXED_MS = 40_000;
const ROWS_UNDER_LOAD = 11;
const DEFAULT_LOAD_MS = 3000;
/** The gateway's rows overlap the others, but compete with them for the cores. */
const GATEWAY_MS = 10_000;
/** If the builds do not differ. */
const DIFFERENTIAL_MS = 65_000;

export function conformanceMs({
  gateway,
  differential,
  duration = DEFAULT_LOAD_MS,
}: Partial<ConformanceSettings> = {}): number {
  return FIXED_MS + ROWS_UNDER_LOAD * duration + (gateway ? GATEWAY_MS : 0) + (differential ? DIFFERENTIAL_MS : 0);
}
