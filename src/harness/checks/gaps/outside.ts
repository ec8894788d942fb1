/**
 * Tells where the model depends on a state that the history does not show: that of keys from before the history, and
 * that of other clients' keys. The log has only a guess for it. So a difference that such a state may explain proves
 * nothing, and neither does a search that failed because of it.
 *
 * A **speculative** comparison tries the other guesses that are cheap to try: both branches of a write that compares
 * such a state, and an earlier lifetime of a lease. It shows that a violation remains, and never lets a check pass.
 */
import type { Call, KeyRange, TxnCompare } from "../../model/calls.ts";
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
  readonly isSpeculative: boolean;
}

/** A write with more variants than this is not tried in all of them. */
const VARIANTS_MAX = 32;
/** Other clients can leave any number of gaps. More than this many are taken to be affected, which is always safe. */
const EXAMINED_GAPS_MAX = 100_000;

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

  /** Whether the range may have keys at `revision` that no record names. */
  mayHaveUnnamedKeys(range: KeyRange, revision: number): boolean {
    const { olderKeys, otherClients } = this.#gaps;
    if (olderKeys.isGuessed && olderKeys.mayHaveUnnamed(revision, range)) return true;
    return Boolean(range.rangeEnd) && otherClients.mayBeAnywhere;
  }

  /**
   * The other requests that a candidate may amount to as the write of `gap`, if its comparisons of hidden states come
   * out differently than in the log. Empty unless the comparison is speculative.
   */
  variantsOf({ action }: CandidateWrite, gap: number): readonly Call[] {
    if (!this.#gaps.isSpeculative || typeof action === "string" || !this.#comparesHidden(action, gap)) return [];
    return this.#variants(action, gap);
  }

  #comparesHidden(call: Call, gap: number): boolean {
    return comparisons(call).some((comparison) => this.#isHidden(comparison, gap));
  }

  #isHidden(comparison: TxnCompare, gap: number): boolean {
    const isHidden = (key: Key): boolean => this.hides(key, gap - 1, fieldsCompared(comparison));
    return this.mayHaveUnnamedKeys(comparison, gap - 1) || this.#gaps.history.store.keysIn(comparison).some(isHidden);
  }

  /** Either all hidden comparisons of a transaction hold, or it fails. The list ends early above `VARIANTS_MAX`. */
  #variants(call: Call, gap: number): readonly Call[] {
    if (call.kind !== "txn") return [call];
    const product = <A, B, Both>(some: readonly A[], others: readonly B[], join: (a: A, b: B) => Both): Both[] =>
      some.flatMap((a) => others.map((b) => join(a, b))).slice(0, VARIANTS_MAX + 1);
    const [successes, failures] = [call.success, call.failure].map((branch) =>
      branch.reduce<Call[][]>((all, step) => product(all, this.#variants(step, gap), (a, b) => [...a, b]), [[]]),
    ) as [Call[][], Call[][]];
    const compare = call.compare.filter((comparison) => !this.#isHidden(comparison, gap));
    const held = product(successes, failures, (success, failure): Call => ({ kind: "txn", compare, success, failure }));
    if (compare.length === call.compare.length) return held;
    return [...held, ...failures.map((success): Call => ({ kind: "txn", compare: [], success, failure: [] }))];
  }

  /** Whether the true write of one of the gaps up to `revision` may be missing from the choices of the search. */
  mayAffectGapsThrough(revision: number): boolean {
    const { history } = this.#gaps;
    if (!this.exists) return false;
    if (history.gapsBetween(history.initialRevision, revision) > EXAMINED_GAPS_MAX) return true;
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
    const writers = known.writersOf(gap);
    const mayEndOlderLease = writers.some((one) => candidates.olderLeaseEnds.has(one));
    if (mayEndOlderLease && this.#mayExpireUnseen(gap)) return true;
    return pins.some((pin) => this.#mayMisfit(pin, pins)) || writers.some(mayDiffer);
  }

  /** Whether an open gap may be the end of a lease from before the history, in a way that the search does not try. */
  #mayBeOlderLeaseEnd(gap: number): boolean {
    const { olderKeys, observed, hasOtherWriters } = this.#gaps;
    if (!olderKeys.mayExist || observed.areAllDeletesWatched(gap)) return false;
    // With other writers, the search does try a gap that changes none of the keys in the log.
    const isUntried = !hasOtherWriters && olderKeys.isGuessed && olderKeys.mayHaveUnnamed(gap - 1);
    return isUntried || this.#mayExpireUnseen(gap);
  }

  /** Whether the log has a key on an unknown lease, whose end may have deleted it at `gap`. */
  #mayExpireUnseen(gap: number): boolean {
    const { olderKeys, observed } = this.#gaps;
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
    const mayBeWrong = (key: Key): boolean => {
      if (key.at(history.initialRevision) === null) return otherClients.sharedKeys.has(key);
      const isGuess = olderKeys.stateOf(key)?.isGuess === true && olderKeys.hides(key, gap - 1, []);
      return isGuess || otherClients.mayOwn(key);
    };
    if (puts.some(mayBeWrong) || deletes.some(mayBeWrong)) return true;
    if (typeof action === "string") return false;
    const triesAllBranches = (): boolean =>
      this.#gaps.isSpeculative && this.#variants(action, gap).length <= VARIANTS_MAX;
    if (this.#comparesHidden(action, gap) && !triesAllBranches()) return true;
    return simpleCalls(action).some(
      (step) =>
        step.kind === "put" &&
        (step.ignoreValue === true || step.ignoreLease === true) &&
        this.hides(history.store.key(step.key), gap - 1, []),
    );
  }
}
