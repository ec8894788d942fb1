/**
 * The reference model's leases, including ended ones: the log indexes between which each existed, and its keys over
 * time.
 */
import type { Entry } from "../../etcd/model.ts";

/** The `endedAt` of a lease that has not ended. */
export const ALIVE: number = Number.POSITIVE_INFINITY;

export interface ModelLease {
  readonly id: bigint;
  readonly ttlSeconds: number;
  /** The log entry that granted the lease. */
  readonly granted: Entry;
  /** The index of the entry that revoked or expired the lease, or `ALIVE`. */
  endedAt: number;
  /** The latest checkpoint. */
  checkpoint: Checkpoint;
  /** The latest checkpoint from a term before that of `checkpoint`. */
  inherited: Checkpoint;
  /** The history of the lease's attached keys, in log order: each item holds the sorted `keys` from log `index` on. */
  readonly keys: { readonly index: number; readonly keys: readonly string[] }[];
}

interface Checkpoint {
  readonly index: number;
  /** The term in which the checkpoint was proposed. */
  readonly term: number;
  /** The checkpointed remaining TTL; null means the full TTL. */
  readonly remainingSeconds: number | null;
}

/** Receives lease changes as the reference model replays the log. */
export interface LeaseListener {
  granted(lease: ModelLease): void;
  checkpointed(lease: ModelLease): void;
  /** `entry` revoked or expired the lease. */
  ended(lease: ModelLease, entry: Entry): void;
}

export class ModelLeases {
  /** All leases by ID; the simulated clients never reuse an ID. */
  readonly #leases = new Map<bigint, ModelLease>();
  readonly #leaseOf = new Map<string, ModelLease>();
  readonly #listeners: LeaseListener[] = [];

  listen(listener: LeaseListener): void {
    this.#listeners.push(listener);
  }

  /** The TTL of a live lease; null if it does not exist or has ended. */
  ttlOf(id: bigint): number | null {
    const lease = this.#leases.get(id);
    return lease?.endedAt === ALIVE ? lease.ttlSeconds : null;
  }

  /** The lease with this ID, even if it has ended; null if it was never granted. */
  get(id: bigint): ModelLease | null {
    return this.#leases.get(id) ?? null;
  }

  get living(): readonly ModelLease[] {
    return [...this.#leases.values()].filter(({ endedAt }) => endedAt === ALIVE);
  }

  /** The leases that existed as of a log index. */
  livingAt(index: number): readonly ModelLease[] {
    return [...this.#leases.values()].filter(({ granted, endedAt }) => granted.index <= index && endedAt > index);
  }

  /** Whether the lease existed (or, with `exists` false, did not) at some index in [first, last]. */
  mayExist(id: bigint, exists: boolean, first: number, last: number): boolean {
    const lease = this.#leases.get(id);
    if (lease === undefined) return !exists;
    const { granted, endedAt } = lease;
    return exists ? granted.index <= last && endedAt > first : granted.index > first || endedAt <= last;
  }

  grant(entry: Entry, id: bigint, ttlSeconds: number): void {
    if (this.#leases.has(id)) return;
    const keys = [{ index: entry.index, keys: [] }];
    const whole: Checkpoint = { index: entry.index, term: entry.term, remainingSeconds: null };
    const lease: ModelLease = {
      id,
      ttlSeconds,
      granted: entry,
      endedAt: ALIVE,
      checkpoint: whole,
      inherited: whole,
      keys,
    };
    this.#leases.set(id, lease);
    for (const each of this.#listeners) each.granted(lease);
  }

  /** Ends a lease and returns the keys to delete, sorted. */
  revoke(entry: Entry, id: bigint): readonly string[] {
    const lease = this.#leases.get(id);
    if (lease === undefined || lease.endedAt !== ALIVE) return [];
    const keys = lease.keys.at(-1)?.keys ?? [];
    lease.endedAt = entry.index;
    for (const each of this.#listeners) each.ended(lease, entry);
    return keys;
  }

  checkpoint({ index, term }: Entry, id: bigint, remainingSeconds: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined || lease.endedAt !== ALIVE) return;
    if (lease.checkpoint.term < term) lease.inherited = lease.checkpoint;
    lease.checkpoint = { index, term, remainingSeconds: remainingSeconds > 0 ? remainingSeconds : null };
    for (const each of this.#listeners) each.checkpointed(lease);
  }

  /** Attaches a key to the lease `id`, or detaches it if `id` is 0. */
  attach(index: number, key: string, id: bigint): void {
    const before = this.#leaseOf.get(key);
    if (before?.id === id) return;
    if (before !== undefined) move(before, index, (keys) => keys.filter((each) => each !== key));
    const lease = this.#leases.get(id);
    if (lease === undefined) {
      this.#leaseOf.delete(key);
      return;
    }
    this.#leaseOf.set(key, lease);
    move(lease, index, (keys) => [...keys, key].sort());
  }
}

/** The TTL in seconds that the leader of `term` inherited: the last checkpoint of an earlier term, or the full TTL. */
export function inheritedTtl(term: number, { ttlSeconds, checkpoint, inherited }: ModelLease): number {
  return (checkpoint.term < term ? checkpoint : inherited).remainingSeconds ?? ttlSeconds;
}

function move(lease: ModelLease, index: number, change: (keys: readonly string[]) => readonly string[]): void {
  lease.keys.push({ index, keys: change(lease.keys.at(-1)?.keys ?? []) });
}
