/**
 * Tells which differences between a response and the log prove a violation: those that no other choice for the gaps
 * would remove.
 *
 * Each argument here assumes that some log explains the history, and shows that this true log would have the same
 * difference, which is a contradiction. `KnownGaps` says what all logs share. The search makes only choices that fit
 * the pins and the watches, except for the guesses that it reports to `noteGuess`.
 */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { Call, KeyRange } from "../../model/calls.ts";
import type { CandidateWrite } from "../gaps/candidates.ts";
import type { Gaps } from "../gaps/gaps.ts";
import { type Proven, proven } from "../gaps/proven.ts";
import { comparisons, executedCalls } from "../index/calls.ts";
import { FIELDS, type Field } from "../index/facts.ts";
import type { Difference } from "../model/difference.ts";
import { KeySet } from "../model/key-set.ts";
import { inRange, type Key, type KeyState } from "../model/store.ts";
import { type Dependency, dependenciesOf, differingField } from "./dependencies.ts";
import type { Unexplained } from "./unexplained.ts";

export class Prover {
  /** The keys that have a timeline. */
  readonly timelineKeys: KeySet;
  readonly #gaps: Gaps;
  readonly #guessedFrom = new Map<Key, number>();

  constructor(gaps: Gaps) {
    this.#gaps = gaps;
    this.timelineKeys = new KeySet(gaps.timelines.keys());
  }

  /** The keys that a guess which does not fit the responses may have left wrong, each with the first such revision. */
  get guessedFrom(): ReadonlyMap<Key, number> {
    return this.#guessedFrom;
  }

  noteGuess(key: Key, revision: number): void {
    if (!this.#guessedFrom.has(key)) this.#guessedFrom.set(key, revision);
  }

  /**
   * Whether the true log agrees with this one on the key's existence and mod revision at `revision`, and on `fields`.
   * Both agree with a fact that confirms the log, or else start in the same state, and every later change is known. A
   * field that is UNKNOWN in the log agrees with anything.
   */
  isCertain(key: Key, revision: number, fields: readonly Field[] = FIELDS): Proven {
    const { timelines, history, known, olderKeys, otherClients } = this.#gaps;
    if ((this.#guessedFrom.get(key) ?? Infinity) <= revision || otherClients.mayOwn(key)) return false;
    const timeline = timelines.get(key);
    const startsWithGuess = olderKeys.stateOf(key)?.isGuess === true;
    if (timeline === undefined || revision <= history.initialRevision) return proven(!startsWithGuess);
    const open = known.mayHaveLease(key) ? fields : fields.filter((field) => field !== "lease");
    const since = timeline.lastConfirmed(revision, open) ?? (startsWithGuess ? null : history.initialRevision);
    return since !== null && known.areChangesKnown(key, since, revision, open);
  }

  /** Like `isCertain`, for every key of a range. That includes the keys that no record names. */
  isRangeCertain(range: KeyRange, revision: number, fields: readonly Field[]): Proven {
    return proven(
      !this.#gaps.outside.mayHaveUnnamedKeys(range, revision) && this.#areAllCertain(range, revision, fields),
    );
  }

  /** Whether a response that shows `key` as `got` at `revision`, unlike the log, is certainly wrong. */
  provesState(key: Key, revision: number, got: KeyState | null): Proven {
    const expected = key.at(revision);
    const isRefuted = this.isRefuted(key, revision) || (got !== null && this.isRefuted(key, got.createRevision));
    return isRefuted || this.isCertain(key, revision, differingField(expected, got) ?? FIELDS);
  }

  /** Whether the facts about `key` at `revision` contradict others. A timeline reads no choice of the search. */
  isRefuted(key: Key, revision: number): Proven {
    const { timelines, otherClients } = this.#gaps;
    return proven(timelines.get(key)?.isRefutedAt(revision) === true && !otherClients.mayOwn(key));
  }

  /**
   * Whether the true log has the same puts and deletes of `key` at `revision`, in the same order. The state before it
   * decides whether a delete changes anything. The state after it then tells the rest, unless a put may be undone.
   */
  areChangesCertain(key: Key, revision: number): Proven {
    const { history, candidates, olderKeys } = this.#gaps;
    if (!history.isGap(revision)) return this.isCertain(key, revision - 1, []);
    // Only the version tells a rewrite from a put, and the log may not have that of an older key.
    if (candidates.recreated.has(key) && olderKeys.hides(key, revision - 1, ["version"])) return false;
    const fields: readonly Field[] = candidates.recreated.has(key) ? ["version"] : [];
    return (
      !candidates.undone.has(key) && this.isCertain(key, revision - 1, []) && this.isCertain(key, revision, fields)
    );
  }

  /**
   * Whether the true log ends the same lease at `revision` as this one. A delete is pinned there that no request can
   * have made. It is then the end of the lease that the key had, and either the key can have had only one, or its
   * lease is certain.
   */
  isLeaseEnd(revision: number): Proven {
    const { history, observed, known, olderKeys } = this.#gaps;
    // An earlier epoch keeps an end only if it is certain, unless this attempt is repeated without the others.
    if (revision <= history.initialRevision) return proven(true);
    const pins = observed.pins.get(revision) ?? [];
    if (pins.length === 0) return false;
    const writers = known.writersOf(revision);
    if (writers.some(({ action }) => typeof action !== "string")) return false;
    const isOnlyLease = writers.length === 1 && writers[0]?.revisions.includes(revision) === true;
    const identifies = (key: Key): boolean =>
      (isOnlyLease && !olderKeys.hides(key, revision - 1, ["lease"])) ||
      (this.isCertain(key, revision - 1, ["lease"]) && key.at(revision) === null);
    return proven(pins.some(({ key }) => identifies(key)));
  }

  /** Whether `difference` in the response to `call`, executed at `revision`, is certainly wrong. */
  proves(difference: Difference, call: Call, revision: number): Proven {
    if (difference.kind === "field" && (difference.isMalformed || difference.contradictsItself)) return proven(true);
    if (difference.kind === "state") {
      const { key, got } = difference;
      // No store returns a write from a later revision than the one that it read.
      if (got !== null && got.modRevision > difference.revision) return proven(true);
      if (this.isRefuted(key, Math.min(difference.revision, revision))) return proven(true);
      if (got !== null && (this.isRefuted(key, got.createRevision) || this.isOtherWrite(key, got.modRevision)))
        return proven(true);
    }
    const dependencies = dependenciesOf(difference, call, revision);
    return proven(
      dependencies.every(
        (one) => this.#areAllCertain(one.range, one.revision, one.fields) && !this.#needsHiddenState(one),
      ),
    );
  }

  /** Whether a state that the history does not show may explain a difference that is not proven. */
  mayBeOutside(difference: Difference, call: Call, revision: number): boolean {
    const { outside, history } = this.#gaps;
    const isHidden = ({ range, revision: at, fields }: Dependency): boolean =>
      history.store.keysIn(range).some((key) => outside.hides(key, at - 1, fields));
    return (
      outside.exists &&
      dependenciesOf(difference, call, revision).some((one) => this.#needsHiddenState(one) || isHidden(one))
    );
  }

  /** Whether an acknowledged request wrote `revision` without a put of `key`. Its puts are the same in every log. */
  isOtherWrite(key: Key, revision: number): Proven {
    const { history } = this.#gaps;
    const writer = history.writerOf(revision);
    const { call, result } = writer < 0 ? { call: null, result: null } : history.call(writer);
    if (call === null || result === null) return false;
    return proven(!executedCalls(call, result).some(([step]) => step.kind === "put" && step.key === key.name));
  }

  #areAllCertain(range: KeyRange, revision: number, fields: readonly Field[]): boolean {
    const { history, outside } = this.#gaps;
    const isCertain = (key: Key): boolean => this.isCertain(key, revision, fields);
    if (!range.rangeEnd || outside.exists) return history.store.keysIn(range).every(isCertain);
    // A key is certain unless it has a timeline or a guess.
    if (this.timelineKeys.someIn(range, (key) => !isCertain(key))) return false;
    return [...this.#guessedFrom.keys()].every((key) => !inRange(key.name, range) || isCertain(key));
  }

  /** Whether the model's response may rest on a key that it does not have, or on an UNKNOWN field taken as a number. */
  #needsHiddenState({ range, revision, fields, isOrdered, countsUnreturnedKeys }: Dependency): boolean {
    const { outside, history } = this.#gaps;
    if (!outside.exists) return false;
    if (countsUnreturnedKeys && outside.mayHaveUnnamedKeys(range, revision)) return true;
    return isOrdered && history.store.keysIn(range).some((key) => outside.hides(key, revision, fields));
  }

  /** Whether no choice for earlier gaps can give this gap a write. The log must end just before it. */
  isHopeless({ revision, count }: Unexplained): Proven {
    const { history, candidates, observed, clock, known, outside, olderKeys, hasOtherWriters } = this.#gaps;
    const last = revision + count - 1;
    // Each gap takes one write, which must have started before its revision was seen.
    const started = partitionPoint(candidates.startsNs, (ns) => ns <= clock.deadlineNs(last));
    const hasAllWrites = !hasOtherWriters && !olderKeys.isGuessed;
    if (hasAllWrites && history.gapsBetween(history.initialRevision, last) > started) return proven(true);
    // Whichever write made the put, a watch has missed it.
    if (observed.hasUndeliveredPin(revision)) return proven(true);
    if (outside.mayAffectGap(revision)) return false;
    // In another log, one of the deleted keys may exist without a lease, so that another client may have deleted it.
    const deletable = this.#gaps.otherClients.deletableKeys(observed.pins.get(revision) ?? []);
    if (!deletable.every((key) => this.isCertain(key, revision - 1, ["lease"]))) return false;
    if (observed.pins.has(revision))
      return proven(known.writersOf(revision).every((candidate) => this.#failsInEveryLog(candidate, revision)));
    // A write changes some key, and a watch of that key would have pinned the gap.
    const isWatched = (key: Key): boolean =>
      [false, true].every((isDelete) => observed.isWatched(key, isDelete, revision, revision));
    return proven([...candidates.byKey.keys()].every(isWatched) || this.#exceedsVersions(revision));
  }

  /**
   * Whether a candidate that does not fit a pinned gap in this log fits it in no other. It makes the same changes if
   * its keys are certain. Two reasons depend on choices all the same: that its lease has ended, and that it is used up.
   */
  #failsInEveryLog(candidate: CandidateWrite, revision: number): boolean {
    const { history, leases, outside } = this.#gaps;
    const { action, puts, deletes, used } = candidate;
    const compared: readonly KeyRange[] = typeof action === "string" ? [] : comparisons(action);
    const isLeased = [...leases.values()].some(({ keys }) => puts.some((key) => keys.has(key)));
    const variants = [undefined, ...outside.variantsOf(candidate, revision)];
    const isUsedByChoice = used > 0 && variants.some((one) => candidate.changesAt(history, revision, one).length > 0);
    const keys = [...puts, ...deletes, ...compared.flatMap((range) => history.store.keysIn(range))];
    return !isLeased && !isUsedByChoice && keys.every((key) => this.isCertain(key, revision - 1));
  }

  /**
   * Whether the versions of all keys that a candidate can change account for fewer writes around `revision` than there
   * are open gaps. A version counts every put, and shows that there was no delete.
   */
  #exceedsVersions(revision: number): boolean {
    const { candidates, timelines, known } = this.#gaps;
    let [from, to, writes] = [0, Number.POSITIVE_INFINITY, 0];
    for (const key of candidates.byKey.keys()) {
      const need = timelines.get(key)?.plannedAt(revision);
      if (!need?.isExact) return false;
      [from, to, writes] = [Math.max(from, need.from), Math.min(to, need.to), writes + need.count];
    }
    return from < revision && revision <= to && known.openBetween(from, to) > writes;
  }
}
