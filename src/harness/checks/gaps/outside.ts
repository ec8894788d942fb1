/**
 * Tells where the model depends on a state that the history does not show: that of keys from before the history, and
 * that of other clients' keys. The log has only a guess for it, and the search does not try other guesses. So a
 * difference that such a state may explain proves nothing, and neither does a search that failed because of it.
 */
import type { KeyRange } from "../../model/calls.ts";
import { comparisons, simpleCalls } from "../index/calls.ts";
import { type Fact, type Field, fieldsCompared } from "../index/facts.ts";
import type { IndexedHistory } from "../index/history.ts";
import type { RevisionClock } from "../index/revision-clock.ts";
import { type Key, UNKNOWN } from "../model/store.ts";
import type { Candidates, CandidateWrite } from "./candidates.ts";
import type { KnownGaps } from "./known.ts";
import type { ObservedChanges } from "./observed.ts";
import type { OlderKeys } from "./older-keys.ts";
import type { OtherClients } from "./other-clients.ts";

/** The parts of `Gaps` that are built before this one. */
interface Gaps {
  readonly history: IndexedHistory;
  readonly clock: RevisionClock;
  readonly observed: ObservedChanges;
  readonly candidates: Candidates;
  readonly known: KnownGaps;
  readonly olderKeys: OlderKeys;
  readonly otherClients: OtherClients;
  readonly hasOtherWriters: boolean;
}

export class Outside {
  /** False if the history shows every state, so that every other answer is false too. */
  readonly exists: boolean;
  readonly #gaps: Gaps;

  constructor(gaps: Gaps) {
    const { olderKeys, otherClients } = gaps;
    this.#gaps = gaps;
    this.exists = olderKeys.mayExist || otherClients.mayBeAnywhere || otherClients.sharedKeys.size > 0;
  }

  /** Whether the key's existence at `revision`, or one of `fields`, may depend on what the history does not show. */
  hides(key: Key, revision: number, fields: readonly Field[]): boolean {
    const { olderKeys, otherClients } = this.#gaps;
    return otherClients.mayOwn(key) || olderKeys.hides(key, revision, fields);
  }

  /** Whether the range may have keys that no record names. */
  mayHaveUnnamedKeys({ rangeEnd }: KeyRange): boolean {
    const { olderKeys, otherClients } = this.#gaps;
    return Boolean(rangeEnd) && (olderKeys.mayExist || otherClients.mayBeAnywhere);
  }

  /** Whether the true write of one of the gaps up to `revision` may be missing from the choices of the search. */
  mayAffectGapsThrough(revision: number): boolean {
    const { history } = this.#gaps;
    if (!this.exists) return false;
    for (let gap = history.initialRevision + 1; gap <= revision; gap++)
      if (history.isGap(gap) && this.mayAffectGap(gap)) return true;
    return false;
  }

  /** Whether the true write of `gap` may be missing from the choices of the search. */
  mayAffectGap(gap: number): boolean {
    const { observed, known, candidates, clock } = this.#gaps;
    if (!this.exists) return false;
    const pins = observed.pins.get(gap);
    if (pins === undefined) {
      const deadlineNs = clock.deadlineNs(gap);
      const mayDiffer = (one: CandidateWrite): boolean => one.mayFill(gap, deadlineNs) && this.#mayDiffer(one, gap);
      return this.#mayBeOlderLeaseEnd(gap) || candidates.requests.some(mayDiffer);
    }
    const mayDiffer = (one: CandidateWrite): boolean => this.#mayDiffer(one, gap);
    return pins.some((pin) => this.#mayMisfit(pin, pins)) || known.writersOf(gap).some(mayDiffer);
  }

  /** Whether an open gap may be the end of a lease from before the history, in a way that the search does not try. */
  #mayBeOlderLeaseEnd(gap: number): boolean {
    const { olderKeys, observed, hasOtherWriters } = this.#gaps;
    if (!olderKeys.mayExist || observed.areAllDeletesWatched(gap)) return false;
    // With other writers, the search does try a gap that changes none of the keys in the log.
    if (!hasOtherWriters) return true;
    return [...olderKeys.states].some(
      ([key, { isOnUnknownLease }]) =>
        isOnUnknownLease && olderKeys.mayExpireAt(key, gap) && !observed.isWatched(key, true, gap, gap),
    );
  }

  /** Whether the log may lack the state that a pinned change needs, although the store had it. */
  #mayMisfit({ key, kind, modRevision, version, createRevision }: Fact, pins: readonly Fact[]): boolean {
    const { olderKeys, otherClients } = this.#gaps;
    // A gap that changes only other clients' keys is taken from its pins.
    if (otherClients.sharedKeys.has(key)) return !pins.every((pin) => otherClients.sharedKeys.has(pin.key));
    if (kind === "delete") return olderKeys.hides(key, modRevision - 1, ["lease"]);
    // A create revision would have shown whether the key is older.
    return version !== UNKNOWN && createRevision === UNKNOWN && olderKeys.hides(key, modRevision - 1, ["version"]);
  }

  /** Whether the candidate, as the write of `gap`, may have changed other keys in the store than it does in the log. */
  #mayDiffer({ action, puts, deletes }: CandidateWrite, gap: number): boolean {
    const { history, olderKeys, otherClients } = this.#gaps;
    // A delete of a key that the log lacks changes nothing there, and leaves the key absent, as it does in the store.
    const isGuessedToExist = (key: Key): boolean =>
      olderKeys.stateOf(key)?.isGuess === true && key.at(history.initialRevision) !== null;
    const mayBeWrong = (key: Key): boolean =>
      otherClients.sharedKeys.has(key) || (isGuessedToExist(key) && olderKeys.hides(key, gap - 1, []));
    if (puts.some(mayBeWrong) || deletes.some(mayBeWrong)) return true;
    if (typeof action === "string") return false;
    for (const comparison of comparisons(action)) {
      const isHidden = (key: Key): boolean => this.hides(key, gap - 1, fieldsCompared(comparison));
      if (this.mayHaveUnnamedKeys(comparison) || history.store.keysIn(comparison).some(isHidden)) return true;
    }
    return simpleCalls(action).some(
      (step) =>
        step.kind === "put" &&
        (step.ignoreValue === true || step.ignoreLease === true) &&
        this.hides(history.store.key(step.key), gap - 1, []),
    );
  }
}
