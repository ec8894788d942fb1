/**
 * Keeps track of the calls that a client holds back while no member is known to have a leader. Nothing on the wire
 * would tell them from an idle client, whose last probes may hang for seconds, or from one that only watches. So the
 * client announces them in the metadata of a health check, which a member ignores and a proxy can measure.
 */

/** Its value is the longest wait in milliseconds, followed by `;failed` if a call has ended without being sent. */
export const HELD_CALLS_KEY = "faultline-held-calls";

export interface HeldCallsNotice {
  readonly waitedMs: number;
  readonly hasFailed: boolean;
}

/** Null for a text that `HeldCalls.takeNotice` has not written. */
export function parseNotice(text: string): HeldCallsNotice | null {
  const [, waitedMs, failed] = /^(\d{1,10})(;failed)?$/.exec(text) ?? [];
  return waitedMs === undefined ? null : { waitedMs: Number(waitedMs), hasFailed: failed !== undefined };
}

export class HeldCalls {
  /** When each call began to wait, oldest first. */
  readonly #sinceMs = new Map<object, number>();
  /** The earliest such time of the calls that have failed since the last notice. */
  #failedSinceMs = Number.POSITIVE_INFINITY;

  add(call: object, nowMs: number): void {
    this.#sinceMs.set(call, nowMs);
  }

  /** The call's time has run out, or its caller has cancelled it. No effect after `releaseAll`. */
  fail(call: object): void {
    this.#failedSinceMs = Math.min(this.#failedSinceMs, this.#sinceMs.get(call) ?? Number.POSITIVE_INFINITY);
    this.#sinceMs.delete(call);
  }

  releaseAll(): void {
    this.#sinceMs.clear();
  }

  /** The value for `HELD_CALLS_KEY`. Null if no call has failed since the last one, or has waited for `minMs`. */
  takeNotice(nowMs: number, minMs: number): string | null {
    const [oldestMs = nowMs] = this.#sinceMs.values();
    const hasFailed = Number.isFinite(this.#failedSinceMs);
    const waitedMs = Math.round(nowMs - Math.min(oldestMs, this.#failedSinceMs));
    this.#failedSinceMs = Number.POSITIVE_INFINITY;
    if (hasFailed) return `${waitedMs};failed`;
    return waitedMs >= minMs ? `${waitedMs}` : null;
  }
}
