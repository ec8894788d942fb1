/** Follows a run's lease requests to find the leases that lived too long, and those that their clients lost. */
import type { LeaseRecord } from "../model/history.ts";
import { lengthOf, type Span } from "./intervals.ts";

/** More than a plan can hold at once. Beyond it, the lease that has gone longest without a request is forgotten. */
const LEASES_MAX = 120_000;
const LOSSES_MAX = 1000;
/** A leader looks for expired leases twice a second, so any lease may be found alive for a moment after its TTL. */
const OVERDUE_NS = 2e9;

interface KnownLease {
  readonly ttlSeconds: number;
  /** The grant, or the last acknowledged keepalive. */
  renewal: Span;
  /** When the last keepalive ended, whatever its outcome. Absent until there has been one. */
  triedNs?: number;
  /** Set once a lease that was never renewed has been found alive well after its TTL. */
  isOverdue?: true;
}

/** From the end of a lease's TTL to the last request that found it alive. */
interface Overrun extends Span {
  readonly ttlSeconds: number;
}

/** From a lease's last renewal to the response of `member` that it was gone. */
interface Loss extends Span {
  readonly member: string;
}

export class LeaseTallies {
  readonly #leases = new Map<string, KnownLease>();
  /** Undefined until a lease that was never renewed has been queried after its TTL. */
  longestOverrun: Overrun | undefined;
  /** Undefined until a keepalive has been sent. */
  lossCount: number | undefined;
  /** The first of those losses. */
  readonly losses: Loss[] = [];

  /** Whether an overdue lease was never seen to expire. */
  get hasOverdue(): boolean {
    return [...this.#leases.values()].some(({ isOverdue }) => isOverdue);
  }

  /** The leases whose keepalives have failed for a whole TTL, and of which no response has said that they are gone. */
  get unansweredCount(): number {
    const isUnanswered = ({ ttlSeconds, renewal, triedNs = -Infinity }: KnownLease): boolean =>
      triedNs > renewal.endNs + ttlSeconds * 1e9;
    return [...this.#leases.values()].filter(isUnanswered).length;
  }

  /** Takes the records in the order of the history. */
  add(record: LeaseRecord): void {
    const { lease: id, action, outcome, startNs, endNs } = record;
    if (outcome.kind === "failed" && action !== "keepalive") return;
    const known = this.#leases.get(id);
    this.#leases.delete(id);
    if (action === "grant" && outcome.kind === "ok")
      this.#remember(id, { ttlSeconds: outcome.ttlSeconds, renewal: { startNs, endNs } });
    // A revocation or a grant of unknown outcome may take effect at any time, so nothing more is known of the lease.
    if (known === undefined || action === "grant" || action === "revoke") return;
    const isFollowed = action === "keepalive" ? this.#addKeepalive(known, record) : this.#addQuery(known, record);
    if (isFollowed) this.#remember(id, known);
  }

  #remember(id: string, lease: KnownLease): void {
    this.#leases.set(id, lease);
    if (this.#leases.size > LEASES_MAX) this.#leases.delete(this.#leases.keys().next().value as string);
  }

  /** Returns whether the lease may still exist. */
  #addQuery(lease: KnownLease, { outcome, startNs, endNs }: LeaseRecord): boolean {
    const { ttlSeconds, renewal, triedNs } = lease;
    // A keepalive that has timed out may still renew the lease later, so only leases without any have an overrun.
    if (outcome.kind !== "ok" || triedNs !== undefined) return true;
    const isAlive = outcome.ttlSeconds >= 0;
    const dueNs = renewal.endNs + ttlSeconds * 1e9;
    if (endNs < dueNs) return isAlive;
    const overrun = { startNs: dueNs, endNs: isAlive ? Math.max(dueNs, startNs) : dueNs, ttlSeconds };
    if (lengthOf([overrun]) > OVERDUE_NS) lease.isOverdue = true;
    if (this.longestOverrun === undefined || lengthOf([overrun]) > lengthOf([this.longestOverrun]))
      this.longestOverrun = overrun;
    return isAlive;
  }

  /** Returns whether the lease's client is still keeping it alive. */
  #addKeepalive(lease: KnownLease, { member, outcome, startNs, endNs, isProbe }: LeaseRecord): boolean {
    const ttlNs = lease.ttlSeconds * 1e9;
    // A client that sends nothing for a whole TTL has given its lease up.
    if (isProbe || startNs >= (lease.triedNs ?? lease.renewal.endNs) + ttlNs) return false;
    this.lossCount ??= 0;
    const hasFailed = (lease.triedNs ?? -Infinity) > lease.renewal.endNs;
    lease.triedNs = Math.max(lease.triedNs ?? endNs, endNs);
    if (outcome.kind !== "ok") return true;
    if (outcome.ttlSeconds > 0) {
      if (endNs > lease.renewal.endNs) lease.renewal = { startNs, endNs };
      return true;
    }
    // A lease that is gone within its TTL was revoked by another client, or is a violation for the lease check.
    const hasExpired = endNs >= lease.renewal.startNs + ttlNs;
    // A keepalive that was sent just too late, and answered promptly, is the client's own loss.
    if (hasExpired && (hasFailed || endNs - startNs > ttlNs / 4)) {
      this.lossCount++;
      if (this.losses.length < LOSSES_MAX) this.losses.push({ member, startNs: lease.renewal.endNs, endNs });
    }
    return false;
  }
}
