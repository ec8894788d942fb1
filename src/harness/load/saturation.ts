/** Detects phases in which the load generator, not the cluster, was the bottleneck. */
import type { Phase } from "../model/plan.ts";
import type { PhaseRun } from "./driver.ts";

/** The event loop utilization at which the load generator counts as saturated. */
const BUSY_SHARE = 0.95;

/** Returns a warning for each measured phase in which the load generator was saturated. */
export function saturationWarnings(
  phases: readonly Phase[],
  runs: readonly Pick<PhaseRun, "phase" | "busy">[],
): readonly string[] {
  const measured = new Set(phases.filter((phase) => phase.measured).map(({ name }) => name));
  return runs
    .filter(({ phase, busy }) => measured.has(phase) && busy >= BUSY_SHARE)
    .map(
      ({ phase, busy }) =>
        `${phase}: the load generator was the bottleneck (${Math.floor(busy * 100)} % busy); the cluster may be faster than measured`,
    );
}
