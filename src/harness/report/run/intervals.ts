/** The report's tables of metrics per interval. */

import { formatCount, formatDuration, formatMicros, formatRate, formatShare } from "../../model/format.ts";
import { HEALTHY, OPEN_LOOP, WHOLE_RUN } from "../../model/metric.ts";
import { OPERATIONS, type OperationClass } from "../../model/operations.ts";
import {
  type ClassSummary,
  hasMeasuredRequests,
  type LatencySummary,
  NO_LATENCY,
  type RequestSummary,
  type Samples,
  workloadEntries,
} from "../../model/samples.ts";
import type { IntervalRow, StoredRun } from "../../model/stored-run.ts";
import { type Html, html } from "../document/html.ts";
import { dataTable, folded, type Row } from "../document/table.ts";
import type { ReadFindings } from "../service/members.ts";
import { type FaultPeriod, faultPeriodsOf } from "../service/periods.ts";
import { memberNames } from "../text/groups.ts";
import { latencyText, MARK_LEGEND } from "../text/indicative.ts";
import { rateText } from "../text/limit.ts";
import { isUnavailable, silenceText, UNAVAILABLE } from "../text/requests.ts";
import { sideLabel } from "../text/sides.ts";
import { storeTexts } from "../text/store.ts";

/** The loop type and duration: "closed loop, 2.00 s". */
export function intervalDetails({ loop, durationNs }: IntervalRow): string {
  const duration = durationNs ? [formatDuration(durationNs)] : [];
  return [...(loop === "closed" ? ["closed loop"] : []), ...duration].join(", ");
}

/** An interval, or some of its members. */
export interface LabelledRow extends IntervalRow {
  readonly label: string;
  readonly hasFaults: boolean;
}

/** The interval, followed by each side of its faults. */
export function withSides(row: IntervalRow): readonly LabelledRow[] {
  const { name, sides = [], faults = [] } = row;
  const ofSides = sides.map((side) => ({ ...side, ...partOf(row, sideLabel(side.name, sides)) }));
  return [
    { ...row, label: name, hasFaults: faults.length > 0 },
    ...ofSides.filter((side) => hasMeasuredRequests(side) || side.watchDelivery.count > 0),
  ];
}

/** `withSides` of each interval, followed by each group of its members that served alike, but is not a side. */
export function withGroups(rows: readonly IntervalRow[], periods: readonly FaultPeriod[]): readonly LabelledRow[] {
  const byName = new Map(periods.map((period) => [period.summary.name, period.groups]));
  return rows.flatMap((row) => {
    const groups = row.faults?.length ? (byName.get(row.name) ?? []) : [];
    const ofGroups = groups
      .filter(({ side }) => side === null && groups.length > 1)
      .map(
        ({ members, requests, delivery, stopped, isHighest }): LabelledRow => ({
          ...requests,
          ...partOf(row, `${memberNames(members).join(", ")}${isHighest ? " (highest latencies)" : ""}`),
          watchDelivery: delivery ?? NO_LATENCY,
          ...(stopped.includes("events") && { isWatchSilent: true }),
        }),
      );
    return [...withSides(row), ...ofGroups];
  });
}

/** The fields of a row that covers only some members of an interval. */
function partOf(
  { name, loop }: IntervalRow,
  who: string,
): Omit<LabelledRow, "classes" | "outagesNs" | "watchDelivery"> {
  const cpu = { serverCpuMicrosPerOperation: null, clientCpuMicrosPerOperation: null };
  return { name, label: `${name}, ${who}`, hasFaults: true, loop, ...cpu };
}

export function classIn({ classes }: IntervalRow, name: OperationClass): ClassSummary | undefined {
  return classes.find((summary) => summary.class === name);
}

function heading(row: LabelledRow): Row {
  const cpu = row.serverCpuMicrosPerOperation;
  const details = [
    intervalDetails(row),
    cpu === null ? "" : `server CPU per request ${formatMicros(cpu)}`,
    ...storeTexts(row),
  ];
  return { heading: html`${row.label} <span class="soft">${details.filter((text) => text !== "").join(", ")}</span>` };
}

/** The dot that shows a class's colour in the charts. */
export function classDot(name: OperationClass): Html {
  return html`<span class="dot" style="background:var(--${name})"></span>`;
}

/** Every interval, with a row for each class, workload subject and watch delivery; null if none was measured. */
export function intervalsTable({ samples, intervals }: StoredRun, verdict: ReadFindings): Html | null {
  const rows = [...sumRow(samples), ...healthyRow(samples), ...intervals].filter(hasMeasuredRequests);
  if (rows.length === 0) return null;
  const periods = faultPeriodsOf(samples, verdict);
  const table = (some: readonly IntervalRow[]): Html =>
    dataTable(
      [
        { title: "request", kind: "name" },
        "ok/s",
        "ok",
        "errors",
        "of which timeouts",
        "error rate",
        "p50",
        "p99",
        "p99.9",
        "max",
        "outage",
      ],
      withGroups(some, periods).flatMap((row) => [
        heading(row),
        ...row.classes.map((summary) => classRow(row, summary, samples)),
        ...workloadRows(row),
        ...watchRow(row),
      ]),
    );
  return html`<p class="soft after">A new interval starts with each phase, fault injection and heal. Metric names include the interval, as in <code>put.steady.p99</code>, and may name a side of its faults, as in <code>put@others.FAULT.p99</code>.
Here, ok/s is the metric <code>throughput</code>, which counts the responses in the interval. The other columns count the requests that began in it, so the successes of an unavailable row waited for the heal. Latencies cover only successes.
The outage is the longest gap between two successes of that request type in which one failed or waited long, and may extend beyond the interval.
CPU is summed over all members. A dash (–) means too few samples, ≥ a rate that the load generator limited, and ${MARK_LEGEND}.</p>
${folded(rows, 6, "intervals", table)}`;
}

/** The intervals that the first screen covers, together; none if that is a single interval. */
function sumRow({ overview, openLoop, stretches = [] }: Samples): readonly IntervalRow[] {
  const parts = stretches.filter(({ loop }) => loop === overview?.loop);
  if (overview === undefined || parts.length < 2) return [];
  const openName = openLoop === undefined ? "all open-loop intervals" : OPEN_LOOP;
  const name = parts.length === stretches.length ? WHOLE_RUN : openName;
  return [{ ...overview, name, sides: [] }];
}

/** None unless it has time after a fault, since the other rows already show the time before the first. */
function healthyRow({ healthy, overview }: Samples): readonly IntervalRow[] {
  if (healthy === undefined || overview?.conditions === undefined) return [];
  if (healthy.durationNs <= (overview.conditions.healthy?.durationNs ?? 0)) return [];
  return [{ ...healthy, name: HEALTHY, loop: "open" }];
}

function classRow(row: LabelledRow, summary: ClassSummary, samples: Samples): Row {
  const { class: name, perSecond } = summary;
  const gapNs = row.outagesNs[name];
  return [
    html`${classDot(name)}${OPERATIONS[name].label}`,
    isUnavailable(summary, row.hasFaults) ? UNAVAILABLE : rateText(perSecond, row, samples),
    ...outcomeCells(summary),
    gapNs === undefined ? null : gapNs === 0 ? "none" : formatDuration(gapNs),
  ];
}

function workloadRows(row: LabelledRow): readonly Row[] {
  return workloadEntries(row).map(([name, one]) => [
    name,
    isUnavailable(one, row.hasFaults) ? UNAVAILABLE : formatRate(one.perSecond),
    ...outcomeCells(one),
    null,
  ]);
}

function outcomeCells({ ok, failed, unknown, timeouts, latency }: RequestSummary): readonly (string | null)[] {
  const errorRate = formatShare(failed + unknown, ok + failed + unknown);
  return [
    formatCount(ok),
    formatCount(failed + unknown),
    timeouts === undefined ? null : formatCount(timeouts),
    errorRate,
    ...times(latency),
  ];
}

function watchRow(row: IntervalRow): readonly Row[] {
  const { watchDelivery } = row;
  if (watchDelivery.count === 0) return [];
  return [
    ["watch delivery", silenceText(row), formatCount(watchDelivery.count), null, null, null, ...times(watchDelivery)],
  ];
}

function times(latency: LatencySummary): readonly string[] {
  return (["p50", "p99", "p99.9", "max"] as const).map((measure) => latencyText(latency, measure));
}
