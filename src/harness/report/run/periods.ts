/** Compares the read modes, writes and watches in each period of a run, for its summary and for its page. */

import type { Staleness } from "../../metrics/scopes.ts";
import { formatDuration, formatRate, formatShare, plural } from "../../model/format.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass, SERIALIZABLE_CLASSES } from "../../model/operations.ts";
import {
  hasMeasuredRequests,
  type IntervalSummary,
  type LatencySummary,
  type RequestSummary,
  type Samples,
  type SideSummary,
  workloadEntries,
} from "../../model/samples.ts";
import type { Side } from "../../model/sides.ts";
import type { IntervalRow } from "../../model/stored-run.ts";
import { WORKLOAD_SUBJECTS, type WorkloadSubject } from "../../model/timings.ts";
import { stalenessOf } from "../../model/verdict.ts";
import { type Cell, isState, type LatencyMeasure, latencyCell, sharedTail } from "../text/indicative.ts";
import { isUnavailable, NO_EVENTS, silenceText, UNAVAILABLE } from "../text/requests.ts";
import { sideLabel } from "../text/sides.ts";

/** More phases than this are shown together. */
const PHASES_MAX = 4;
export const STALENESS_COLUMN = "max stale";

/** One part of the table. */
export interface Period<Row = readonly Cell[]> {
  readonly name: string;
  /** Whose requests it covers. Absent unless the faults had sides. */
  readonly who?: string;
  readonly side?: Side;
  /** One for each class of `classesOf`, for watches and for each workload. A row of cells begins with its label. */
  readonly rows: readonly Row[];
}

interface PeriodTable {
  /** The titles of a row's cells after its label. */
  readonly columns: readonly string[];
  readonly periods: readonly Period[];
}

/** A row's values, or the reason why it has none. */
type MeasuredRow =
  | { readonly label: string; readonly rate: string; readonly latency: LatencySummary; readonly errors: string }
  | { readonly label: string; readonly state: string };

const DURING_FAULTS = "during faults";
const AFTER_FAULTS = "after faults";
/** The time in which faults hit all members or none, in a run that also has sides. */
const WITHOUT_SIDES = { name: "other faults", who: "all members" } as const;
export const WATCH_LABEL = "watch delivery";

/** The measurements of all members in one period. */
interface PooledPeriod extends IntervalSummary {
  readonly name: string;
}

/** The open-loop time that the table shows: healthy, during the faults and in relists, or else by phase. */
export function pooledPeriodsOf({ overview, healthy, stretches = [] }: Samples): readonly PooledPeriod[] {
  const named = (name: string, summary: IntervalSummary | undefined): readonly PooledPeriod[] =>
    summary === undefined ? [] : [{ ...summary, name }];
  const open = stretches.filter((interval) => interval.loop === "open" && hasMeasuredRequests(interval));
  const relists = open.filter(({ isRelist }) => isRelist).slice(0, PHASES_MAX);
  if (overview?.loop === "open" && overview.conditions !== undefined) {
    const { healthy: before, faults, recovery } = overview.conditions;
    const during = [...named(DURING_FAULTS, faults), ...relists];
    if (healthy !== undefined) return [...named("healthy", healthy), ...during];
    if (before !== undefined) return [...named("before faults", before), ...during];
    return [...during, ...named(AFTER_FAULTS, recovery)];
  }
  if (open.length <= PHASES_MAX || overview === undefined) return open;
  const phases = new Set(open.map(({ phase }) => phase));
  return [...named(plural(phases.size, "phase"), overview), ...relists];
}

export function periodTable(samples: Samples): PeriodTable {
  return tableOf(periodsOf(samples));
}

/** Chooses the percentiles that the periods share, and formats their rows. */
export function tableOf(periods: readonly Period<MeasuredRow>[]): PeriodTable {
  const latencies = periods.flatMap(({ rows }) => rows.flatMap((row) => ("latency" in row ? row.latency : [])));
  const measures: readonly LatencyMeasure[] = ["p50", ...sharedTail(latencies), "max"];
  const cellsOf = (row: MeasuredRow): readonly Cell[] =>
    "state" in row
      ? [row.label, { text: row.state, spansRow: true }, ...measures.map(() => ""), ""]
      : [row.label, row.rate, ...measures.map((measure) => latencyCell(row.latency, measure)), row.errors];
  return {
    columns: ["ok/s", ...measures, "errors"],
    periods: periods.map((period) => ({ ...period, rows: period.rows.map(cellsOf) })),
  };
}

/** The parts of the table, in which each side of the faults has its own. */
export function periodsOf(samples: Samples): readonly Period<MeasuredRow>[] {
  return pooledPeriodsOf(samples).flatMap((period) =>
    period.name === DURING_FAULTS
      ? faultPeriods(period, samples.overview?.faultsWithoutSides)
      : pooled(period.name, period),
  );
}

/** The period of all members; none if nothing was measured in it. */
function pooled(name: string, summary: IntervalSummary | undefined): readonly Period<MeasuredRow>[] {
  const rows = summary === undefined ? [] : requestRows(summary, summary, name === DURING_FAULTS);
  return rows.length === 0 ? [] : [{ name, rows }];
}

function faultPeriods(faults: PooledPeriod, withoutSides: IntervalSummary | undefined): readonly Period<MeasuredRow>[] {
  const { name, sides } = faults;
  if (sides === undefined) return pooled(name, faults);
  return [
    ...sides.map((side) => ({
      name,
      who: sideLabel(side.name, sides),
      side: side.name,
      rows: requestRows(side, faults, true),
    })),
    ...pooled(name, withoutSides).map((period) => ({ ...period, ...WITHOUT_SIDES })),
  ].filter(({ rows }) => rows.length > 0);
}

/** `whole` chooses the rows, so that a side whose watchers never got an event still has theirs. */
function requestRows(
  summary: IntervalSummary | SideSummary,
  whole: IntervalSummary,
  hasFaults: boolean,
): readonly MeasuredRow[] {
  const shown = classesOf([whole]);
  const subjects = workloadSubjectsOf(whole);
  return [
    ...summary.classes
      .filter((one) => shown.includes(one.class))
      .map((one) => requestRow(OPERATIONS[one.class].label, one, hasFaults)),
    ...(whole.watchDelivery.count === 0 ? [] : [watchRow(summary, whole)]),
    ...workloadEntries(summary).flatMap(([name, one]) =>
      subjects.includes(name) ? requestRow(name, one, hasFaults) : [],
    ),
  ];
}

/** During faults, the metric `throughput` would lack the late responses that the other columns count. */
export function requestRow(label: string, summary: RequestSummary, hasFaults: boolean): MeasuredRow {
  if (isUnavailable(summary, hasFaults)) return { label, state: UNAVAILABLE };
  const rate = perSecond(summary.inFaults?.okPerSecond ?? summary.perSecond);
  return { label, rate, latency: summary.latency, errors: errorRate(summary) };
}

/** Whether the summary has such requests, and none succeeded during the faults. */
function areAllUnavailable(
  { classes }: IntervalSummary | SideSummary,
  isChosen: (operation: (typeof OPERATIONS)[OperationClass]) => boolean,
): boolean {
  const chosen = classes.filter((one) => isChosen(OPERATIONS[one.class]));
  return chosen.length > 0 && chosen.every(({ inFaults }) => inFaults?.isUnavailable === true);
}

/** If no member took a put, any latencies are of events that were on their way when the fault began. */
function watchRow(summary: IntervalSummary | SideSummary, whole: IntervalSummary): MeasuredRow {
  const hasNoPuts = areAllUnavailable(whole, ({ request }) => request === "put");
  const state = silenceText(summary) ?? (hasNoPuts ? NO_EVENTS : null);
  if (state !== null) return { label: WATCH_LABEL, state };
  return { label: WATCH_LABEL, rate: "", latency: summary.watchDelivery, errors: "" };
}

/**
 * Leaves out what only accompanies a workload's main requests: unpaginated lists, and the grants of leases that are
 * never revoked. The tables by interval have those too.
 */
function workloadSubjectsOf({ revokes }: IntervalSummary): readonly WorkloadSubject[] {
  return WORKLOAD_SUBJECTS.filter((name) => name !== "list-unpaged" && (name !== "grant" || revokes !== undefined));
}

/** Such as "during faults, hit: n1". */
export function periodTitle({ name, who }: Period<unknown>): string {
  return who === undefined ? name : `${name}, ${who}`;
}

/** The table for a page or Markdown, which have room for each side's staleness in a further column. */
export function widePeriods(samples: Samples, verdict: Staleness): PeriodTable {
  const { columns, periods } = periodTable(samples);
  const staleNs = ({ side }: Period, name: OperationClass | undefined): number | null =>
    side === undefined || name === undefined ? null : sideStalenessNs(name, side, samples, verdict);
  if (periods.every((period) => SERIALIZABLE_CLASSES.every((name) => staleNs(period, name) === null)))
    return { columns, periods };
  const withStaleness = (period: Period): Period => {
    const rows = period.rows.map((row) => {
      const name = SERIALIZABLE_CLASSES.find((one) => OPERATIONS[one].label === row[0]);
      const ns = isState(row[1]) ? null : staleNs(period, name);
      return [...row, ns === null ? "" : stalenessText(ns)];
    });
    return { ...period, rows };
  };
  return { columns: [...columns, STALENESS_COLUMN], periods: periods.map(withStaleness) };
}

/** The measure `staleness` over the table's time on one side. Null if no read of the class succeeded there. */
function sideStalenessNs(
  name: OperationClass,
  side: Side,
  { stretches = [] }: Samples,
  { sideStaleness = [] }: Staleness,
): number | null {
  const shown = new Set(stretches.flatMap((one) => (one.loop === "open" && one.sides !== undefined ? one.name : [])));
  const rows = stalenessOf(name, sideStaleness).filter((row) => row.side === side && shown.has(row.window));
  if (rows.length === 0) return null;
  return rows.reduce((ns, row) => Math.max(ns, row.worstNs), 0);
}

function stalenessText(ns: number): string {
  return ns === 0 ? "none" : formatDuration(ns);
}

function perSecond(rate: number): string {
  return formatRate(rate).replace("/s", "");
}

/** The operation classes to show: the reads, and the one class that best represents each interval's writes. */
export function classesOf(intervals: readonly Pick<IntervalRow, "classes">[]): readonly OperationClass[] {
  const sent = intervals.map(({ classes }) => classes.map((one) => one.class));
  const isRead = (name: OperationClass): boolean => OPERATIONS[name].request === "get";
  const writes = sent.map(
    (names) => names.find((name) => OPERATIONS[name].request === "put") ?? names.find((name) => !isRead(name)),
  );
  return [
    ...OPERATION_CLASSES.filter((name) => isRead(name) && sent.some((names) => names.includes(name))),
    ...OPERATION_CLASSES.filter((name) => writes.includes(name)),
  ];
}

export function errorRate({ ok, failed, unknown }: RequestSummary): string {
  return formatShare(failed + unknown, ok + failed + unknown);
}
