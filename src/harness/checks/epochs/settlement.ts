/**
 * Finds the settled revisions of a window: those at which every log that explains it leaves the same state.
 *
 * The search's choice is no evidence for that, so `Settlement` argues from the responses, key by key. A key is in doubt
 * from each gap at which a candidate, however old, may have changed it unseen: no watch covered the key, and the gap is
 * not pinned to a write that cannot involve it. The doubt ends where a response shows the key's whole state. There is
 * none between two such responses whose versions leave no room for another write.
 *
 * A watch may later start in the past, so the changes of a revision must be settled too. They follow from the states,
 * except for a put that its own request deletes. A gap that may have one unseen is in doubt, whatever follows.
 */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { KeyRange } from "../../model/calls.ts";
import type { WatchSelection } from "../../model/history.ts";
import { merged, type RevisionSpan } from "../gaps/observed.ts";
import { type Fact, FIELDS, forEachFact, isEventFact, shows } from "../index/facts.ts";
import { isSelected } from "../index/watch-sessions.ts";
import { isSameState } from "../model/difference.ts";
import type { Key, KeyChange } from "../model/store.ts";
import type { Replay } from "../replay/replay.ts";

/** What the writes in the archive may change: single keys, and the ranges of writes that have several keys. */
export interface ArchivedKeys {
  readonly single: readonly string[];
  readonly coupled: readonly KeyRange[];
  /** The keys that they may put and then delete, and those that they may put on a lease. Absent up to 0.7.0. */
  readonly undone?: readonly string[];
  readonly leased?: readonly string[];
}

/** A span throughout which responses show a key's whole state. `state` is null if it is absent. */
interface Shown extends RevisionSpan {
  readonly state: KeyChange | null;
}

/**
 * A span in which the logs may differ in a key. `isCounted`: versions tell how many puts it has, and it has no delete.
 */
interface Doubt extends RevisionSpan {
  readonly isCounted: boolean;
}

export class Settlement {
  readonly #replay: Replay;
  readonly #doubts = new Map<Key, Doubt[]>();
  /** The unsettled revisions, in order and without overlap. */
  readonly #unsettled: readonly RevisionSpan[];

  constructor(replay: Replay, archived: ArchivedKeys) {
    this.#replay = replay;
    const { history, gaps } = replay;
    const hasGaps = history.gapsBetween(history.initialRevision, gaps.clock.lastRevision) > 0;
    const suspects = hasGaps ? suspectsOf(replay, archived) : new Map<Key, NextGap>();
    const undone = new Set([
      ...gaps.candidates.undone,
      ...(archived.undone ?? []).map((name) => history.store.key(name)),
    ]);
    for (const [key, shown] of shownStates(replay, suspects.keys())) {
      const nextGap = suspects.get(key) as NextGap;
      const doubts = this.#doubtsOf(key, shown, nextGap);
      this.#doubts.set(key, undone.has(key) ? withEveryGap(doubts, nextGap, replay) : doubts);
    }
    this.#unsettled = merged([...this.#doubts.values()].flat());
  }

  /** The highest settled revision up to `revision`. */
  lastSettled(revision: number): number {
    const span = spanFrom(this.#unsettled, revision);
    return Math.min(revision, (span?.first ?? Infinity) - 1);
  }

  /** The lowest unsettled revision from `revision` on; infinite if there is none. */
  nextUnsettled(revision: number): number {
    return Math.max(revision, spanFrom(this.#unsettled, revision)?.first ?? Infinity);
  }

  /** Like `nextUnsettled`, for the keys that a watch selects. */
  nextUnsettledIn(selects: WatchSelection): (revision: number) => number {
    const range = { ...selects, kinds: "all" } as const;
    const spans = merged([...this.#doubts].flatMap(([key, own]) => (isSelected(range, false, key.name) ? own : [])));
    return (revision) => Math.max(revision, spanFrom(spans, revision)?.first ?? Infinity);
  }

  /** Whether versions prove that the key had the put that the log gives it at `revision`, or one near it. */
  isCounted(key: Key, revision: number): boolean {
    const doubt = spanFrom(this.#doubts.get(key) ?? [], revision);
    return doubt !== undefined && doubt.first <= revision && doubt.isCounted;
  }

  #doubtsOf(key: Key, shown: readonly Shown[], nextGap: NextGap): Doubt[] {
    const { history } = this.#replay;
    const doubts: Doubt[] = [];
    let last = history.initialRevision;
    let state = key.at(last);
    let gap = nextGap(last + 1);
    for (const next of shown) {
      if (gap < next.first) {
        const isCounted = state !== null && state.createRevision === next.state?.createRevision;
        if (!isCounted || this.#hasUnacknowledged(key, last, next.first))
          doubts.push({ first: gap, last: next.first - 1, isCounted });
      }
      last = Math.max(last, next.last);
      state = next.state;
      if (gap <= last) gap = nextGap(last + 1);
    }
    if (Number.isFinite(gap)) doubts.push({ first: gap, last: Infinity, isCounted: false });
    return doubts;
  }

  /** Whether the log changes `key` in a gap between the two revisions. */
  #hasUnacknowledged({ changes }: Key, above: number, below: number): boolean {
    const begin = partitionPoint(changes, ({ modRevision }) => modRevision <= above);
    const end = partitionPoint(changes, ({ modRevision }) => modRevision < below);
    return changes.slice(begin, end).some(({ modRevision }) => this.#replay.history.isGap(modRevision));
  }
}

/** Returns the first gap from `revision` on that may change a key unseen; infinite if there is none. */
type NextGap = (revision: number) => number;

/** Adds to `doubts` each gap that `nextGap` finds, with the gaps that follow it in a row. */
function withEveryGap(doubts: readonly Doubt[], nextGap: NextGap, { history, gaps }: Replay): Doubt[] {
  const spans: RevisionSpan[] = [...doubts];
  for (let first = nextGap(history.initialRevision + 1); Number.isFinite(first);) {
    const next = history.writeRevisions[history.writesThrough(first)] ?? gaps.clock.lastRevision + 1;
    spans.push({ first, last: next - 1 });
    first = nextGap(next);
  }
  return merged(spans).map(({ first, last }) => ({ first, last, isCounted: false }));
}

/** The keys that a gap may change unseen, by a write of the window or of the archive. */
function suspectsOf({ history, gaps, prover, unexplained }: Replay, archived: ArchivedKeys): Map<Key, NextGap> {
  const { store, initialRevision } = history;
  const { candidates, observed, clock, known } = gaps;
  const oldSingle = archived.single.map((name) => store.key(name));
  // A range covers only the keys that the store knows.
  for (const { key, rangeEnd } of archived.coupled) if (!rangeEnd) store.key(key);
  const oldCoupled = new Set(archived.coupled.flatMap((range) => store.keysIn(range)));
  const old = new Set([...oldSingle, ...oldCoupled]);
  const oldLeased = new Set(archived.leased);
  const anyGaps = spansBetween(history.writeRevisions, initialRevision, clock.lastRevision);
  const explained = Float64Array.from([...history.writeRevisions, ...observed.pinned]).sort();
  const openGaps = spansBetween(explained, initialRevision, clock.lastRevision);
  const hasGuess = [...unexplained.values()].some(({ isProven }) => !isProven);
  const suspects = new Map<Key, NextGap>();
  for (const key of new Set([
    ...old,
    ...candidates.byKey.keys(),
    ...gaps.timelines.keys(),
    ...prover.guessedFrom.keys(),
  ])) {
    const isGuessed = prover.guessedFrom.has(key);
    const startNs = (candidates.byKey.get(key) ?? []).reduce(
      (ns, { startsNs }) => Math.min(ns, startsNs[0] as number),
      Infinity,
    );
    const possibleFrom = old.has(key) || isGuessed ? 0 : clock.revisionBefore(startNs) + 1;
    const spans = isGuessed || oldCoupled.has(key) || candidates.coupled.has(key) ? anyGaps : openGaps;
    const own = known.pinnedByKey.get(key) ?? [];
    // Even a watch may leave a change open, as its lease is if the events do not have one.
    const mayHaveOtherLease = oldLeased.has(key.name) || (old.has(key) && known.mayHaveLease(key));
    const lacksLease = (gap: number): boolean =>
      observed.pins.get(gap)?.some((pin) => pin.key === key && !shows(pin, "lease")) === true;
    const vague = own.filter((gap) => !known.isChangeKnown(key, gap) || (mayHaveOtherLease && lacksLease(gap)));
    const nextGap: NextGap = (revision) => {
      for (let from = Math.max(revision, Math.min(possibleFrom, nextOf(vague, revision))); ;) {
        const gap = Math.min(nextOf(own, from), Math.max(from, spanFrom(spans, from)?.first ?? Infinity));
        // A log with a guess need not agree with the watches.
        from = hasGuess ? gap : Math.min(observed.nextUnwatched(key, gap), nextOf(vague, gap));
        if (from === gap) return gap;
      }
    };
    if (Number.isFinite(nextGap(initialRevision + 1))) suspects.set(key, nextGap);
  }
  return suspects;
}

/** For each key, in order: the spans in which a response shows its whole state, and the log agrees. */
function shownStates(replay: Replay, keys: Iterable<Key>): Map<Key, Shown[]> {
  const { history, oracle } = replay;
  const shown = new Map<Key, Shown[]>(Array.from(keys, (key) => [key, []]));
  if (shown.size === 0) return shown;
  forEachFact(history, (fact) => {
    const own = shown.get(fact.key);
    if (own === undefined || !isWhole(replay, fact)) return;
    const state = fact.key.at(fact.until);
    if (!isSameState(state, fact.kind === "put" ? fact : null)) return;
    const previous = own.at(-1);
    if (previous?.first === fact.modRevision) previous.last = Math.max(previous.last, fact.until);
    else own.push({ first: fact.modRevision, last: fact.until, state });
  });
  // A page of a list yields no fact about absent keys, but has every key up to its last.
  for (const [at, { record }] of history.entries.entries()) {
    if (record.type !== "list" || record.outcome.kind !== "ok" || !record.outcome.more) continue;
    const listed = new Set(record.outcome.kvs.map(({ key }) => key));
    const rangeEnd = record.outcome.kvs.at(-1)?.key;
    const revision = oracle.oldestRead(history.operations.length + at);
    for (const key of rangeEnd ? history.store.keysIn({ key: record.request.from, rangeEnd }) : [])
      if (revision > history.initialRevision && !listed.has(key.name) && key.at(revision) === null)
        shown.get(key)?.push({ first: revision, last: revision, state: null });
  }
  for (const own of shown.values()) own.sort((a, b) => a.first - b.first);
  return shown;
}

/** Whether a fact leaves nothing open about the state of its key. */
function isWhole({ history, gaps }: Replay, fact: Fact): boolean {
  const { key, kind, modRevision } = fact;
  if (!FIELDS.every((field) => shows(fact, field))) return false;
  // A watch of puts alone, or of deletes alone, does not show whether the same gap changed the key again.
  const mayChangeAgain = isEventFact(history, fact) && history.isGap(modRevision);
  return !mayChangeAgain || gaps.observed.isWatched(key, kind === "put", modRevision, modRevision);
}

/** The first of the ascending `revisions` from `revision` on; infinite if there is none. */
function nextOf(revisions: readonly number[], revision: number): number {
  return revisions[partitionPoint(revisions, (each) => each < revision)] ?? Infinity;
}

/** The revisions above `above` and up to `last` that are not in the ascending list `taken`. */
function spansBetween(taken: Float64Array, above: number, last: number): RevisionSpan[] {
  const spans: RevisionSpan[] = [];
  let first = above + 1;
  for (const revision of [...taken, last + 1]) {
    if (revision > first) spans.push({ first, last: revision - 1 });
    first = revision + 1;
  }
  return spans;
}

/** The first span that ends at `revision` or later. */
function spanFrom<Kind extends RevisionSpan>(spans: readonly Kind[], revision: number): Kind | undefined {
  return spans[partitionPoint(spans, ({ last }) => last < revision)];
}
