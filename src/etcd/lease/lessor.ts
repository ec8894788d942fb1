/**
 * The lessor: on the leader it tracks lease deadlines, serves keep-alive and time-to-live requests, and proposes the
 * revocation of expired leases.
 *
 * A paused leader may have been replaced without knowing it (etcd issues 12528 and 15247), so the lessor never acts on
 * its own clock alone: it first confirms leadership with a quorum. Let s be the time at which that round began, and P
 * the time at which a later leader reset all deadlines.
 *
 * - A renewal is acknowledged at A < s + election timeout. If there is a later leader, then s < P, and it keeps the
 *   lease until P + TTL + election timeout, which is after A + TTL. So the TTL guarantee holds under any leader,
 *   whatever that leader renewed in the meantime.
 * - A revocation is proposed only if the lease expired before s. No later leader existed by then, so none renewed it.
 *   The proposal is appended to this leader's own log in this term, or dropped. If it commits, it precedes the later
 *   leader's first entry, and that leader renews nothing until it has applied that entry.
 *
 * A confirmation does not wait for this term's entries to be applied, since large writes would delay keepalives beyond
 * their TTL. Only a lease that such an entry grants or revokes must wait, and so must a request for a lease's keys.
 *
 * The member calls `promote` and `demote` on role changes, and `tick` regularly. The lessor sets no timers.
 */
import type { Term } from "../../base/ids.ts";
import type { InternalRaftRequest } from "../../proto/gen/etcdserverpb.ts";
import { type Answer, AnswerKind, type Question } from "../../proto/gen/leasepb.ts";
import type { Entry } from "../model.ts";
import { CHECKPOINT_SECONDS, LeaseExpiry } from "./expiry.ts";
import { LeaderConfirmer, type LeadershipProof } from "./leader-confirm.ts";
import type { Leases } from "./leases.ts";
import { UnappliedLeases } from "./unapplied.ts";

export type LeaseCommand = Partial<Pick<InternalRaftRequest, "leaseRevoke" | "leaseCheckpoint">>;

/** Lease counters since this process started. */
export interface LeaseCounts {
  /** Grants applied on this member. */
  readonly granted: number;
  readonly revoked: number;
  /** Renewals that this member acknowledged as leader. */
  readonly renewed: number;
  /** Expired leases that this member revoked as leader. */
  readonly expired: number;
}

/** What the lessor needs from the member. No method rejects. */
export interface LessorHost {
  nowMs(): number;
  /** Confirms leadership with a quorum. Resolves with the term, or null (see `LeaderConfirmerOptions.confirm`). */
  confirmLeadership(): Promise<Term | null>;
  /** The committed entries that wait to be applied. */
  backlog(): readonly Entry[];
  /** Resolves with true once the state has every write that was acknowledged before the call, false on failure. */
  readBarrier(): Promise<boolean>;
  /**
   * Appends to the local log if this member is the leader of `term`; never forwards. Resolves with true once applied.
   */
  proposeAsLeader(command: LeaseCommand, term: Term): Promise<boolean>;
}

/** Interval between expiry scans. With `EXPIRED_MAX` this gives etcd's rate of 1,000 revocations per second. */
const SCAN_MS = 500;
const EXPIRED_MAX = 500;
const REVOKING_MAX = 1_000;
const CHECKPOINTS_MAX = 1_000;
const AGAIN: Answer = { kind: AnswerKind.AGAIN, ttl: 0, grantedTtl: 0, keys: [] };
const UNKNOWN: Answer = { kind: AnswerKind.UNKNOWN, ttl: 0, grantedTtl: 0, keys: [] };

export class Lessor {
  readonly #leases: Leases;
  readonly #host: LessorHost;
  readonly #electionMs: number;
  readonly #checkpointSeconds: number;
  readonly #confirmer: LeaderConfirmer;
  readonly #unapplied = new UnappliedLeases();
  /** The deadlines of the current term. Null unless this member is the leader. */
  #expiry: LeaseExpiry | null = null;
  /** Ends each wait of `#clearCheckpoints`. */
  readonly #clearing = new Set<(isCleared: boolean) => void>();
  #nextScanMs = Number.NEGATIVE_INFINITY;
  readonly #counts = { granted: 0, revoked: 0, renewed: 0, expired: 0 };

  /** `checkpointSeconds` is the interval at which the remaining TTL of long leases is persisted. */
  constructor(leases: Leases, host: LessorHost, electionMs: number, checkpointSeconds: number = CHECKPOINT_SECONDS) {
    this.#leases = leases;
    this.#host = host;
    this.#electionMs = electionMs;
    this.#checkpointSeconds = checkpointSeconds;
    this.#confirmer = new LeaderConfirmer({
      nowMs: () => host.nowMs(),
      confirm: () => host.confirmLeadership(),
      electionMs,
    });
    leases.watch({
      granted: (lease) => {
        this.#counts.granted++;
        this.#expiry?.granted(lease, host.nowMs());
      },
      checkpointed: (lease) => this.#expiry?.checkpointed(lease),
      revoked: (id) => {
        this.#counts.revoked++;
        this.#expiry?.revoked(id);
      },
    });
  }

  get counts(): LeaseCounts {
    return this.#counts;
  }

  /**
   * Called on becoming leader. Deadlines start at the first leadership confirmation, when all earlier terms are
   * applied.
   */
  promote(term: Term): void {
    if (this.#expiry?.term === term) return;
    this.#expiry = new LeaseExpiry(term, this.#leases, this.#electionMs, this.#checkpointSeconds);
    void this.#prove(this.#expiry);
  }

  /** Called when this member stops being the leader. */
  demote(): void {
    this.#expiry = null;
  }

  tick(nowMs: number): void {
    if (this.#clearing.size > 0 && this.#host.backlog().length > 0) for (const end of this.#clearing) end(false);
    const expiry = this.#expiry;
    if (expiry === null) return;
    if (!expiry.hasBegun) {
      if (!this.#confirmer.isRunning) void this.#prove(expiry);
      return;
    }
    if (nowMs < this.#nextScanMs) return;
    this.#nextScanMs = nowMs + SCAN_MS;
    const limit = Math.min(EXPIRED_MAX, REVOKING_MAX - expiry.revoking.size);
    const expired = expiry.takeExpired(nowMs, limit).filter((id) => !expiry.revoking.has(id));
    if (expired.length > 0) void this.#revoke(expiry, expired);
    const checkpoints = expiry
      .takeCheckpoints(nowMs, CHECKPOINTS_MAX)
      .map(({ id, remainingSeconds }) => ({ id, remainingTtl: remainingSeconds }));
    if (checkpoints.length > 0) void this.#host.proposeAsLeader({ leaseCheckpoint: { checkpoints } }, expiry.term);
  }

  /** Ids of all leases. On the leader they are sorted by deadline. */
  list(): readonly bigint[] {
    if (this.#expiry?.hasBegun) return this.#expiry.byDeadline();
    return [...this.#leases.list()].map(({ id }) => id);
  }

  /**
   * Returns one response per request, in order. All are `AGAIN` (retry) if this member cannot confirm its leadership.
   */
  async handle(questions: readonly Question[]): Promise<readonly Answer[]> {
    const receivedMs = this.#host.nowMs();
    const expiry = this.#expiry;
    let proof = expiry === null ? null : await this.#prove(expiry);
    if (expiry !== null && proof !== null && this.#host.backlog().length > 0 && questions.some(({ keys }) => keys))
      proof = (await this.#host.readBarrier()) ? await this.#prove(expiry) : null;
    if (expiry === null || proof === null) return questions.map(() => AGAIN);
    const nowMs = this.#host.nowMs();
    const checkpointed = new Set<bigint>();
    const unsettled = this.#unapplied.of(this.#host.backlog());
    const answers = questions.map((question) => {
      const lease = this.#leases.get(question.id);
      const mustWait = unsettled.has(question.id);
      if (lease === null) return mustWait ? AGAIN : UNKNOWN;
      if (!question.renew) return mustWait ? AGAIN : this.#timeToLive(expiry, question, nowMs);
      // An expired lease is only certain to be gone once its revocation is applied, so have the caller retry. A renewal
      // that arrived in time succeeds unless the revocation has already been proposed.
      if (expiry.revoking.has(lease.id) || expiry.isExpired(lease.id, receivedMs)) return AGAIN;
      expiry.renew(lease, nowMs);
      // The entry may yet be refused, so the lease is extended although the caller must ask again.
      if (mustWait) return AGAIN;
      this.#counts.renewed++;
      if (expiry.isCheckpointed(lease)) checkpointed.add(lease.id);
      return { kind: AnswerKind.ALIVE, ttl: lease.ttlSeconds, grantedTtl: lease.ttlSeconds, keys: [] };
    });
    if (checkpointed.size === 0) return answers;
    const areCleared = await this.#clearCheckpoints(expiry, checkpointed);
    // The whole batch has waited, and no renewal may be acknowledged once the proof of leadership has expired.
    if (this.#host.nowMs() - proof.sinceMs >= this.#electionMs) return questions.map(() => AGAIN);
    if (areCleared) return answers;
    return answers.map((answer, i) => (checkpointed.has((questions[i] as Question).id) ? AGAIN : answer));
  }

  #timeToLive(expiry: LeaseExpiry, { id, keys }: Question, nowMs: number): Answer {
    return {
      kind: AnswerKind.ALIVE,
      // Round towards zero, as etcd does. Adding 0 turns -0 into 0.
      ttl: Math.trunc(expiry.remainingMs(id, nowMs) / 1000) + 0,
      grantedTtl: this.#leases.get(id)?.ttlSeconds ?? 0,
      keys: keys ? keysNamed(this.#leases.keysOf(id)) : [],
    };
  }

  /**
   * Clears checkpoints before a renewal is acknowledged, so that the next leader grants the full TTL. Returns false if
   * that failed, or at the first tick that finds a backlog: the other renewals of the batch must not wait for it.
   */
  #clearCheckpoints(expiry: LeaseExpiry, ids: ReadonlySet<bigint>): Promise<boolean> {
    const { checkpointsProposed } = expiry;
    const checkpoints = [...ids].map((id) => ({ id, remainingTtl: 0 }));
    return new Promise<boolean>((resolve) => {
      this.#clearing.add(resolve);
      void this.#host.proposeAsLeader({ leaseCheckpoint: { checkpoints } }, expiry.term).then((isApplied) => {
        if (isApplied) for (const id of ids) expiry.checkpointCleared(id, checkpointsProposed);
        this.#clearing.delete(resolve);
        resolve(isApplied);
      });
    });
  }

  async #revoke(expiry: LeaseExpiry, expired: readonly bigint[]): Promise<void> {
    if ((await this.#prove(expiry)) === null) return;
    const nowMs = this.#host.nowMs();
    const unsettled = this.#unapplied.of(this.#host.backlog());
    for (const id of expired) {
      if (!expiry.isExpired(id, nowMs) || expiry.revoking.has(id) || unsettled.has(id)) continue;
      expiry.revoking.add(id);
      void this.#host.proposeAsLeader({ leaseRevoke: { id } }, expiry.term).then((isApplied) => {
        expiry.revoking.delete(id);
        if (isApplied) this.#counts.expired++;
      });
    }
  }

  /** Confirms leadership in `expiry`'s term. Returns null if that fails or this member has been demoted meanwhile. */
  async #prove(expiry: LeaseExpiry): Promise<LeadershipProof | null> {
    const proof = await this.#confirmer.prove();
    if (proof?.term !== expiry.term || this.#expiry !== expiry) return null;
    if (!expiry.hasBegun) expiry.begin(this.#host.nowMs());
    return proof;
  }
}

/** Converts key names to their bytes. They share one buffer, which is much faster than a buffer for each key. */
function keysNamed(names: readonly string[]): readonly Uint8Array[] {
  const bytes = Buffer.alloc(names.reduce((total, { length }) => total + length, 0));
  const { buffer } = bytes;
  let end = 0;
  return names.map((name) => {
    const start = end;
    end += bytes.write(name, start, "latin1");
    return new Uint8Array(buffer, start, name.length);
  });
}
