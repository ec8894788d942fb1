/** Turns the result of one run into what `run` and `fetch` publish. */

import { amendVerdict } from "../../harness/checks/verdict.ts";
import { metricsOf } from "../../harness/metrics/metrics.ts";
import type { StopSignal } from "../../harness/model/events.ts";
import { ABOUT_RUN, interruptEvidence } from "../../harness/model/outcome.ts";
import { detailedOutcome, metricsSections } from "../../harness/report/ci/run-result.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import type { RunResult } from "../../harness/run/options.ts";
import { summaryText } from "./summary.ts";

export function resultOf(
  { samples, verdict: written, leases, reportPath }: RunResult,
  signal: StopSignal | null,
): ResultDocument {
  // Record a signal that arrived while the report was being written, so that its exit code stops the calling script.
  const verdict = written.interrupted ? written : amendVerdict(written, interruptEvidence(ABOUT_RUN, signal));
  return {
    name: verdict.run,
    outcome: detailedOutcome(verdict, samples),
    headline: verdict.headline,
    command: samples.command,
    sections: metricsSections(samples),
    terminal: { text: summaryText(samples, verdict, leases, reportPath) },
    json: { samples, verdict, figures: metricsOf(samples, verdict), ...(leases === null ? {} : { leases }) },
  };
}
