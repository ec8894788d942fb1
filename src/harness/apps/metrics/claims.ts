/**
 * Links what instances printed about a lock to what they did in the store. A plan does not name a lock's keys, so they
 * are inferred from the keys that an instance obtained before it announced a hold.
 */

import { partitionPoint } from "../../../base/partition-point.ts";
import type { Span } from "../../metrics/intervals.ts";
import { type AppRecord, type AppRecordOf, recordsOfKind } from "../model/checks.ts";
import type { Hold } from "./holds.ts";

/** How long an attempt to lock counts as asking. Repeated attempts are recorded only once a second. */
const ATTEMPT_NS = 3e9;
/** How many of an instance's latest claims are searched for that of a hold. */
const CANDIDATES_MAX = 256;
/** The lease id or UUID with which a key in a wait queue ends. */
const WAITER_ID = /\/([\da-f-]{8,})$/i;

type LockNames = ReadonlySet<string | undefined>;

/** A key that an instance asked for and got. In a wait queue, each waiter has one. */
interface Claim {
  readonly owned: AppRecordOf<"key-owned">;
  /** The part of the key that all contenders for one lock have in common. */
  readonly lockKey: string;
  removed?: AppRecordOf<"key-removed">;
}

/** The end of a lease or a key that its owner did not ask for. */
export type Loss = AppRecordOf<"lease-revoked" | "lease-ended" | "key-removed">;

export interface ClaimedHold extends Hold {
  /** The key that the hold rests on, if one was seen. */
  readonly claim: Claim | undefined;
  /** What may have cost the instance this hold. A loss can precede the hold's first line, or follow its last. */
  readonly losses: readonly Loss[];
}

/** The earliest time at which the loss can have happened, in ns. Its record may be later. */
export function lossNs(loss: Loss): number {
  return loss.kind === "lease-revoked" ? loss.atNs : loss.earliestNs;
}

/** An index of one application's claims, losses and attempts to lock. */
export class Claims {
  readonly #byInstance: ReadonlyMap<string, readonly Claim[]>;
  readonly #byLockKey: ReadonlyMap<string, readonly Claim[]>;
  readonly #attempts: ReadonlyMap<string, readonly AppRecordOf<"asked">[]>;
  readonly #losses: ReadonlyMap<string, readonly Loss[]>;
  readonly #lostLeases: ReadonlyMap<string | null, readonly Loss[]>;
  readonly #revocations: readonly Loss[];
  readonly #exits: ReadonlyMap<string, readonly AppRecord[]>;

  constructor(records: readonly AppRecord[]) {
    const names = new Set(recordsOfKind(records, "acquired").map(({ lock }) => lock));
    const claims = claimsOf(records, names);
    const losses = records.filter(isLoss);
    this.#byInstance = Map.groupBy(claims, ({ owned }) => owned.instance);
    this.#byLockKey = Map.groupBy(claims, ({ lockKey }) => lockKey);
    this.#attempts = Map.groupBy(recordsOfKind(records, "asked"), (asked) => lockKeyOf(asked, names));
    this.#losses = Map.groupBy(losses, ({ instance }) => instance);
    this.#lostLeases = Map.groupBy(recordsOfKind(losses, "lease-ended"), ({ lease }) => lease);
    this.#revocations = recordsOfKind(losses, "lease-revoked");
    this.#exits = Map.groupBy(recordsOfKind(records, "exited"), ({ instance }) => instance);
  }

  /** Adds the store's side to the holds of one lock, which are in order of their start. */
  attachTo(holds: readonly Hold[]): readonly ClaimedHold[] {
    const previous = new Map<string, Hold>();
    return holds.map((hold) => {
      const { instance } = hold.acquired;
      const before = previous.get(instance);
      previous.set(instance, hold);
      const claim = this.#claimOf(hold, before?.startNs ?? Number.NEGATIVE_INFINITY);
      const sinceNs = claim?.owned.atNs ?? before?.endNs ?? Number.NEGATIVE_INFINITY;
      const isDuring = (loss: Loss): boolean =>
        loss.instance === instance && loss.atNs >= sinceNs && lossNs(loss) <= hold.endNs;
      if (claim === undefined) return { ...hold, claim, losses: (this.#losses.get(instance) ?? []).filter(isDuring) };
      // A session outlives its holds, and its end costs only those whose key is still there.
      const removals = claim.removed === undefined ? [] : [claim.removed];
      const leases = (this.#lostLeases.get(claim.owned.lease) ?? []).filter(
        (loss) => isDuring(loss) || removals.every(isLoss),
      );
      return { ...hold, claim, losses: [...this.#revocations.filter(isDuring), ...leases, ...removals.filter(isLoss)] };
    });
  }

  /** When each instance asked for the lock of `holds`: it tried to get `key`, or had it and was still running. */
  requestsFor(key: string, holds: readonly Hold[]): readonly (Span & { readonly instance: string })[] {
    const holdsBy = Map.groupBy(holds, ({ acquired }) => acquired.instance);
    const attempts = (this.#attempts.get(key) ?? []).map(({ instance, atNs }) => {
      const own = holdsBy.get(instance) ?? [];
      const grantedNs = own[partitionPoint(own, ({ startNs }) => startNs < atNs)]?.startNs;
      return { instance, startNs: atNs, endNs: Math.min(atNs + ATTEMPT_NS, grantedNs ?? Number.POSITIVE_INFINITY) };
    });
    const waits = (this.#byLockKey.get(key) ?? []).map(({ owned: { instance, atNs }, removed }) => {
      const exits = this.#exits.get(instance) ?? [];
      const exitNs = exits[partitionPoint(exits, (exit) => exit.atNs < atNs)]?.atNs ?? Number.POSITIVE_INFINITY;
      return { instance, startNs: atNs, endNs: Math.min(removed?.atNs ?? exitNs, exitNs) };
    });
    return [...attempts, ...waits];
  }

  /** The instance's last claim after `sinceNs` and before the hold, preferring one whose key has the lock's name. */
  #claimOf({ acquired: { instance, lock = "" }, startNs }: Hold, sinceNs: number): Claim | undefined {
    const own = this.#byInstance.get(instance) ?? [];
    const countUntil = (ns: number): number => partitionPoint(own, ({ owned }) => owned.atNs <= ns);
    const end = countUntil(startNs);
    const candidates = own.slice(Math.max(countUntil(sinceNs), end - CANDIDATES_MAX), end);
    return candidates.findLast(({ owned }) => owned.key.includes(lock)) ?? candidates.at(-1);
  }
}

/** The `lockKey` of at least half of one lock's holds. A single hold may have been linked to an unrelated key. */
export function commonKey(holds: readonly ClaimedHold[]): string | undefined {
  const byKey = Map.groupBy(holds, ({ claim }) => claim?.lockKey);
  return [...byKey].find(([key, same]) => key !== undefined && same.length >= holds.length / 2)?.[0];
}

function claimsOf(records: readonly AppRecord[], names: LockNames): readonly Claim[] {
  const claims: Claim[] = [];
  const open = new Map<string, Claim>();
  for (const record of records) {
    if (record.kind !== "key-owned" && record.kind !== "key-removed") continue;
    const id = `${record.instance} ${record.key}`;
    const claim = open.get(id);
    if (record.kind === "key-removed") {
      if (claim !== undefined) claim.removed = record;
      open.delete(id);
    } else if (record.asked && claim === undefined) {
      const created = { owned: record, lockKey: lockKeyOf(record, names) };
      open.set(id, created);
      claims.push(created);
    }
  }
  // A key that has no lease and stays for good is data, such as a job's result.
  return claims.filter(({ owned, removed }) => owned.lease !== null || removed !== undefined);
}

export function isLoss(record: AppRecord): record is Loss {
  if (record.kind === "lease-ended" || record.kind === "key-removed") return record.by !== "owner";
  return record.kind === "lease-revoked";
}

/** A lock may itself be named by an id, such as that of a job, which then does not stand for a waiter. */
function lockKeyOf({ instance, key }: AppRecordOf<"asked" | "key-owned">, names: LockNames): string {
  return key.replace(WAITER_ID, (segment, id: string) => (names.has(id) ? segment : "")).replace(instance, "");
}
