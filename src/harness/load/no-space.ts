/** Decides whether a write that failed with "database space exceeded" certainly had no effect. */

/**
 * etcd tries at least this long to commit the NOSPACE alarm. A slower error may have come without the alarm being
 * raised.
 */
const ALARM_TIMEOUT_NS = 5e9;

/**
 * A write rejected for lack of space has no effect, except for the writes that fill the store: Go etcd applies those
 * and still returns the error (etcd-io/etcd 16659). A member returns it only after the alarm is committed, so every
 * write sent to that member afterwards is certainly rejected, until some write succeeds again.
 */
export class NoSpaceTracker {
  /** For each client (pinned to one member), the time since which its writes are certainly rejected. */
  readonly #sinceNs = new Map<number, number>();

  /** Notes that a write that needs space has succeeded. */
  accepted(): void {
    if (this.#sinceNs.size > 0) this.#sinceNs.clear();
  }

  /** Notes that a write failed for lack of space. Returns whether it certainly had no effect. */
  refused(client: number, startNs: number, endNs: number): boolean {
    const sinceNs = this.#sinceNs.get(client);
    if (sinceNs === undefined && endNs - startNs < ALARM_TIMEOUT_NS) this.#sinceNs.set(client, endNs);
    return sinceNs !== undefined && startNs >= sinceNs;
  }
}
