/**
 * The keys of a store that was not empty when the history began.
 *
 * A key that a response shows with an older create revision did exist, and the log starts with it. The fields that no
 * response shows are UNKNOWN there. For every other key, the start of the log is a guess, because the key may have had
 * an older state that was overwritten or deleted before any response showed it.
 */

import type { KeyRange } from "../../model/calls.ts";
import { executedCalls, rangesOf } from "../index/calls.ts";
import { type Fact, FIELDS, type Field, forEachFact, isEventFact, shows, unionOf } from "../index/facts.ts";
import type { IndexedHistory } from "../index/history.ts";
import { BEFORE_HISTORY, type Key, precedes, UNKNOWN } from "../model/store.ts";

/** What the facts say about the state in which the history found one key. */
interface OlderState {
  /** Whether no response shows if the key existed. */
  readonly isGuess: boolean;
  /** Whether the log has the key, at some revision, with a lease that it does not know. */
  readonly isOnUnknownLease: boolean;
  /** The last revision at which a response shows that the older key had not been deleted yet. */
  readonly survivedThrough: number;
  /** The revision from which the key's existence, or one of its fields, no longer depends on the older state. */
  readonly shownFrom: Readonly<Record<"existence" | Field, number>>;
}

const NEVER = Number.POSITIVE_INFINITY;

const NEVER_SHOWN: OlderState = {
  isGuess: true,
  isOnUnknownLease: false,
  survivedThrough: 0,
  shownFrom: { existence: NEVER, value: NEVER, version: NEVER, lease: NEVER },
};

interface CoveredRange extends KeyRange {
  readonly revision: number;
}

const ALL_KEYS: KeyRange = { key: "", rangeEnd: "\0" };
/** Further ranges are ignored, which can only leave more anomalies undecided. */
const COVERED_MAX = 256;

/** The earliest facts about one key: of any kind, with each field, and of the key that existed before the history. */
interface EarliestFacts extends Partial<Record<Field, Fact>> {
  existence: Fact;
  older?: Fact;
  survivedThrough: number;
  hasPutWithoutLease: boolean;
}

export class OlderKeys {
  /** The number of keys with which the log starts. */
  readonly count: number = 0;
  /** Whether any key may have existed before the history. */
  readonly mayExist: boolean = false;
  /**
   * Whether that is so for the keys that no response shows, too. faultline does not start a run if its keys exist, so
   * only a history without a run must assume that they did.
   */
  readonly isGuessed: boolean = false;
  /** The keys that may have existed, and about which there is a fact. */
  readonly states: Map<Key, OlderState> = new Map();
  /** The ranges of which a response has shown or deleted every key, each with the first such revision. */
  readonly #covered: readonly CoveredRange[] = [];

  /** The last revision at which the end of a lease that no response shows may have deleted a named key. */
  readonly #expiriesThrough: number = 0;

  /** Adds the older keys to the history's store. */
  constructor(history: IndexedHistory) {
    if (history.past !== null || history.initialRevision <= 1) return;
    this.isGuessed = history.recorded.header.run === "";
    // A read of a range yields a fact only about the absent keys that the store knows by name.
    for (const { call } of this.isGuessed ? history.entries : [])
      for (const range of call === null ? [] : rangesOf(call)) if (!range.rangeEnd) history.store.key(range.key);
    const all = earliestFacts(history);
    for (const [key, facts] of all) if (startLog(key, facts, history.initialRevision, this.isGuessed)) this.count++;
    this.mayExist = this.isGuessed || this.count > 0;
    if (!this.mayExist) return;
    this.#covered = coveredRanges(history);
    for (const [key, facts] of all) {
      if (!this.isGuessed && key.current === null) continue;
      const first = [facts.older, ...FIELDS.map((field) => facts[field])];
      key.firstSeen = first.flatMap((fact) => (fact?.kind === "put" ? fact : []));
      this.states.set(key, stateOf(key, facts, history));
      const { above, through } = this.expirySpan(key);
      if (through > above) this.#expiriesThrough = Math.max(this.#expiriesThrough, through);
    }
  }

  /** Whether the range may have an older key at `revision` that no record names. Default: the whole store. */
  mayHaveUnnamed(revision: number, range: KeyRange = ALL_KEYS): boolean {
    if (!this.mayExist || !range.rangeEnd) return false;
    return !this.#covered.some((covered) => covered.revision <= revision && contains(covered, range));
  }

  /** Whether the end of a lease that no response shows may create a revision after this one. */
  mayExpireAfter(revision: number): boolean {
    return this.isGuessed && (this.#expiriesThrough > revision || this.mayHaveUnnamed(revision));
  }

  /** Null if the key is known to have been absent. */
  stateOf(key: Key): OlderState | null {
    return this.states.get(key) ?? (this.isGuessed ? NEVER_SHOWN : null);
  }

  /** Whether the key's existence at `revision`, or one of `fields`, may depend on what no response has shown yet. */
  hides(key: Key, revision: number, fields: readonly Field[]): boolean {
    const shownFrom = this.stateOf(key)?.shownFrom;
    if (shownFrom === undefined) return false;
    return revision < shownFrom.existence || fields.some((field) => revision < shownFrom[field]);
  }

  /** Whether the end of a lease that no response shows may have deleted the key at `revision`. */
  mayExpireAt(key: Key, revision: number): boolean {
    const { above, through } = this.expirySpan(key);
    return above < revision && revision <= through;
  }

  /** The revisions at which the end of a lease that no response shows may have deleted the key. */
  expirySpan(key: Key): { readonly above: number; readonly through: number } {
    const state = this.stateOf(key);
    return { above: state?.survivedThrough ?? 0, through: state?.shownFrom.lease ?? 0 };
  }
}

/** The history writes only the keys that it names, so a range without other keys stays without them. */
function coveredRanges({ entries, initialRevision }: IndexedHistory): CoveredRange[] {
  const earliest = new Map<string, CoveredRange>();
  for (const { call, result, revision: own } of entries)
    for (const [step, response] of call === null || result === null ? [] : executedCalls(call, result)) {
      if (step.kind === "put" || !step.rangeEnd) continue;
      const isPartial =
        step.kind === "range" &&
        (response?.kind !== "range" || response.more || response.kvs.length !== response.count);
      const revision = (step.kind === "range" && step.revision) || own;
      const name = JSON.stringify([step.key, step.rangeEnd]);
      if (isPartial || revision < initialRevision || revision >= (earliest.get(name)?.revision ?? Infinity)) continue;
      if (earliest.has(name) || earliest.size < COVERED_MAX)
        earliest.set(name, { key: step.key, rangeEnd: step.rangeEnd, revision });
    }
  return [...earliest.values()];
}

/** Both ranges have an end. No key is empty, so the first possible key is "\0". */
function contains(outer: KeyRange, inner: KeyRange): boolean {
  const [outerEnd = "", innerEnd = ""] = [outer.rangeEnd, inner.rangeEnd];
  if (precedes(inner.key || "\0", outer.key)) return false;
  return outerEnd === "\0" || (innerEnd !== "\0" && !precedes(outerEnd, innerEnd));
}

/**
 * Whether a watch event at the initial revision shows the state in which the history found its key. The write of that
 * revision is not in the history, and may have deleted the key again, unless a watch of both kinds shows otherwise.
 */
function isInitialState(history: IndexedHistory, { kind, key, modRevision, source }: Fact): boolean {
  const { events, sessions } = history;
  const row = source - history.length;
  const own =
    kind === "put"
      ? sessions.find((one) => one.watcher === events.watcher.get(row) && one.events.includes(row))
      : undefined;
  const isDelete = (other: number): boolean =>
    events.isDelete(other) &&
    events.revision.get(other) === modRevision &&
    history.keyOf(events.key.get(other)) === key;
  return own?.selects.kinds === "all" && !own.events.some(isDelete);
}

function earliestFacts(history: IndexedHistory): ReadonlyMap<Key, EarliestFacts> {
  const { initialRevision } = history;
  const all = new Map<Key, EarliestFacts>();
  const earlier = (known: Fact | undefined, fact: Fact): Fact => {
    if (known === undefined || fact.modRevision < known.modRevision) return fact;
    if (fact.modRevision > known.modRevision) return known;
    // Of two facts that contradict each other, the log takes the put, and the other one is then reported.
    return unionOf(known, fact) ?? (known.kind === "put" ? known : fact);
  };
  forEachFact(history, (fact) => {
    if (fact.modRevision <= initialRevision && isEventFact(history, fact) && !isInitialState(history, fact)) return;
    const facts = all.get(fact.key) ?? { existence: fact, survivedThrough: 0, hasPutWithoutLease: false };
    all.set(fact.key, facts);
    facts.existence = earlier(facts.existence, fact);
    for (const field of FIELDS) if (shows(fact, field)) facts[field] = earlier(facts[field], fact);
    if (fact.kind !== "put") return;
    facts.hasPutWithoutLease ||= fact.lease === null;
    const created = fact.createRevision === UNKNOWN ? fact.modRevision : fact.createRevision;
    if (created <= 0 || created > initialRevision) return;
    facts.older = earlier(facts.older, fact);
    facts.survivedThrough = Math.max(facts.survivedThrough, fact.until);
  });
  return all;
}

/** Returns whether the log starts with the key. A key whose first fact is a delete is guessed to have existed. */
function startLog(key: Key, facts: EarliestFacts, initialRevision: number, mayGuess: boolean): boolean {
  const { existence: first, older } = facts;
  if (first.kind === "absent") return false;
  const fact = older ?? (first.kind === "delete" && mayGuess ? first : undefined);
  if (fact === undefined) return false;
  const { createRevision, value, modRevision, version, lease } = fact;
  const state =
    fact.kind === "put" && modRevision <= initialRevision
      ? { value, modRevision, version, lease }
      : { value: UNKNOWN, modRevision: UNKNOWN, version: UNKNOWN, lease: null };
  key.changes.push({ key, ...state, createRevision, writer: BEFORE_HISTORY, index: -1 });
  return true;
}

function stateOf(key: Key, facts: EarliestFacts, { initialRevision }: IndexedHistory): OlderState {
  const { existence, older, survivedThrough, hasPutWithoutLease } = facts;
  const hasExisted = older !== undefined && key.current !== null;
  const from = (fact: Fact | undefined): number => fact?.modRevision ?? NEVER;
  const shownFrom = {
    existence: from(existence),
    value: from(facts.value),
    version: from(facts.version),
    lease: from(facts.lease),
  };
  return {
    isGuess: !hasExisted && shownFrom.existence > initialRevision,
    isOnUnknownLease: key.current === null ? hasPutWithoutLease && from(facts.lease) > from(existence) : true,
    survivedThrough,
    shownFrom,
  };
}
