/** The writes that can fill one gap, best first. In a small history, every possible write is listed. */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { Change, Key } from "../model/store.ts";
import type { Candidate } from "./candidates.ts";
import type { Clues } from "./clues.ts";
import { fulfils } from "./gaps.ts";
import type { Need, Timeline } from "./timeline.ts";

/** One way to fill a gap. Without a candidate, another client wrote a key that the history does not have. */
export interface Choice {
  readonly candidate: Candidate | null;
  readonly changes: readonly Change[];
}

export const OTHER_CLIENT: Choice = { candidate: null, changes: [] };

/** How many later needs are considered when the order is chosen. */
const LOOKAHEAD = 256;

interface KeyNeed {
  readonly timeline: Timeline;
  readonly need: Need;
}

interface Start {
  readonly ns: number;
  readonly candidate: Candidate;
}

export class Choices {
  /** How many candidates have been tried for a gap. */
  tries = 0;
  readonly #clues: Clues;
  /** The needs of all keys by deadline, and the lowest `from` of each suffix of this list. */
  readonly #needs: readonly KeyNeed[];
  readonly #earliestFrom: number[] = [];
  /** Every write that is not reserved for a gap, by start. */
  readonly #byStart: readonly Start[];
  readonly #promoted = new Map<Key, { readonly revision: number; readonly rank: number }>();
  #promotions = 0;

  constructor(clues: Clues) {
    this.#clues = clues;
    const candidates = [...new Set([...clues.candidates.byKey.values()].flat())];
    this.#byStart = candidates
      .flatMap((candidate) => candidate.startsNs.map((ns) => ({ ns, candidate })))
      .sort((a, b) => a.ns - b.ns);
    const all = [...clues.timelines.values()].flatMap((timeline) => timeline.needs.map((need) => ({ timeline, need })));
    this.#needs = all.sort((a, b) => a.need.to - b.need.to);
    for (let from = Number.POSITIVE_INFINITY, at = all.length - 1; at >= 0; at--) {
      from = Math.min(from, (all[at] as KeyNeed).need.from);
      this.#earliestFrom.push(from);
    }
    this.#earliestFrom.reverse();
  }

  /** The log must end just before `revision` whenever the generator runs. */
  *at(revision: number, trustsWatches = true): Generator<Choice> {
    const { gaps, candidates } = this.#clues;
    const pin = gaps.pins.get(revision)?.[0];
    if (pin === undefined) {
      yield* this.#open(revision, trustsWatches);
      return;
    }
    const reserved = candidates.reserved.get(revision);
    for (const candidate of reserved === undefined ? (candidates.byKey.get(pin.key) ?? []) : [reserved]) {
      const changes = this.#fit(candidate, revision, trustsWatches);
      if (changes !== null) yield { candidate, changes };
    }
  }

  /** From now on, `key` comes before the keys that were not promoted, or were promoted earlier, up to `revision`. */
  promote(key: Key, revision: number): void {
    this.#promoted.set(key, { revision, rank: ++this.#promotions });
  }

  /**
   * The writes that keys need come first, by earliest deadline. Then, unless other clients are the better explanation,
   * come the writes that a key tolerates, and last those that make it need more.
   */
  *#open(revision: number, trustsWatches: boolean): Generator<Choice> {
    const { candidates, timelines, hasOtherWriters, clock } = this.#clues;
    const tried = new Set<Candidate>();
    for (const key of this.#dueAt(revision))
      for (const candidate of candidates.byKey.get(key) ?? []) {
        const changes = tried.has(candidate) ? null : this.#fit(candidate, revision, trustsWatches);
        if (changes === null || this.#effect(changes) >= 0) continue;
        tried.add(candidate);
        yield { candidate, changes };
      }
    if (hasOtherWriters) yield OTHER_CLIENT;
    const later: Choice[] = [];
    // The most recent writes come first, since a write that takes effect usually does so soon.
    const deadlineNs = clock.deadlineNs(revision);
    for (let at = partitionPoint(this.#byStart, ({ ns }) => ns <= deadlineNs) - 1; at >= 0; at--) {
      const { candidate } = this.#byStart[at] as Start;
      const timeline = timelines.get((candidate.puts[0] ?? candidate.deletes[0]) as Key);
      if (timeline === undefined || tried.has(candidate) || !candidate.isAvailable(deadlineNs)) continue;
      tried.add(candidate);
      const changes = this.#fit(candidate, revision, trustsWatches);
      if (changes === null) continue;
      if (this.#effect(changes) <= 0 && this.#isSpare(candidate, timeline, revision)) yield { candidate, changes };
      else if (this.#clues.isSmall) later.push({ candidate, changes });
    }
    yield* later;
  }

  /** The keys that need a write and can have it at `revision`, the most urgent first. */
  #dueAt(revision: number): Key[] {
    const due: { readonly key: Key; readonly rank: number; readonly deadline: number }[] = [];
    let at = partitionPoint(this.#needs, ({ need }) => need.to < revision);
    for (; (this.#earliestFrom[at] ?? revision) < revision; at++) {
      const { timeline, need } = this.#needs[at] as KeyNeed;
      const { key } = timeline;
      if (need.from >= revision || timeline.needAfter(key.current, revision - 1).count === 0) continue;
      const promotion = this.#promoted.get(key);
      const rank = promotion !== undefined && promotion.revision >= revision ? promotion.rank : 0;
      // A conditional write may be the only one that is left, and it can take effect only until the key changes.
      const isPerishable = this.#clues.candidates.byKey
        .get(key)
        ?.some(({ requires }) => requires === (key.current?.modRevision ?? 0));
      due.push({ key, rank, deadline: isPerishable ? timeline.nextFactAfter(revision) : need.to });
    }
    return due.sort((a, b) => b.rank - a.rank || a.deadline - b.deadline).map(({ key }) => key);
  }

  /** By how much the changes raise the number of writes that their keys need. */
  #effect(changes: readonly Change[]): number {
    let effect = 0;
    for (const change of changes) {
      const { key, modRevision, version } = change;
      const timeline = this.#clues.timelines.get(key);
      if (timeline === undefined) continue;
      effect += timeline.needAfter(version === 0 ? null : change, modRevision).count;
      effect -= timeline.needAfter(key.current, modRevision - 1).count;
    }
    return Number.isNaN(effect) ? 0 : effect;
  }

  /** Whether the candidate has a write left over after the later needs of its key. */
  #isSpare(candidate: Candidate, { needs }: Timeline, revision: number): boolean {
    if (typeof candidate.action === "string" || candidate.action.kind === "txn") return true;
    const first = partitionPoint(needs, ({ to }) => to < revision);
    let used = candidate.used + 1;
    for (const need of needs.slice(first, first + LOOKAHEAD)) {
      if (need.isDelete !== (candidate.puts.length === 0)) continue;
      used += need.count;
      if (!((candidate.startsNs[used - 1] as number) <= this.#clues.clock.deadlineNs(need.to))) return false;
    }
    return true;
  }

  /** The candidate's changes as the write of `revision`, or null if it cannot be that write. */
  #fit(candidate: Candidate, revision: number, trustsWatches: boolean): readonly Change[] | null {
    const { clock, gaps, timelines, evidence, leases } = this.#clues;
    if ((candidate.onlyAt || revision) !== revision || !candidate.isAvailable(clock.deadlineNs(revision))) return null;
    this.tries++;
    const changes = candidate.changesAt(evidence, revision);
    if (changes.length === 0) return null;
    if (!(gaps.pins.get(revision) ?? []).every((pin) => changes.some((change) => fulfils(change, pin)))) return null;
    const ended = typeof candidate.action === "string" ? leases.get(candidate.action) : undefined;
    if (ended !== undefined && ended.grants <= 1 && ended.lastPut > revision) return null;
    const last = new Map<Key, Change>(changes.map((change) => [change.key, change]));
    for (const change of last.values())
      if (this.#clues.isOnDeadLease(change) || timelines.get(change.key)?.allows(change) === false) return null;
    return trustsWatches && changes.some((change) => gaps.isUndelivered(change)) ? null : changes;
  }
}
