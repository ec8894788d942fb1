/** Collects the times in which an instance may have had calls that waited or failed inside its client. */
import type { Span } from "../../metrics/intervals.ts";
import { RETRY_PAUSE_NS } from "./waits.ts";

/** A client that connects at once needs less than this. */
export const RECONNECTION_NS = 250e6;
/** Beyond this number, the last time is prolonged. */
const TIMES_MAX = 10_000;

/**
 * `unconnected`: it had no connection. `dialing`: it had one, but a member left another unanswered. `held`: its client
 * announced that it held calls back for lack of a leader.
 */
export type UnseenCause = "unconnected" | "dialing" | "held";

export interface UnseenTime extends Span {
  readonly cause: UnseenCause;
  /** False only if nothing shows that a call failed in it. */
  readonly mayHaveFailed: boolean;
  /** Set if the instance sent a call right afterwards, which is then the one that had waited. */
  readonly isResumed?: true;
}

/** Whether the calls of this time were only late, as in an ordinary failover, so that it hides no errors. */
export function onlyDelayed({ startNs, endNs, mayHaveFailed, isResumed }: UnseenTime, failoverNs: number): boolean {
  return !mayHaveFailed && isResumed === true && endNs - startNs <= failoverNs;
}

export class UnseenTimes {
  /** In order of their ends. Times with different causes may overlap. */
  readonly all: UnseenTime[] = [];
  #sentForLeaderNs = Number.NEGATIVE_INFINITY;

  add(time: UnseenTime): void {
    if (time.cause !== "held" && time.endNs - time.startNs < RECONNECTION_NS) return;
    const last = this.all.at(-1);
    const continues = last?.cause === time.cause && time.startNs <= last.endNs;
    if (last === undefined || (!continues && this.all.length < TIMES_MAX)) this.all.push(time);
    else
      this.all[this.all.length - 1] = {
        ...time,
        startNs: Math.min(last.startNs, time.startNs),
        endNs: Math.max(last.endNs, time.endNs),
        mayHaveFailed: last.mayHaveFailed || time.mayHaveFailed,
      };
    // The call may overtake its last announcement, which can take another connection.
    if (time.cause === "held" && this.#sentForLeaderNs > time.startNs) this.#resume(time.endNs, null, true);
  }

  /** The instance has sent a request with this deadline. */
  sent(atNs: number, timeoutMs: number | null, needsLeader: boolean): void {
    if (needsLeader) this.#sentForLeaderNs = atNs;
    this.#resume(atNs, timeoutMs, needsLeader);
  }

  #resume(atNs: number, timeoutMs: number | null, needsLeader: boolean): void {
    const last = this.all.at(-1);
    if (last === undefined || last.isResumed || atNs - last.endNs > RETRY_PAUSE_NS) return;
    const isHeld = last.cause === "held";
    if (isHeld && !needsLeader) return;
    // A client announces the failures of the calls that it holds back. Of others, only the deadline tells.
    const mayHaveExpired = !isHeld && timeoutMs !== null && timeoutMs * 1e6 < last.endNs - last.startNs;
    this.all[this.all.length - 1] = {
      ...last,
      // The last announcement precedes the end of the wait.
      endNs: isHeld ? atNs : last.endNs,
      mayHaveFailed: last.mayHaveFailed || mayHaveExpired,
      isResumed: true,
    };
  }
}
