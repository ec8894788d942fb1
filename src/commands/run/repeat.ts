/** What `faultline run --repeat N` prints: a line for each run, then the metrics, the outcome and the failure rate. */

import { caveatNotes, repeatTable } from "../../harness/bench/vary/document.ts";
import type { MetricSummary } from "../../harness/bench/vary/metrics.ts";
import { EXIT } from "../../harness/model/exit.ts";
import { formatCount, formatDuration } from "../../harness/model/format.ts";
import { headlineOf } from "../../harness/model/outcome.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import { policyLines } from "../../harness/report/text/policy.ts";
import type { RepeatedRun, RepeatResult } from "../../harness/run/series/repeat.ts";
import { blockLines, statusLine } from "../shared/outcome-text.ts";
import { paint } from "../shared/table.ts";
import { leaseLines } from "./lease-text.ts";

/** Builds the result of `run --repeat`. `name` is the plan's name, `times` the number of runs that were requested. */
export function repeatResult(
  name: string,
  times: number,
  result: RepeatResult,
  metrics: readonly MetricSummary[] = [],
): ResultDocument {
  const { outcome, runs, violations } = result;
  const headline = headlineOf(outcome, `All ${formatCount(times)} runs passed`);
  const rate = rateText(result);
  const table = repeatTable(metrics);
  const notes = caveatNotes(metrics);
  const lines = metrics.length === 0 ? [] : [...blockLines(table), ...notes, ""];
  return {
    name,
    outcome,
    headline,
    sections: [{ blocks: [table, ...notes, rate] }],
    // The lines of the runs precede it, and have shown the evidence.
    terminal: { text: ["", ...lines, ...policyLines(outcome), statusLine(outcome, headline), rate].join("\n") },
    json: { planned: times, exitCode: outcome.exitCode, broken: violations, runs, metrics },
  };
}

/** One line for the run, and below a failed run its violations and the command that repeats it. */
export function runLines(one: RepeatedRun, number: number, times: number): string[] {
  const { seed, verdict, error, tookMs, report, leases, command } = one;
  const title = `run ${number} of ${times}  seed ${seed}  ${formatDuration(tookMs * 1e6)}`;
  if (verdict === null) return [`${title}  ${paint(`NO VERDICT (${one.exitCode})`, "yellow")}  ${error ?? ""}`];
  const line = `${title}  ${statusLine(verdict.outcome, verdict.headline)}`;
  if (verdict.outcome.status !== "FAIL") return [line];
  const broken = verdict.checks.filter((check) => check.verdict === "invalid");
  const shown = [
    ...broken.map((check) => `${check.check.padEnd(8)} ${check.summary}`),
    ...(leases === null ? [] : leaseLines(leases)),
    `report   ${report}`,
    `repeat   ${command}`,
  ];
  return [line, ...shown.flatMap((text) => text.split("\n")).map((text) => `  ${text}`)];
}

function rateText({ runs, violations }: RepeatResult): string {
  const times = (wanted: number): number => runs.filter(({ exitCode }) => exitCode === wanted).length;
  const which = Object.entries(violations).map(([check, count]) => `${check} in ${count}`);
  const rest = [
    [times(EXIT.pass), "passed"],
    [times(EXIT.inconclusive), "inconclusive"],
    [times(EXIT.gate), "failed on a crash, liveness or a threshold"],
    [runs.filter(({ verdict }) => verdict === null).length, "without a verdict"],
  ] as const;
  const others = rest.flatMap(([count, what]) => (count > 0 ? [`${formatCount(count)} ${what}`] : []));
  const rate = `${times(EXIT.safety)} of ${runs.length} runs had a consistency violation${which.length > 0 ? `: ${which.join(", ")}` : ""}`;
  return [rate, ...others].join("; ");
}
