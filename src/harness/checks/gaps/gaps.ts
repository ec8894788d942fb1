/**
 * Everything that a history reveals about its gaps, the revisions that no acknowledged write claims: the changes that
 * responses show in them, the writes that may fill them, and the writes that each key needs. Built once, before the
 * search.
 */
import { partitionPoint } from "../../../base/partition-point.ts";
import { declares } from "../../model/store-traits.ts";
import { comparedFact, creationOf, type Fact, forEachFact, unionOf } from "../index/facts.ts";
import type { IndexedHistory } from "../index/history.ts";
import { type Lease, leasesOf, olderLeasesOf } from "../index/leases.ts";
import { RevisionClock } from "../index/revision-clock.ts";
import { type Key, UNKNOWN } from "../model/store.ts";
import { Candidates } from "./candidates.ts";
import { KeyTimeline } from "./key-timeline.ts";
import { KnownGaps } from "./known.ts";
import { ObservedChanges } from "./observed.ts";
import { OlderKeys } from "./older-keys.ts";
import { OtherClients } from "./other-clients.ts";
import { Outside } from "./outside.ts";

export class Gaps {
  readonly history: IndexedHistory;
  readonly olderKeys: OlderKeys;
  /** The ids of the leases that are taken to have been granted before the history. */
  readonly olderLeases: ReadonlySet<string>;
  /** Whether other ids may have been granted before the history too. No violation is then proven yet. */
  readonly assumesNewLeases: boolean;
  /** See `Outside`. */
  readonly isSpeculative: boolean;
  readonly clock: RevisionClock;
  readonly observed: ObservedChanges;
  readonly leases: ReadonlyMap<string, Lease>;
  readonly candidates: Candidates;
  readonly otherClients: OtherClients;
  readonly known: KnownGaps;
  /** Whether the search lets a gap change none of the keys that the history shows. */
  readonly hasOtherWriters: boolean;
  readonly outside: Outside;
  /** A timeline for each key whose state may differ between logs. Empty if responses reveal every gap. */
  readonly timelines: Map<Key, KeyTimeline> = new Map();

  constructor(history: IndexedHistory, isSpeculative: boolean) {
    this.history = history;
    this.isSpeculative = isSpeculative;
    this.olderKeys = new OlderKeys(history);
    const { likely = [], possible = [] } = this.olderKeys.isGuessed ? olderLeasesOf(history) : {};
    this.olderLeases = new Set([...likely, ...(isSpeculative ? possible : [])]);
    this.assumesNewLeases = !isSpeculative && possible.length > 0;
    this.clock = new RevisionClock(history);
    this.observed = new ObservedChanges(history, this.clock.lastRevision);
    this.leases = leasesOf(history, this.olderLeases);
    this.candidates = new Candidates(history, this.observed, this.leases);
    // A compare-and-swap that took effect shows the key's state before it, like one that was acknowledged.
    const compared = [...this.candidates.reserved].flatMap(([revision, { requires, puts, writers }]) =>
      requires === UNKNOWN || requires >= revision
        ? []
        : comparedFact(puts[0] as Key, requires, revision - 1, writers[0] as number),
    );
    this.observed.addPins(compared);
    this.otherClients = new OtherClients(history, this.observed);
    this.known = new KnownGaps(this);
    const mayDelete = [...this.candidates.byKey.values()].flat().some(({ deletes }) => deletes.length > 0);
    const maySkip = declares(history.recorded.header, "revision-gaps");
    this.hasOtherWriters =
      maySkip || !history.isExclusive || (mayDelete && this.olderKeys.mayHaveUnnamed(history.initialRevision));
    this.outside = new Outside(this);
    this.#addTimelines(compared);
  }

  /** The keys that a gap may change in a way that no pin shows, and those whose older state may matter. */
  #keysInDoubt(): ReadonlySet<Key> {
    const { history, candidates, known, olderKeys, clock } = this;
    const keys = new Set<Key>();
    const hasGaps = history.gapsBetween(history.initialRevision, clock.lastRevision) > 0;
    const hasOpenGaps = known.openBetween(history.initialRevision, clock.lastRevision) > 0;
    for (const key of candidates.byKey.keys()) if (candidates.coupled.has(key) ? hasGaps : hasOpenGaps) keys.add(key);
    for (const [key, gaps] of known.pinnedByKey)
      if (!keys.has(key) && !gaps.every((gap) => known.isChangeKnown(key, gap))) keys.add(key);
    for (const [key, { isGuess }] of olderKeys.states)
      if (isGuess || known.mayExpire(key, history.initialRevision, clock.lastRevision)) keys.add(key);
    return keys;
  }

  /**
   * Returns a function that counts the gaps above `from` and up to `to` which may change `key` without a fact in its
   * timeline. A pinned gap is among them if its pins do not show the state in which it leaves the key.
   */
  #roomOf(key: Key): (from: number, to: number) => number {
    const { history, candidates, known, observed, clock } = this;
    if (candidates.coupled.has(key)) return (from, to) => history.gapsBetween(from, Math.min(to, clock.lastRevision));
    const hasFact = (gap: number): boolean =>
      (observed.pins.get(gap) ?? []).some((pin) => pin.key === key && known.atEndOfRevision(pin) !== null);
    const unlisted = (known.pinnedByKey.get(key) ?? []).filter((gap) => !hasFact(gap));
    const through = (revision: number): number => partitionPoint(unlisted, (gap) => gap <= revision);
    if (unlisted.length === 0) return (from, to) => known.openBetween(from, to);
    return (from, to) => known.openBetween(from, to) + Math.max(0, through(to) - through(from));
  }

  #addTimelines(compared: readonly Fact[]): void {
    const { history, candidates, clock, known, olderKeys } = this;
    const facts = new Map<Key, Fact[]>(Array.from(this.#keysInDoubt(), (key) => [key, []]));
    if (facts.size === 0) return;
    const lastCreation = new Map<Key, number>();
    forEachFact(history, (shown) => {
      const own = facts.get(shown.key);
      if (own === undefined) return;
      const creation =
        shown.kind !== "put" || lastCreation.get(shown.key) === shown.createRevision ? null : creationOf(shown);
      if (creation !== null) {
        own.push(creation);
        lastCreation.set(shown.key, shown.createRevision);
      }
      const fact = known.atEndOfRevision(shown);
      if (fact === null) return;
      // Most facts repeat or complete the key's previous one, and merging them at once saves memory and sorting.
      const last = own.length === 0 ? null : (own[own.length - 1] as Fact);
      const isSame = last !== null && last.modRevision === fact.modRevision && fact.kind === "put";
      const union = !isSame
        ? null
        : history.writerOf(fact.modRevision) === fact.source
          ? unionOf(fact, last)
          : unionOf(last, fact);
      own[own.length - (union === null ? 0 : 1)] = union ?? fact;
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
        isGuess: olderKeys.stateOf(key)?.isGuess === true,
        mayExpire: (from, to) => olderKeys.mayExist && known.mayExpire(key, from, to),
        room: this.#roomOf(key),
        supply: (isDelete, revision) =>
          partitionPoint(isDelete ? deletes : puts, (ns) => ns <= clock.deadlineNs(revision)),
      });
      this.timelines.set(key, timeline);
      facts.delete(key);
    }
  }
}
