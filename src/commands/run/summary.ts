/** Formats a run's verdict and its table of metrics for the terminal. */

import { findingLines } from "../../harness/checks/findings.ts";
import { labelledBuildText } from "../../harness/model/build.ts";
import {
  formatCount,
  formatDuration,
  formatMicros,
  formatRate,
  formatShare,
  NO_VALUE,
  plural,
} from "../../harness/model/format.ts";
import { OPERATIONS, type OperationClass } from "../../harness/model/operations.ts";
import { evidenceOf } from "../../harness/model/outcome.ts";
import type { ClassSummary, Samples } from "../../harness/model/samples.ts";
import { traitNotes, traitsOf } from "../../harness/model/store-traits.ts";
import type { IntervalRow } from "../../harness/model/stored-run.ts";
import type { Verdict } from "../../harness/model/verdict.ts";
import { classIn, intervalDetails } from "../../harness/report/run/intervals.ts";
import type { LeaseEvidence } from "../../harness/report/run/lease-evidence.ts";
import { comparisonTexts } from "../../harness/report/text/comparison.ts";
import { indicativeText, latencyText, legendFor } from "../../harness/report/text/indicative.ts";
import { worstPlaceTexts } from "../../harness/report/text/places.ts";
import { itemized, policyLines } from "../../harness/report/text/policy.ts";
import { storeTexts } from "../../harness/report/text/store.ts";
import { unresponsiveText } from "../../harness/report/text/unresponsive.ts";
import { evidenceLines, statusLine } from "../shared/outcome-text.ts";
import { formatTable, paint } from "../shared/table.ts";
import { leaseLines } from "./lease-text.ts";

/**
 * Returns the verdict line, a warning for each phase that got few responses, a line for each piece of evidence, up to
 * `findingsMax` findings of each check, and what the checks could not cover.
 */
export function verdictLines(verdict: Verdict, findingsMax = 3): string[] {
  const { outcome, headline, checks, silentPhases = [] } = verdict;
  const warnings = silentPhases.map((phase) => paint(`  ${unresponsiveText(phase)}`, "yellow"));
  const findings = checks.flatMap(({ check, findings: own }) =>
    own
      .slice(0, findingsMax)
      .flatMap((finding) => findingLines(finding).map((line, i) => `    ${i === 0 ? `${check}: ` : ""}${line}`)),
  );
  const unchecked = new Set(checks.flatMap((check) => check.unchecked ?? []));
  const idle = checks.flatMap(({ check, notExercised }) =>
    notExercised ? `${check} (${notExercised.join(", ")})` : [],
  );
  const otherTraits = traitNotes(traitsOf(verdict)).filter(
    (note) => !outcome.notes.some(({ summary }) => summary === note),
  );
  return [
    `VERDICT ${statusLine(outcome, headline)}`,
    ...warnings,
    ...evidenceLines(itemized(evidenceOf(outcome))),
    ...findings,
    ...policyLines(outcome).map((line) => `  ${line}`),
    ...otherTraits.map((note) => `  ${note}`),
    ...[...unchecked].map((note) => `  Note: ${note}`),
    ...(idle.length > 0 ? [`  Not exercised: ${idle.join("; ")}.`] : []),
  ];
}

/** Returns the summary that is printed at the end of a run. */
export function summaryText(
  samples: Samples,
  verdict: Verdict,
  leases: LeaseEvidence | null,
  reportPath: string,
): string {
  const intervals = samples.stretches ?? [];
  const classes = classesOf(intervals);
  const isWatched = intervals.some(({ watchDelivery }) => watchDelivery.count > 0);
  const build = labelledBuildText(samples.environment);
  const columns = ["", ...classes.map((one) => OPERATIONS[one].label), isWatched ? "watch delivery" : ""];
  const rows = intervals.flatMap((row) =>
    row.classes.length + row.watchDelivery.count === 0 ? [] : rowsOf(row, classes),
  );
  return [
    ...verdictLines(verdict),
    "",
    ...(intervals.some((row) => row.classes.length > 0)
      ? [formatTable([columns, ...rows]), ...legendFor(rows), ""]
      : []),
    ...comparisonTexts(samples).map((text) => `ratio    ${text}`),
    ...outageLines(samples),
    ...worstPlaceTexts(samples).map((text) => `worst    ${text}`),
    ...(samples.recoveryNs === undefined
      ? []
      : [
          `recovery ${formatDuration(samples.recoveryNs)} from the last heal until every member served every request shape`,
        ]),
    ...electionLines(samples),
    ...(samples.failovers ?? []).map(
      ({ app, count, maxNs }) => `failover ${formatDuration(maxNs)} until ${app} had a new holder (max, n = ${count})`,
    ),
    ...stalenessLines(verdict),
    ...(leases === null ? [] : leaseLines(leases)),
    ...samples.environment.warnings.map((text) => `warning  ${text}`),
    ...indicativeLines(samples),
    ...(build === null ? [] : [`build    ${build}`]),
    `report   ${reportPath}`,
    `repeat   ${samples.command}`,
  ].join("\n");
}

/**
 * The operation classes that get a column. Writes are represented by puts, or by update transactions if there are no
 * puts.
 */
function classesOf(rows: readonly IntervalRow[]): readonly OperationClass[] {
  const has = (one: OperationClass): boolean => rows.some((row) => classIn(row, one) !== undefined);
  const write = !has("put") && has("update") ? "update" : "put";
  return (["get-linearizable", "get-serializable", "range", "connect", write] as const).filter(has);
}

function rowsOf(row: IntervalRow, classes: readonly OperationClass[]): string[][] {
  const { watchDelivery: delivery, loop, serverCpuMicrosPerOperation: cpu } = row;
  const line = (label: string, cell: (summary: ClassSummary) => string, watch = ""): string[] => [
    label,
    ...classes.map((one) => {
      const summary = classIn(row, one);
      return summary === undefined ? "" : cell(summary);
    }),
    watch,
  ];
  const quantiles = (["p50", "p99", "p99.9"] as const)
    .map((measure) => {
      const watched = delivery.count === 0 ? "" : latencyText(delivery, measure);
      return line(`  ${measure}`, (one) => latencyText(one.latency, measure), watched);
    })
    .filter(([, ...cells]) => cells.some((cell) => cell !== "" && cell !== NO_VALUE));
  const errorRate = ({ ok, failed, unknown }: ClassSummary): string =>
    formatShare(failed + unknown, ok + failed + unknown);
  return [
    line(
      `${row.name} (${intervalDetails(row)})`,
      (one) => formatRate(one.perSecond),
      delivery.count === 0 ? "" : formatCount(delivery.count),
    ),
    ...(cpu === null ? [] : [line(`  server CPU per request: ${formatMicros(cpu)}`, () => "")]),
    ...storeTexts(row).map((text) => line(`  ${text}`, () => "")),
    ...(loop === "closed" ? [] : [...quantiles, line("  error rate", errorRate)]),
  ];
}

function outageLines(samples: Samples): string[] {
  if (samples.outage === null) return [];
  const { startNs, endNs } = samples.outage;
  return [
    `outage   ${formatDuration(endNs - startNs)} without an acknowledged write on any member, from ${(startNs / 1e9).toFixed(1)} s`,
  ];
}

function electionLines({ total, electionsWithoutFault: unprovoked = 0 }: Samples): string[] {
  const { elections = 0 } = total ?? {};
  if (elections === 0) return [];
  const without = unprovoked === 0 ? "" : `, ${formatCount(unprovoked)} without a fault`;
  return [`leader   ${plural(elections, "election")}${without}`];
}

function stalenessLines(verdict: Verdict): string[] {
  return verdict.staleness
    .filter((one) => one.stale > 0 && one.window === "during")
    .map(
      (one) =>
        `stale    ${formatCount(one.stale)} of ${formatCount(one.reads)} serializable reads on ${one.member} from first fault to last heal were at an old revision, ` +
        `up to ${formatDuration(one.worstNs)} and ${plural(one.worstRevisions, "revision")} behind` +
        (one.outdated === undefined ? "" : `; ${formatCount(one.outdated)} returned an outdated value`),
    );
}

function indicativeLines(samples: Samples): string[] {
  const indicative = indicativeText(samples);
  return [
    ...(indicative === null ? [] : [`note     ${indicative}`]),
    ...(samples.unsent > 0
      ? [`note     ${formatCount(samples.unsent)} dropped requests: too many were already in flight`]
      : []),
  ];
}
