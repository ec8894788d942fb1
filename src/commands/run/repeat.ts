/** What `faultline run --repeat N` prints: a line for each run, then the metrics, the outcome and the failure rate. */

import { alignLeft } from "../../base/columns.ts";
import { markLegend, metricCaveats, repeatTable } from "../../harness/bench/vary/document.ts";
import type { MetricSummary } from "../../harness/bench/vary/metrics.ts";
import { EXIT } from "../../harness/model/exit.ts";
import { formatCount, formatDuration, plural } from "../../harness/model/format.ts";
import { headlineOf, isFailure } from "../../harness/model/outcome.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import { type Limit, seriesCaveats } from "../../harness/report/text/limit.ts";
import { missedRepairsText } from "../../harness/report/text/log-repairs.ts";
import type { RepeatedRun, RepeatResult } from "../../harness/run/series/repeat.ts";
import { statusLine } from "../shared/outcome-text.ts";
import { paint } from "../shared/table.ts";
import { leaseLines } from "./lease-text.ts";

/** Builds the result of `run --repeat`. `name` is the plan's name, `times` the number of runs that were requested. */
export function repeatResult(
  name: string,
  times: number,
  result: RepeatResult,
  metrics: readonly MetricSummary[] = [],
  limits: readonly (readonly Limit[])[] = [],
): ResultDocument {
  const { outcome, runs, violations } = result;
  const headline = answerText(times, result);

  const rate = rateText(result);
  const missed =
    outcome.status === "PASS" ? missedRepairsText(runs.map(({ verdict }) => verdict?.unusedRepairs)) : null;
  const example = runs.find(({ exitCode }) => exitCode !== EXIT.pass && exitCode === outcome.exitCode);
  return {
    name,
    outcome,
    headline,
    // The lines of the runs precede it, and have shown the evidence.
    proof: [rate, missed],
    isAboutFaults: true,
    ...(example?.report ? { report: example.report } : {}),
    opens: example?.report ?? runs.findLast(({ report }) => report !== null)?.report ?? undefined,
    ...(example === undefined ? {} : { terminal: { footer: [["repeat", example.command]] } }),
    caveats: [...seriesCaveats(limits), ...metricCaveats(metrics)],
    sections: [{ blocks: [repeatTable(metrics), markLegend(metrics)] }],
    json: { planned: times, exitCode: outcome.exitCode, broken: violations, runs, metrics },
  };
}

/** Counts runs, because one run can give several reasons. */
function answerText(times: number, { outcome, runs }: RepeatResult): string {
  const [first] = outcome.reasons;
  const alike = runs.filter(({ verdict }) => verdict?.outcome.status === outcome.status).length;
  if (first === undefined || alike === 0 || !(isFailure(first.kind) || first.kind === "inconclusive"))
    return headlineOf(outcome, `All ${formatCount(times)} runs passed`);
  const end = outcome.status === "FAIL" ? "failed" : "could not be decided";
  return `${formatCount(alike)} of ${plural(runs.length, "run")} ${end}; ${first.summary}`;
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
    ...broken.map((check) => `${alignLeft(check.check, 8)} ${check.summary}`),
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
