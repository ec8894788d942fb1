/** Detects phases in which the load generator, not the cluster, was the bottleneck. */

import { isIdle, type Phase } from "../model/plan.ts";
import type { Saturation } from "../model/qualifiers.ts";
import type { PhaseRun } from "./phase-runner.ts";

/** The event loop utilization at which the load generator counts as saturated. */
const BUSY_SHARE = 0.95;

/** `busy` is the utilization of the generator's event loop, from 0 to 1. */
export function isSaturated(busy: number): boolean {
  return busy >= BUSY_SHARE;
}

/** The measured phases in which the load generator was saturated. */
export function saturatedPhases(
  phases: readonly Phase[],
  runs: readonly Pick<PhaseRun, "phase" | "busy">[],
): readonly Saturation[] {
  return phases.flatMap(({ name, measured, mix }) => {
    if (isIdle({ mix })) return [];
    // A phase that alternated has one run for each slice.
    const own = runs.filter(({ phase }) => phase === name);
    const busy = own.reduce((sum, run) => sum + run.busy, 0) / own.length;
    return measured && isSaturated(busy)
      ? [{ kind: "generator-saturated", phase: name, busyPercent: Math.floor(busy * 100) }]
      : [];
  });
}
