/** The waits of an instance: the outages that its calls add up to, and how long a wait had lasted at each time. */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { Span } from "../../metrics/intervals.ts";
import type { Wait } from "../model/calls.ts";

/** A shorter wait is ordinary. No chart marks it, and at the end of a run it is only a call or a change in flight. */
export const NOTABLE_WAIT_NS = 1e9;

/** The longest pause that is taken for the backoff before a retry, whatever becomes of that retry. */
export const RETRY_PAUSE_NS = 1e9;
/** The longest pause between two failures in which an instance still counts as failing, and not as idle. */
export const FAILING_PAUSE_NS = 10e9;

interface Outage {
  startNs: number;
  /** When the latest call ended. */
  lastEndNs: number;
  hasFailed: boolean;
  /** A pause after a failure, which belongs to the outage only if another failure follows. */
  pause: Span | null;
  /** The longest pause that a failure has followed. */
  backoffNs: number;
  /** The longest pause after any of its failures, however short. Null until the instance has tried again. */
  retryPauseNs: number | null;
}

/**
 * Finds the times in which an instance had a call unanswered or failing, and none succeeded. Even a successful call is
 * such a time, until its response. Takes the starts and ends of the calls in order of time.
 */
export class OutageFinder {
  readonly #found: (outage: Wait) => void;
  #waiting = 0;
  #outage: Outage | null = null;
  #lastSuccessNs: number | null = null;
  /** The longest pause that the instance has made after a success. */
  #idleNs = 0;

  constructor(found: (outage: Wait) => void) {
    this.#found = found;
  }

  began(atNs: number): void {
    const outage = this.#outage;
    if (this.#waiting === 0 && outage !== null) {
      const pauseNs = atNs - outage.lastEndNs;
      // A pause must not make a long outage out of calls that each waited only briefly.
      const isRetry = pauseNs <= Math.min(RETRY_PAUSE_NS, outage.lastEndNs - outage.startNs);
      const mayBeFailing = outage.hasFailed && outage.pause === null && pauseNs <= FAILING_PAUSE_NS;
      if (this.#isBackoff(outage, pauseNs)) outage.backoffNs = Math.max(outage.backoffNs, pauseNs);
      else if (!isRetry && mayBeFailing) outage.pause = { startNs: outage.lastEndNs, endNs: atNs };
      else if (!isRetry) this.#close(outage.lastEndNs);
      if (outage.hasFailed) outage.retryPauseNs = Math.max(outage.retryPauseNs ?? 0, pauseNs);
    }
    if (outage === null && this.#lastSuccessNs !== null)
      this.#idleNs = Math.max(this.#idleNs, atNs - this.#lastSuccessNs);
    this.#waiting++;
    this.#outage ??= outageFrom(atNs);
  }

  ended(atNs: number, outcome: "ok" | "failed" | "cancelled"): void {
    this.#waiting--;
    if (outcome === "ok") {
      this.#lastSuccessNs = atNs;
      this.#close(atNs);
      if (this.#waiting > 0) this.#outage = outageFrom(atNs);
    } else if (this.#outage !== null) {
      this.#outage.lastEndNs = atNs;
      const { pause, backoffNs } = this.#outage;
      const longestNs = pause === null ? backoffNs : Math.max(backoffNs, pause.endNs - pause.startNs);
      if (outcome === "failed") Object.assign(this.#outage, { hasFailed: true, pause: null, backoffNs: longestNs });
    }
  }

  /** Ends the outage with the instance's process or with the observation. The open calls get no `ended`. */
  stop(atNs: number, cause: "exit" | "end-of-run"): void {
    this.#lastSuccessNs = null;
    const outage = this.#outage;
    if (outage === null) return;
    const endNs = this.#waiting > 0 ? atNs : outage.lastEndNs;
    // The next attempt of a client that doubles its backoff may still be due.
    const isRetryDue = outage.hasFailed && atNs - endNs <= RETRY_PAUSE_NS + 2 * outage.backoffNs;
    const goesOn = this.#waiting > 0 || isRetryDue;
    this.#close(endNs, cause === "end-of-run" && goesOn && endNs - outage.startNs >= NOTABLE_WAIT_NS);
    this.#waiting = 0;
  }

  /**
   * Whether a pause continues the backoff of the earlier retries, so that it counts even if the next call succeeds. A
   * periodic instance pauses as long after a success, and one that has given up pauses for much longer than before.
   */
  #isBackoff({ retryPauseNs, pause }: Outage, pauseNs: number): boolean {
    if (retryPauseNs === null || pause !== null) return false;
    return pauseNs > Math.max(RETRY_PAUSE_NS, 2 * this.#idleNs) && pauseNs <= RETRY_PAUSE_NS + 2 * retryPauseNs;
  }

  #close(endNs: number, isUnended = false): void {
    if (this.#outage === null) return;
    const { startNs, pause } = this.#outage;
    this.#outage = null;
    if (pause !== null) this.#found({ startNs, endNs: pause.startNs });
    this.#found({ startNs: pause?.endNs ?? startNs, endNs, ...(isUnended && { isUnended }) });
  }
}

function outageFrom(atNs: number): Outage {
  return { startNs: atNs, lastEndNs: atNs, hasFailed: false, pause: null, backoffNs: 0, retryPauseNs: null };
}

/** For each of `slices`, which are disjoint and sorted by time, the highest age that any of `waits` reached in it. */
export function agesIn(slices: readonly Span[], waits: readonly Span[]): readonly number[] {
  const agesNs = slices.map(() => 0);
  for (const { startNs, endNs } of waits) {
    const end = partitionPoint(slices, (slice) => slice.startNs < endNs);
    for (let i = partitionPoint(slices, (slice) => slice.endNs <= startNs); i < end; i++)
      agesNs[i] = Math.max(agesNs[i] as number, Math.min(endNs, (slices[i] as Span).endNs) - startNs);
  }
  return agesNs;
}

/** The `count` longest of `spans`, in order of time. */
export function longest<Period extends Span>(spans: readonly Period[], count: number): Period[] {
  return spans
    .toSorted((a, b) => b.endNs - b.startNs - (a.endNs - a.startNs))
    .slice(0, count)
    .sort((a, b) => a.startNs - b.startNs);
}
