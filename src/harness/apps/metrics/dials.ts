/**
 * Finds the unseen times of a test's client from its dials. A test has no steady pace, so a client that has lost its
 * connections and does not dial is idle. Its calls may wait while a member leaves a dial unanswered, and they may fail
 * after a dial was refused while it had no other connection.
 */
import { RECONNECTION_NS, type UnseenCause, type UnseenTimes } from "./unseen.ts";
import { FAILING_PAUSE_NS } from "./waits.ts";

/** After a first refusal, a client's backoff or circuit breaker may fail calls for this long without another dial. */
const BACKOFF_MIN_NS = 3e9;
/** The factor by which gRPC's backoff grows with each refusal. */
const BACKOFF_GROWTH = 1.6;
/** A backoff that doubles is about as long as its series so far. That of faultline's client stays below this. */
const DOUBLED_BACKOFF_MAX_NS = 3.5e9;

/** A connection whose member has yet to send its first frame. */
interface Handshake {
  readonly startNs: number;
  readonly cause: UnseenCause;
  /** Whether a call has succeeded meanwhile. The client then gets by without this connection, or seems to. */
  isBypassed: boolean;
}

/** Takes the events of one client in order of time. A connection is any object that stands for it. */
export class Dials {
  readonly #unseen: UnseenTimes;
  readonly #handshakes = new Map<object, Handshake>();
  /** The bypassed handshakes that have completed. */
  readonly #late = new WeakMap<object, Handshake & { readonly endNs: number }>();
  /** From the first of a series of refusals until the next dial is due. */
  #backoff: { readonly startNs: number; dueNs: number } | null = null;
  #refusedNs = Number.NEGATIVE_INFINITY;

  constructor(unseen: UnseenTimes) {
    this.#unseen = unseen;
  }

  /** `hasOther`: the client has a connection on which it can send calls. */
  awaited(connection: object, atNs: number, hasOther: boolean): void {
    this.#handshakes.set(connection, { startNs: atNs, cause: hasOther ? "dialing" : "unconnected", isBypassed: false });
  }

  established(connection: object, atNs: number): void {
    this.#endBackoff(atNs);
    this.#refusedNs = Number.NEGATIVE_INFINITY;
    const handshake = this.#handshakes.get(connection);
    if (handshake?.isBypassed) this.#late.set(connection, { ...handshake, endNs: atNs });
    this.#endHandshake(connection, atNs, false);
  }

  /** The connection has ended unestablished. `isRefused`: the client still wanted it, and has no other. */
  failed(connection: object, atNs: number, isRefused: boolean): void {
    const dialNs = this.#handshakes.get(connection)?.startNs ?? atNs;
    if (isRefused) {
      // A dial that comes later than expected continues the series, because one call may have waited all along.
      if (this.#backoff !== null && dialNs - this.#backoff.dueNs > FAILING_PAUSE_NS) this.#endBackoff(dialNs);
      const pauseNs = dialNs - this.#refusedNs;
      this.#backoff ??= { startNs: dialNs, dueNs: dialNs + BACKOFF_MIN_NS };
      const grownNs = pauseNs <= FAILING_PAUSE_NS ? BACKOFF_GROWTH * pauseNs : 0;
      const doubledNs = Math.min(atNs - this.#backoff.startNs, DOUBLED_BACKOFF_MAX_NS);
      this.#backoff.dueNs = Math.max(this.#backoff.dueNs, atNs + Math.max(grownNs, doubledNs));
      this.#refusedNs = atNs;
    }
    this.#endHandshake(connection, atNs, true);
  }

  /** A call that follows a handshake at once has waited for it, even if other calls have succeeded meanwhile. */
  called(connection: object, atNs: number): void {
    const late = this.#late.get(connection);
    if (late === undefined) return;
    this.#late.delete(connection);
    if (atNs - late.endNs <= RECONNECTION_NS) this.#report(late, late.endNs, true);
  }

  /**
   * A call that waited for a handshake until now may have reached its deadline, and made way for this one. A client
   * that `announces` its held calls would have said so, and from now on it dials in the background.
   */
  succeeded(atNs: number, announces: boolean): void {
    for (const handshake of this.#handshakes.values()) {
      if (handshake.isBypassed) continue;
      handshake.isBypassed = true;
      const { startNs, cause } = handshake;
      if (announces) this.#unseen.add({ startNs, endNs: atNs, cause, mayHaveFailed: false, isResumed: true });
      else this.#report(handshake, atNs, true);
    }
    if (announces) this.#handshakes.clear();
  }

  stop(atNs: number): void {
    this.#endBackoff(atNs);
    for (const connection of this.#handshakes.keys()) this.#endHandshake(connection, atNs, true);
  }

  #endHandshake(connection: object, atNs: number, mayHaveFailed: boolean): void {
    const handshake = this.#handshakes.get(connection);
    this.#handshakes.delete(connection);
    if (handshake?.isBypassed === false) this.#report(handshake, atNs, mayHaveFailed);
  }

  #endBackoff(atNs: number): void {
    if (this.#backoff === null) return;
    this.#report({ startNs: this.#backoff.startNs, cause: "unconnected" }, Math.min(atNs, this.#backoff.dueNs), true);
    this.#backoff = null;
  }

  #report({ startNs, cause }: Omit<Handshake, "isBypassed">, endNs: number, mayHaveFailed: boolean): void {
    this.#unseen.add({ startNs, endNs, cause, mayHaveFailed });
  }
}
