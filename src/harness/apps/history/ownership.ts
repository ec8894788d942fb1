/**
 * Follows the leases and keys of all instances, and decides what ended each. Responses show the ends that an instance
 * caused. An expiry, or a request of another client, shows only when the store is read.
 */
import type { EndCause, Ending, TrafficRecord } from "../model/traffic.ts";
import type { ConfirmedPut, KeyRange } from "../model/traffic-events.ts";
import { displayText } from "./recorder.ts";

/** The most leases, and the most keys, that are followed at a time. */
export const OWNED_MAX = 10_000;
/** A lease's time starts at the leader, before the response is seen. */
const RESPONSE_DELAY_NS = 500e6;

interface Owned {
  readonly owners: Set<string>;
  /** When each instance sent a request that would end it, and whose outcome is not known. */
  readonly removers: Map<string, number>;
  /** When it was last seen to exist. */
  seenNs: number;
  /** When it was last chosen to be read, or else first seen. */
  polledNs: number;
}

interface OwnedLease extends Owned {
  readonly ttlMs: number;
  renewedNs: number;
  /** When each instance that still wants it last sent a keepalive. */
  readonly keepalivesNs: Map<string, number>;
  /** It cannot expire before this. */
  expiresNs: number;
  /** When a fault announced its revocation. */
  faultNs?: number;
}

interface OwnedKey extends Owned {
  lease: bigint;
  /** The latest revision at which it is known to have existed. */
  revision: number | null;
  /** The instance whose Lock or Campaign is to create it. The key has no owner until it is seen. */
  readonly queuedBy?: string;
}

/** An `Ending`, before it is known whether the instance that caused it is the owner. */
interface End {
  readonly by: Exclude<EndCause, "owner" | "other"> | { readonly instance: string };
  readonly earliestNs: number;
}

/** A key of a traffic event as it is recorded. */
export function displayKey(key: string): string {
  return displayText(Buffer.from(key, "latin1").toString());
}

export class Ownership {
  readonly #nowNs: () => number;
  readonly #record: (record: TrafficRecord) => void;
  readonly #leases = new Map<bigint, OwnedLease>();
  readonly #keys = new Map<string, OwnedKey>();

  constructor(nowNs: () => number, record: (record: TrafficRecord) => void) {
    this.#nowNs = nowNs;
    this.#record = record;
  }

  leased(instance: string, id: bigint, ttlMs: number): void {
    if (!this.#hasRoom(this.#leases, id, instance)) return;
    const nowNs = this.#nowNs();
    const renewal = { renewedNs: nowNs, seenNs: nowNs, expiresNs: nowNs + ttlMs * 1e6 - RESPONSE_DELAY_NS };
    const known = this.#leases.get(id) ?? { ...this.#unowned(), keepalivesNs: new Map<string, number>() };
    const lease = { ...known, ...renewal, ttlMs };
    this.#leases.set(id, lease);
    if (!lease.owners.has(instance)) this.#record({ kind: "lease-granted", instance, lease: id.toString(16), ttlMs });
    lease.owners.add(instance);
  }

  renewing(instance: string, id: bigint): void {
    this.#leases.get(id)?.keepalivesNs.set(instance, this.#nowNs());
  }

  revoking(instance: string, id: bigint): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    lease.removers.set(instance, this.#nowNs());
    // A client also revokes a lease that it has failed to renew for a whole TTL, which is not letting it go.
    if (this.#nowNs() < lease.renewedNs + lease.ttlMs * 1e6 - RESPONSE_DELAY_NS) lease.keepalivesNs.delete(instance);
  }

  revokingByFault(id: bigint): void {
    const lease = this.#leases.get(id);
    if (lease !== undefined) lease.faultNs = this.#nowNs();
  }

  revoked(instance: string, id: bigint): void {
    const lease = this.#leases.get(id);
    if (lease !== undefined) this.#endLease(id, lease, endBy(instance, lease));
  }

  queuing(instance: string, key: string, lease: bigint): void {
    this.#keys.get(key)?.removers.delete(instance);
    if (!this.#keys.has(key) && this.#hasRoom(this.#keys, key, instance))
      this.#keys.set(key, { ...this.#unowned(), lease, revision: null, queuedBy: instance });
  }

  /** Overwriting a key does not remove it, so a lock that ignores its holder gives that no reason to step down. */
  put(instance: string, { key, lease, revision, asked, wasAbsent }: ConfirmedPut): void {
    const former = this.#keys.get(key);
    if (former !== undefined && isOlder(revision, former.revision)) return;
    if (former !== undefined && wasAbsent) this.#removeKey(key, former, this.#unseenKeyEnd(former), null);
    const isOwning = asked || lease !== 0n;
    if ((!isOwning && former === undefined) || !this.#hasRoom(this.#keys, key, instance)) return;
    const owned = { ...(this.#keys.get(key) ?? this.#unowned()), lease, revision, seenNs: this.#nowNs() };
    this.#keys.set(key, owned);
    if (!isOwning || owned.owners.has(instance)) return;
    owned.owners.add(instance);
    const leaseText = lease === 0n ? null : lease.toString(16);
    this.#record({ kind: "key-owned", instance, key: displayKey(key), lease: leaseText, asked, revision });
  }

  deleting(instance: string, range: KeyRange): void {
    for (const [, { removers }] of this.#keysIn(range)) removers.set(instance, this.#nowNs());
  }

  deleteSettled(instance: string, range: KeyRange): void {
    for (const [, { removers }] of this.#keysIn(range)) removers.delete(instance);
  }

  deleted(instance: string, range: KeyRange, revision: number | null): void {
    for (const [key, owned] of this.#keysIn(range))
      if (!isOlder(revision, owned.revision)) this.#removeKey(key, owned, endBy(instance, owned), revision);
  }

  /** Chooses up to `count` keys and as many leases to read, in turn, among those not chosen or new for `ageNs`. */
  due(count: number, ageNs: number): { readonly keys: readonly string[]; readonly leases: readonly bigint[] } {
    const nowNs = this.#nowNs();
    const choose = <Id>(all: ReadonlyMap<Id, Owned>): Id[] => {
      const waiting = [...all].filter(([, { polledNs }]) => nowNs - polledNs >= ageNs);
      const chosen = waiting.sort(([, a], [, b]) => a.polledNs - b.polledNs).slice(0, count);
      for (const [, owned] of chosen) owned.polledNs = nowNs;
      return chosen.map(([id]) => id);
    };
    return { keys: choose(this.#keys), leases: choose(this.#leases) };
  }

  /** Each lease that is followed, once for each of its owners. */
  heldLeases(): readonly { readonly id: bigint; readonly instance: string; readonly ttlMs: number }[] {
    return [...this.#leases].flatMap(([id, { owners, ttlMs }]) =>
      [...owners].map((instance) => ({ id, instance, ttlMs })),
    );
  }

  /** The revisions of a lost cluster cannot order the responses of the restored one. */
  forgetRevisions(): void {
    for (const owned of this.#keys.values()) owned.revision = null;
  }

  /** The lease of a key that is followed, or 0. */
  leaseOf(key: string): bigint {
    return this.#keys.get(key)?.lease ?? 0n;
  }

  /** Takes the result of a read that began at `startNs`. `remainingMs` is null if the lease does not exist. */
  leaseRead(id: bigint, startNs: number, remainingMs: number | null): void {
    const lease = this.#leases.get(id);
    if (lease === undefined || lease.seenNs > startNs) return;
    if (remainingMs === null) this.#endLease(id, lease, this.#unseenLeaseEnd(lease));
    else {
      lease.seenNs = startNs;
      lease.expiresNs = startNs + remainingMs * 1e6;
    }
  }

  /** Takes the result of a read that began at `startNs`. `createRevision` is null if the key does not exist. */
  keyRead(key: string, startNs: number, createRevision: number | null): void {
    const owned = this.#keys.get(key);
    if (owned === undefined || owned.seenNs > startNs) return;
    const { owners, removers, queuedBy, lease, revision } = owned;
    if (owners.size === 0 && queuedBy !== undefined) {
      if (createRevision !== null)
        this.put(queuedBy, { key, lease, revision: createRevision, asked: true, wasAbsent: false });
      else if (removers.has(queuedBy)) this.#keys.delete(key);
    } else if (createRevision === null || isOlder(revision, createRevision))
      this.#removeKey(key, owned, this.#unseenKeyEnd(owned), null);
    else owned.seenNs = startNs;
  }

  /** An expiry goes before a request without a response, which a partition may have kept from the store. */
  #unseenLeaseEnd(lease: OwnedLease): End {
    const { faultNs, expiresNs, seenNs } = lease;
    if (faultNs !== undefined) return { by: "fault", earliestNs: faultNs };
    return this.#nowNs() >= expiresNs
      ? { by: "expiry", earliestNs: Math.max(seenNs, expiresNs) }
      : unansweredEnd(lease);
  }

  #unseenKeyEnd(key: OwnedKey): End {
    const lease = this.#leases.get(key.lease);
    const end = lease && this.#unseenLeaseEnd(lease);
    return end === undefined || end.by === "unknown" ? unansweredEnd(key) : end;
  }

  #endLease(id: bigint, { owners, ttlMs, renewedNs, keepalivesNs }: OwnedLease, end: End): void {
    this.#leases.delete(id);
    for (const instance of owners) {
      const keepaliveNs = keepalivesNs.get(instance);
      this.#record({
        kind: "lease-ended",
        instance,
        lease: id.toString(16),
        ttlMs,
        renewedNs,
        ...(keepaliveNs !== undefined && { keepaliveNs }),
        ...endingFor(instance, end),
      });
    }
    for (const [key, owned] of this.#keys) if (owned.lease === id) this.#removeKey(key, owned, end, null);
  }

  #removeKey(key: string, { owners }: OwnedKey, end: End, revision: number | null): void {
    this.#keys.delete(key);
    for (const instance of owners)
      this.#record({ kind: "key-removed", instance, key: displayKey(key), revision, ...endingFor(instance, end) });
  }

  #keysIn({ key: first, rangeEnd }: KeyRange): readonly (readonly [string, OwnedKey])[] {
    if (rangeEnd !== "")
      return [...this.#keys].filter(([key]) => key >= first && (rangeEnd === "\0" || key < rangeEnd));
    const owned = this.#keys.get(first);
    return owned === undefined ? [] : [[first, owned]];
  }

  #unowned(): Owned {
    return { owners: new Set(), removers: new Map(), seenNs: this.#nowNs(), polledNs: this.#nowNs() };
  }

  #hasRoom<Id>(all: ReadonlyMap<Id, Owned>, id: Id, instance: string): boolean {
    if (all.size < OWNED_MAX || all.has(id)) return true;
    this.#record({ kind: "unobserved", instance, reason: `${instance} had more leases or keys than can be followed` });
    return false;
  }
}

/** Responses on different connections can overtake each other, so revisions decide on their order. */
function isOlder(revision: number | null, other: number | null): boolean {
  return revision !== null && other !== null && revision < other;
}

function endBy(instance: string, { removers, seenNs }: Owned): End {
  return { by: { instance }, earliestNs: removers.get(instance) ?? seenNs };
}

/** Attributes an end to a request without a response, if exactly one instance has sent such. */
function unansweredEnd(owned: Owned): End {
  const [remover, another] = owned.removers.keys();
  return remover === undefined || another !== undefined
    ? { by: "unknown", earliestNs: owned.seenNs }
    : endBy(remover, owned);
}

function endingFor(owner: string, { by, earliestNs }: End): Ending {
  if (typeof by === "string") return { by, earliestNs };
  return { by: by.instance === owner ? "owner" : "other", earliestNs };
}
