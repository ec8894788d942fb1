/**
 * Tells which differences between a response and the log prove a violation: those that no other choice for the gaps
 * would remove.
 */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { Call } from "../../model/calls.ts";
import type { CandidateWrite } from "../gaps/candidates.ts";
import type { Gaps } from "../gaps/gaps.ts";
import { comparisons, rangesOf } from "../index/calls.ts";
import type { Difference } from "../model/difference.ts";
import { KeySet } from "../model/key-set.ts";
import { inRange, type Key } from "../model/store.ts";
import type { Unexplained } from "./unexplained.ts";

export class Prover {
  /** The keys that have a timeline. */
  readonly timelineKeys: KeySet;
  readonly #gaps: Gaps;

  constructor(gaps: Gaps) {
    this.#gaps = gaps;
    this.timelineKeys = new KeySet(gaps.timelines.keys());
  }

  /** Whether every log that explains the other responses gives the key the same state at `revision`. */
  isCertain(key: Key, revision: number): boolean {
    const { timelines, history, observed, candidates, clock } = this.#gaps;
    if ((this.#gaps.guessedFrom.get(key) ?? Number.POSITIVE_INFINITY) <= revision) return false;
    const timeline = timelines.get(key);
    if (timeline === undefined || revision <= history.initialRevision) return true;
    const deadlineNs = clock.deadlineNs(revision);
    if (!candidates.byKey.get(key)?.some(({ startsNs }) => (startsNs[0] as number) <= deadlineNs)) return true;
    const since = timeline.lastConfirmed(revision) ?? history.initialRevision;
    const isWatched = (first: number, last: number): boolean =>
      observed.isWatched(key, false, first, last) && observed.isWatched(key, true, first, last);
    if (isWatched(since + 1, revision)) return true;
    if (this.#gaps.openBetween(since, revision) > 0) return false;
    return observed.pinned.slice(observed.pinnedThrough(since), observed.pinnedThrough(revision)).every((gap) => {
      const own = observed.pins.get(gap)?.findLast((pin) => pin.key === key);
      if (own !== undefined) return !this.#gaps.isVague(own);
      const reserved = candidates.reserved.get(gap);
      if (reserved !== undefined) return !reserved.puts.includes(key) && !reserved.deletes.includes(key);
      return !candidates.coupled.has(key) || isWatched(gap, gap);
    });
  }

  /** Whether a response that shows `key` at `revision` in another state than the log's is certainly wrong. */
  provesState(key: Key, revision: number): boolean {
    return this.isRefuted(key, revision) || this.isCertain(key, revision);
  }

  /** Whether the responses about `key` at `revision` contradict others, whatever the gaps contain. */
  isRefuted(key: Key, revision: number): boolean {
    return this.#gaps.timelines.get(key)?.isRefutedAt(revision) === true;
  }

  /** Whether the lease that the log ends at `revision` is the only explanation of a delete that is pinned there. */
  isLeaseEnd(revision: number): boolean {
    const { history, observed, candidates, clock } = this.#gaps;
    if (revision <= history.initialRevision) return true;
    const mayDelete = ({ action, deletes, startsNs, revisions }: CandidateWrite, key: Key): boolean =>
      typeof action === "string"
        ? !revisions.includes(revision) && !this.isCertain(key, revision - 1)
        : deletes.includes(key) && (startsNs[0] as number) <= clock.deadlineNs(revision);
    return (observed.pins.get(revision) ?? []).some(
      ({ key, kind }) => kind === "delete" && !candidates.byKey.get(key)?.some((one) => mayDelete(one, key)),
    );
  }

  /** Whether `difference` in the response to `call`, executed at `revision`, is certainly wrong. */
  proves(difference: Difference, call: Call, revision: number): boolean {
    if (difference.kind === "field" && difference.isMalformed) return true;
    if (difference.kind === "state") {
      const { key, got } = difference;
      const at = Math.min(difference.revision, revision);
      if (this.isRefuted(key, at) || (got !== null && got.modRevision > difference.revision)) return true;
      // Whether a key is omitted can depend on the other keys, through sorting and limits.
      if (got !== null) return this.isCertain(key, at);
    }
    const ranges = difference.kind === "branch" ? difference.txn.compare : rangesOf(call);
    return ranges.every((range) => {
      const at = ("revision" in range && (range.revision as number)) || revision;
      if (!range.rangeEnd) return this.isCertain(this.#gaps.history.store.key(range.key), at);
      // A key is certain unless it has a timeline or a guess.
      if (this.timelineKeys.someIn(range, (key) => !this.isCertain(key, at))) return false;
      for (const key of this.#gaps.guessedFrom.keys())
        if (inRange(key.name, range) && !this.isCertain(key, at)) return false;
      return true;
    });
  }

  /** Whether no choice for earlier gaps can give this gap a write. The log must end just before it. */
  isHopeless(gap: Unexplained): boolean {
    const { history, candidates, observed, clock, timelines } = this.#gaps;
    const { revision, count, why } = gap;
    const last = revision + count - 1;
    const started = partitionPoint(candidates.startsNs, (ns) => ns <= clock.deadlineNs(last));
    if (!this.#gaps.hasOtherWriters && history.gapsBetween(history.initialRevision, last) > started) return true;
    const pins = observed.pins.get(revision);
    if (pins === undefined) {
      const isWatched = (key: Key): boolean =>
        [false, true].every((kind) => observed.isWatched(key, kind, revision, revision));
      return [...timelines.keys()].every(isWatched) || this.#exceedsVersions(revision);
    }
    const reserved = candidates.reserved.get(revision);
    // A write that is pinned to this gap alone is in the log already only if a guess took it.
    const isTaken = reserved?.onlyAt === revision && reserved.puts.some((key) => this.#gaps.guessedFrom.has(key));
    if (reserved !== undefined && (why === "early" || (why === "repeated" && !isTaken))) return true;
    if (pins.some((pin) => pin.kind === "put" && !candidates.mayPut(pin.key, pin.value))) return true;
    const possible = reserved === undefined ? pins.flatMap(({ key }) => candidates.byKey.get(key) ?? []) : [reserved];
    return possible.every((candidate) => this.#behavesCertainly(candidate, revision));
  }

  #behavesCertainly(candidate: CandidateWrite, revision: number): boolean {
    const { history, leases } = this.#gaps;
    const { action, puts, deletes, used, onlyAt } = candidate;
    if (onlyAt !== 0 && onlyAt !== revision) return true;
    const compared =
      typeof action === "string" ? [] : comparisons(action).flatMap((range) => history.store.keysIn(range));
    const isLeased = [...leases.values()].some(({ keys }) => puts.some((key) => keys.has(key)));
    const isUsedByChoice = used > 0 && candidate.changesAt(history, revision).length > 0;
    return (
      !isLeased &&
      !isUsedByChoice &&
      [...puts, ...deletes, ...compared].every((key) => this.isCertain(key, revision - 1))
    );
  }

  /** Whether the versions of all keys account for fewer writes around `revision` than there are gaps. */
  #exceedsVersions(revision: number): boolean {
    let [from, to, writes] = [0, Number.POSITIVE_INFINITY, 0];
    for (const timeline of this.#gaps.timelines.values()) {
      const need = timeline.plannedAt(revision);
      if (!need.isExact) return false;
      [from, to, writes] = [Math.max(from, need.from), Math.min(to, need.to), writes + need.count];
    }
    return this.#gaps.openBetween(from, to) > writes;
  }
}
