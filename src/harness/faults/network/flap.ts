/** Flapping: the `every` setting, which switches a network fault on and off. */

import { setTimeout as delay } from "node:timers/promises";
import type { z } from "zod";
import { duration } from "../../plan/duration.ts";
import type { Draw } from "../../plan/ranges.ts";

export const every: z.ZodOptional<typeof duration> = duration
  .optional()
  .describe(
    "Flap: the fault is alternately on and off for this long. To repeat it instead, put `every` beside its `duration`. Default: always on.",
  );

/** Draws how a cut behaves, for a kind's `ranges`. */
export function drawCut(draw: Draw): object {
  const as = draw.pick(["drop", "drop", "reject", "reset", "truncate"]);
  return { as, ...draw.sometimes({ every: draw.duration(20, 1000) }, 0.2) };
}

/** Renames `every` to `everyMs`, as plan.json stores it, and omits it if it is unset. */
export function withEvery<T extends { readonly every?: number | undefined }>({
  every: everyMs,
  ...rest
}: T): Omit<T, "every"> & { readonly everyMs?: number } {
  return { ...rest, ...(everyMs === undefined ? {} : { everyMs }) };
}

/** The suffix for the description of a flapping fault. */
export function flapText(everyMs: number | undefined): string {
  return everyMs === undefined ? "" : `; flapping every ${everyMs} ms`;
}

/** Alternately lifts and reapplies a fault that is in place, every `everyMs`, until `ended` aborts. */
export async function flap(
  everyMs: number,
  { lift, place }: { readonly lift: () => Promise<void>; readonly place: () => Promise<void> },
  ended: AbortSignal,
): Promise<void> {
  for (let next = lift; ; next = next === lift ? place : lift) {
    await delay(everyMs, undefined, { signal: ended }).catch(() => undefined);
    if (ended.aborted) return;
    await next();
  }
}
