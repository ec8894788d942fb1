/**
 * Counts the space that a load's writes may take in the store, as they are sent. Polling the database's size cannot
 * replace this: a burst of large values fills a quota before the next commit shows any of them.
 */
import type { PutRequest, TxnRequest } from "../../proto/gen/etcdserverpb.ts";
import { KV } from "../../proto/gen/rpc.ts";

/** A revision's own key and its metadata in the backend. */
const RECORD_BYTES = 128;
/** The pages of a B-tree may be half empty. */
const AMPLIFICATION = 2;
const SLOTS = { sent: 0, ended: 1, writes: 2, limit: 3 } as const;

/** An upper estimate of the database's growth, in bytes, for a write of this many bytes of key and value. */
export function spaceOf(bytes: number): number {
  return AMPLIFICATION * (bytes + RECORD_BYTES);
}

/** The budgets of all threads of a load share one `memory`. Their totals are in bytes of `spaceOf`. */
export class WriteBudget {
  readonly memory: BigInt64Array;
  /** Must stop this thread's load before it returns. It may be called more than once. */
  readonly onExhausted: () => void;

  constructor(onExhausted: () => void, memory?: BigInt64Array) {
    this.onExhausted = onExhausted;
    const bytes = Object.keys(SLOTS).length * BigInt64Array.BYTES_PER_ELEMENT;
    this.memory = memory ?? new BigInt64Array(new SharedArrayBuffer(bytes));
    if (memory === undefined) this.limitTo(Number.POSITIVE_INFINITY);
  }

  get sentBytes(): number {
    return Number(Atomics.load(this.memory, SLOTS.sent));
  }

  get endedBytes(): number {
    return Number(Atomics.load(this.memory, SLOTS.ended));
  }

  get writes(): number {
    return Number(Atomics.load(this.memory, SLOTS.writes));
  }

  /** Sets the total at which the budget is exhausted. The write that exceeds it is still sent. */
  limitTo(sentBytes: number): void {
    Atomics.store(this.memory, SLOTS.limit, BigInt(Math.floor(Math.min(sentBytes, Number.MAX_SAFE_INTEGER))));
  }

  /** Counts a write of this many bytes of key and value, just before it is sent. */
  send(bytes: number): void {
    const space = BigInt(spaceOf(bytes));
    Atomics.add(this.memory, SLOTS.writes, 1n);
    const total = Atomics.add(this.memory, SLOTS.sent, space) + space;
    if (total > Atomics.load(this.memory, SLOTS.limit)) this.onExhausted();
  }

  /** Calls `send` for each put in a gRPC request, and returns the function that calls `end` for them. */
  sendRequest(path: string, request: unknown): () => void {
    const sizes = putsOf(path, request).map(({ key, value }) => key.length + value.length);
    for (const bytes of sizes) this.send(bytes);
    return () => {
      for (const bytes of sizes) this.end(bytes);
    };
  }

  /** Notes that a write was applied or rejected. One of unknown outcome never ends, since it may still take effect. */
  end(bytes: number): void {
    Atomics.add(this.memory, SLOTS.ended, BigInt(spaceOf(bytes)));
  }
}

/** The puts that a request may execute. */
function putsOf(path: string, request: unknown): readonly PutRequest[] {
  if (path === KV.Put.path) return [request as PutRequest];
  if (path !== KV.Txn.path) return [];
  const { success, failure } = request as TxnRequest;
  return [...success, ...failure].flatMap(({ request: one }) => {
    if (one?.kind === "requestTxn") return putsOf(path, one.value);
    return one?.kind === "requestPut" ? [one.value] : [];
  });
}
