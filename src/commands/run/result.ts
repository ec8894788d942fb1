/** Turns the result of one run into what `run`, `fetch` and `up` publish. */

import { dirname } from "node:path";
import { amendVerdict } from "../../harness/checks/verdict.ts";
import type { Invocation } from "../../harness/invocation.ts";
import { measureOf } from "../../harness/metrics/measures.ts";
import { metricsOf, withTimeouts } from "../../harness/metrics/metrics.ts";
import type { StopSignal } from "../../harness/model/events.ts";
import { ABOUT_RUN, interruptEvidence } from "../../harness/model/outcome.ts";
import type { Plan } from "../../harness/model/plan.ts";
import type { Samples } from "../../harness/model/samples.ts";
import type { Verdict } from "../../harness/model/verdict.ts";
import { detailedOutcome, impactBlocks, metricsSections, sideBlocks } from "../../harness/report/ci/run-result.ts";
import type { ExportedMetric, ResultDocument } from "../../harness/report/document/result.ts";
import { brokenRunLimit, runCaveats } from "../../harness/report/run/caveats.ts";
import { extentText } from "../../harness/report/run/verdict-head.ts";
import { environmentRemarks } from "../../harness/report/text/environment.ts";
import { laterBuildsText } from "../../harness/report/text/later-builds.ts";
import { measuredSentences } from "../../harness/report/text/measured/sentences.ts";
import { PATH_TEXTS } from "../../harness/report/text/method.ts";
import { afterRunning } from "../../harness/run/consent.ts";
import type { RunResult } from "../../harness/run/options.ts";
import type { SeriesContext } from "../../harness/run/series/series.ts";
import { readEvents, readPlan } from "../../harness/stored/run-files.ts";
import { thisInvocation } from "../shared/this-invocation.ts";
import { detailSections } from "./detail.ts";
import { leaseLines } from "./lease-text.ts";
import { summarySections } from "./summary.ts";
import { verdictDocument } from "./verdict-document.ts";

/** The result of a run that this process has made. */
export function ownResultOf(result: RunResult, { interruption, invocation }: SeriesContext): ResultDocument {
  return resultOf(result, interruption.by, afterRunning(readPlan(dirname(result.reportPath)), invocation));
}

export function resultOf(
  { samples, verdict: written, leases, reportPath }: RunResult,
  signal: StopSignal | null,
  invocation: Invocation = thisInvocation(),
): ResultDocument {
  // Record a signal that arrived while the report was being written, so that its exit code stops the calling script.
  const verdict = written.interrupted ? written : amendVerdict(written, interruptEvidence(ABOUT_RUN, signal));
  const folder = dirname(reportPath);
  const later =
    samples.environment.otherBuilds === undefined
      ? ""
      : laterBuildsText({ plan: readPlan(folder), events: readEvents(folder), samples });
  const document = verdictDocument(verdict, {
    folder,
    ifPassed: verdict.checks.length === 0 ? [] : [passText(samples, verdict, later)],
    // Only a cluster that faultline has launched has a build name.
    ...(samples.environment.buildName === undefined ? { lacksLogs: true } : { shrinkAs: invocation }),
  });
  return {
    ...document,
    outcome: detailedOutcome(verdict, samples),
    measured: measuredSentences(samples, verdict),
    warnings: [...(document.warnings ?? []), ...environmentRemarks(samples.environment).warnings],
    caveats: runCaveats(samples, verdict),
    report: reportPath,
    command: samples.command,
    sections: [
      ...document.sections,
      ...summarySections(samples, verdict),
      ...detailSections(samples, verdict),
      { only: ["terminal"], blocks: leases === null ? [] : leaseLines(leases) },
      { only: ["markdown"], blocks: [...impactBlocks(samples, verdict), ...sideBlocks(samples, verdict)] },
      ...metricsSections(samples, brokenRunLimit(samples, verdict)),
    ],
    json: { samples, verdict, figures: metricsOf(samples, verdict), ...(leases === null ? {} : { leases }) },
  };
}

/**
 * A run's metrics for a tracker, which compares runs: so latencies include timeouts, and an interrupted run has none.
 * A tracker may alert on all that it gets, so a measure with `onlyIfNamed` needs a threshold to be among them. `target`
 * is the text of `--target`.
 */
export function exportedOfRun(
  { samples, verdict }: Pick<RunResult, "samples" | "verdict">,
  plan: Plan,
  target: string = plan.target.kind,
): readonly ExportedMetric[] {
  if (verdict.interrupted) return [];
  const limited = new Set(verdict.thresholds?.map(({ figure }) => figure));
  return withTimeouts(metricsOf(samples, verdict), samples, plan)
    .filter(({ name }) => !measureOf(name)?.onlyIfNamed || limited.has(name))
    .map((metric) => ({ ...metric, plan: plan.name, target }));
}

/** `later` names the builds that followed the first. */
function passText(samples: Samples, verdict: Verdict, later: string): string {
  const { buildName, path } = samples.environment;
  const direct = buildName !== undefined && path === "direct" ? `, ${PATH_TEXTS.direct}` : "";
  return extentText(samples, verdict, ` on ${buildName ?? "the cluster"}${later}${direct}`);
}
