/**
 * What the lease check remembers between epochs. Its rules run again on the few old records of each lease that can
 * contradict a new one, so it also remembers what they have reported.
 */
import type { LeaseRecord } from "../model/history.ts";
import type { Epoch } from "./epochs/epoch.ts";
import { type Lifetime, lifetimesOf } from "./lease-lifetimes.ts";
import type { MemberClocks } from "./member-clocks.ts";

/** How many leases are remembered that have ended, or that nothing guarantees to be alive. */
const ENDED_MAX = 1000;

type Counts = Record<"granted" | "keepalives" | "expired" | "early" | "others", number>;

interface Remembered {
  readonly counts: Readonly<Counts>;
  readonly records: readonly LeaseRecord[];
  readonly reported: readonly (readonly [lease: string, facts: readonly string[]])[];
  readonly hasForgotten: boolean;
  /** Absent in the epochs of earlier releases. */
  readonly notExercised?: readonly string[];
}

const NOTHING: Remembered = {
  counts: { granted: 0, keepalives: 0, expired: 0, early: 0, others: 0 },
  records: [],
  reported: [],
  hasForgotten: false,
  // The keepalive that a pass needs exercises the other rules.
  notExercised: ["Revocation"],
};

export class LeaseMemory {
  /** The totals of the run, to which the caller adds. */
  readonly counts: Counts;
  /** The rules that the run has not exercised, from which the caller deletes. */
  readonly notExercised: Set<string>;
  /** The remembered records, and then the segment's. */
  readonly records: readonly LeaseRecord[];
  readonly #epoch: Epoch;
  readonly #reported: Map<string, Set<string>>;
  readonly #granted: ReadonlySet<string>;
  readonly #hasForgotten: boolean;

  constructor(epoch: Epoch, segment: readonly LeaseRecord[]) {
    const { counts, records, reported, hasForgotten, notExercised } = (epoch.carried ?? NOTHING) as Remembered;
    this.counts = { ...counts };
    this.notExercised = new Set(notExercised);
    this.records = [...records, ...segment];
    this.#epoch = epoch;
    this.#reported = new Map(reported.map(([lease, facts]) => [lease, new Set(facts)]));
    this.#granted = new Set(this.records.filter(isGrant).map(({ lease }) => lease));
    this.#hasForgotten = hasForgotten;
  }

  /** Whether a fact about a lifetime, which showed at `atNs`, is settled and is to be reported. True only once. */
  isNew({ records }: Lifetime, what: string, atNs: number): boolean {
    const { lease } = records[0] as LeaseRecord;
    const fact = `${records.find(isGrant)?.endNs} ${what}`;
    const facts = this.#reported.get(lease) ?? new Set();
    if (atNs >= this.#epoch.settledNs || facts.has(fact)) return false;
    this.#reported.set(lease, facts.add(fact));
    return true;
  }

  mayHaveForgotten(lease: string): boolean {
    return this.#hasForgotten && !this.#granted.has(lease);
  }

  /** Carries the unsettled records, the grants and revocations, and the witnesses of each lifetime. */
  carry(witnessesOf: (settled: readonly LeaseRecord[]) => readonly LeaseRecord[], { untilNs }: MemberClocks): void {
    const { isLast, settledNs } = this.#epoch;
    if (isLast) return;
    const isSettled = ({ endNs }: LeaseRecord): boolean => endNs < settledNs;
    const active: LeaseRecord[][] = [];
    const ended: LeaseRecord[][] = [];
    for (const own of Map.groupBy(this.records, ({ lease }) => lease).values()) {
      const witnesses = new Set(lifetimesOf(own).flatMap(({ records }) => witnessesOf(records.filter(isSettled))));
      const kept = own.filter(
        (record) => !isSettled(record) || witnesses.has(record) || isGrant(record) || record.action === "revoke",
      );
      const revokedNs = kept.findLast(({ action, outcome }) => action === "revoke" && outcome.kind === "ok")?.startNs;
      const isRevoked = revokedNs !== undefined && kept.every((record) => !isGrant(record) || record.endNs < revokedNs);
      const isActive = kept.some((record) => !isSettled(record) || (!isRevoked && untilNs(record) >= settledNs));
      (isActive ? active : ended).push(kept);
    }
    const records = [...ended.slice(-ENDED_MAX), ...active].flat();
    const leases = new Set(records.map(({ lease }) => lease));
    this.#epoch.carry({
      counts: this.counts,
      records,
      reported: [...this.#reported].filter(([lease]) => leases.has(lease)).map(([lease, facts]) => [lease, [...facts]]),
      hasForgotten: this.#hasForgotten || ended.length > ENDED_MAX,
      notExercised: [...this.notExercised],
    } satisfies Remembered);
  }
}

function isGrant({ action }: LeaseRecord): boolean {
  return action === "grant";
}
