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
  readonly #era: Int32Array;
  /** The era in which the entries of `#sinceNs` were made. */
  #knownEra = 0;

  /** Trackers on several threads share `era`, so that a success on one thread counts for all. */
  constructor(era: Int32Array = newRefusalEra()) {
    this.#era = era;
  }

  /** Notes that a write that needs space has succeeded. */
  accepted(): void {
    const era = Atomics.load(this.#era, 0);
    if ((era & 1) === 1) Atomics.compareExchange(this.#era, 0, era, era + 1);
  }

  /** Notes that a write failed for lack of space. Returns whether it certainly had no effect. */
  refused(client: number, startNs: number, endNs: number): boolean {
    const era = Atomics.or(this.#era, 0, 1) | 1;
    if (era !== this.#knownEra) this.#sinceNs.clear();
    this.#knownEra = era;
    const sinceNs = this.#sinceNs.get(client);
    if (sinceNs === undefined && endNs - startNs < ALARM_TIMEOUT_NS) this.#sinceNs.set(client, endNs);
    return sinceNs !== undefined && startNs >= sinceNs;
  }
}

/** A counter in shared memory, which is odd from a refusal until the next success. */
export function newRefusalEra(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
}
