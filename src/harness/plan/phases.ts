/** Validates the settings that order a plan's phases: `untilSteady`, `untilRequests`, `untilFaultsEnd` and `slices`. */
import { phaseGroups } from "../model/alternation.ts";
import type { Phase, Plan } from "../model/plan.ts";
import type { ValidationError } from "./text.ts";

/** A shorter slice would mostly measure how its first requests start and its last ones end. */
const SLICE_MIN_MS = 20;

export function sequenceErrors({ phases, faults }: Pick<Plan, "phases" | "faults">): readonly ValidationError[] {
  return phaseGroups(phases).flatMap((group) =>
    group.flatMap((phase, position) => {
      const messages = {
        untilSteady: warmUpError(phase),
        untilRequests: requestsError(phase),
        untilFaultsEnd: faultsEndError(phase),
        slices: slicesError(phase, group.length),
      };
      const errors: ValidationError[] = Object.entries(messages).flatMap(([key, message]) =>
        message === null ? [] : [{ path: ["phases", phases.indexOf(phase), key], message }],
      );
      for (const [i, fault] of faults.entries())
        if (position > 0 && fault.phase === phase.name)
          errors.push({
            path: ["faults", i, "phase"],
            message: `phases that alternate share their faults; name the first of them, "${group[0].name}"`,
          });
      return errors;
    }),
  );
}

function warmUpError({ untilSteadyMs, durationMs, loop, measured }: Phase): string | null {
  if (untilSteadyMs === undefined) return null;
  if (loop.kind !== "closed" || measured) return "requires a closed loop with `measured: false`";
  return untilSteadyMs > durationMs ? null : "must be longer than `duration`, which is the warm-up's minimum";
}

function requestsError({ untilRequests, untilSteadyMs, loop, measured }: Phase): string | null {
  if (untilRequests === undefined) return null;
  if (loop.kind !== "closed" || measured) return "requires a closed loop with `measured: false`";
  return untilSteadyMs === undefined ? null : "cannot be combined with `untilSteady`";
}

function faultsEndError({ untilFaultsEnd, untilSteadyMs, untilRequests, slices, loop }: Phase): string | null {
  if (untilFaultsEnd === undefined) return null;
  if (loop.kind === "open" && loop.to !== undefined) return "requires a constant rate or a closed loop";
  const isAlone = (untilSteadyMs ?? untilRequests ?? slices) === undefined;
  return isAlone ? null : "cannot be combined with `untilSteady`, `untilRequests` or `slices`";
}

function slicesError({ slices, durationMs, loop, measured }: Phase, groupSize: number): string | null {
  if (slices === undefined) return null;
  if (loop.kind !== "closed" || !measured) return "requires a measured closed loop";
  if (groupSize === 1) return `requires an adjacent phase with \`slices: ${slices}\` to alternate with`;
  if (durationMs >= slices * SLICE_MIN_MS) return null;
  return `${slices} slices of at least ${SLICE_MIN_MS}ms need a duration of ${slices * SLICE_MIN_MS}ms`;
}
