/** Measures how stale serializable reads were, in time and in revisions, and which returned outdated values. */

import { partitionPoint } from "../../base/partition-point.ts";
import { Operations } from "../history/operations.ts";
import type { OperationRecord } from "../model/history.ts";
import { readClass } from "../model/operations.ts";
import { hasArrived, type Split, sideOf } from "../model/sides.ts";
import { byClassAndMember, type StalenessSummary } from "../model/verdict.ts";
import { Acknowledgements, type CarriedAcknowledgements } from "./acknowledgements.ts";
import { type Epoch, WHOLE_HISTORY } from "./epochs/epoch.ts";
import { type Rows, rowsWhere, sortedBy } from "./rows.ts";

/** A named time range [startNs, endNs) of the run. */
export interface StalenessWindow<Name extends string = string> {
  readonly name: Name;
  readonly startNs: number;
  readonly endNs: number;
  readonly split?: Split;
}

/** Serializable reads by start time, and how far each lagged. Both lags are 0 for a fresh read. */
interface Lags {
  readonly operations: Operations;
  readonly reads: Rows;
  readonly behindNs: Float64Array;
  readonly revisions: Float64Array;
  /** For how long the returned value, or any key of a range, had been outdated; 0 if it was current. */
  readonly agesNs: Float64Array;
}

/**
 * Computes each serializable read's lag. A read is stale if any operation had returned a higher revision before it
 * started.
 */
export function staleness(records: Operations | readonly OperationRecord[], epoch: Epoch = WHOLE_HISTORY): Lags {
  const operations = Operations.of(records);
  const { startNs, revision } = operations;
  const isNeeded = operations.hasSerializable() || !epoch.isLast;
  const successful = rowsWhere(isNeeded ? operations.length : 0, (row) => operations.isOk(row));
  const acknowledgements = new Acknowledgements(
    operations,
    successful,
    epoch.carried as CarriedAcknowledgements | undefined,
  );
  const { rises } = acknowledgements;
  const reads = sortedBy(
    successful.filter((row) => operations.isSerializable(row)),
    (row) => startNs.get(row),
  );
  const behindNs = new Float64Array(reads.length);
  const revisions = new Float64Array(reads.length);
  let known = 0;
  for (let i = 0; i < reads.length; i++) {
    const [calledNs, returned] = [startNs.get(reads[i] as number), revision.get(reads[i] as number)];
    while (known < rises.atNs.length && (rises.atNs[known] as number) < calledNs) known++;
    const newest = rises.revisions[known - 1] ?? returned;
    if (newest <= returned) continue;
    revisions[i] = newest - returned;
    behindNs[i] = calledNs - (rises.atNs[partitionPoint(rises.revisions, (each) => each <= returned)] as number);
  }
  // Only a read at an old revision can have missed a write.
  const stale = rowsWhere(reads.length, (i) => revisions[i] !== 0);
  const staleAgesNs = acknowledgements.agesNs(stale.map((i) => reads[i] as number));
  const agesNs = new Float64Array(reads.length);
  for (const [at, i] of stale.entries()) agesNs[i] = staleAgesNs[at] as number;
  if (!epoch.isLast) epoch.carry(acknowledgements.carried(reads, epoch.untilNs));
  return { operations, reads, behindNs, revisions, agesNs };
}

/** A summary that is being counted. */
type Row<Name extends string> = {
  -readonly [Field in keyof Omit<StalenessSummary<Name>, "side" | "class">]-?: NonNullable<
    StalenessSummary<Name>[Field]
  >;
};

/** What tells a row of ranges from one of gets. */
const OF_RANGES = { class: readClass("range", "serializable") };

/** Summarizes the lags per window (by the read's start), class and member, in that order. Windows may overlap. */
export function stalenessIn<Name extends string>(
  lags: Lags,
  windows: readonly StalenessWindow<Name>[],
): StalenessSummary<Name>[] {
  return windows.flatMap((window) => summarize(lags, window, () => true));
}

/** The same for the windows that have sides, without a member's reads before it has arrived on its side. */
export function sideStalenessIn(lags: Lags, windows: readonly StalenessWindow[]): StalenessSummary<string>[] {
  return windows.flatMap((window) => {
    const { split } = window;
    if (split === undefined) return [];
    const rows = summarize(lags, window, (member, startNs) => hasArrived(split, member, startNs));
    return rows.map((row) => ({ ...row, side: sideOf(split, row.member) }));
  });
}

function summarize<Name extends string>(
  { operations, reads, behindNs, revisions, agesNs }: Lags,
  window: StalenessWindow<Name>,
  isCounted: (member: string, startNs: number) => boolean,
): StalenessSummary<Name>[] {
  const { startNs, member: members, texts } = operations;
  const before = (ns: number): number => partitionPoint(reads, (row) => startNs.get(row) < ns);
  const rows = new Map<number, Row<Name>>();
  const end = before(window.endNs);
  for (let i = before(window.startNs); i < end; i++) {
    const code = members.get(reads[i] as number);
    const member = texts.members.text(code);
    if (!isCounted(member, startNs.get(reads[i] as number))) continue;
    const isRange = operations.form(reads[i] as number) === "range";
    const id = 2 * code + Number(isRange);
    const row = rows.get(id) ?? {
      window: window.name,
      member,
      ...(isRange && OF_RANGES),
      reads: 0,
      stale: 0,
      worstNs: 0,
      worstRevisions: 0,
      outdated: 0,
      worstAgeNs: 0,
    };
    rows.set(id, row);
    row.reads++;
    if (revisions[i] === 0) continue;
    row.stale++;
    row.worstNs = Math.max(row.worstNs, behindNs[i] as number);
    row.worstRevisions = Math.max(row.worstRevisions, revisions[i] as number);
    if (agesNs[i] !== 0) row.outdated++;
    row.worstAgeNs = Math.max(row.worstAgeNs, agesNs[i] as number);
  }
  return [...rows.values()].sort(byClassAndMember);
}
