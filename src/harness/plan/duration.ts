import { z } from "zod";
import { durationError, parseDurationMs } from "../../base/duration.ts";

const DURATION_MAX_MS = 24 * 3_600_000;

/** A time in a plan, from 0s on: text there, whole milliseconds afterwards. */
export const moment: z.ZodType<number, string> = z.string().transform((text, context) => {
  const ms = parseDurationMs(text);
  if (ms !== null && ms <= DURATION_MAX_MS) return Math.round(ms);
  const message = ms === null ? durationError(text) : `"${text}" is more than 24h`;
  context.addIssue({ code: "custom", message });
  return z.NEVER;
});

/** How long something lasts: some time. */
export const duration: z.ZodType<number, string> = moment.refine((ms) => ms > 0, {
  message: "no time at all; write 500ms, 1.5s or 1m30s",
});
