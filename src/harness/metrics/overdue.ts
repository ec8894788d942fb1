/** Notes the requests that count in a fault only because they were still waiting when it began. */
import { LONG_WAIT_MIN_NS } from "../model/long-wait.ts";
import type { RequestSummary } from "../model/samples.ts";
import type { Span } from "./intervals.ts";

/** For one kind of request in one interval. A `wait` runs from the start of a request's latency to its end. */
export class OverdueRequests {
  #inheritedErrors = 0;
  #passedOn = 0;
  #longestWaitNs = 0;
  #hasAny = false;

  /** Notes a request that counts in the interval. */
  add({ startNs }: Span, wait: Span, isOk: boolean): void {
    if (isOk) this.#longestWaitNs = Math.max(this.#longestWaitNs, wait.endNs - Math.max(startNs, wait.startNs));
    if (startNs - wait.startNs < LONG_WAIT_MIN_NS) return;
    this.#hasAny = true;
    if (!isOk) this.#inheritedErrors++;
  }

  /** Notes a request that was waiting at the end of the interval, and counts in a later one. */
  passOn({ startNs, endNs }: Span, wait: Span): void {
    const waitedNs = endNs - Math.max(startNs, wait.startNs);
    if (waitedNs < LONG_WAIT_MIN_NS) return;
    this.#hasAny = true;
    this.#passedOn++;
    this.#longestWaitNs = Math.max(this.#longestWaitNs, waitedNs);
  }

  merge(other: OverdueRequests): void {
    this.#inheritedErrors += other.#inheritedErrors;
    this.#passedOn += other.#passedOn;
    this.#longestWaitNs = Math.max(this.#longestWaitNs, other.#longestWaitNs);
    this.#hasAny ||= other.#hasAny;
  }

  summary(): Pick<RequestSummary, "overdue"> {
    if (!this.#hasAny) return {};
    return {
      overdue: { inheritedErrors: this.#inheritedErrors, passedOn: this.#passedOn, longestWaitNs: this.#longestWaitNs },
    };
  }
}
