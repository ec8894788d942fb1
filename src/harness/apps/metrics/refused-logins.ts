/**
 * Decides which of the calls that the store refused for their token are errors. Tokens expire by design, so a refusal
 * is none if the instance's next attempt succeeds.
 */
import type { Span } from "../../metrics/intervals.ts";

/** For this long after a refusal or a new login, a concurrent call may still carry the old token. */
const REACTION_NS = 250e6;
/** Beyond this number, the refusals that wait for a login are errors. */
const UNDECIDED_MAX = 10_000;

interface Refusal {
  readonly call: Span;
  /** When the instance got a newer token; null if it has not. */
  renewedNs: number | null;
  /** Whether a later call has succeeded without a new login, as on a member that still knows the token. */
  isBypassed: boolean;
}

/** Takes the calls of one instance in order of their ends. */
export class RefusedLogins {
  readonly #failed: (call: Span) => void;
  #undecided: Refusal[] = [];
  #openLogins = 0;
  #lastLoginNs = Number.NEGATIVE_INFINITY;

  constructor(failed: (call: Span) => void) {
    this.#failed = failed;
  }

  /** Whether a call was refused, and none has succeeded since. */
  get awaitsRetry(): boolean {
    return this.#undecided.at(-1)?.isBypassed === false;
  }

  loginBegan(): void {
    this.#openLogins++;
  }

  loginEnded(atNs: number, result: "ok" | "failed" | "cancelled"): void {
    this.#openLogins--;
    if (result === "failed") this.#fail(({ isBypassed }) => !isBypassed);
    if (result !== "ok") return;
    this.#lastLoginNs = atNs;
    for (const refusal of this.#undecided) refusal.renewedNs ??= atNs;
  }

  /** For any call but a login. */
  callEnded(call: Span, result: "ok" | "refused" | "failed" | "cancelled"): void {
    if (result === "ok") this.#succeeded(call);
    else if (result !== "cancelled")
      this.#fail(({ call: { endNs }, renewedNs, isBypassed }) => {
        if (renewedNs === null && this.#openLogins > 0) return false;
        // A client that calls the members in turn is refused again and again, with successes in between.
        return (result === "refused" || !isBypassed) && call.startNs >= (renewedNs ?? endNs) + REACTION_NS;
      });
    if (result !== "refused") return;
    const renewedNs = call.startNs < this.#lastLoginNs + REACTION_NS ? call.endNs : null;
    if (this.#undecided.push({ call, renewedNs, isBypassed: false }) > UNDECIDED_MAX) this.#fail(() => true);
  }

  /** The instance's process or the observation ends. Only the latter can cut a retry short. */
  stop(atNs: number, cause: "exit" | "end-of-run"): void {
    const mayRetry = ({ call, renewedNs }: Refusal): boolean =>
      cause === "end-of-run" && (this.#openLogins > 0 || atNs < (renewedNs ?? call.endNs) + REACTION_NS);
    this.#fail((refusal) => !refusal.isBypassed && !mayRetry(refusal));
    this.#undecided = [];
    this.#openLogins = 0;
  }

  #succeeded({ startNs }: Span): void {
    if (this.#undecided.length === 0) return;
    this.#undecided = this.#undecided.filter(({ renewedNs }) => renewedNs === null || startNs < renewedNs);
    for (const refusal of this.#undecided) refusal.isBypassed ||= startNs >= refusal.call.endNs;
  }

  #fail(isError: (refusal: Refusal) => boolean): void {
    for (const { call } of this.#undecided.filter(isError)) this.#failed(call);
    this.#undecided = this.#undecided.filter((refusal) => !isError(refusal));
  }
}
