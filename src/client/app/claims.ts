/**
 * The keys of one session. All its callers use the same key for a given lock, so they take turns, and a turn ends only
 * when the key is deleted. Each holder therefore has a new key, and with it a greater fencing token.
 *
 * A request of unknown outcome may create its key at any later time, when no caller wants it any more. It would block
 * the lock for as long as the session lives, so such a key is watched, and deleted whenever it appears.
 */
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { FilterType } from "../../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import { Cancellation, type WaitOptions } from "../cancellation.ts";
import { isTransient } from "../errors.ts";
import { type Found, follow, type QueueOptions, RETRY_PAUSE_MS, release } from "../wait-queue.ts";
import { Claim } from "./claim.ts";
import { idOf } from "./scope.ts";

/** How long a caller waits for its key to be deleted. After that, the deletion goes on in the background. */
const CLEANUP_WAIT_MS = 1000;
/** The pause before repeating a deletion that the server has refused, for example for lack of permission. */
const REFUSED_PAUSE_MS = 1000;
/** The number of keys that are watched for a delayed request. Beyond it, the oldest is given up. */
const SUSPECTS_MAX = 256;

/**
 * Creates the key, and resolves when it is held. It must make its requests through `queues`.
 * @internal
 */
export type Establish = (queues: QueueOptions, cancellation: Cancellation) => Promise<Found & { kv: KeyValue }>;

/** A key that a caller holds, waits for in the store, or is deleting. */
interface Turn {
  claim: Claim | null;
  isEnding: boolean;
  /** The session's other callers, in order. */
  readonly waiters: Set<() => void>;
}

/** @internal */
export class Claims {
  readonly #queues: QueueOptions;
  readonly #lease: bigint;
  readonly #turns = new Map<string, Turn>();
  /** The keys that a delayed request may create, each with its sweep while no caller has its turn. */
  readonly #suspects = new Map<string, Cancellation | null>();
  readonly #waits = new Set<Cancellation>();
  /** Cancelled when the session ends. */
  readonly #life: Cancellation;
  /** Cancelled when the session is closed, after which revoking the lease deletes all keys. */
  readonly #open: Cancellation;

  constructor(queues: QueueOptions, lease: bigint) {
    this.#queues = { ...queues, mayRetry: () => queues.mayRetry() && !this.#life.isCancelled };
    this.#lease = lease;
    this.#life = new Cancellation(queues.clock);
    this.#open = new Cancellation(queues.clock);
  }

  /** Whether a caller of this session holds the key or waits for it. */
  isWanted(key: Uint8Array): boolean {
    const turn = this.#turns.get(idOf(key));
    return turn !== undefined && (!turn.isEnding || turn.waiters.size > 0);
  }

  /**
   * Waits for the caller's turn, and then runs `establish`. Rejects as that does, or with GrpcError on cancellation.
   */
  async claim(key: Uint8Array, label: string, wait: WaitOptions, establish: Establish): Promise<Claim> {
    const id = idOf(key);
    const cancellation = new Cancellation(this.#queues.clock, wait);
    this.#waits.add(cancellation);
    try {
      this.#life.throwIfCancelled();
      cancellation.throwIfCancelled();
      const turn = await this.#takeTurn(id, cancellation);
      const establishing = establish(this.#tracking(id), cancellation);
      const vacate = (): Promise<void> => this.#briefly(this.#vacate(key, establishing));
      try {
        const found = await cancellation.race(establishing);
        cancellation.throwIfCancelled();
        turn.claim = new Claim({ queues: this.#queues, key, label, lease: this.#lease, vacate }, found);
        return turn.claim;
      } catch (error) {
        await vacate();
        throw error;
      }
    } finally {
      this.#waits.delete(cancellation);
      cancellation.dispose();
    }
  }

  /** Aborts all claims and waits, because the session has ended. */
  end(reason: unknown): void {
    this.#life.cancel();
    for (const each of [...this.#waits, ...this.#suspects.values()]) each?.cancel();
    this.#suspects.clear();
    for (const { claim } of [...this.#turns.values()]) claim?.abort(reason);
  }

  /** After `end`: stops deleting keys one by one. */
  close(): void {
    this.#open.cancel();
  }

  async #takeTurn(id: string, cancellation: Cancellation): Promise<Turn> {
    const turn = this.#turns.get(id);
    if (turn === undefined) {
      const first: Turn = { claim: null, isEnding: false, waiters: new Set() };
      this.#turns.set(id, first);
      this.#suspects.get(id)?.cancel();
      return first;
    }
    const { promise: woken, resolve: wake } = Promise.withResolvers<void>();
    turn.waiters.add(wake);
    await cancellation.race(woken).catch((error) => {
      // If the turn has come at the same moment, take it, so that the failure passes it on.
      if (turn.waiters.delete(wake)) throw error;
    });
    return turn;
  }

  /** The queue options, with a caller that notes each request that may still be applied. */
  #tracking(id: string): QueueOptions {
    const abandoned = (): void => {
      if (this.#life.isCancelled || this.#suspects.has(id)) return;
      this.#suspects.set(id, null);
      for (const [oldest, sweep] of this.#suspects) {
        if (this.#suspects.size <= SUSPECTS_MAX) return;
        sweep?.cancel();
        this.#suspects.delete(oldest);
      }
    };
    const { caller } = this.#queues;
    const call: typeof caller.call = (method, input, effect, options) =>
      caller.call(method, input, effect, { ...options, abandoned });
    return { ...this.#queues, caller: { call } };
  }

  /** Deletes the key once `establishing` has sent its last request, and ends the turn. */
  async #vacate(key: Uint8Array, establishing: Promise<unknown>): Promise<void> {
    const id = idOf(key);
    const turn = this.#turns.get(id) as Turn;
    turn.isEnding = true;
    const error = await establishing.then(
      () => null,
      (failure: unknown) => failure,
    );
    // A caller without permission has created nothing, and could never delete it.
    const isRefused = error instanceof GrpcError && error.code === StatusCode.PERMISSION_DENIED;
    const header = await this.#remove(key, this.#life, isRefused).catch(() => null);
    turn.claim = null;
    const [next] = turn.waiters;
    if (next !== undefined) {
      turn.waiters.delete(next);
      turn.isEnding = false;
      next();
      return;
    }
    this.#turns.delete(id);
    if (!this.#suspects.has(id)) return;
    const sweep = new Cancellation(this.#queues.clock);
    this.#suspects.set(id, sweep);
    // It ends only by cancellation.
    this.#sweep(key, header, sweep).catch(() => {});
  }

  /**
   * Deletes the key if it is attached to the session's lease. Makes one attempt even if the session has been lost,
   * since the lease may outlive it. Resolves with a header as of which the key is gone, or rejects on cancellation.
   */
  async #remove(key: Uint8Array, until: Cancellation, isOnce: boolean): Promise<Found["header"]> {
    // A sweep that was cancelled must leave the key to the caller whose turn has begun.
    const isOwn = (kv: KeyValue): boolean => kv.lease === this.#lease && (until === this.#life || !until.isCancelled);
    for (;;) {
      this.#open.throwIfCancelled();
      try {
        return await release(this.#queues.caller, key, isOwn);
      } catch (error) {
        if (isOnce) throw error;
        await until.pause(error instanceof GrpcError && isTransient(error) ? RETRY_PAUSE_MS : REFUSED_PAUSE_MS);
      }
    }
  }

  async #sweep(key: Uint8Array, since: Found["header"], sweep: Cancellation): Promise<never> {
    for (let header = since; ; header = await this.#remove(key, sweep, false))
      if (header !== null)
        await follow(this.#queues, [{ key, filters: [FilterType.NODELETE] }], header, sweep, () => true);
  }

  async #briefly(work: Promise<void>): Promise<void> {
    const patience = new Cancellation(this.#queues.clock, { timeoutMs: CLEANUP_WAIT_MS });
    await this.#open.race(patience.race(work)).catch(() => {});
    patience.dispose();
  }
}
