/**
 * Leases as replicated state: which exist, their TTLs, and their attached keys. No clock is read here
 * (docs/internals/decisions.md, D1), so all members that applied the same entries hold the same leases. Expiry is the
 * leader's job (lessor.ts).
 *
 *   grant, revoke, checkpoint   called only by apply; persisted in the `lease` bucket by id (8 bytes, big-endian)
 *   stage, commit               attach and detach keys during an entry, and show that to readers at its end; not
 *                               persisted, since each key's version names its lease
 *   load                        called at startup and after a snapshot, before the keys are replayed into `attach`
 */

import { assert } from "../../base/assert.ts";
import { bytesAfter } from "../../base/bytes.ts";
import { hex } from "../../base/ids.ts";
import { Lease as StoredLease } from "../../proto/gen/leasepb.ts";
import type { Bucket, BucketReader } from "../backend/backend.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { SortedKeys } from "./sorted-keys.ts";

export interface Lease {
  /** A signed 64-bit id, as in the API. Never 0, which means "no lease". */
  readonly id: bigint;
  /** The TTL that the lease was granted with. */
  readonly ttlSeconds: number;
  /** The remaining TTL at the last checkpoint, or null if there was none since the last renewal. */
  readonly remainingSeconds: number | null;
}

/** Access to the store's `lease` bucket. */
export type LeaseStorage = Pick<BucketReader, "range"> & {
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void;
  delete(bucket: Bucket, key: Uint8Array): void;
};

/** Notified of every lease change, in order, as it is applied. */
export interface LeaseWatcher {
  granted(lease: Lease): void;
  checkpointed(lease: Lease): void;
  revoked(id: bigint): void;
}

/** Returns a range that contains the key, or null. Its end is exclusive, and null if it is unbounded. */
type RangeOf = (key: string) => { readonly to: string | null } | null;

/** Read-only view of the leases. */
export interface LeasesView {
  readonly size: number;
  get(id: bigint): Lease | null;
  list(): Iterable<Lease>;
  /** The keys attached to a lease (as `keyName` strings), in byte order. */
  keysOf(id: bigint): readonly string[];
  /** Whether every key of a lease lies in some range. The cost follows the number of ranges, not of keys. */
  isCovered(id: bigint, rangeOf: RangeOf): boolean;
}

export const NO_LEASE = 0n;
/** etcd's maximum TTL, about 285 years. */
export const TTL_MAX_SECONDS = 9_000_000_000;
const BUCKET: Bucket = "lease";
/** Number of leases to load before yielding to the event loop. */
const LOAD_BATCH = 1_000;

interface LeaseRecord {
  lease: Lease;
  keys: SortedKeys;
}

/** How the entry that is being applied has changed a lease's keys so far. */
interface Staged {
  readonly joined: Set<string>;
  readonly left: SortedKeys;
}

export class Leases implements LeasesView {
  #storage: LeaseStorage | null;
  readonly #records = new Map<bigint, LeaseRecord>();
  /** Maps each attached key to its lease. */
  readonly #leaseOf = new Map<string, bigint>();
  readonly #staged = new Map<bigint, Staged>();
  #watcher: LeaseWatcher | null = null;

  /** With a null `storage` nothing is persisted, and the owner must replay the whole log after a restart. */
  constructor(storage: LeaseStorage | null) {
    this.#storage = storage;
  }

  watch(watcher: LeaseWatcher): void {
    assert(this.#watcher === null, "leases have one watcher");
    this.#watcher = watcher;
  }

  /** Replaces the in-memory leases with those in `storage`. Keys must be attached again afterwards. */
  async load(storage: LeaseStorage, pause: () => Promise<void>): Promise<void> {
    this.#storage = storage;
    this.#records.clear();
    this.#leaseOf.clear();
    this.#staged.clear();
    for (let from: Uint8Array | null = new Uint8Array(0); from !== null;) {
      let last: Uint8Array | null = null;
      let read = 0;
      for (const { key, value } of storage.range(BUCKET, { from, limit: LOAD_BATCH })) {
        const { id, ttl, remainingTtl } = StoredLease.decode(value);
        this.#records.set(id, {
          lease: { id, ttlSeconds: ttl, remainingSeconds: remainingTtl > 0 ? remainingTtl : null },
          keys: new SortedKeys(),
        });
        last = key;
        read++;
      }
      from = last === null || read < LOAD_BATCH ? null : bytesAfter(last);
      if (from !== null) await pause();
    }
  }

  get size(): number {
    return this.#records.size;
  }

  get(id: bigint): Lease | null {
    return this.#records.get(id)?.lease ?? null;
  }

  *list(): Generator<Lease> {
    for (const { lease } of this.#records.values()) yield lease;
  }

  keysOf(id: bigint): readonly string[] {
    const keys = this.#records.get(id)?.keys.all() ?? [];
    const staged = this.#staged.get(id);
    return staged === undefined ? keys : [...keys.filter((key) => !staged.joined.has(key)), ...staged.left].sort();
  }

  isCovered(id: bigint, rangeOf: RangeOf): boolean {
    const keys = this.#records.get(id)?.keys ?? new SortedKeys();
    const staged = this.#staged.get(id);
    if (staged === undefined) return areCovered(keys, rangeOf);
    const skipJoined: RangeOf = (key) => (staged.joined.has(key) ? { to: `${key}\0` } : null);
    return areCovered(staged.left, rangeOf) && areCovered(keys, (key) => rangeOf(key) ?? skipJoined(key));
  }

  /**
   * Creates a lease; returns null on success. The proposer chose the id and enforced the minimum TTL, so local flags
   * play no part.
   */
  grant(id: bigint, ttlSeconds: number): EtcdError | null {
    if (id === NO_LEASE) return ETCD_ERRORS.leaseNotFound;
    if (ttlSeconds > TTL_MAX_SECONDS) return ETCD_ERRORS.leaseTtlTooLarge;
    if (this.#records.has(id)) return ETCD_ERRORS.leaseExists;
    const lease: Lease = { id, ttlSeconds, remainingSeconds: null };
    this.#records.set(id, { lease, keys: new SortedKeys() });
    this.#persist(lease);
    this.#watcher?.granted(lease);
    return null;
  }

  /**
   * Begins a revocation: yields the lease's keys in byte order, which the caller must delete in one revision before it
   * calls `revoke`. Until then, readers still see all of them in the lease.
   */
  *release(id: bigint): Generator<string> {
    const record = this.#revokedRecord(id);
    for (const key of record.keys) {
      this.#leaseOf.delete(key);
      yield key;
    }
    record.keys = new SortedKeys();
  }

  /** Deletes a lease, and detaches the keys that `release` has not taken. */
  revoke(id: bigint): void {
    for (const key of this.#revokedRecord(id).keys) this.#leaseOf.delete(key);
    this.#records.delete(id);
    this.#storage?.delete(BUCKET, bucketKey(id));
    this.#watcher?.revoked(id);
  }

  /**
   * Persists a lease's remaining TTL for the next leader; 0 restores the full TTL. Ignores a lease that no longer
   * exists.
   */
  checkpoint(id: bigint, remainingSeconds: number): void {
    const record = this.#records.get(id);
    if (record === undefined) return;
    record.lease = { ...record.lease, remainingSeconds: remainingSeconds > 0 ? remainingSeconds : null };
    this.#persist(record.lease);
    this.#watcher?.checkpointed(record.lease);
  }

  /**
   * Attaches a key to a lease, or detaches it if `id` is 0 (as on a delete). Old versions may name revoked leases,
   * which are ignored.
   */
  attach(key: string, id: bigint): void {
    const before = this.#leaseOf.get(key);
    if (before === id || (before === undefined && id === NO_LEASE)) return;
    if (before !== undefined) {
      this.#records.get(before)?.keys.delete(key);
      this.#leaseOf.delete(key);
    }
    const record = this.#records.get(id);
    if (record === undefined) return;
    record.keys.add(key);
    this.#leaseOf.set(key, id);
  }

  /** Like `attach`, but readers do not see the change until `commit`. */
  readonly stage = (key: string, id: bigint): void => {
    const before = this.#leaseOf.get(key) ?? NO_LEASE;
    if (before === id) return;
    if (before !== NO_LEASE) {
      const { joined, left } = this.#stagedOf(before);
      if (!joined.delete(key)) left.add(key);
    }
    if (id !== NO_LEASE) this.#stagedOf(id).joined.add(key);
    this.attach(key, id);
  };

  commit(): void {
    if (this.#staged.size > 0) this.#staged.clear();
  }

  #revokedRecord(id: bigint): LeaseRecord {
    const record = this.#records.get(id);
    assert(record !== undefined, "a lease that is revoked exists", { id: hex(id) });
    return record;
  }

  #stagedOf(id: bigint): Staged {
    let staged = this.#staged.get(id);
    if (staged === undefined) {
      staged = { joined: new Set(), left: new SortedKeys() };
      this.#staged.set(id, staged);
    }
    return staged;
  }

  #persist({ id, ttlSeconds, remainingSeconds }: Lease): void {
    const value = StoredLease.encode({ id, ttl: ttlSeconds, remainingTtl: remainingSeconds ?? 0 });
    this.#storage?.put(BUCKET, bucketKey(id), value);
  }
}

function areCovered(keys: SortedKeys, rangeOf: RangeOf): boolean {
  let key = keys.firstFrom("");
  while (key !== null) {
    const range = rangeOf(key);
    if (range === null) return false;
    key = range.to === null ? null : keys.firstFrom(range.to);
  }
  return true;
}

function bucketKey(id: bigint): Uint8Array {
  const key = Buffer.alloc(8);
  key.writeBigUInt64BE(BigInt.asUintN(64, id));
  return key;
}
