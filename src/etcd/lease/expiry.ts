/**
 * Lease deadlines as tracked by one leader, from its first committed entry to the end of its term. Only the leader
 * tracks deadlines, and they are not replicated: the next leader starts over from the leases' stored TTLs. All times
 * are passed in, as monotonic milliseconds.
 */
import type { Term } from "../../base/ids.ts";
import { ExpiryQueue } from "./expiry-queue.ts";
import type { Lease, LeasesView } from "./leases.ts";

/** Delay before retrying a revocation that has not been applied. */
const RETRY_MS = 3_000;
/**
 * etcd's checkpoint interval. A longer lease has its remaining TTL persisted each time this long passes without a
 * renewal.
 */
export const CHECKPOINT_SECONDS = 300;
/** A new leader with more leases than this staggers their expiry, at `SPREAD_PER_SECOND`. */
const SPREAD_ABOVE = 1_000;
const SPREAD_PER_SECOND = 750;

export class LeaseExpiry {
  readonly term: Term;
  /** Revocations proposed and not applied yet. */
  readonly revoking: Set<bigint> = new Set();
  readonly #leases: LeasesView;
  readonly #electionMs: number;
  readonly #checkpointSeconds: number;
  readonly #deadlines = new Map<bigint, number>();
  /** When to check each lease for expiry: its deadline, or the next retry of its revocation. */
  readonly #expiries = new ExpiryQueue();
  readonly #checkpoints = new ExpiryQueue();
  /** For each lease, the sequence number of its last proposed checkpoint, until that checkpoint is cleared. */
  readonly #proposed = new Map<bigint, number>();
  #proposals = 0;
  #hasBegun = false;
  /** The latest time at which the previous leader can still have acknowledged a renewal. */
  #inheritedMs = Number.NEGATIVE_INFINITY;

  constructor(term: Term, leases: LeasesView, electionMs: number, checkpointSeconds: number = CHECKPOINT_SECONDS) {
    this.term = term;
    this.#leases = leases;
    this.#electionMs = electionMs;
    this.#checkpointSeconds = checkpointSeconds;
  }

  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /**
   * Gives every lease its full TTL (or its checkpointed remainder) plus one election timeout. The extra time covers the
   * previous leader, which may acknowledge renewals for up to one election timeout after it last confirmed its
   * leadership, which was before `nowMs`.
   */
  begin(nowMs: number): void {
    this.#hasBegun = true;
    this.#inheritedMs = nowMs + this.#electionMs;
    const leases = [...this.#leases.list()].sort((a, b) => persistedTtlSeconds(a) - persistedTtlSeconds(b));
    const gapMs = leases.length > SPREAD_ABOVE ? 1000 / SPREAD_PER_SECOND : 0;
    let lastMs = Number.NEGATIVE_INFINITY;
    for (const lease of leases) {
      lastMs = Math.max(nowMs + persistedTtlSeconds(lease) * 1000 + this.#electionMs, lastMs + gapMs);
      this.#setDeadline(lease, lastMs);
    }
  }

  granted(lease: Lease, nowMs: number): void {
    if (this.#hasBegun) this.#setDeadline(lease, nowMs + lease.ttlSeconds * 1000);
  }

  checkpointed(lease: Lease): void {
    const deadlineMs = this.#deadlines.get(lease.id);
    if (deadlineMs !== undefined) this.#scheduleCheckpoint(lease, deadlineMs);
  }

  revoked(id: bigint): void {
    this.#deadlines.delete(id);
    this.#expiries.delete(id);
    this.#checkpoints.delete(id);
    this.#proposed.delete(id);
  }

  /**
   * Time until the lease expires; negative if it has expired but is not yet revoked. Valid for an existing lease after
   * `begin`.
   */
  remainingMs(id: bigint, nowMs: number): number {
    return (this.#deadlines.get(id) ?? nowMs) - nowMs;
  }

  isExpired(id: bigint, nowMs: number): boolean {
    const deadlineMs = this.#deadlines.get(id);
    return deadlineMs !== undefined && deadlineMs <= nowMs;
  }

  /** Extends a lease by its TTL, but never cuts short a renewal that the previous leader may still acknowledge. */
  renew(lease: Lease, nowMs: number): void {
    const ttlMs = lease.ttlSeconds * 1000;
    const inheritedMs = Math.min(this.#inheritedMs + ttlMs, this.#deadlines.get(lease.id) ?? nowMs);
    this.#setDeadline(lease, Math.max(nowMs + ttlMs, inheritedMs));
  }

  /** Returns up to `limit` expired leases. Each is returned again after `RETRY_MS` unless it is renewed or revoked. */
  takeExpired(nowMs: number, limit: number): readonly bigint[] {
    const expired = this.#expiries.take(nowMs, limit);
    for (const id of expired) this.#expiries.set(id, nowMs + RETRY_MS);
    return expired;
  }

  /** Returns up to `limit` leases that are due for a checkpoint, with their remaining TTL. */
  takeCheckpoints(nowMs: number, limit: number): readonly { readonly id: bigint; readonly remainingSeconds: number }[] {
    this.#proposals++;
    const due = this.#checkpoints.take(nowMs, limit).filter((id) => !this.isExpired(id, nowMs));
    return due.map((id) => {
      this.#proposed.set(id, this.#proposals);
      // Schedule the next checkpoint now, so that a lost proposal does not delay it.
      this.#checkpoints.set(id, nowMs + this.#checkpointSeconds * 1000);
      return { id, remainingSeconds: Math.ceil(this.remainingMs(id, nowMs) / 1000) };
    });
  }

  /** Whether the next leader might grant less than the full TTL. If so, a renewal must clear the checkpoint first. */
  isCheckpointed(lease: Lease): boolean {
    return lease.remainingSeconds !== null || this.#proposed.has(lease.id);
  }

  /**
   * Sequence number of the last checkpoint proposal. Read it before proposing to clear a checkpoint, then pass it to
   * `checkpointCleared`.
   */
  get checkpointsProposed(): number {
    return this.#proposals;
  }

  checkpointCleared(id: bigint, checkpointsProposed: number): void {
    if ((this.#proposed.get(id) ?? 0) <= checkpointsProposed) this.#proposed.delete(id);
  }

  /** Lease ids, earliest deadline first. */
  byDeadline(): readonly bigint[] {
    return [...this.#deadlines].sort(([, a], [, b]) => a - b).map(([id]) => id);
  }

  #setDeadline(lease: Lease, deadlineMs: number): void {
    this.#deadlines.set(lease.id, deadlineMs);
    this.#expiries.set(lease.id, deadlineMs);
    this.#scheduleCheckpoint(lease, deadlineMs);
  }

  #scheduleCheckpoint(lease: Lease, deadlineMs: number): void {
    const seconds = persistedTtlSeconds(lease);
    if (seconds > this.#checkpointSeconds)
      this.#checkpoints.set(lease.id, deadlineMs - (seconds - this.#checkpointSeconds) * 1000);
    else this.#checkpoints.delete(lease.id);
  }
}

/** The TTL that a new leader would give the lease: its checkpointed remainder, or else its full TTL. */
function persistedTtlSeconds({ ttlSeconds, remainingSeconds }: Lease): number {
  return remainingSeconds ?? ttlSeconds;
}
