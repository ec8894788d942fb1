/** Tells whether a response fits the log as it stands, and turns the responses into the constraints of the search. */
import type { Call, CallResult } from "../../model/calls.ts";
import { declares } from "../../model/store-traits.ts";
import type { Gaps } from "../gaps/gaps.ts";
import { holds } from "../gaps/key-timeline.ts";
import { executedCalls, rangesOf } from "../index/calls.ts";
import type { IndexedHistory } from "../index/history.ts";
import { type Difference, ResponseComparison, wrongField } from "../model/difference.ts";
import { Execution } from "../model/execute.ts";
import { KeySet } from "../model/key-set.ts";
import { Snapshots } from "../model/snapshots.ts";
import type { Key, KeyChange } from "../model/store.ts";
import type { Constraint } from "./log-search.ts";
import type { Prover } from "./prover.ts";

export class Oracle {
  readonly history: IndexedHistory;
  readonly gaps: Gaps;
  readonly prover: Prover;
  /** The keys that other clients changed, which the model cannot follow, and whether the history puts them too. */
  readonly sharedKeys: ReadonlyMap<Key, boolean>;
  readonly #shared: KeySet;
  readonly #snapshots: Snapshots;

  constructor(gaps: Gaps, prover: Prover) {
    this.history = gaps.history;
    this.gaps = gaps;
    this.prover = prover;
    this.sharedKeys = gaps.otherClients.sharedKeys;
    this.#shared = new KeySet(this.sharedKeys.keys());
    this.#snapshots = new Snapshots(gaps.history.store);
  }

  /** The revision at which request `i` was executed: the one before its own if it wrote. */
  executedAt(i: number): number {
    return this.history.revision(i) - (this.history.claim(i) === "write" ? 1 : 0);
  }

  /** The oldest revision whose state the response to request `i` depends on. */
  oldestRead(i: number): number {
    const { call, result } = this.history.entry(i) ?? {};
    let oldest = this.executedAt(i);
    if (call == null || result == null) return oldest;
    for (const [step] of executedCalls(call, result))
      if (step.kind === "range" && step.revision) oldest = Math.min(oldest, step.revision);
    return oldest;
  }

  /** The first difference between the response to request `i` and the model's, or null. */
  difference(
    i: number,
    call: Call,
    result: CallResult,
    matched: (change: KeyChange) => void = () => {},
  ): Difference | null {
    const { store } = this.history;
    const revision = this.executedAt(i);
    const {
      expected,
      errors: [error],
    } = new Execution(store, revision, i, call, result, this.#snapshots);
    if (error !== undefined) return wrongField("outcome", "success", `the error "${error}"`, error !== "key not found");
    const comparison = new ResponseComparison(store, revision, matched);
    const difference = comparison.difference(call, expected, result);
    return difference ?? (declares(this.history.recorded.header, "later-txn-headers") ? null : comparison.laterHeader);
  }

  /**
   * Whether keys that the model cannot know may account for a difference in the response to request `i`. Such a
   * response passes, and is counted as not checked in full.
   */
  isExcused(difference: Difference, call: Call, i: number): boolean {
    const { store } = this.history;
    const { initialRevision } = this.history.recorded.header;
    if (difference.kind === "field" && (difference.isMalformed || difference.contradictsItself)) return false;
    if (difference.kind === "state" && (difference.got?.modRevision ?? 0) > difference.revision) return false;
    const revision = this.executedAt(i);
    return rangesOf(call).some((range) => {
      const at = ("revision" in range && (range.revision as number)) || revision;
      if (at < initialRevision) return initialRevision > 1;
      if (this.#shared.someIn(range)) return true;
      const { olderKeys } = this.gaps;
      if (!olderKeys.mayExist || difference.kind === "state") return false;
      if (range.rangeEnd) return olderKeys.mayHaveUnnamed(at, range);
      const key = store.key(range.key);
      return key.lastChange(revision) === null && olderKeys.hides(key, at, []);
    });
  }

  /** The responses that a choice for a gap can make wrong. One that is wrong in any case is no constraint. */
  constraints(): Constraint[] {
    const { history, prover, gaps } = this;
    const { timelines } = gaps;
    const constraints: Constraint[] = [];
    // Every choice keeps the facts about its keys possible, so only the writes that those need can be left undone.
    for (const [key, timeline] of timelines)
      for (const { from, to, anchor } of gaps.otherClients.mayOwn(key) ? [] : timeline.needs) {
        // An infinite need follows from an earlier anomaly, and no choice can meet it.
        const isMet = (): boolean =>
          anchor.modRevision === to
            ? holds(anchor)
            : [0, Number.POSITIVE_INFINITY].includes(timeline.needAfter(key.at(to), to).count);
        if (from < to) constraints.push({ revision: to, subject: { key, since: from }, isMet });
      }
    for (const [at, { call, result, revision }] of timelines.size === 0 ? [] : history.entries.entries()) {
      if (call === null || result === null) continue;
      const ranges = rangesOf(call);
      if (!ranges.some((range) => prover.timelineKeys.someIn(range))) continue;
      if (ranges.some((range) => this.#shared.someIn(range))) continue;
      const i = history.operations.length + at;
      if (history.isReleased(this.oldestRead(i))) continue;
      const isMet = (): boolean => {
        const difference = this.difference(i, call, result);
        return (
          difference === null ||
          this.isExcused(difference, call, i) ||
          prover.proves(difference, call, this.executedAt(i))
        );
      };
      const mayBeOutside = (): boolean =>
        prover.mayBeOutside(this.difference(i, call, result) as Difference, call, this.executedAt(i));
      if (revision > history.initialRevision) constraints.push({ revision, isMet, mayBeOutside });
    }
    return constraints.sort((a, b) => a.revision - b.revision);
  }
}
