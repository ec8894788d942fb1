/** Runs the read-modes benchmark, one cluster after the other, and collects its metrics. */
import { EXIT, SIGNAL_EXITS } from "../../model/exit.ts";
import { decideOutcome, type Evidence, interruptEvidence, type Outcome } from "../../model/outcome.ts";
import { MARK_LEGEND } from "../../report/text/indicative.ts";
import type { Progress } from "../../run/hooks.ts";
import type { RunResult } from "../../run/options.ts";
import { evidenceOfRun, Series, type SeriesContext } from "../../run/series/series.ts";
import { type ModeMetrics, metricsOfRun } from "./metrics.ts";
import { type BenchmarkConfig, type ClusterSetup, clusterText, setupsOf } from "./options.ts";
import { planOf, type WrittenPlan } from "./plan.ts";
import { totalMs } from "./time.ts";

/** How the run of one cluster ended. */
interface RunOutcome extends Pick<ClusterSetup, "target" | "members"> {
  readonly exitCode: number;
  /** The verdict's headline, or the error if there is no verdict. */
  readonly said: string;
  readonly report: string | null;
  /** The command line that repeats the run. Null if the run left no folder. */
  readonly command: string | null;
}

export interface ReadModesResult {
  readonly outcome: Outcome;
  readonly figures: readonly ModeMetrics[];
  readonly runs: readonly RunOutcome[];
  readonly interrupted: boolean;
  readonly machine: RunResult["samples"]["environment"] | null;
  /** Which latencies are unreliable. Null if none is. */
  readonly indicativeOnly: string | null;
}

/**
 * Measures one cluster after the other. A failed run does not stop the others. The metrics of a run with a consistency
 * violation are dropped, because a wrong response is easy to give fast.
 */
export async function measureReadModes(
  config: BenchmarkConfig,
  run: (plan: WrittenPlan, progress: Progress) => Promise<RunResult>,
  context: SeriesContext,
): Promise<ReadModesResult> {
  const setups = setupsOf(config);
  const series = new Series(context);
  const figures: ModeMetrics[] = [];
  const runs: RunOutcome[] = [];
  const evidence: Evidence[] = [];
  let machine: ReadModesResult["machine"] = null;
  for (const index of series.steps(setups.length)) {
    const setup = setups[index] as ClusterSetup;
    // Scale the estimate by how much slower or faster than expected the runs have been so far.
    const slowdown = index === 0 ? 1 : series.elapsedMs / totalMs(setups.slice(0, index));
    const left = timeText(totalMs(setups.slice(index)) * slowdown);
    context.progress.log(`${index + 1} of ${setups.length}: ${setupText(setup)}; ${left} left`);
    const { target, members } = setup;
    const subject = clusterText(setup);
    const end = await series.run(`${index + 1}/${setups.length}`, (progress) => run(planOf(setup), progress));
    if (end.error !== null) {
      // An interrupted run is recorded as inconclusive. The interrupt itself is added to the evidence once, below.
      const isSignal = Object.values<number>(SIGNAL_EXITS).includes(end.error.exitCode);
      const error = isSignal ? { ...end.error, exitCode: EXIT.inconclusive } : end.error;
      runs.push({ target, members, exitCode: error.exitCode, said: error.text, report: null, command: null });
      evidence.push(...evidenceOfRun(subject, { ...end, error }, null));
      continue;
    }
    const { samples, verdict, reportPath } = end.result;
    const { exitCode, headline } = verdict;
    runs.push({ target, members, exitCode, said: headline, report: reportPath, command: samples.command });
    machine ??= samples.environment;
    const measured = exitCode === EXIT.safety ? [] : metricsOfRun(setup, samples, verdict);
    figures.push(...measured);
    evidence.push(...evidenceOfRun(subject, end, samples.command));
    if (exitCode === EXIT.pass && measured.length === 0)
      evidence.push({
        subject,
        kind: "inconclusive",
        cause: "too-few-samples",
        summary: `${subject}: nothing was measured`,
      });
  }
  evidence.push(...interruptEvidence("bench", context.interruption.by));
  const outcome = decideOutcome(setups.map(clusterText), evidence);
  const indicativeOnly = figures.some(({ indicative }) => indicative.length > 0) ? MARK_LEGEND : null;
  return { outcome, figures, runs, interrupted: series.isInterrupted, machine, indicativeOnly };
}

function setupText(setup: ClusterSetup): string {
  return setup.members === 1 ? clusterText(setup) : `${clusterText(setup)}, ${setup.delaysMs.join(", ")} ms apart`;
}

function timeText(ms: number): string {
  return ms < 90_000 ? `about ${Math.ceil(ms / 10_000) * 10} s` : `about ${Math.round(ms / 60_000)} min`;
}
