/**
 * Everything that a history reveals about its gaps, the revisions that no acknowledged write claims: the changes that
 * responses show in them, the writes that may fill them, and the writes that each key needs. Built once, before the
 * search.
 */
import { partitionPoint } from "../../../base/partition-point.ts";
import { declares } from "../../model/store-traits.ts";
import { comparedFact, creationOf, type Fact, forEachFact } from "../index/facts.ts";
import type { IndexedHistory } from "../index/history.ts";
import { type Lease, leasesOf } from "../index/leases.ts";
import { RevisionClock } from "../index/revision-clock.ts";
import { type Key, type KeyChange, UNKNOWN } from "../model/store.ts";
import { Candidates } from "./candidates.ts";
import { KeyTimeline, unionOf } from "./key-timeline.ts";
import { ObservedChanges } from "./observed.ts";
import { addOldKeys } from "./outside.ts";

export class Gaps {
  readonly history: IndexedHistory;
  readonly clock: RevisionClock;
  readonly observed: ObservedChanges;
  readonly leases: ReadonlyMap<string, Lease>;
  readonly candidates: Candidates;
  /** A timeline for each key that a gap may change unobserved. Empty if responses reveal every gap. */
  readonly timelines: Map<Key, KeyTimeline> = new Map();
  /** The keys that a guess which does not fit the responses may have left wrong, each with the first such revision. */
  readonly guessedFrom: Map<Key, number> = new Map();
  /** The number of keys that existed before the history, and whether there may be others. */
  readonly oldKeys: number;
  readonly mayHaveOldKeys: boolean;
  /** Whether a gap may change none of the keys that the history shows. */
  readonly hasOtherWriters: boolean;

  constructor(history: IndexedHistory) {
    this.history = history;
    const startsWithData = history.past === null && history.initialRevision > 1;
    this.oldKeys = startsWithData ? addOldKeys(history) : 0;
    // faultline does not start a run if its keys exist.
    this.mayHaveOldKeys = this.oldKeys > 0 || (startsWithData && history.recorded.header.run === "");
    this.clock = new RevisionClock(history);
    this.observed = new ObservedChanges(history, this.clock.lastRevision);
    this.leases = leasesOf(history);
    this.candidates = new Candidates(history, this.observed, this.leases);
    const mayDelete = [...this.candidates.byKey.values()].flat().some(({ deletes }) => deletes.length > 0);
    const maySkip = declares(history.recorded.header, "revision-gaps");
    this.hasOtherWriters = maySkip || !history.isExclusive || (this.mayHaveOldKeys && mayDelete);
    this.#addTimelines();
  }

  /** The number of gaps above `from` and up to `to` of which no change is known. */
  openBetween(from: number, to: number): number {
    const last = Math.min(to, this.clock.lastRevision);
    if (last <= from) return 0;
    return this.history.gapsBetween(from, last) - this.observed.pinnedThrough(last) + this.observed.pinnedThrough(from);
  }

  /** The number of gaps above `from` and up to `to` that may change `key` unobserved. */
  room(key: Key, from: number, to: number): number {
    if (!this.candidates.coupled.has(key)) return this.openBetween(from, to);
    return this.history.gapsBetween(from, Math.min(to, this.clock.lastRevision));
  }

  /**
   * Whether a pin leaves its key's state open: it lacks the value, its value may come from either a put or a rewrite,
   * which resets the version, or it is a delete that an unseen put may follow.
   */
  isVague({ key, kind, value, modRevision }: Fact): boolean {
    const mayRecreate = this.candidates.recreated.has(key);
    if (kind === "put") return value === UNKNOWN || (mayRecreate && this.candidates.hasSeveralAuthors(key, value));
    return mayRecreate && !this.observed.isWatched(key, false, modRevision, modRevision);
  }

  /** Whether a put attaches its key to a lease that, according to the log, does not exist at its revision. */
  isOnDeadLease({ lease: id, modRevision }: KeyChange): boolean {
    const lease = id ? this.leases.get(id) : undefined;
    if (lease === undefined || lease.grants > 1) return false;
    if (lease.grantedNs > Math.min(this.clock.deadlineNs(modRevision), Number.MAX_VALUE)) return true;
    if (lease.revocation >= 0 && this.history.revision(lease.revocation) < modRevision) return true;
    return (this.candidates.leaseEnds.get(id as string)?.revisions[0] ?? modRevision) < modRevision;
  }

  #addTimelines(): void {
    const { history, candidates, clock } = this;
    // A compare-and-swap that took effect shows the key's state before it, like one that was acknowledged.
    const compared = [...candidates.reserved].flatMap(([revision, { requires, puts, writers }]) =>
      requires === UNKNOWN || requires >= revision
        ? []
        : comparedFact(puts[0] as Key, requires, revision - 1, writers[0] as number),
    );
    this.observed.addPins(compared);
    const facts = new Map<Key, Fact[]>();
    const hasVaguePin = [...this.observed.pins.values()].flat().some((pin) => this.isVague(pin));
    for (const key of candidates.byKey.keys())
      if (hasVaguePin || this.room(key, history.initialRevision, clock.lastRevision) > 0) facts.set(key, []);
    if (facts.size === 0) return;
    const lastCreation = new Map<Key, number>();
    forEachFact(history, (fact) => {
      const own = facts.get(fact.key);
      if (own === undefined) return;
      // Most facts repeat or complete the key's previous one, and merging them at once saves memory and sorting.
      const last = own.length === 0 ? null : (own[own.length - 1] as Fact);
      const isSame = last !== null && last.modRevision === fact.modRevision && fact.kind === "put";
      const union = !isSame
        ? null
        : history.writerOf(fact.modRevision) === fact.source
          ? unionOf(fact, last)
          : unionOf(last, fact);
      own[own.length - (union === null ? 0 : 1)] = union ?? fact;
      const creation =
        fact.kind !== "put" || lastCreation.get(fact.key) === fact.createRevision ? null : creationOf(fact);
      if (creation === null) return;
      own.push(own[own.length - 1] as Fact);
      own[own.length - 2] = creation;
      lastCreation.set(fact.key, fact.createRevision);
    });
    for (const fact of compared) facts.get(fact.key)?.push(fact);
    for (const [key, own] of facts) {
      const [puts, deletes] = (["puts", "deletes"] as const).map((kind) =>
        (candidates.byKey.get(key) ?? [])
          .flatMap((one) => (one[kind].includes(key) ? one.startsNs : []))
          .sort((a, b) => a - b),
      ) as [number[], number[]];
      const timeline = new KeyTimeline(key, own, history, {
        mayRecreate: candidates.recreated.has(key),
        room: (from, to) => this.room(key, from, to),
        supply: (isDelete, revision) =>
          partitionPoint(isDelete ? deletes : puts, (ns) => ns <= clock.deadlineNs(revision)),
      });
      this.timelines.set(key, timeline);
      facts.delete(key);
    }
  }
}
