/** Tells how far the store was compacted at each time: by the history's requests, and by what it does not record. */

import { partitionPoint } from "../../../base/partition-point.ts";
import type { CompactionRecord } from "../../model/history.ts";
import { declares } from "../../model/store-traits.ts";
import type { Gaps } from "../gaps/gaps.ts";
import type { Past } from "../index/past.ts";
import type { RevisionClock } from "../index/revision-clock.ts";

/** The causes of compactions without a record, apart from the deviation `own-compaction`. */
export interface UnrecordedCompactions {
  /** The store may be compacted at any time: the plan sets auto-compaction, or is not known. */
  readonly anyTime: boolean;
  /** The names of the faults that compact. */
  readonly faults: readonly string[];
  /** Whether the store has other clients. */
  readonly isShared: boolean;
}

interface Compaction {
  readonly index: number;
  readonly ns: number;
  readonly revision: number;
}

/** How far the store may have been compacted, and how far it must have been, at each time. */
export class Compactions {
  readonly #begun: readonly Compaction[];
  readonly #ended: readonly Compaction[];
  /** The first acknowledged compaction to each revision. */
  readonly #byRevision: ReadonlyMap<number, Compaction>;
  /** The revision up to which faults, the members or earlier clients may have compacted. */
  readonly #unrecordedUntil: number;
  /** Whether the store or its other clients decide on compactions, which `checkCompactionPace` limits. */
  readonly hasOwn: boolean;
  readonly #clock: RevisionClock;
  /** Whether compactions may have happened during the history that it does not record. */
  readonly isIncomplete: boolean;
  readonly isShared: boolean;
  /** The end of each compacting fault. Its numbers are infinite while they are not known. */
  readonly healed: Past["healed"];

  constructor({ history, clock, candidates, hasOtherWriters, olderKeys }: Gaps, unrecorded: UnrecordedCompactions) {
    const hasMoreWrites =
      hasOtherWriters || olderKeys.mayExpireAfter(history.initialRevision) || history.continuation?.isLast === false;
    const writesMax = hasMoreWrites ? Number.POSITIVE_INFINITY : history.writes.length + candidates.startsNs.length;
    const revisionMax = Math.max(clock.lastRevision, history.initialRevision + writesMax);
    const all = (outcomes: readonly string[], time: "startNs" | "endNs"): Compaction[] =>
      history.entries
        .flatMap(({ record }, at) =>
          record.type === "compaction" && outcomes.includes(record.outcome.kind)
            ? { index: history.operations.length + at, ns: record[time], revision: record.revision }
            : [],
        )
        .sort((a, b) => a.ns - b.ns);
    const acknowledged = all(["ok"], "endNs");
    this.#begun = all(["ok", "unknown"], "startNs")
      .filter(({ revision }) => revision <= revisionMax)
      .sort((a, b) => a.revision - b.revision);
    this.#ended = rises(acknowledged);
    this.#byRevision = new Map(acknowledged.toReversed().map((one) => [one.revision, one]));
    const { header, events } = history.recorded;
    this.healed = unrecorded.faults.map((fault) => {
      const last = events.findLast(
        (event) => (event.kind === "fault-healed" || event.kind === "fault-injected") && event.fault === fault,
      );
      const atNs = last?.kind === "fault-healed" ? last.atNs : Number.POSITIVE_INFINITY;
      return history.past?.healed.find((end) => end.atNs === atNs) ?? { atNs, revision: clock.revisionAfter(atNs) };
    });
    this.#unrecordedUntil = Math.max(
      unrecorded.anyTime ? Number.POSITIVE_INFINITY : header.initialRevision > 1 ? header.initialRevision : 0,
      ...this.healed.map(({ revision }) => revision),
    );
    this.hasOwn = unrecorded.isShared || declares(header, "own-compaction");
    this.#clock = clock;
    this.isShared = unrecorded.isShared;
    this.isIncomplete = this.hasOwn || unrecorded.anyTime || unrecorded.faults.length > 0;
  }

  /** Whether a compaction to `revision` or beyond may have happened by `ns`, while the store was at `current`. */
  mayHaveReached(revision: number, ns: number, current: number = Number.POSITIVE_INFINITY): boolean {
    const mayBeUnrecorded = this.hasOwn || revision <= this.#unrecordedUntil;
    return (mayBeUnrecorded && revision <= this.#clock.revisionAfter(ns)) || this.#wasRequested(revision, ns, current);
  }

  /** Whether only a compaction that the store or another client decided on can have reached `revision` by `ns`. */
  needsOwn(revision: number, ns: number): boolean {
    const isExplained = revision <= this.#unrecordedUntil || this.#wasRequested(revision, ns, Number.POSITIVE_INFINITY);
    return this.hasOwn && !isExplained;
  }

  #wasRequested(revision: number, ns: number, current: number): boolean {
    const begun = this.#begun;
    for (
      let at = partitionPoint(begun, (one) => one.revision < revision);
      (begun[at]?.revision ?? Number.NaN) <= current;
      at++
    )
      if ((begun[at] as Compaction).ns <= ns) return true;
    return false;
  }

  /** Another acknowledged compaction that rules out the success of compaction `index`. */
  rival(index: number, { revision, startNs }: CompactionRecord): Compaction | undefined {
    const [same, earlier] = [this.#byRevision.get(revision), this.before(startNs)];
    return same?.index !== index ? same : (earlier?.revision ?? 0) > revision ? earlier : undefined;
  }

  /** The furthest compaction that was acknowledged before `ns`. */
  before(ns: number): Compaction | undefined {
    return this.#ended[partitionPoint(this.#ended, (one) => one.ns < ns) - 1];
  }
}

/** The compactions that go further than all before them. */
function rises(compactions: readonly Compaction[]): Compaction[] {
  const result: Compaction[] = [];
  for (const one of compactions) if (one.revision > (result.at(-1)?.revision ?? 0)) result.push(one);
  return result;
}
