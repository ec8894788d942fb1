/** Decides how many errors the metrics count for a client that polls for its lost connection. */

/** Counting every poll would make the error rate a measure of the polling interval. */
export class MissedTurns {
  readonly #everyNs: number;
  /** The wait for the first connection is no error. */
  #dueNs = Number.POSITIVE_INFINITY;

  constructor(everyMs: number) {
    this.#everyNs = everyMs * 1e6;
  }

  /** Call it for every attempt. It is true for the first one without a connection, and then once per interval. */
  isMissed(isConnected: boolean, nowNs: number): boolean {
    if (isConnected) this.#dueNs = 0;
    if (isConnected || nowNs < this.#dueNs) return false;
    this.#dueNs = nowNs + this.#everyNs;
    return true;
  }
}
