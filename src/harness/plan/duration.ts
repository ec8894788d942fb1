/** Schemas for durations in plans: text such as "1.5s" in the file, whole milliseconds once parsed. */
import { z } from "zod";
import { durationError, parseDurationMs } from "../../base/duration.ts";

export const DURATION_MAX_MS: number = 7 * 24 * 3_600_000;

/** A duration from 0s to a week. */
export const durationOrZero: z.ZodType<number, string> = z
  .string()
  .meta({ "x-duration": true })
  .transform((text, context) => {
    const ms = parseDurationMs(text);
    if (ms !== null && ms <= DURATION_MAX_MS) return Math.round(ms);
    context.addIssue({ code: "custom", message: ms === null ? durationError(text) : "must be at most 168h (a week)" });
    return z.NEVER;
  });

/** A duration from 1ms to a week. It parses a text such as "50ms" to milliseconds. */
export const duration: z.ZodType<number, string> = durationOrZero.refine((ms) => ms > 0, {
  message: "must be at least 1ms",
});
