/** A rate limit for log lines that a remote host can cause at will. */
import type { Clock } from "./clock.ts";
import type { Trace } from "./trace.ts";

/**
 * Logs at most `lines` warnings per `intervalMs`. The next warning that is logged reports the number dropped in its
 * "left out before" field.
 */
export function rateLimited(trace: Trace, clock: Clock, lines: number, intervalMs: number): Pick<Trace, "warn"> {
  let untilMs = Number.NEGATIVE_INFINITY;
  let written = 0;
  let dropped = 0;
  return {
    warn(message, fields) {
      const nowMs = clock.monotonicMs();
      if (nowMs >= untilMs) {
        untilMs = nowMs + intervalMs;
        written = 0;
      }
      if (written++ >= lines) {
        dropped++;
        return;
      }
      trace.warn(message, { ...fields, ...(dropped > 0 && { "left out before": dropped }) });
      dropped = 0;
    },
  };
}
