/**
 * The wait queue behind a lock or an election, built from transactions and watches. The layout is that of etcd's
 * `concurrency` package and of the Lock and Election RPCs: one key `NAME/LEASE` (in hex) per lease, and the oldest key
 * is the holder.
 *
 * A request that timed out may still be applied at any later time, so every delete carries a guard that keeps it from
 * removing the key of a later holder: see `#withdraw` and `release`.
 */
import { ownedConcat } from "../base/owned-bytes.ts";
import type { Clock } from "../env/clock.ts";
import { GrpcError, StatusCode } from "../grpc/status.ts";
import {
  FilterType,
  type RangeRequest,
  type RequestOp,
  type ResponseHeader,
  SortOrder,
  SortTarget,
  type TxnRequest,
  type TxnResponse,
  type WatchCreateRequest,
  type WatchResponse,
} from "../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../proto/gen/mvccpb.ts";
import { KV } from "../proto/gen/rpc.ts";
import type { Cancellation } from "./cancellation.ts";
import { isTransient } from "./errors.ts";
import type { Input } from "./request.ts";
import type { Caller, CallOptions } from "./retry.ts";
import { compare, op } from "./txn.ts";
import type { WatchClient } from "./watch.ts";

/** @internal */
export interface QueueOptions {
  readonly caller: Pick<Caller, "call">;
  readonly watch: WatchClient;
  readonly clock: Clock;
  /** Whether failed requests may be retried: false if the client is closed, or `pinned` to one endpoint. */
  readonly mayRetry: () => boolean;
}

/** @internal */
export interface WaitBehaviour {
  /** Keep trying although the cluster has not been reached yet. Default: false. */
  readonly isPatient?: boolean;
  /** Called when another key is ahead, before waiting for it. */
  readonly blocked?: (() => void) | undefined;
}

/** A key, or null if there is none, as of the revision in `header`. */
export interface Found {
  readonly header: ResponseHeader | null;
  readonly kv: KeyValue | null;
}

/**
 * The caller's key (`kv`) and its predecessor in the queue (`ahead`), read at one revision. If `kv` is set and `ahead`
 * is null, the caller holds the lock.
 */
interface Position extends Found {
  readonly ahead: KeyValue | null;
}

type KeyRange = Pick<RangeRequest, "key" | "rangeEnd">;

/** Waiters also read the queue at this interval: without health checks, a watch at a frozen member stays silent. */
const RECHECK_MS = 10_000;
export const RETRY_PAUSE_MS = 100;
/** The error text of etcd's `concurrency` package for a waiter whose lease has ended. */
export const SESSION_EXPIRED = "mutex: session is expired";

/** @internal */
export class WaitQueue {
  /** The key range of the queue. */
  readonly keys: KeyRange;
  readonly #options: QueueOptions;

  constructor(options: QueueOptions, name: Uint8Array) {
    this.#options = options;
    // "0" is the byte after "/".
    this.keys = { key: ownedConcat([name, Buffer.from("/")]), rangeEnd: ownedConcat([name, Buffer.from("0")]) };
  }

  keyOf(lease: bigint): Uint8Array {
    return ownedConcat([this.keys.key, Buffer.from(BigInt.asIntN(64, lease).toString(16))]);
  }

  /**
   * Resolves when the key of `lease` is the oldest. After a cancellation or an error the key is withdrawn and the call
   * rejects with that GrpcError, unless the key has become the oldest: then the caller holds the lock, and the call
   * resolves.
   */
  async acquire(
    lease: bigint,
    value: Uint8Array,
    cancellation: Cancellation,
    { isPatient = false, blocked }: WaitBehaviour = {},
  ): Promise<Found & { kv: KeyValue }> {
    cancellation.throwIfCancelled();
    const key = this.keyOf(lease);
    const put = op.put({ key, value, lease });
    let wasQueued = false;
    try {
      for (;;) {
        // Let the enqueue finish even after a cancellation, so that `#withdraw` runs after it and finds the key.
        let position = await this.#retrying(() => this.#enqueue(key, put), cancellation, wasQueued || isPatient);
        wasQueued = true;
        while (position.kv !== null) {
          const { header, kv, ahead } = position;
          if (ahead === null) return { header, kv };
          blocked?.();
          const deletions = [ahead.key, key].map((each) => ({ key: each, filters: [FilterType.NOPUT] }));
          await follow(this.#options, deletions, header, cancellation, () => true);
          position = await this.#retrying(() => cancellation.race(this.#locate(kv)), cancellation, true);
        }
        // The key was deleted. Either its lease expired and the next put fails, or another caller on that lease left
        // the queue.
        cancellation.throwIfCancelled();
      }
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      if (wasQueued && error.code === StatusCode.NOT_FOUND) throw new GrpcError(StatusCode.UNKNOWN, SESSION_EXPIRED);
      const held = await this.#withdraw(key).catch(() => null);
      // The caller got the lock after all, unless the key still has the value of an earlier call on the same lease.
      if (held?.kv && Buffer.compare(held.kv.value, value) === 0) return { header: held.header, kv: held.kv };
      throw error;
    }
  }

  /** Reads the oldest key, which is the holder's. */
  async first(options?: CallOptions): Promise<Found> {
    const response = await this.#txn({ success: [this.#edge(SortOrder.ASCEND)] }, options);
    return { header: response.header, kv: keyAt(response, 0) };
  }

  /** Like `first`, but retries through an outage once the cluster has been reached. */
  awaitFirst(cancellation: Cancellation, wasReached: boolean): Promise<Found> {
    return this.#retrying(() => cancellation.race(this.first()), cancellation, wasReached);
  }

  /** Creates the key, or adopts the one that the lease has already. Safe to repeat after an unknown outcome. */
  async #enqueue(key: Uint8Array, put: RequestOp): Promise<Position> {
    const reads = [op.range({ key }), this.#edge(SortOrder.ASCEND)];
    // An absent key has modRevision 0. An existing key is rewritten, so that a delayed `release` fails its modRevision
    // guard.
    for (let modRevision = 0; ;) {
      const guard = compare(key, { modRevision });
      const response = await this.#txn({ compare: [guard], success: [put, ...reads], failure: reads });
      if (!response.succeeded) {
        modRevision = keyAt(response, 0)?.modRevision ?? 0;
        continue;
      }
      const [kv, oldest] = [keyAt(response, 1), keyAt(response, 2)];
      if (kv === null || oldest?.createRevision === kv.createRevision)
        return { header: response.header, kv, ahead: null };
      return this.#locate(kv);
    }
  }

  /** Reads the caller's key and its predecessor in one transaction. */
  async #locate({ key, createRevision }: KeyValue): Promise<Position> {
    const response = await this.#txn({
      compare: [compare(key, { createRevision })],
      success: [op.range({ key }), this.#edge(SortOrder.DESCEND, createRevision - 1)],
    });
    return { header: response.header, kv: keyAt(response, 0), ahead: keyAt(response, 1) };
  }

  /**
   * Leaves the queue. Deletes the key only while an older key exists, so that even a delayed delete cannot remove a
   * held lock. If the key is the oldest, keeps it and resolves with it.
   */
  async #withdraw(key: Uint8Array): Promise<Found | null> {
    const own = keyAt(await this.#txn({ success: [op.range({ key })] }), 0);
    if (own === null) return null;
    const { createRevision } = own;
    const isSameKey = compare(key, { createRevision });
    const isOldest = compare(this.keys.key, { createRevision: createRevision - 1 }, ">", this.keys.rangeEnd);
    const response = await this.#txn({
      compare: [isSameKey, isOldest],
      // Rewrite the key, so that a delayed `release` fails its modRevision guard.
      success: [op.put({ key, ignoreValue: true, ignoreLease: true }), op.range({ key })],
      failure: [op.txn({ compare: [isSameKey], success: [op.deleteRange({ key })] })],
    });
    return response.succeeded ? { header: response.header, kv: keyAt(response, 1) } : null;
  }

  /** An operation that reads the oldest or newest key created up to `maxCreateRevision` (0: no bound). */
  #edge(sortOrder: SortOrder, maxCreateRevision = 0): RequestOp {
    return op.range({ ...this.keys, limit: 1, sortOrder, sortTarget: SortTarget.CREATE, maxCreateRevision });
  }

  /** Retries a step through timeouts and outages, but fails at once if the cluster was never reached. */
  async #retrying<Result>(
    step: () => Promise<Result>,
    cancellation: Cancellation,
    wasReached: boolean,
  ): Promise<Result> {
    const { mayRetry } = this.#options;
    for (;;) {
      try {
        return await step();
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error;
        if (!isTransient(error) || !mayRetry() || !(wasReached || error.reached)) throw error;
      }
      await cancellation.pause(RETRY_PAUSE_MS);
    }
  }

  #txn(request: Input<TxnRequest>, options?: CallOptions): Promise<TxnResponse> {
    return guardedTxn(this.#options.caller, request, options);
  }
}

/**
 * Watches from the revision after `header`. Resolves when the keys should be read again: `isDone` returned true, a
 * watch ended (as after a compaction or a restore), or the recheck is due. Rejects on cancellation.
 * @internal
 */
export async function follow(
  { watch, clock }: QueueOptions,
  watches: readonly Input<WatchCreateRequest>[],
  header: ResponseHeader | null,
  cancellation: Cancellation,
  isDone: (events: WatchResponse["events"], header: ResponseHeader | null) => boolean,
): Promise<void> {
  cancellation.throwIfCancelled();
  const owned: { cancel(): void }[] = [];
  let isOver = false;
  const ended = new Promise<void>((resolve) => {
    const end = (): void => {
      isOver = true;
      resolve();
    };
    owned.push(clock.after(RECHECK_MS, end));
    for (const request of watches) {
      const watching = watch.watch(
        { ...request, startRevision: (header?.revision ?? 0) + 1 },
        {
          events: (events, response) => {
            if (!isOver && isDone(events, response.header)) end();
          },
          closed: (error) => {
            // The pause keeps a watch that is always refused from becoming a busy loop.
            if (error === null) end();
            else if (!isOver) owned.push(clock.after(RETRY_PAUSE_MS, end));
          },
        },
      );
      owned.push(watching);
    }
  });
  try {
    await cancellation.race(ended);
  } finally {
    isOver = true;
    for (const each of owned) each.cancel();
  }
}

/**
 * Deletes `key` if `isOwn` accepts it. The delete is guarded by the key's modRevision, so a delayed copy cannot remove
 * a lock that the same lease has acquired again. Rejects with GrpcError.
 * @internal
 */
export async function release(
  caller: QueueOptions["caller"],
  key: Uint8Array,
  isOwn: (kv: KeyValue) => boolean,
  options?: CallOptions,
): Promise<ResponseHeader | null> {
  const read = [op.range({ key })];
  let response = await guardedTxn(caller, { success: read }, options);
  const incarnation = keyAt(response, 0)?.createRevision;
  for (
    let kv = keyAt(response, 0);
    kv !== null && kv.createRevision === incarnation && isOwn(kv);
    kv = keyAt(response, 0)
  ) {
    const guard = compare(key, { modRevision: kv.modRevision });
    response = await guardedTxn(
      caller,
      { compare: [guard], success: [op.deleteRange({ key })], failure: read },
      options,
    );
  }
  return response.header;
}

/**
 * Runs a transaction with the retry policy of a read: every write in this file is guarded, so repeating it is harmless.
 */
function guardedTxn(
  caller: QueueOptions["caller"],
  request: Input<TxnRequest>,
  options?: CallOptions,
): Promise<TxnResponse> {
  return caller.call(KV.Txn, request, "read", options);
}

/** The first key that the operation at `index` has read. */
function keyAt({ responses }: TxnResponse, index: number): KeyValue | null {
  const response = responses[index]?.response;
  return response?.kind === "responseRange" ? (response.value.kvs[0] ?? null) : null;
}
