/**
 * The facts about one key in revision order, and how many unobserved writes they imply. A version counts the puts since
 * the key's creation, so two responses tell exactly how many puts lie between them.
 */
import { partitionPoint } from "../../../base/partition-point.ts";
import { type Fact, type Field, shows, unionOf } from "../index/facts.ts";
import type { IndexedHistory } from "../index/history.ts";
import { isSameState } from "../model/difference.ts";
import { type Key, type KeyChange, type KeyState, UNKNOWN } from "../model/store.ts";
import { fulfils } from "./observed.ts";

/** The unobserved writes that a key needs in gaps above `from` and up to `to`. */
export interface Need {
  /** Infinite if no writes can help. */
  readonly count: number;
  readonly isDelete: boolean;
  /** Whether any further write would contradict a version. */
  readonly isExact: boolean;
  readonly from: number;
  readonly to: number;
}

const NO_NEED: Need = { count: 0, isDelete: false, isExact: false, from: 0, to: Number.POSITIVE_INFINITY };

/** How many facts that contradict the log are passed over in the search for one that confirms it. */
const UNCONFIRMED_MAX = 8;

interface TimelineLimits {
  /** Whether one request may delete the key and put it again. */
  readonly mayRecreate: boolean;
  /** Whether the state in which the log starts the key is a guess. */
  readonly isGuess: boolean;
  /** Whether a lease that the history does not show may delete the key above `from` and up to `to`. */
  mayExpire(from: number, to: number): boolean;
  /** The most unobserved writes of the key that fit above `from` and up to `to`. */
  room(from: number, to: number): number;
  /** The most unobserved puts (or deletes) of the key up to `revision`. */
  supply(isDelete: boolean, revision: number): number;
}

export class KeyTimeline {
  readonly key: Key;
  /** The facts that do not contradict earlier ones, at most one per revision. */
  readonly facts: Fact[] = [];
  /** The needs that follow from the facts alone, in order. */
  readonly needs: (Need & { readonly anchor: Fact })[] = [];
  /** The revisions at which a response about the key is wrong whatever the gaps contain. */
  readonly #refuted: (readonly [first: number, last: number])[] = [];
  /** For each fact: the number of puts before it, and the position of the first anchor from it on. */
  readonly #putsBefore: number[] = [];
  readonly #nextAnchor: number[] = [];
  readonly #limits: TimelineLimits;
  /** While the facts are added: the state and revision of the last anchor, and the puts up to it and in all. */
  #state: KeyState | null;
  #since: number;
  #anchoredPuts = 0;
  #puts = 0;
  /** The unobserved puts and deletes so far. */
  readonly #needed = [0, 0];

  /**
   * Each of `facts` must show the state at the end of its revision. The list has those of requests before those of
   * events, and is reordered.
   */
  constructor(key: Key, facts: Fact[], history: IndexedHistory, limits: TimelineLimits) {
    this.key = key;
    this.#limits = limits;
    this.#state = limits.isGuess ? null : key.current;
    this.#since = history.initialRevision;
    facts.sort((a, b) => a.modRevision - b.modRevision);
    const { modRevision = UNKNOWN, createRevision = UNKNOWN, version = UNKNOWN } = this.#state ?? {};
    const isOlderStateShown = ![modRevision, createRevision, version].includes(UNKNOWN);
    if (history.past !== null || isOlderStateShown) this.#continue(facts, history);
    for (let begin = 0, end = 1; end <= facts.length; end++) {
      if (end < facts.length && facts[end]?.modRevision === facts[begin]?.modRevision) continue;
      const only = end - begin === 1 && isPlain(facts[begin] as Fact, history);
      const fact = only ? (facts[begin] as Fact) : this.#merge(facts.slice(begin, end), history);
      begin = end;
      if (fact === null || !this.#follows(fact)) continue;
      if (!isAnchor(fact) || this.#reaches(fact)) this.#push(fact, history);
      // The put itself happened, whatever its version.
      else if (fact.kind === "put") this.#push({ ...fact, version: UNKNOWN, createRevision: UNKNOWN }, history);
    }
  }

  /** Makes the key's state at the initial revision the first anchor, which lasts for as long as responses show it. */
  #continue(facts: readonly Fact[], history: IndexedHistory): void {
    const { key } = this;
    const cut = history.initialRevision;
    let until = cut;
    for (const fact of facts) {
      if (fact.modRevision > cut) break;
      if (fact.until <= cut) continue;
      if (isSameState(key.current, fact)) until = Math.max(until, fact.until);
      else this.#refuted.push([fact.until, fact.until]);
    }
    if (key.current === null) return;
    const { modRevision, value, createRevision, version, lease } = key.current;
    this.#push({ key, kind: "put", modRevision, until, value, createRevision, version, lease, source: -1 }, history);
    this.#nextAnchor.push(0);
    this.#anchoredPuts = this.#puts;
  }

  /** Whether unobserved writes can lead from the last anchor to the next. If so, it records them as needs. */
  #reaches(anchor: Fact): boolean {
    const { kind, modRevision } = anchor;
    const need = this.#need(this.#state, this.#since, this.#puts - this.#anchoredPuts, this.facts.length, anchor);
    // A key whose older state is a guess may have existed, so its first delete needs no put.
    const mayBeOlder = this.#limits.isGuess && this.#nextAnchor.length === 0 && kind === "delete";
    if (need.count > 0 && !mayBeOlder) {
      const { count, isDelete, from, to } = need;
      const total = (this.#needed[isDelete ? 1 : 0] as number) + count;
      if (count > this.#limits.room(from, to) || total > this.#limits.supply(isDelete, to)) {
        this.#refuted.push([modRevision, anchor.until]);
        return false;
      }
      this.#needed[isDelete ? 1 : 0] = total;
      this.needs.push({ ...need, anchor });
    }
    this.#state = kind === "put" ? anchor : null;
    this.#since = modRevision;
    this.#anchoredPuts = this.#puts + (kind === "put" ? 1 : 0);
    while (this.#nextAnchor.length <= this.facts.length) this.#nextAnchor.push(this.facts.length);
    return true;
  }

  /** What the key needs if it is in `state` at `revision`. */
  needAfter(state: KeyState | null, revision: number): Need {
    const next = this.#countThrough(revision);
    const anchor = this.#nextAnchor[next];
    if (anchor === undefined) return NO_NEED;
    const puts = (this.#putsBefore[anchor] as number) - (this.#putsBefore[next] as number);
    return this.#need(state, revision, puts, anchor, this.facts[anchor] as Fact);
  }

  /** What the key needs around `revision` according to the facts alone. */
  plannedAt(revision: number): Need {
    let at = this.#countThrough(revision - 1) - 1;
    while (at >= 0 && !isAnchor(this.facts[at] as Fact)) at--;
    const anchor = this.facts[at];
    return anchor?.kind === "put" ? this.needAfter(anchor, anchor.modRevision) : NO_NEED;
  }

  /** The revision of the first fact above `revision`. */
  nextFactAfter(revision: number): number {
    return this.facts[this.#countThrough(revision)]?.modRevision ?? Number.POSITIVE_INFINITY;
  }

  /** Whether a response shows that the key did not change at `revision`. */
  isUnchangedAt(revision: number): boolean {
    return (this.facts[this.#countThrough(revision - 1) - 1]?.until ?? 0) >= revision;
  }

  /** Whether the facts can still come true if a gap leaves the key as `change` does. */
  allows(change: KeyChange): boolean {
    const { modRevision } = change;
    const state = change.version === 0 ? null : change;
    const own = this.facts[this.#countThrough(modRevision) - 1];
    if (own?.modRevision === modRevision && !(own.kind === "put" ? isSameState(own, state) : state === null))
      return false;
    if (this.isUnchangedAt(modRevision)) return false;
    const { count, isDelete, from, to } = this.needAfter(state, modRevision);
    return count === 0 || count <= Math.min(this.#limits.room(from, to), this.#limits.supply(isDelete, to));
  }

  isRefutedAt(revision: number): boolean {
    return this.#refuted.some(([first, last]) => first <= revision && revision <= last);
  }

  /**
   * The last revision up to `revision` at which a fact gives the key's existence and `fields`, and the log agrees.
   * Null if there is none.
   */
  lastConfirmed(revision: number, fields: readonly Field[]): number | null {
    let unconfirmed = 0;
    for (let at = this.#countThrough(revision) - 1; at >= 0 && unconfirmed < UNCONFIRMED_MAX; at--) {
      const fact = this.facts[at] as Fact;
      if (!fields.every((field) => shows(fact, field))) continue;
      if (holds(fact)) return Math.min(fact.until, revision);
      unconfirmed++;
    }
    return null;
  }

  #countThrough(revision: number): number {
    return partitionPoint(this.facts, ({ modRevision }) => modRevision <= revision);
  }

  #push(fact: Fact, history: IndexedHistory): void {
    this.facts.push(fact);
    this.#putsBefore.push(this.#puts);
    const { kind, modRevision: at } = fact;
    if (kind === "put") this.#puts++;
    // A write that is known only by its revision takes one of the unobserved writes too.
    if (kind !== "absent" && fact.value === UNKNOWN && history.isGap(at))
      this.needs.push({ count: 1, isDelete: kind !== "put", isExact: true, from: at, to: at, anchor: fact });
  }

  /** The need between `state` at `revision` and `anchor`, whose position is `at`, with `puts` known puts in between. */
  #need(state: KeyState | null, revision: number, puts: number, at: number, anchor: Fact): Need {
    let to = anchor.kind === "absent" ? anchor.modRevision : anchor.modRevision - 1;
    for (let back = at - 1; back >= 0 && to > revision && (this.facts[back] as Fact).until >= to; back--)
      to = (this.facts[back] as Fact).modRevision - 1;
    const exists = state !== null || puts > 0;
    const free = { count: 0, isDelete: false, isExact: false, from: revision, to };
    if (anchor.kind === "clear") return free;
    if (anchor.kind === "delete") return exists ? free : { ...free, count: 1 };
    if (anchor.kind === "absent" || anchor.version === 1) {
      if (!exists || (anchor.kind === "put" && this.#limits.mayRecreate)) return free;
      const from = Math.max(revision, this.facts[at - 1]?.until ?? 0);
      return this.#limits.mayExpire(from, to) ? free : { ...free, count: 1, isDelete: true, from };
    }
    if (anchor.createRevision > revision || state?.version === UNKNOWN || state?.createRevision === UNKNOWN)
      return free;
    const count = state?.createRevision === anchor.createRevision ? anchor.version - state.version - puts - 1 : -1;
    return { count: count < 0 ? Number.POSITIVE_INFINITY : count, isDelete: false, isExact: true, from: revision, to };
  }

  /** Combines the facts of one revision. That of the acknowledged write, or else the first, overrides the others. */
  #merge(facts: readonly Fact[], history: IndexedHistory): Fact | null {
    const { modRevision } = facts[0] as Fact;
    if (modRevision <= history.initialRevision) return null;
    const writer = history.writerOf(modRevision);
    const own = facts.filter((fact) => writer < 0 || fact.source === writer || fact.kind === "absent");
    const puts = own.filter(({ kind }) => kind === "put");
    let merged =
      puts[0] ??
      own.find(({ source }) => source === writer) ??
      own.find(({ kind }) => kind === "delete") ??
      own[0] ??
      null;
    for (const fact of facts) {
      if (fact === merged) continue;
      const union = merged === null ? null : unionOf(merged, fact);
      if (union === null) this.#refuted.push([fact.until, fact.until]);
      merged = union ?? merged;
    }
    return merged;
  }

  /** Resolves a conflict with the previous fact, which says that the key had not changed yet. */
  #follows(fact: Fact): boolean {
    const previous = this.facts.length === 0 ? undefined : this.facts[this.facts.length - 1];
    if (previous === undefined || previous.until < fact.modRevision) return true;
    this.#refuted.push([fact.modRevision, previous.until]);
    if (fact.kind !== "absent") this.facts[this.facts.length - 1] = { ...previous, until: fact.modRevision - 1 };
    return fact.kind !== "absent";
  }
}

/** Whether a fact needs no merging: it is an absence, or comes from the acknowledged write of its revision. */
function isPlain({ kind, modRevision, source }: Fact, history: IndexedHistory): boolean {
  return modRevision > history.initialRevision && (kind === "absent" || history.writerOf(modRevision) === source);
}

/** Whether the fact determines the key's existence and version. */
function isAnchor(fact: Fact): boolean {
  return shows(fact, "version");
}

/** Whether the log agrees with the fact at its revision. */
export function holds(fact: Fact): boolean {
  const { key, kind, modRevision, version } = fact;
  if (kind !== "delete") return isSameState(kind === "put" ? fact : null, key.at(modRevision));
  const [last, before] = [key.lastChange(modRevision), key.at(modRevision - 1)];
  const isVersionRight = version === UNKNOWN || before?.version === version || before?.version === UNKNOWN;
  return last?.modRevision === modRevision && fulfils(last, fact) && before !== null && isVersionRight;
}
