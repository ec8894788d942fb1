/**
 * Establishes the store's log. Acknowledged writes have their revisions. The gaps between them are filled in order, and
 * where the responses leave a choice, a depth-first search finds writes that fit all responses.
 */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { Budget } from "../budget.ts";
import type { Gaps } from "../gaps/gaps.ts";
import type { Proven } from "../gaps/proven.ts";
import { Execution } from "../model/execute.ts";
import type { Key } from "../model/store.ts";
import { type Choice, Choices } from "./choices.ts";
import { bestGuess, type Unexplained } from "./unexplained.ts";

/** A response that depends on the choices, and that the log must explain once it has reached `revision`. */
export interface Constraint {
  readonly revision: number;
  /** If it is about one key: that key, and the revision above which the gaps matter. */
  readonly subject?: { readonly key: Key; readonly since: number };
  /** The work of one call of `isMet`, in steps. Default: 1. */
  readonly cost?: number;
  isMet(): boolean;
  /** Called if it is not met: whether a state that the history does not show may be the reason. Default: false. */
  mayBeOutside?(): boolean;
}

interface SearchOptions {
  /** In order of revision. */
  readonly constraints: readonly Constraint[];
  readonly budget: Budget;
  /** Whether a gap for which there is no choice is a violation whatever earlier gaps contain. */
  isHopeless(gap: Unexplained): Proven;
  /** Called for each key that a guess which does not fit the responses may have left wrong. */
  onGuess(key: Key, revision: number): void;
  /** Whether the store may have been compacted to exactly this revision. */
  mayBeCompacted(revision: number): boolean;
}

/** The steps that backtracking may spend on one conflict, and the number of gaps that it can go back. */
const CONFLICT_STEPS = 100_000;
const DEPTH_MAX = 4096;
const RETRIES_MAX = 8;

/** The choices in the log, as a list that later choices extend without copying it. */
interface Path {
  readonly revision: number;
  readonly choice: Choice;
  readonly before: Path | null;
}

/** The furthest conflict, while the search backtracks to get past it. */
interface Conflict {
  readonly position: number;
  readonly path: Path | null;
  readonly stepsLimit: number;
  /** The lowest revision that backtracking has undone. */
  undone: number;
}

export class LogSearch {
  /** The gaps for which no write was found. The log has the best guess for each. */
  readonly unexplained: Map<number, Unexplained> = new Map();
  /** How often the search has changed its mind. */
  rewinds = 0;
  /**
   * True if the search tried every choice in vain. That proves a violation: the true log is one sequence of choices,
   * and would have met every constraint. A state from outside the history can break that argument, and then the search
   * is only exhausted.
   */
  isRefuted = false;
  isExhausted = false;
  readonly #choices: Choices;
  readonly #gaps: Gaps;
  readonly #options: SearchOptions;
  #stack: { readonly revision: number; readonly choices: Iterator<Choice>; isSwapped?: boolean }[] = [];
  /** Whether the stack holds every choice so far. */
  #isComplete = true;
  /** Whether the search has passed over a log that a write or a state from outside the history may have made right. */
  #mayHaveMissedOutside = false;
  #path: Path | null = null;
  #conflict: Conflict | null = null;
  /** After the search has given up on a conflict: the choices that lead back to it, and its position. */
  #script = new Map<number, Choice>();
  #acceptedUntil = 0;
  readonly #retries = new Map<number, number>();
  #revision: number;
  #nextConstraint = 0;
  #steps = 0;

  constructor(gaps: Gaps, options: SearchOptions) {
    this.#gaps = gaps;
    this.#options = options;
    this.#choices = new Choices(gaps, options.mayBeCompacted);
    this.#revision = gaps.history.initialRevision + 1;
  }

  /** Fills the history's store. The log is complete even if it does not explain every response. */
  run(): void {
    const { history, clock } = this.#gaps;
    for (;;) {
      // Constraints are checked between revisions: position 2r is the write of revision r, and 2r + 1 its constraints.
      const revision = this.#revision;
      if (!this.#meetsConstraints()) {
        this.#backtrack(2 * revision - 1);
        continue;
      }
      if (this.#conflict !== null && 2 * revision > this.#conflict.position) this.#conflict = null;
      if (revision > clock.lastRevision) return;
      const writer = history.writerOf(revision);
      if (writer >= 0) this.#applyAcknowledged(writer);
      else if (!this.#fillGap()) this.#backtrack(2 * revision);
    }
  }

  get #work(): number {
    return this.#steps + this.#choices.tries;
  }

  #applyAcknowledged(writer: number): void {
    const { history } = this.#gaps;
    const { operations, store } = history;
    const revision = this.#revision++;
    if (this.#conflict !== null) this.#steps++;
    if (writer >= operations.length) {
      const { call, result } = history.call(writer);
      if (call !== null && result !== null)
        for (const change of new Execution(store, revision - 1, writer, call, result).changes) store.append(change);
      return;
    }
    const key = history.keyOf(operations.key.get(writer));
    const deletes = operations.isDelete(writer) || (operations.recreatesKey(writer) && key.current !== null);
    if (deletes) store.append(key.deletion(revision, writer));
    if (operations.isDelete(writer)) return;
    const value = history.valueOf(operations.value.get(writer));
    store.append(key.put(key.current, revision, value, operations.lease(writer), writer));
  }

  /** Returns false if there is no choice and backtracking may help. */
  #fillGap(): boolean {
    const revision = this.#revision;
    const scripted = this.#script.get(revision);
    this.#script.delete(revision);
    if (scripted !== undefined) return this.#apply(scripted);
    const surplus = this.#surplus(revision);
    const choices = this.#choices.at(revision);
    const first = surplus > 0 ? null : choices.next();
    if (first?.done === false) {
      if (first.value.isLastResort && !this.#options.budget.expired() && this.#retry(2 * revision)) return true;
      this.#stack.push({ revision, choices });
      if (this.#stack.length > 2 * DEPTH_MAX) this.#forget(DEPTH_MAX);
      return this.#apply(first.value);
    }
    if (surplus > 0 && this.#gaps.hasOtherWriters) {
      // The candidates keep only the last gaps of this run, although one of them may have needed an earlier one.
      this.#mayHaveMissedOutside ||= this.#gaps.candidates.byKey.size > 0;
      this.#revision += surplus;
      return true;
    }
    const gap = bestGuess(this.#gaps, this.#choices, revision, Math.max(surplus, 1));
    const isHopeless = this.#options.isHopeless(gap);
    if (!isHopeless && 2 * revision > this.#acceptedUntil) return false;
    this.#forget(0);
    this.#conflict = null;
    // Without a proof, a write that contradicts a watch is a worse guess than none.
    const isBaseless = gap.why === "undelivered" && !isHopeless && !this.isRefuted;
    const guess: Unexplained = isBaseless ? { ...gap, why: "empty", candidate: null, changes: [] } : gap;
    // A guess can be wrong by what it changes, and by a pinned change that it leaves out.
    for (const { key } of isHopeless ? [] : [...guess.changes, ...(this.#gaps.observed.pins.get(revision) ?? [])])
      this.#options.onGuess(key, revision);
    this.unexplained.set(revision, { ...guess, isProven: isHopeless });
    this.#apply(guess);
    this.#revision = revision + gap.count;
    return true;
  }

  /** How many gaps from `revision` on cannot be the history's writes, because more follow in a row than it has. */
  #surplus(revision: number): number {
    const { history, observed, clock, candidates } = this.#gaps;
    const next = Math.min(
      history.writeRevisions[history.writesThrough(revision)] ?? clock.lastRevision + 1,
      observed.pinned[observed.pinnedThrough(revision - 1)] ?? Number.POSITIVE_INFINITY,
      (this.#options.constraints[this.#nextConstraint]?.revision ?? Number.POSITIVE_INFINITY) + 1,
    );
    return Math.max(0, next - revision - candidates.startsNs.length);
  }

  #apply(choice: Choice): true {
    const { candidate, changes } = choice;
    for (const change of changes) this.#gaps.history.store.append(change);
    candidate?.revisions.push(this.#revision);
    if (candidate !== null || this.#stack.length > 0)
      this.#path = { revision: this.#revision, choice, before: this.#path };
    this.#revision++;
    this.#steps++;
    return true;
  }

  #meetsConstraints(): boolean {
    const { constraints } = this.#options;
    const position = 2 * this.#revision - 1;
    for (; this.#nextConstraint < constraints.length; this.#nextConstraint++) {
      const next = constraints[this.#nextConstraint] as Constraint;
      if (next.revision >= this.#revision) break;
      if (this.#conflict !== null) this.#steps += next.cost ?? 1;
      if (position <= this.#acceptedUntil || next.isMet()) continue;
      if (this.#isComplete) this.#mayHaveMissedOutside ||= next.mayBeOutside?.() === true;
      return false;
    }
    return true;
  }

  /**
   * Applies the next choice of the latest gap that has one. If there is none, or the budget is spent, it rewinds so
   * that the log leads to the furthest conflict again, and accepts that conflict.
   */
  #backtrack(position: number): void {
    const { budget } = this.#options;
    if (this.#conflict === null || position > this.#conflict.position) {
      const undone = this.#conflict?.undone ?? this.#revision;
      this.#conflict = { position, path: this.#path, stepsLimit: this.#work + CONFLICT_STEPS, undone };
    }
    const conflict = this.#conflict;
    const hasBudget = (): boolean => this.#work < Math.min(conflict.stepsLimit, budget.steps) && !budget.expired();
    if (hasBudget() && (this.#swapPrevious(position) || this.#retry(position))) return;
    for (let top = this.#stack.at(-1); top !== undefined && hasBudget(); top = this.#stack.at(-1)) {
      this.#rewind(top.revision);
      const next = top.choices.next();
      if (!next.done) {
        this.#apply(next.value);
        return;
      }
      this.#stack.pop();
    }
    if (this.#stack.length === 0 && this.#isComplete) {
      this.isExhausted = true;
      this.isRefuted =
        !this.#mayHaveMissedOutside && !this.#gaps.outside.mayAffectGapsThrough(Math.floor(conflict.position / 2));
    }
    this.#script = new Map();
    for (let step = conflict.path; step !== null && step.revision >= conflict.undone; step = step.before)
      this.#script.set(step.revision, step.choice);
    this.#rewind(Math.min(conflict.undone, this.#revision));
    this.#forget(0);
    this.#acceptedUntil = conflict.position;
    this.#conflict = null;
  }

  /**
   * A gap is often left without a write because the gap just before it took one too soon, such as the delete that must
   * come last. Tries that gap's next choice, which costs far less than `#retry`. Returns false if neither is possible.
   */
  #swapPrevious(position: number): boolean {
    const top = this.#stack.at(-1);
    if (top === undefined || position !== 2 * (top.revision + 1) || top.isSwapped) return false;
    top.isSwapped = true;
    this.#rewind(top.revision);
    const next = top.choices.next();
    if ((next.done || next.value.isLastResort) && this.#retry(position)) return true;
    return !next.done && this.#apply(next.value);
  }

  /**
   * Fills the gaps before a conflict again in another order. That usually finds at once what chronological backtracking
   * reaches only after trying every other key's writes. Returns false once that has been tried often enough.
   */
  #retry(position: number): boolean {
    const retries = this.#retries.get(position) ?? 0;
    const constraint = position % 2 === 1 ? this.#options.constraints[this.#nextConstraint] : undefined;
    const { subject } = constraint ?? {};
    const { history, clock } = this.#gaps;
    const lastWrite = history.writeRevisions[history.writesThrough(this.#revision) - 1] ?? 0;
    const first =
      subject === undefined
        ? Math.max(
            0,
            Math.min(
              this.#stack.length - 8 * 4 ** retries,
              partitionPoint(this.#stack, (one) => one.revision < lastWrite),
            ),
          )
        : partitionPoint(this.#stack, ({ revision }) => revision <= subject.since);
    const revision = this.#stack[first]?.revision;
    if (revision === undefined || retries >= RETRIES_MAX || (constraint !== undefined && subject === undefined))
      return false;
    this.#retries.set(position, subject === undefined && first === 0 ? RETRIES_MAX : retries + 1);
    const nextWrite = history.writeRevisions[history.writesThrough(this.#revision)] ?? clock.lastRevision;
    // An unmet need is served first. A gap without a write gets one of those that earlier gaps took too soon.
    if (subject !== undefined) this.#choices.promote(subject.key, this.#revision);
    else this.#choices.postpone(revision, nextWrite);
    this.#stack.length = first;
    this.#rewind(revision);
    return true;
  }

  #rewind(revision: number): void {
    for (; this.#path !== null && this.#path.revision >= revision; this.#path = this.#path.before)
      this.#path.choice.candidate?.revisions.pop();
    this.#gaps.history.store.truncate(revision);
    this.#revision = revision;
    this.rewinds++;
    if (this.#conflict !== null) this.#conflict.undone = Math.min(this.#conflict.undone, revision);
    this.#nextConstraint = partitionPoint(this.#options.constraints, (each) => each.revision < revision);
  }

  /** Makes all but the last `kept` choices final. */
  #forget(kept: number): void {
    this.#stack = kept === 0 ? [] : this.#stack.slice(-kept);
    this.#isComplete = false;
  }
}
