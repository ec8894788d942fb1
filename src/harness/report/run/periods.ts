/** Compares the read modes, writes and watches in each period of a run, for its summary and for its page. */

import type { Staleness } from "../../metrics/scopes.ts";
import { formatCount, formatDuration, formatRate, formatShare, plural } from "../../model/format.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../../model/operations.ts";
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
import type { Verdict } from "../../model/verdict.ts";
import type { Fact } from "../document/result.ts";
import { type Cell, latencyCell } from "../text/indicative.ts";
import { hitMembersText, SIDE_NAMES, sideLabel } from "../text/sides.ts";

/** More phases than this are shown together. */
const PHASES_MAX = 4;
const LATENCIES = ["p50", "p99", "max"] as const;
/** The titles of a row's cells after the first. */
export const COLUMNS: readonly string[] = ["ok/s", ...LATENCIES, "errors"];
const SERIALIZABLE_LABELS: readonly Cell[] = Object.values(OPERATIONS).flatMap(({ serializable, label }) =>
  serializable ? label : [],
);

/** One part of the table. */
export interface Period {
  readonly name: string;
  /** Whose requests it covers. Absent unless the faults had sides. */
  readonly who?: string;
  readonly side?: Side;
  /** For each class of `classesOf`, workloads and watches: name, successes per second, `LATENCIES` and error rate. */
  readonly rows: readonly (readonly Cell[])[];
}

const DURING_FAULTS = "during faults";
export const AFTER_FAULTS = "after faults";
export const WITHOUT_SIDES = "all or none hit";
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

/** The parts of the table, in which each side of the faults has its own. */
export function periodsOf(samples: Samples): readonly Period[] {
  return pooledPeriodsOf(samples).flatMap((period) =>
    period.name === DURING_FAULTS
      ? faultPeriods(period, samples.overview?.faultsWithoutSides)
      : pooled(period.name, period),
  );
}

/** The period of all members; none if nothing was measured in it. */
function pooled(name: string, summary: IntervalSummary | undefined): readonly Period[] {
  const rows = summary === undefined ? [] : requestRows(summary, summary);
  return rows.length === 0 ? [] : [{ name, rows }];
}

function faultPeriods(faults: PooledPeriod, withoutSides: IntervalSummary | undefined): readonly Period[] {
  const { name, sides } = faults;
  if (sides === undefined) return pooled(name, faults);
  return [
    ...sides.map((side) => ({
      name,
      who: sideLabel(side.name, sides),
      side: side.name,
      rows: requestRows(side, faults),
    })),
    ...pooled(name, withoutSides).map((period) => ({ ...period, who: WITHOUT_SIDES })),
  ].filter(({ rows }) => rows.length > 0);
}

/** `whole` chooses the rows, so that a side whose watchers never got an event still has theirs. */
function requestRows(summary: IntervalSummary | SideSummary, whole: IntervalSummary): Period["rows"] {
  const { classes, watchDelivery } = summary;
  const shown = classesOf([whole]);
  const subjects = workloadSubjectsOf(whole);
  return [
    ...classes
      .filter((one) => shown.includes(one.class))
      .map((one) => [OPERATIONS[one.class].label, ...requestCells(one)]),
    ...(whole.watchDelivery.count === 0 ? [] : [[WATCH_LABEL, "", ...latencyCells(watchDelivery), ""]]),
    ...workloadEntries(summary).flatMap(([name, one]) =>
      subjects.includes(name) ? [[name, ...requestCells(one)]] : [],
    ),
  ];
}

/** The cells under `COLUMNS`. */
export function requestCells(summary: RequestSummary): readonly Cell[] {
  return [perSecond(summary.perSecond), ...latencyCells(summary.latency), errorRate(summary)];
}

function latencyCells(latency: LatencySummary): readonly Cell[] {
  return LATENCIES.map((measure) => latencyCell(latency, measure));
}

/**
 * Leaves out what only accompanies a workload's main requests: unpaginated lists, and the grants of leases that are
 * never revoked. The tables by interval have those too.
 */
function workloadSubjectsOf({ revokes }: IntervalSummary): readonly WorkloadSubject[] {
  return WORKLOAD_SUBJECTS.filter((name) => name !== "list-unpaged" && (name !== "grant" || revokes !== undefined));
}

/** Such as "during faults, hit: n1". */
export function periodTitle({ name, who }: Period): string {
  return who === undefined ? name : `${name}, ${who}`;
}

/** The table for a page or Markdown, which have room for each side's staleness in a further column. */
export function widePeriods(
  samples: Samples,
  verdict: Staleness,
): { readonly columns: readonly string[]; readonly periods: readonly Period[] } {
  const periods = periodsOf(samples);
  const stalenessOf = ({ side }: Period): number | null =>
    side === undefined ? null : sideStalenessNs(side, samples, verdict);
  if (periods.every((period) => stalenessOf(period) === null)) return { columns: COLUMNS, periods };
  const withStaleness = (period: Period): Period => {
    const ns = stalenessOf(period);
    const stale = ns === null ? "" : stalenessText(ns);
    const rows = period.rows.map((row) => [...row, SERIALIZABLE_LABELS.includes(row[0] ?? "") ? stale : ""]);
    return { ...period, rows };
  };
  return { columns: [...COLUMNS, "max stale"], periods: periods.map(withStaleness) };
}

/** The measure `staleness` over the table's time on one side. Null if no serializable read succeeded there. */
function sideStalenessNs(side: Side, { stretches = [] }: Samples, { sideStaleness = [] }: Staleness): number | null {
  const shown = new Set(
    stretches.flatMap(({ name, loop, sides }) => (loop === "open" && sides !== undefined ? name : [])),
  );
  const rows = sideStaleness.filter((row) => row.side === side && shown.has(row.window));
  if (rows.length === 0) return null;
  return rows.reduce((ns, row) => Math.max(ns, row.worstNs), 0);
}

function stalenessText(ns: number): string {
  return ns === 0 ? "none" : formatDuration(ns);
}

/** How stale each side was, in one line. The most stale member follows if a fault without sides made it worse. */
export function sideStalenessFacts(samples: Samples, verdict: Verdict): readonly Fact[] {
  const { sides, faultsWithoutSides } = samples.overview ?? {};
  const hitNs = sideStalenessNs("hit", samples, verdict);
  const othersNs = sideStalenessNs("others", samples, verdict);
  if (sides === undefined || hitNs === null || othersNs === null) return stalenessFacts(verdict);
  const hit = `${hitNs === 0 ? "" : "up to "}${stalenessText(hitNs)} on ${hitMembersText(sides) ?? SIDE_NAMES.hit}`;
  const wasExceeded = verdict.staleness.some(
    ({ window, worstNs }) => window === "during" && worstNs > Math.max(hitNs, othersNs),
  );
  return [
    ["stale", `serializable reads may lag: ${hit}, ${stalenessText(othersNs)} on ${SIDE_NAMES.others}`],
    ...(faultsWithoutSides !== undefined && wasExceeded ? stalenessFacts(verdict) : []),
  ];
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

/** The member whose serializable reads were the most stale during the faults. */
export function stalenessFacts({ staleness }: Verdict): readonly Fact[] {
  const [worst] = staleness
    .filter(({ stale, window }) => stale > 0 && window === "during")
    .sort((a, b) => b.worstNs - a.worstNs);
  if (worst === undefined) return [];
  const { member, reads, outdated, worstNs, worstAgeNs } = worst;
  const text =
    outdated && worstAgeNs
      ? `${formatCount(outdated)} of ${formatCount(reads)} serializable reads on ${member} during faults returned a value that was up to ${formatDuration(worstAgeNs)} out of date`
      : `serializable reads on ${member} were up to ${formatDuration(worstNs)} behind during faults`;
  return [["stale", `${text}, which that mode allows`]];
}
