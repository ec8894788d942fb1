/** `etcd.transact`: software transactional memory over etcd's Txn, with optimistic concurrency control. */

import type { RequestOp } from "../../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import { Cancellation } from "../cancellation.ts";
import { Known, refuseOptions } from "../options.ts";
import { type Bytes, toBytes } from "../request.ts";
import { type CallOptions, callOptionsOf } from "../retry.ts";
import { compare, op } from "../txn.ts";
import { REQUEST_NAMES, type RequestOptions } from "./entries.ts";
import { OwnershipLost, TransactionConflict } from "./errors.ts";
import { Lock } from "./lock.ts";
import { asBytes, idOf, isCompacted, readFailure, type Scope, writeFailure } from "./scope.ts";

export interface TransactOptions extends RequestOptions {
  /** How often the function may run, if it keeps conflicting with other writes. Default: 1,000. */
  readonly attempts?: number | undefined;
}

interface TxPutOptions {
  readonly lease?: bigint | undefined;
}

/** The reads and writes of one attempt. Reads see one revision of the store, plus the attempt's own writes. */
export interface Transaction<Value = string> {
  /** The key's value, or null if it does not exist. */
  get(key: Bytes): Promise<Value | null>;
  /** Buffers a write until the commit. */
  put(key: Bytes, value: Bytes, options?: TxPutOptions): void;
  delete(key: Bytes): void;
  /** Commits only if the store still has `lock` as held. Otherwise `transact` rejects with OwnershipLost. */
  guard(lock: Lock): void;
}

const OPTIONS = new Known<TransactOptions>({ attempts: true, ...REQUEST_NAMES });
const PUT_OPTIONS = new Known<TxPutOptions>({ lease: true });
const ATTEMPTS = 1000;
const BACKOFF_MAX_MS = 100;

/**
 * Runs `body` until it commits without a conflict. It runs again only if the previous attempt definitely wrote nothing.
 * @internal
 */
export async function transact<Value, Result>(
  scope: Scope<Value>,
  body: (tx: Transaction<Value>) => Result | Promise<Result>,
  options: TransactOptions,
): Promise<Result> {
  OPTIONS.check(options, "transact");
  const { attempts = ATTEMPTS, signal } = options;
  if (typeof body !== "function") throw new TypeError("transact: the first argument must be a function");
  if (!(attempts >= 1)) throw new TypeError("transact: attempts must be at least 1");
  for (let attempt = 1; ; attempt++) {
    signal?.throwIfAborted();
    const tx = new Attempt(scope, options);
    try {
      const result = await body(tx);
      if (await tx.commit()) return result;
    } catch (error) {
      if (!tx.isOvertaken) throw error;
    } finally {
      tx.isOver = true;
    }
    if (attempt >= attempts) throw new TransactionConflict(`the transaction conflicted in all ${attempt} attempts`);
    await backOff(scope, attempt, signal);
  }
}

async function backOff(scope: Scope<unknown>, attempt: number, signal: AbortSignal | undefined): Promise<void> {
  const { clock, prng, resources } = scope.root;
  const cancellation = new Cancellation(clock, { signal });
  const resource = { close: cancellation.cancel };
  try {
    scope.own(resource);
    await cancellation.pause(Math.min(BACKOFF_MAX_MS, 2 ** attempt) * prng.float());
  } catch (error) {
    throw readFailure(error, signal);
  } finally {
    resources.delete(resource);
    cancellation.dispose();
  }
}

class Attempt<Value> implements Transaction<Value> {
  isOver = false;
  /** A compaction removed the snapshot before the commit, so the attempt must run again whatever it returns. */
  isOvertaken = false;
  readonly #scope: Scope<Value>;
  readonly #options: CallOptions;
  readonly #reads = new Map<string, Promise<KeyValue | null>>();
  /** The keys whose read has succeeded, with the modRevision that the commit requires. */
  readonly #seen: { readonly key: Uint8Array; readonly modRevision: number }[] = [];
  readonly #writes = new Map<string, { readonly value: Uint8Array | null; readonly op: RequestOp }>();
  readonly #guards = new Set<Lock>();
  /** The revision of the first read. If that fails, so do all others. */
  #snapshot: Promise<number> | null = null;

  constructor(scope: Scope<Value>, options: RequestOptions) {
    this.#scope = scope;
    this.#options = callOptionsOf(options);
  }

  async get(given: Bytes, ...none: []): Promise<Value | null> {
    refuseOptions(none, "tx.get");
    const key = this.#key(given, "tx.get");
    const id = idOf(key);
    const written = this.#writes.get(id);
    if (written !== undefined) return written.value === null ? null : this.#scope.decode(written.value);
    const reading = this.#reads.get(id) ?? this.#read(key);
    this.#reads.set(id, reading);
    const kv = await reading;
    return kv === null ? null : this.#scope.decode(kv.value);
  }

  put(given: Bytes, content: Bytes, options: TxPutOptions = {}): void {
    PUT_OPTIONS.check(options, "tx.put", (name) => (name === "ttl" ? "a transaction cannot grant a lease" : null));
    const { lease = 0n } = options;
    const key = this.#key(given, "tx.put");
    const value = asBytes(toBytes(content, "tx.put", "value"));
    this.#writes.set(idOf(key), { value, op: op.put({ key, value, lease }) });
  }

  delete(given: Bytes, ...none: []): void {
    refuseOptions(none, "tx.delete");
    const key = this.#key(given, "tx.delete");
    this.#writes.set(idOf(key), { value: null, op: op.deleteRange({ key }) });
  }

  guard(lock: Lock, ...none: []): void {
    refuseOptions(none, "tx.guard");
    this.#checkOpen("tx.guard");
    if (!(lock instanceof Lock)) throw new TypeError("tx.guard: the argument must be a lock or a leadership");
    this.#guards.add(lock);
  }

  /** Resolves with false after a conflict. */
  async commit(): Promise<boolean> {
    this.isOver = true;
    if (this.isOvertaken) return false;
    const guards = [...this.#guards];
    // The reads are from one linearizable snapshot, so without writes there is nothing to validate.
    if (this.#writes.size === 0 && guards.length === 0) return true;
    const request = {
      compare: [
        ...guards.map(({ storeKey, fence }) => compare(storeKey, { createRevision: fence })),
        ...this.#seen.map(({ key, modRevision }) => compare(key, { modRevision })),
      ],
      success: Array.from(this.#writes.values(), (write) => write.op),
      failure: guards.map(({ storeKey }) => op.range({ key: storeKey })),
    };
    const { signal } = this.#options;
    const { succeeded, responses } = await this.#scope.root.client.kv.txn(request, this.#options).catch((error) => {
      throw this.#writes.size === 0 ? readFailure(error, signal) : writeFailure(error, signal);
    });
    if (succeeded) return true;
    for (const [i, { key, fence }] of guards.entries()) {
      const response = responses[i]?.response;
      if (response?.kind !== "responseRange" || response.value.kvs[0]?.createRevision !== fence)
        throw new OwnershipLost(`${key} is no longer held, so the transaction was not committed`);
    }
    return false;
  }

  #checkOpen(label: string): void {
    if (this.isOver) throw new TypeError(`${label}: the transaction has ended; is an await missing?`);
  }

  #key(key: Bytes, label: string): Uint8Array {
    this.#checkOpen(label);
    return asBytes(this.#scope.key(key, label));
  }

  async #read(key: Uint8Array): Promise<KeyValue | null> {
    const { kv } = this.#scope.root.client;
    const reading =
      this.#snapshot?.then((revision) => kv.range({ key, revision }, this.#options)) ??
      kv.range({ key }, this.#options);
    if (this.#snapshot === null) {
      this.#snapshot = reading.then(({ header }) => header?.revision ?? 0);
      this.#snapshot.catch(() => {});
    }
    try {
      const found = (await reading).kvs[0] ?? null;
      this.#seen.push({ key, modRevision: found?.modRevision ?? 0 });
      return found;
    } catch (error) {
      // A read that was not awaited may fail after the commit was sent, and must not cause a second one.
      if (isCompacted(error) && !this.isOver) this.isOvertaken = true;
      throw readFailure(error, this.#options.signal);
    }
  }
}
