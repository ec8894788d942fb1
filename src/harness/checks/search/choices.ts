/** The writes that can fill one gap, best first. The order only saves backtracking. */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { Call } from "../../model/calls.ts";
import { type CandidateWrite, isUnconditional } from "../gaps/candidates.ts";
import type { Gaps } from "../gaps/gaps.ts";
import type { KeyTimeline, Need } from "../gaps/key-timeline.ts";
import { fulfils } from "../gaps/observed.ts";
import { type Key, type KeyChange, live, UNKNOWN } from "../model/store.ts";
import { changesOf, isOnDeadLease } from "./changes.ts";

/** One way to fill a gap. Without a candidate, the write is one that the history does not have. */
export interface Choice {
  readonly candidate: CandidateWrite | null;
  readonly changes: readonly KeyChange[];
  /** True if it makes later responses harder to explain. */
  readonly isLastResort?: boolean;
}

const OTHER_CLIENT: Choice = { candidate: null, changes: [] };

/** How many later needs are considered when the order is chosen. */
const LOOKAHEAD = 256;

interface KeyNeed {
  readonly timeline: KeyTimeline;
  readonly need: Need;
}

interface Due {
  readonly key: Key;
  readonly count: number;
  readonly deadline: number;
  /** Above 0 if the key was promoted. */
  readonly rank: number;
}

interface Start {
  readonly ns: number;
  readonly candidate: CandidateWrite;
}

export class Choices {
  /** How many candidates have been tried for a gap. */
  tries = 0;
  /** Whether the store may have been compacted to exactly this revision. */
  readonly mayBeCompacted: (revision: number) => boolean;
  readonly #gaps: Gaps;
  /** The needs of all keys by deadline, and the lowest `from` of each suffix of this list. */
  readonly #needs: readonly KeyNeed[];
  readonly #earliestFrom: number[] = [];
  /** Every write that is not reserved for a gap, by start. */
  readonly #byStart: readonly Start[];
  readonly #promoted = new Map<Key, { readonly revision: number; readonly rank: number }>();
  #promotions = 0;
  #postponed = { first: 0, last: 0 };
  /** The keys that a choice may have given a need that their facts alone do not imply. */
  readonly #raised = new Set<Key>();

  constructor(gaps: Gaps, mayBeCompacted: (revision: number) => boolean) {
    this.mayBeCompacted = mayBeCompacted;
    this.#gaps = gaps;
    const candidates = [...new Set([...gaps.candidates.byKey.values()].flat())];
    this.#byStart = candidates
      .flatMap((candidate) => candidate.startsNs.map((ns) => ({ ns, candidate })))
      .sort((a, b) => a.ns - b.ns);
    const all = [...gaps.timelines.values()].flatMap((timeline) => timeline.needs.map((need) => ({ timeline, need })));
    this.#needs = all.sort((a, b) => a.need.to - b.need.to);
    for (let from = Number.POSITIVE_INFINITY, at = all.length - 1; at >= 0; at--) {
      from = Math.min(from, (all[at] as KeyNeed).need.from);
      this.#earliestFrom.push(from);
    }
    this.#earliestFrom.reverse();
  }

  /** The log must end just before `revision` whenever the generator runs. */
  *at(revision: number, trustsWatches = true): Generator<Choice> {
    const { observed, known, candidates, otherClients } = this.#gaps;
    const pins = observed.pins.get(revision);
    if (pins === undefined) {
      yield* this.#open(revision, trustsWatches);
      yield* this.#variants(candidates.requests, revision, trustsWatches);
      return;
    }
    for (const candidate of known.candidatesFor(revision)) {
      const changes = this.#fit(candidate, revision, trustsWatches);
      if (changes !== null) yield { candidate, changes };
    }
    yield* this.#variants(known.candidatesFor(revision), revision, trustsWatches);
    // A revision that deletes only keys on leases looks like an expiry, and must be one.
    const mayBeCleanUp = otherClients.deletableKeys(pins).some(({ current }) => current !== null && !current.lease);
    if (mayBeCleanUp || pins.every(({ key }) => otherClients.sharedKeys.has(key)))
      yield { candidate: null, changes: changesOf(pins) };
  }

  *#variants(all: readonly CandidateWrite[], revision: number, trustsWatches: boolean): Generator<Choice> {
    const { outside, clock, isSpeculative } = this.#gaps;
    for (const candidate of isSpeculative ? all : [])
      for (const variant of candidate.isAvailable(clock.deadlineNs(revision))
        ? outside.variantsOf(candidate, revision)
        : []) {
        const changes = this.#fit(candidate, revision, trustsWatches, variant);
        if (changes !== null) yield { candidate, changes };
      }
  }

  /** From now on, `key` comes before the keys that were not promoted, or were promoted earlier, up to `revision`. */
  promote(key: Key, revision: number): void {
    this.#promoted.set(key, { revision, rank: ++this.#promotions });
  }

  /** Makes the gaps from `first` through `last` take needed writes as late as possible, instead of as early. */
  postpone(first: number, last: number): void {
    this.#postponed = { first, last };
  }

  /**
   * The writes that keys need come first, by earliest deadline. Then, unless other clients are the better explanation,
   * come the writes that a key tolerates, and last those that make it need more.
   */
  *#open(revision: number, trustsWatches: boolean): Generator<Choice> {
    const { candidates, hasOtherWriters } = this.#gaps;
    const tried = new Set<CandidateWrite>();
    const due = this.#dueAt(revision);
    const isPostponed = this.#postponed.first <= revision && revision <= this.#postponed.last;
    const urgentUntil = isPostponed ? this.#tightUntil(revision, due) : Number.POSITIVE_INFINITY;
    for (const { key } of due.filter(({ rank, deadline }) => rank > 0 || deadline <= urgentUntil))
      for (const candidate of candidates.byKey.get(key) ?? []) {
        const changes = tried.has(candidate) ? null : this.#fit(candidate, revision, trustsWatches);
        if (changes === null || this.#effect(changes) >= 0) continue;
        tried.add(candidate);
        yield { candidate, changes };
      }
    if (hasOtherWriters) yield OTHER_CLIENT;
    // In this order: harmless, with a write to undo it, without one, and needed later by its own key.
    const later: (Choice & { readonly candidate: CandidateWrite })[][] = [[], [], [], []];
    for (const candidate of isPostponed ? this.#byDeadline(revision) : this.#byRecency(revision)) {
      const changes = tried.has(candidate) ? null : this.#fit(candidate, revision, trustsWatches);
      tried.add(candidate);
      if (changes === null) continue;
      const effect = this.#effect(changes);
      const { key, version } = changes[0] as KeyChange;
      const isSpare = (effect >= 0 || isPostponed) && this.#isSpare(candidate, key, revision);
      // The key's last delete would end its chance to take puts.
      const isEarly = isPostponed && version === 0 && effect < 0 && !isSpare;
      const isHarmless = effect < 0 || (effect === 0 && isSpare);
      const isUndoable = effect > 0 && isSpare && this.#canUndo(key, version !== 0, revision);
      const isPair = isUndoable && isPostponed && urgentUntil === 0;
      if (isPair) this.#raised.add(key);
      // Deletes are scarce, and versions do not show every need for one, so a put that does as well comes first.
      const isWasted = !isPostponed && isHarmless && effect === 0 && version === 0 && isUnconditional(candidate);
      if (isWasted) later[0]?.push({ candidate, changes });
      else if ((isHarmless && !isEarly) || isPair) yield { candidate, changes };
      else if (isHarmless) later[0]?.unshift({ candidate, changes });
      else later[isUndoable ? 1 : isSpare ? 2 : 3]?.push({ candidate, changes, isLastResort: true });
    }
    for (const choice of later.flat()) {
      const { candidate, changes, isLastResort } = choice;
      if (isLastResort && changes.some((change) => this.#starves(candidate, change, changes))) continue;
      for (const { key } of changes) if (this.#gaps.timelines.has(key)) this.#raised.add(key);
      yield choice;
    }
  }

  /** The available candidates, the most recent first: a write that takes effect usually does so soon. */
  *#byRecency(revision: number): Generator<CandidateWrite> {
    const deadlineNs = this.#gaps.clock.deadlineNs(revision);
    for (let at = partitionPoint(this.#byStart, ({ ns }) => ns <= deadlineNs) - 1; at >= 0; at--)
      yield (this.#byStart[at] as Start).candidate;
  }

  /**
   * The available candidates, by the revision at which their key stops tolerating writes. Deletes come first, because
   * only one that follows a put makes a revision.
   */
  #byDeadline(revision: number): CandidateWrite[] {
    const { timelines, candidates, clock } = this.#gaps;
    const deadlineNs = clock.deadlineNs(revision);
    const keys: { readonly own: CandidateWrite[]; readonly to: number }[] = [];
    for (const [key, timeline] of timelines) {
      const own = candidates.byKey.get(key)?.filter((candidate) => candidate.isAvailable(deadlineNs)) ?? [];
      if (own.length > 0)
        keys.push({ own, to: Math.min(timeline.needAfter(key.current, revision - 1).to, Number.MAX_VALUE) });
    }
    this.tries += keys.length >> 3;
    return keys.sort((a, b) => a.to - b.to).flatMap(({ own }) => own.toSorted((a, b) => a.puts.length - b.puts.length));
  }

  /** Whether a spare write can take back a put (or a delete) of `key` in time. */
  #canUndo(key: Key, isPut: boolean, revision: number): boolean {
    const deadlineNs = this.#gaps.clock.deadlineNs(revision);
    const undoes = (one: CandidateWrite): boolean =>
      isUnconditional(one) && (one.puts.length === 0) === isPut && one.isAvailable(deadlineNs);
    return (
      this.#gaps.candidates.byKey.get(key)?.some((one) => undoes(one) && this.#isSpare(one, key, revision)) === true
    );
  }

  /** The keys that need a write and can have it at `revision`, the most urgent first. */
  #dueAt(revision: number): Due[] {
    const { timelines, candidates, observed } = this.#gaps;
    const keys = new Set(this.#raised);
    let at = partitionPoint(this.#needs, ({ need }) => need.to < revision);
    for (; (this.#earliestFrom[at] ?? revision) < revision; at++) {
      const { timeline, need } = this.#needs[at] as KeyNeed;
      if (need.from < revision) keys.add(timeline.key);
    }
    const due: Due[] = [];
    for (const key of keys) {
      const timeline = timelines.get(key) as KeyTimeline;
      const { count, isDelete, from, to: shownAt } = timeline.needAfter(key.current, revision - 1);
      if (count === 0 || from >= revision || !Number.isFinite(count)) continue;
      // An unobserved write must come before the revisions that a watch covers.
      const unwatched = observed.lastUnwatched(key, isDelete, shownAt);
      const to = unwatched < revision ? shownAt : unwatched;
      const promotion = this.#promoted.get(key);
      const rank = promotion !== undefined && promotion.revision >= revision ? promotion.rank : 0;
      // A conditional write may be the only one that is left, and it can take effect only until the key changes.
      const isPerishable = candidates.byKey
        .get(key)
        ?.some(({ requires }) => requires === (key.current?.modRevision ?? 0));
      due.push({ key, count, rank, deadline: isPerishable ? Math.min(to, timeline.nextFactAfter(revision)) : to });
    }
    return due.sort((a, b) => b.rank - a.rank || a.deadline - b.deadline);
  }

  /**
   * The first deadline up to which the needed writes take all open gaps (Hall's condition) or all but one, or 0 if
   * there is none.
   */
  #tightUntil(revision: number, due: readonly Due[]): number {
    let at = partitionPoint(this.#needs, ({ need }) => need.to < revision);
    const end = Math.min(this.#needs.length, at + due.length + LOOKAHEAD);
    let [needed, room] = [0, 0];
    const isTight = (deadline: number, count: number): boolean => {
      needed += count;
      if (needed + 1 >= room) room = this.#gaps.known.openBetween(revision - 1, deadline);
      return needed + 1 >= room;
    };
    // The needs are in order already, so the due keys are merged into them.
    for (const one of [...due.toSorted((a, b) => a.deadline - b.deadline), null]) {
      for (; at < end; at++) {
        const { from, to, count } = (this.#needs[at] as KeyNeed).need;
        if (one !== null && to >= one.deadline) break;
        if (from >= revision && from < to && isTight(to, count)) return to;
      }
      if (one !== null && isTight(one.deadline, one.count)) return one.deadline;
    }
    return 0;
  }

  /** By how much the changes raise the number of writes that their keys need. */
  #effect(changes: readonly KeyChange[]): number {
    let effect = 0;
    for (const change of changes) {
      const { key, modRevision, version } = change;
      const timeline = this.#gaps.timelines.get(key);
      if (timeline === undefined) continue;
      effect += timeline.needAfter(version === 0 ? null : change, modRevision).count;
      effect -= timeline.needAfter(key.current, modRevision - 1).count;
    }
    return Number.isNaN(effect) ? 0 : effect;
  }

  /** Whether the candidate has a write left over after the later needs of its key. */
  #isSpare(candidate: CandidateWrite, key: Key, revision: number): boolean {
    if (!isUnconditional(candidate)) return true;
    const own = this.#gaps.candidates.byKey.get(key)?.filter(isUnconditional) ?? [];
    const isDelete = candidate.puts.length === 0;
    const sameKind = own.filter((one) => (one.puts.length === 0) === isDelete);
    if (!this.#hasSurplus(sameKind, key, revision, (need) => need.isDelete === isDelete)) return false;
    if (isDelete || !candidate.deletes.includes(key)) return true;
    // A request that deletes the key and puts it again may be the only way to a later version 1.
    const deleting = own.filter(({ deletes }) => deletes.includes(key));
    return this.#hasSurplus(
      deleting,
      key,
      revision,
      (need) => need.isDelete || (need.from === need.to && need.anchor.version === 1),
    );
  }

  /** Whether `pool` has more unused writes than the key's later needs take, of those that it `serves`. */
  #hasSurplus(
    pool: readonly CandidateWrite[],
    key: Key,
    revision: number,
    serves: (need: KeyTimeline["needs"][number]) => boolean,
  ): boolean {
    const { timelines, clock } = this.#gaps;
    const needs = timelines.get(key)?.needs ?? [];
    const first = partitionPoint(needs, ({ to }) => to < revision);
    let needed = 1;
    for (const need of needs.slice(first, first + LOOKAHEAD)) {
      if (!serves(need)) continue;
      needed += need.count;
      const deadlineNs = clock.deadlineNs(need.to);
      const left = pool.reduce(
        (sum, { startsNs, used }) => sum + partitionPoint(startsNs, (ns) => ns <= deadlineNs) - used,
        0,
      );
      if (left < needed) return false;
      if (left > needed + LOOKAHEAD) break;
    }
    return true;
  }

  /**
   * Whether `change`, one of the candidate's `changes`, leaves its key with fewer unused writes than it needs. Unlike
   * `#isSpare`, this is certain, and saves backtracking from a need that may be thousands of revisions later.
   */
  #starves(candidate: CandidateWrite, change: KeyChange, changes: readonly KeyChange[]): boolean {
    const { timelines, candidates, clock } = this.#gaps;
    const { key, modRevision } = change;
    const timeline = timelines.get(key);
    if (timeline === undefined || changes.findLast((one) => one.key === key) !== change) return false;
    const next = timeline.needAfter(live(change), modRevision);
    const first = partitionPoint(timeline.needs, ({ to }) => to <= next.to);
    const later = timeline.needs.slice(first, first + LOOKAHEAD).filter(({ from, to }) => from > next.to && from < to);
    const needed = { puts: 0, deletes: 0 };
    return [next, ...later].some(({ count, isDelete, to }) => {
      if (count === 0) return false;
      const [kind, deadlineNs] = [isDelete ? "deletes" : "puts", clock.deadlineNs(to)] as const;
      needed[kind] += count;
      let left = 0;
      for (const one of candidates.byKey.get(key) ?? [])
        if (one[kind].includes(key) && mayStillApply(one, modRevision))
          left += Math.max(
            0,
            partitionPoint(one.startsNs, (ns) => ns <= deadlineNs) - one.used - Number(one === candidate),
          );
      return left < needed[kind];
    });
  }

  /**
   * The candidate's changes as the write of `revision`, or null if it cannot be that write. The search proves a
   * violation by trying every choice, so each condition here must be one that the true write meets.
   */
  #fit(
    candidate: CandidateWrite,
    revision: number,
    trustsWatches: boolean,
    variant?: Call,
  ): readonly KeyChange[] | null {
    const { clock, observed, timelines, history, leases } = this.#gaps;
    if ((candidate.onlyAt || revision) !== revision || !candidate.isAvailable(clock.deadlineNs(revision))) return null;
    this.tries++;
    const changes = candidate.changesAt(history, revision, variant);
    if (changes.length === 0) return null;
    if (!(observed.pins.get(revision) ?? []).every((pin) => changes.some((change) => fulfils(change, pin))))
      return null;
    const ended = typeof candidate.action === "string" ? leases.get(candidate.action) : undefined;
    if (ended !== undefined && ended.grants <= 1 && ended.lastPut > revision) return null;
    if (changes.some((change) => isOnDeadLease(this.#gaps, change))) return null;
    const last = new Map<Key, KeyChange>(changes.map((change) => [change.key, change]));
    for (const change of last.values()) if (timelines.get(change.key)?.allows(change) === false) return null;
    return trustsWatches && observed.hasUndelivered(changes, this.mayBeCompacted) ? null : changes;
  }
}

/** Whether a compare-and-swap can succeed, and change its key, once that key has changed at `revision`. */
function mayStillApply({ requires, puts }: CandidateWrite, revision: number): boolean {
  return requires === UNKNOWN || requires >= revision || (requires === 0 && puts.length > 0);
}
