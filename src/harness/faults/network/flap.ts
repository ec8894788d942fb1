import { setTimeout as delay } from "node:timers/promises";
import type { z } from "zod";
import { duration } from "../../plan/duration.ts";

export const every: z.ZodOptional<typeof duration> = duration
  .optional()
  .describe("It comes and goes: so long it is there, so long it is not.");

/** As a record of a plan keeps it: absent, or in milliseconds. */
export function withEvery<T extends { readonly every?: number | undefined }>({
  every: everyMs,
  ...rest
}: T): Omit<T, "every"> & { readonly everyMs?: number } {
  return { ...rest, ...(everyMs === undefined ? {} : { everyMs }) };
}

/** The end of a description. */
export function everyText(everyMs: number | undefined): string {
  return everyMs === undefined ? "" : `; it comes and goes every ${everyMs} ms`;
}

/** Something that is in place: takes it away and puts it back, each for `everyMs`, until the fault's time is over. */
export async function comeAndGo(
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
