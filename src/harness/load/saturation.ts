/** Detects phases in which the load generator, not the cluster, was the bottleneck. */
import type { Phase } from "../model/plan.ts";
import type { PhaseRun } from "./phase-runner.ts";

/** The event loop utilization at which the load generator counts as saturated. */
export const BUSY_SHARE = 0.95;

/** Returns a warning for each measured phase in which the load generator was saturated. */
export function saturationWarnings(
  phases: readonly Phase[],
  runs: readonly Pick<PhaseRun, "phase" | "busy">[],
): readonly string[] {
  return phases.flatMap(({ name, measured }) => {
    // A phase that alternated has one run for each slice.
    const own = runs.filter(({ phase }) => phase === name);
    const busy = own.reduce((sum, run) => sum + run.busy, 0) / own.length;
    return measured && busy >= BUSY_SHARE
      ? `${warningPrefix(name)} (${Math.floor(busy * 100)} % busy); the cluster may be faster than measured`
      : [];
  });
}

/** Whether a run's warnings say that the load generator was saturated in this phase. */
export function wasSaturated(phase: string, warnings: readonly string[]): boolean {
  return warnings.some((warning) => warning.startsWith(warningPrefix(phase)));
}

function warningPrefix(phase: string): string {
  return `${phase}: the load generator was the bottleneck`;
}
