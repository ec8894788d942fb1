/** The changes that responses and events show in gaps, and those that a watch rules out by not delivering them. */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { WatchSelection } from "../../model/history.ts";
import { creationOf, type Fact, FIELDS, forEachFact, isEventFact, shows, unionOf } from "../index/facts.ts";
import type { IndexedHistory } from "../index/history.ts";
import { isSelected } from "../index/watch-sessions.ts";
import { type Key, type KeyChange, UNKNOWN } from "../model/store.ts";

/** The revisions from `first` through `last`. */
export interface RevisionSpan {
  readonly first: number;
  last: number;
}

const NO_SPANS: readonly RevisionSpan[] = [];

export class ObservedChanges {
  /** The changes that a gap is known to contain, one fact per key and kind. Such a gap is called pinned. */
  readonly pins: Map<number, Fact[]> = new Map();
  /** The pinned gaps in order. */
  pinned: readonly number[] = [];
  readonly #isGap: (revision: number) => boolean;
  /** The changes in gaps that a watch delivered, as results of `changeName`. */
  readonly #delivered = new Set<string>();
  /** The revisions that the watches of each distinct selection covered. */
  readonly #watched = new Map<string, { readonly selects: WatchSelection; spans: RevisionSpan[] }>();
  readonly #watchedByKey = new Map<Key, readonly [puts: RevisionSpan[], deletes: RevisionSpan[]]>();

  constructor(history: IndexedHistory, lastRevision: number) {
    this.#isGap = (revision) => revision <= lastRevision && history.isGap(revision);
    if (history.gapsBetween(history.initialRevision, lastRevision) > 0)
      forEachFact(
        history,
        (fact) => {
          const { modRevision, createRevision } = fact;
          if (this.#isGap(createRevision)) this.#pin(creationOf(fact));
          if (!this.#isGap(modRevision)) return;
          this.#pin(fact);
          if (isEventFact(history, fact))
            this.#delivered.add(changeName(modRevision, fact.key, fact.kind === "delete"));
        },
        this.#isGap,
      );
    this.addPins([]);
    // If events were dropped from the history, a watch without an event proves nothing.
    for (const { selects, first, last } of history.recorded.header.watchEventsLost > 0 ? [] : history.sessions) {
      const name = JSON.stringify([selects.from, selects.to, selects.kinds]);
      const group = this.#watched.get(name) ?? { selects, spans: [] };
      this.#watched.set(name, group);
      if (first <= last) group.spans.push({ first, last });
    }
    for (const group of this.#watched.values()) group.spans = merged(group.spans);
  }

  addPins(facts: readonly Fact[]): void {
    for (const fact of facts) if (this.#isGap(fact.modRevision)) this.#pin(fact);
    this.pinned = [...this.pins.keys()].sort((a, b) => a - b);
  }

  #pin(fact: Fact | null): void {
    if (fact === null || fact.kind === "absent" || fact.kind === "clear") return;
    const pins = this.pins.get(fact.modRevision) ?? [];
    this.pins.set(fact.modRevision, pins);
    const at = pins.findIndex(({ key, kind }) => key === fact.key && kind === fact.kind);
    const pin = pins[at];
    if (pin === undefined) pins.push(fact);
    else if (!FIELDS.every((field) => shows(pin, field))) {
      // The pin has every field that any fact shows, and the source of the first fact with the value.
      const [first, second] = pin.value === UNKNOWN && fact.value !== UNKNOWN ? [fact, pin] : [pin, fact];
      pins[at] = unionOf(first, second) ?? first;
    }
  }

  /** The number of pinned gaps up to `revision`. */
  pinnedThrough(revision: number): number {
    return partitionPoint(this.pinned, (each) => each <= revision);
  }

  /** Whether watches would have delivered any put (or delete) of `key` from `first` through `last`. */
  isWatched(key: Key, isDelete: boolean, first: number, last: number): boolean {
    return (this.#spanFrom(key, isDelete, first)?.last ?? -1) >= last;
  }

  /** The last revision up to `revision` at which no watch would have delivered a put (or delete) of `key`. */
  lastUnwatched(key: Key, isDelete: boolean, revision: number): number {
    const span = this.#spanFrom(key, isDelete, revision);
    return span !== undefined && span.last >= revision ? span.first - 1 : revision;
  }

  /** The first revision from `revision` on at which a put or a delete of `key` may have escaped the watches. */
  nextUnwatched(key: Key, revision: number): number {
    const ends = [false, true].map((isDelete) => this.#spanFrom(key, isDelete, revision)?.last ?? -1);
    return Math.max(revision, Math.min(...ends) + 1);
  }

  /** The spans from `first` through `last` in which no watch would have delivered a put (or delete) of `key`. */
  *unwatched(key: Key, isDelete: boolean, first: number, last: number): Generator<RevisionSpan> {
    const spans = this.#spansOf(key, isDelete);
    let from = first;
    for (let at = partitionPoint(spans, (span) => span.last < first); from <= last; at++) {
      const watched = spans[at] ?? { first: Infinity, last: Infinity };
      if (from < watched.first) yield { first: from, last: Math.min(last, watched.first - 1) };
      from = watched.last + 1;
    }
  }

  /** Whether a watch would have delivered the delete of any key at `revision`. No key is empty. */
  areAllDeletesWatched(revision: number): boolean {
    return [...this.#watched.values()].some(
      ({ selects, spans }) =>
        selects.to === null &&
        isSelected(selects, true, "\0") &&
        spans.some(({ first, last }) => first <= revision && revision <= last),
    );
  }

  /** The last span of watched puts (or deletes) of `key` that starts at or before `first`. */
  #spanFrom(key: Key, isDelete: boolean, first: number): RevisionSpan | undefined {
    const spans = this.#spansOf(key, isDelete);
    return spans.length === 0 ? undefined : spans[partitionPoint(spans, (span) => span.first <= first) - 1];
  }

  #spansOf(key: Key, isDelete: boolean): readonly RevisionSpan[] {
    if (this.#watched.size === 0) return NO_SPANS;
    const spansOf = (deletes: boolean): RevisionSpan[] =>
      merged(
        [...this.#watched.values()].flatMap((one) => (isSelected(one.selects, deletes, key.name) ? one.spans : [])),
      );
    const both = this.#watchedByKey.get(key) ?? [spansOf(false), spansOf(true)];
    this.#watchedByKey.set(key, both);
    return both[isDelete ? 1 : 0];
  }

  /** Whether a response shows a put in `gap` that a watch covered, but none delivered. */
  hasUndeliveredPin(gap: number): boolean {
    const isMissed = ({ key, kind }: Fact): boolean =>
      kind === "put" && this.isWatched(key, false, gap, gap) && !this.#delivered.has(changeName(gap, key, false));
    return this.pins.get(gap)?.some(isMissed) === true;
  }

  /**
   * Whether a watch covered one of the changes of a gap, but none delivered it. A compaction to exactly that revision
   * keeps only each key's last change, so `mayBeCompacted` is asked about any other.
   */
  hasUndelivered(changes: readonly KeyChange[], mayBeCompacted: (revision: number) => boolean): boolean {
    return changes.some((change) => {
      const { key, version, modRevision } = change;
      if (!this.isWatched(key, version === 0, modRevision, modRevision)) return false;
      const isDelivered = (isDelete: boolean): boolean => this.#delivered.has(changeName(modRevision, key, isDelete));
      if (isDelivered(version === 0)) return false;
      if (changes.findLast((one) => one.key === key) === change) return true;
      // A watcher may record the delete and the put of one key as a single event.
      return !(version === 0 && isDelivered(false)) && !mayBeCompacted(modRevision);
    });
  }
}

/** Whether `change` is the one that `pin` describes. Its version depends on other gaps, and is not compared. */
export function fulfils(change: KeyChange, pin: Fact): boolean {
  if (change.key !== pin.key || (change.version === 0) !== (pin.kind === "delete")) return false;
  const isSameValue = pin.value === change.value || pin.value === UNKNOWN || change.value === UNKNOWN;
  return isSameValue && (pin.lease === null || change.lease === null || pin.lease === change.lease);
}

function changeName(revision: number, key: Key, isDelete: boolean): string {
  return `${revision}${isDelete ? "-" : "+"}${key.name}`;
}

/** The same revisions, in order and in as few spans as possible. */
export function merged(spans: readonly RevisionSpan[]): RevisionSpan[] {
  const result: RevisionSpan[] = [];
  for (const span of [...spans].sort((a, b) => a.first - b.first)) {
    const previous = result.at(-1);
    if (previous !== undefined && span.first <= previous.last + 1) previous.last = Math.max(previous.last, span.last);
    else result.push({ ...span });
  }
  return result;
}
