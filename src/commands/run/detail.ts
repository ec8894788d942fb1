/** The measurements of a run that `--verbose` shows: every interval, and the facts about the whole. */

import { labelledBuildText } from "../../harness/model/build.ts";
import { formatCount, formatDuration, formatMicros, NO_VALUE, plural } from "../../harness/model/format.ts";
import { OPERATIONS, type OperationClass } from "../../harness/model/operations.ts";
import { type ClassSummary, type Samples, workloadEntries } from "../../harness/model/samples.ts";
import { classOfReads, type Verdict } from "../../harness/model/verdict.ts";
import type { Fact, ResultSection, TextBlock } from "../../harness/report/document/result.ts";
import { classIn, intervalDetails, type LabelledRow, withGroups } from "../../harness/report/run/intervals.ts";
import { classesOf, requestRow, tableOf } from "../../harness/report/run/periods.ts";
import { faultPeriodsOf } from "../../harness/report/service/periods.ts";
import { APP_TABLE_LEGEND, appTables } from "../../harness/report/text/app-table.ts";
import { comparisonTexts } from "../../harness/report/text/comparison.ts";
import { environmentRemarks } from "../../harness/report/text/environment.ts";
import { episodeValues, healText } from "../../harness/report/text/episodes.ts";
import { restoreCostText } from "../../harness/report/text/event.ts";
import { electionsText } from "../../harness/report/text/impact/failovers.ts";
import { impactFacts, impactsOf } from "../../harness/report/text/impact/impacts.ts";
import {
  type Cell,
  errorsCell,
  indicativeText,
  latencyCell,
  legendFor,
  sharedTail,
} from "../../harness/report/text/indicative.ts";
import { limitsIn, limitText, rateText } from "../../harness/report/text/limit.ts";
import { readsName } from "../../harness/report/text/measured/service.ts";
import { worstPlaceTexts } from "../../harness/report/text/places.ts";
import { relistFacts } from "../../harness/report/text/relist.ts";
import { isUnavailable, UNAVAILABLE } from "../../harness/report/text/requests.ts";
import { storeTexts } from "../../harness/report/text/store.ts";

export function detailSections(samples: Samples, verdict: Verdict): readonly ResultSection[] {
  const late = indicativeText(samples);
  const facts = [
    ...named("ratio", comparisonTexts(samples)),
    ...impactFacts(samples),
    ...named("worst", worstPlaceTexts(samples)),
    ...recoveryFacts(samples),
    ...episodeFacts(samples),
    ...electionFacts(samples),
    ...relistFacts(samples),
    ...restoreFacts(samples),
    ...failoverFacts(samples),
    ...named("stale", stalenessTexts(verdict)),
    ...named("note", [...environmentRemarks(samples.environment).notes, late && `some latencies are ${late}`]),
    ...droppedFacts(samples),
    ...named("proxy", [samples.environment.proxy]),
    ...named("build", [labelledBuildText(samples.environment)]),
  ];
  const limit = limitText(limitsIn(samples, samples.stretches ?? []));
  const labelled = withGroups(samples.stretches ?? [], faultPeriodsOf(samples, verdict));
  return [[...intervalBlocks(labelled, samples), limit], workloadBlocks(labelled), appBlocks(samples), [{ facts }]].map(
    (blocks) => ({
      only: ["terminal"],
      verbose: true,
      blocks,
    }),
  );
}

/** A fact of this name for each text. */
export function named(name: string, texts: readonly (string | null)[]): readonly Fact[] {
  return texts.filter((text) => text !== null).map((text) => [name, text]);
}

function intervalBlocks(labelled: readonly LabelledRow[], samples: Samples): readonly TextBlock[] {
  const { stretches: intervals = [] } = samples;
  const classes = classesOf(intervals);
  if (classes.length === 0) return [];
  const isWatched = intervals.some(({ watchDelivery }) => watchDelivery.count > 0);
  const columns = ["", ...classes.map((one) => OPERATIONS[one].label), ...(isWatched ? ["watch delivery"] : [])];
  const rows = labelled.flatMap((row) =>
    row.classes.length + row.watchDelivery.count === 0 ? [] : rowsOf(row, classes, samples),
  );
  return [{ columns, rows }, ...legendFor(rows)];
}

/** Lists, lease requests and handovers, which would be too many further columns for the table of the mix. */
function workloadBlocks(labelled: readonly LabelledRow[]): readonly TextBlock[] {
  const { columns, periods } = tableOf(
    labelled.map((row) => ({
      name: row.label,
      rows: workloadEntries(row).map(([name, summary]) => requestRow(`  ${name}`, summary, row.hasFaults)),
    })),
  );
  const rows = periods.flatMap((period) => (period.rows.length === 0 ? [] : [[period.name], ...period.rows]));
  return rows.length === 0 ? [] : [{ columns: ["", ...columns], rows }, ...legendFor(rows)];
}

function appBlocks(samples: Samples): readonly TextBlock[] {
  const blocks = appTables(samples).flatMap(({ app, columns, rows, remarks }) => [
    { columns: [{ title: app, kind: "name" } as const, ...columns.map(({ title }) => title)], rows },
    ...remarks,
  ]);
  return blocks.length === 0 ? [] : [...blocks, APP_TABLE_LEGEND];
}

function rowsOf(row: LabelledRow, classes: readonly OperationClass[], samples: Samples): Cell[][] {
  const { watchDelivery: delivery, loop, serverCpuMicrosPerOperation: cpu } = row;
  const line = (label: string, cell: (summary: ClassSummary) => Cell, watch: Cell = "", unavailable = ""): Cell[] => [
    label,
    ...classes.map((one) => {
      const summary = classIn(row, one);
      if (summary === undefined) return "";
      return isUnavailable(summary, row.hasFaults) ? unavailable : cell(summary);
    }),
    watch,
  ];
  const events = row.isWatchSilent ? "silent" : formatCount(delivery.count);
  const served = row.classes.filter((one) => classes.includes(one.class) && !isUnavailable(one, row.hasFaults));
  const tail = sharedTail(served.map(({ latency }) => latency));
  const quantiles = [...new Set(["p50", ...tail, "p99", "p99.9"] as const)]
    .map((measure) => {
      const watched = delivery.count === 0 || row.isWatchSilent ? "" : latencyCell(delivery, measure);
      return line(`  ${measure}`, (one) => latencyCell(one.latency, measure), watched);
    })
    .filter(([, ...cells]) => cells.some((cell) => cell !== "" && cell !== NO_VALUE));
  const details = intervalDetails(row);
  return [
    line(
      details === "" ? row.label : `${row.label} (${details})`,
      (one) => rateText(one.inFaults?.okPerSecond ?? one.perSecond, row, samples),
      delivery.count === 0 ? "" : events,
      UNAVAILABLE,
    ),
    ...(cpu === null ? [] : [line(`  server CPU per request: ${formatMicros(cpu)}`, () => "")]),
    ...storeTexts(row).map((text) => line(`  ${text}`, () => "")),
    ...(loop === "closed" ? [] : quantiles),
    ...(loop === "closed" || served.length === 0 ? [] : [line("  error rate", errorsCell)]),
  ];
}

export function electionFacts(samples: Samples): readonly Fact[] {
  return named("leader", [electionsText(samples)]);
}

function stalenessTexts(verdict: Verdict): string[] {
  return verdict.staleness
    .filter((one) => one.stale > 0 && one.window === "during")
    .map(
      (one) =>
        `${formatCount(one.stale)} of ${formatCount(one.reads)} ${readsName(classOfReads(one))} on ${one.member} from first fault to last heal were at an old revision, ` +
        `up to ${formatDuration(one.worstNs)} and ${plural(one.worstRevisions, "revision")} behind` +
        (one.outdated === undefined ? "" : `; ${formatCount(one.outdated)} returned an outdated value`),
    );
}

/** An impact already has its value, and without faults a zero says nothing. */
function episodeFacts(samples: Samples): readonly Fact[] {
  const stated = impactsOf(samples).map(({ metric }) => metric);
  const hasFaults = samples.stretches?.some(({ faults }) => faults.length > 0) === true;
  return episodeValues(samples)
    .filter(({ metric, isZero }) => !stated.includes(metric) && (hasFaults || !isZero))
    .map(({ label, what, value, metric }) => [label, `${what}: ${value} (${metric})`]);
}

function recoveryFacts(samples: Samples): readonly Fact[] {
  const { recoveryNs, unrecovered } = samples;
  if (recoveryNs === undefined) return [];
  return [
    [
      "recovery",
      `${formatDuration(recoveryNs)} from ${healText(samples)} until every member${unrecovered === undefined ? "" : ` but ${unrecovered}`} served every kind of request`,
    ],
  ];
}

export function restoreFacts({ restore }: Samples): readonly Fact[] {
  return restore === undefined ? [] : [["restore", restoreCostText(restore)]];
}

export function failoverFacts({ failovers = [] }: Samples): readonly Fact[] {
  return failovers.map(({ app, count, maxNs }) => [
    "failover",
    `${formatDuration(maxNs)} until ${app} had a new holder (${app}.run.failover, n = ${count})`,
  ]);
}

export function droppedFacts({ unsent }: Samples): readonly Fact[] {
  return unsent === 0 ? [] : [["note", `${plural(unsent, "dropped request")}: too many were already in flight`]];
}
