/** Compares the read modes, writes and watches in each period of a run, for its summary and for its page. */

import { sum } from "../../../base/sum.ts";
import { formatDuration, formatRate, plural } from "../../model/format.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass, SERIALIZABLE_CLASSES } from "../../model/operations.ts";
import {
  hasMeasuredRequests,
  type IntervalSummary,
  type LatencySummary,
  type RequestMeasurements,
  type RequestSummary,
  type Samples,
  workloadEntries,
} from "../../model/samples.ts";
import type { IntervalRow } from "../../model/stored-run.ts";
import { WORKLOAD_SUBJECTS, type WorkloadSubject } from "../../model/timings.ts";
import { behindNsOf, type ServiceGroup } from "../service/groups.ts";
import type { ReadFindings } from "../service/members.ts";
import { type FaultPeriod, faultPeriodsOf, leadingPeriodOf } from "../service/periods.ts";
import { groupLabel } from "../text/groups.ts";
import { type Cell, errorsCell, isState, type LatencyMeasure, latencyCell, sharedTail } from "../text/indicative.ts";
import { errorsOf, isUnavailable, NO_EVENTS, silenceText, UNAVAILABLE } from "../text/requests.ts";

/** More phases than this are shown together. */
const PHASES_MAX = 4;
/** Of more periods with faults than this, the table has only the one that the sentences describe. */
const FAULT_PERIODS_MAX = 2;
/** Less time in faults than this may be left out of the table. */
const OMITTED_MAX_NS = 1e9;
export const STALENESS_COLUMN = "max stale";

/** One part of the table. */
export interface Period<Row = readonly Cell[]> {
  readonly name: string;
  /** Whose requests it covers. Absent if that is all members. */
  readonly who?: string;
  /** Set if it covers members that served alike during some faults. */
  readonly group?: ServiceGroup;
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
  | { readonly label: string; readonly rate: string; readonly latency: LatencySummary; readonly errors: Cell }
  | { readonly label: string; readonly state: string };

export const DURING_FAULTS = "during faults";
const AFTER_FAULTS = "after faults";
const ALL_FAULTS = { name: "all faults", who: "pooled" } as const;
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

export function periodTable(samples: Samples, verdict: ReadFindings): PeriodTable {
  return tableOf(periodsOf(samples, verdict));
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

/** The parts of the table. During faults, the members that served alike have their own. */
export function periodsOf(samples: Samples, verdict: ReadFindings): readonly Period<MeasuredRow>[] {
  return pooledPeriodsOf(samples)
    .flatMap((period) =>
      period.name === DURING_FAULTS
        ? faultPeriods(period, samples, verdict)
        : { name: period.name, rows: pooledRows(period, false) },
    )
    .filter(({ rows }) => rows.length > 0);
}

/** `all` is the time in any fault, which follows if the periods that are shown leave some of it out. */
function faultPeriods(all: PooledPeriod, samples: Samples, verdict: ReadFindings): readonly Period<MeasuredRow>[] {
  const open = faultPeriodsOf(samples, verdict).filter(({ summary }) => summary.loop === "open");
  const leading = leadingPeriodOf(open, samples);
  const main = open.filter((period) => !period.isTransition || period === leading);
  const shown = main.length <= FAULT_PERIODS_MAX ? main : main.filter((period) => period === leading);
  const isWhole = all.durationNs - sum(shown.map(({ summary }) => summary.durationNs)) < OMITTED_MAX_NS;
  const parts = shown.flatMap((period) =>
    period.groups.map((group) => {
      const who = groupLabel(group, period);
      return {
        name: isWhole && main.length === 1 ? DURING_FAULTS : `during ${period.summary.name}`,
        ...(who !== null && { who }),
        group,
        rows: requestRows(provenRequestsOf(group), period.summary, groupWatchRows(group), true),
      };
    }),
  );
  return isWhole ? parts : [...parts, { ...ALL_FAULTS, rows: pooledRows(all, true) }];
}

/** Beside a service that stopped, a row of successes that all came near the faults' ends would pass for service. */
function provenRequestsOf({ requests, stopped, members }: ServiceGroup): RequestMeasurements {
  const isUnproven = (name: OperationClass): boolean =>
    members.every((member) =>
      member.requests.classes.every((one) => one.class !== name || one.inFaults?.isUnproven === true),
    );
  const classes = requests.classes.filter((one) => errorsOf([one]) > 0 || !isUnproven(one.class));
  return stopped.length === 0 ? requests : { ...requests, classes };
}

function pooledRows(summary: IntervalSummary, hasFaults: boolean): readonly MeasuredRow[] {
  const { watchDelivery } = summary;
  const watches = watchDelivery.count === 0 ? [] : [watchRow(silenceText(summary), watchDelivery)];
  return requestRows(summary, summary, watches, hasFaults);
}

/** `whole` chooses the rows, so that all groups have the same class of write. */
function requestRows(
  summary: RequestMeasurements,
  whole: FaultPeriod["summary"] | IntervalSummary,
  watches: readonly MeasuredRow[],
  hasFaults: boolean,
): readonly MeasuredRow[] {
  const shown = classesOf([whole]);
  const subjects = workloadSubjectsOf(whole);
  return [
    ...summary.classes
      .filter((one) => shown.includes(one.class))
      .map((one) => requestRow(OPERATIONS[one.class].label, one, hasFaults)),
    ...watches,
    ...workloadEntries(summary).flatMap(([name, one]) =>
      subjects.includes(name) ? requestRow(name, one, hasFaults) : [],
    ),
  ];
}

/** During faults, the metric `throughput` would lack the late responses that the other columns count. */
export function requestRow(label: string, summary: RequestSummary, hasFaults: boolean): MeasuredRow {
  if (isUnavailable(summary, hasFaults)) return { label, state: UNAVAILABLE };
  const rate = perSecond(summary.inFaults?.okPerSecond ?? summary.perSecond);
  return { label, rate, latency: summary.latency, errors: errorsCell(summary) };
}

/** None unless the members delivered or owed events. */
function groupWatchRows({ members, stopped, delivery }: ServiceGroup): readonly MeasuredRow[] {
  const watches = members.flatMap(({ services }) => services.filter(({ kind }) => kind === "events"));
  if (stopped.includes("events")) return [{ label: WATCH_LABEL, state: "silent" }];
  if (watches.length === 0 || delivery === null) return [];
  if (!watches.some(({ state }) => state === "served")) return [watchRow(NO_EVENTS, delivery)];
  // The events of earlier puts have no latency here.
  return delivery.count === 0 ? [] : [watchRow(null, delivery)];
}

function watchRow(state: string | null, latency: LatencySummary): MeasuredRow {
  return state === null ? { label: WATCH_LABEL, rate: "", latency, errors: "" } : { label: WATCH_LABEL, state };
}

/**
 * Leaves out what only accompanies a workload's main requests: unpaginated lists, and the grants of leases that are
 * never revoked. The tables by interval have those too.
 */
function workloadSubjectsOf({ revokes }: Pick<IntervalSummary, "revokes">): readonly WorkloadSubject[] {
  return WORKLOAD_SUBJECTS.filter((name) => name !== "list-unpaged" && (name !== "grant" || revokes !== undefined));
}

/** Such as "during faults, hit: n1". */
export function periodTitle({ name, who }: Period<unknown>): string {
  return who === undefined ? name : `${name}, ${who}`;
}

/** Null unless the table has latencies that are the highest among several members. */
export function highestText(periods: readonly Period[]): string | null {
  const isHighest = ({ group, rows }: Period): boolean =>
    group?.isHighest === true && !rows.every(([, one]) => isState(one));
  const names = new Set(periods.filter(isHighest).map(({ name, who = name }) => who));
  return names.size === 0
    ? null
    : `For ${[...names].join(" and for ")}, each latency is the highest of any one member.`;
}

/** The table for a page or Markdown, which have room for each group's staleness in a further column. */
export function widePeriods(samples: Samples, verdict: ReadFindings): PeriodTable {
  const { columns, periods } = periodTable(samples, verdict);
  const staleNs = ({ group, who }: Period, name: OperationClass | undefined): number | null =>
    group === undefined || who === undefined || name === undefined ? null : behindNsOf(group.members, name);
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
