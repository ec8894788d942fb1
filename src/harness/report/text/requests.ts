/** Says how requests and watches fared, in the same words in every table, tile and progress line. */
import { sum } from "../../../base/sum.ts";
import { HELD_MIN_NS } from "../../metrics/fault-service.ts";
import { plural } from "../../model/format.ts";
import type { RequestSummary, SideSummary } from "../../model/samples.ts";
import type { ScopeSummary } from "../../model/stored-run.ts";

export const UNAVAILABLE = "unavailable";
export const NO_EVENTS = "no events";
/** When the interval `healthy` was. */
export const OUTSIDE_FAULTS = "outside faults and recovery";

type Outcomes = Pick<RequestSummary, "ok" | "failed" | "unknown">;

export function errorsOf(summaries: readonly Outcomes[]): number {
  return sum(summaries.map(({ failed, unknown }) => failed + unknown));
}

export function requestsOf(summaries: readonly Outcomes[]): number {
  return errorsOf(summaries) + sum(summaries.map(({ ok }) => ok));
}

/** Whether nothing succeeded during the faults. */
export function isUnavailable(
  { inFaults, perSecond, failed, unknown, latency }: ScopeSummary,
  hasFaults: boolean,
): boolean {
  if (inFaults !== undefined) return inFaults.isUnavailable;
  // Runs up to 0.5.0 have only the throughput, which is also 0 if a fault was briefer than a prompt request.
  return hasFaults && perSecond === 0 && (failed + unknown > 0 || (latency.maxNs ?? 0) >= HELD_MIN_NS);
}

type WatchSummary = Pick<SideSummary, "watchDelivery" | "isWatchSilent" | "missingEvents">;

/** What to show in place of the watchers' latencies; null if they got events during the faults. */
export function silenceText({ watchDelivery, isWatchSilent, missingEvents }: WatchSummary): string | null {
  if (watchDelivery.count === 0) return missingEvents === undefined ? NO_EVENTS : "silent";
  if (isWatchSilent !== true) return null;
  return missingEvents === undefined ? "silent until the heal" : "silent";
}

/** Such as "1,218 timeouts, 3 other errors". The earliest releases did not count timeouts. */
export function errorsText(errors: number, timeouts = 0): string {
  if (timeouts === 0) return plural(errors, "error");
  const others = errors > timeouts ? `, ${plural(errors - timeouts, "other error")}` : "";
  return plural(timeouts, "timeout") + others;
}
