/** Runs the read-modes benchmark, one cluster after the other, and collects its metrics. */
import { EXIT, SIGNAL_EXITS } from "../../model/exit.ts";
import { decideOutcome, type Evidence, interruptEvidence, type Outcome } from "../../model/outcome.ts";
import { formatDuration } from "../../report/format.ts";
import type { Progress } from "../../run/hooks.ts";
import type { RunResult } from "../../run/run.ts";
import { evidenceOfRun, Series, type SeriesContext } from "../series.ts";
import { figuresOfRun, type ModeFigures } from "./metrics.ts";
import { clusterText, type Question, type Setting, settingsOf } from "./options.ts";
import { type PlanWords, planOf } from "./plan.ts";
import { totalMs } from "./time.ts";

/** The p99 scheduling delay above which the load generator noticeably distorts the measured latencies. */
const LAG_MAX_NS = 2e6;

/** How the run of one cluster ended. */
export interface RunOutcome extends Pick<Setting, "target" | "members"> {
  readonly exitCode: number;
  /** The verdict's headline, or the error if there is no verdict. */
  readonly said: string;
  readonly report: string | null;
  /** The command line that repeats the run. Null if the run left no folder. */
  readonly command: string | null;
}

export interface SeriesResult {
  readonly outcome: Outcome;
  readonly figures: readonly ModeFigures[];
  readonly runs: readonly RunOutcome[];
  readonly interrupted: boolean;
  readonly machine: RunResult["samples"]["environment"] | null;
  /** Why the latencies reflect the host more than the targets. Null if they are reliable. */
  readonly indicativeOnly: string | null;
}

/**
 * Measures one cluster after the other. A failed run does not stop the others. The metrics of a run with a consistency
 * violation are dropped, because a wrong response is easy to give fast.
 */
export async function measureReadModes(
  config: Question,
  run: (plan: PlanWords, progress: Progress) => Promise<RunResult>,
  context: SeriesContext,
): Promise<SeriesResult> {
  const settings = settingsOf(config);
  const series = new Series(context);
  const figures: ModeFigures[] = [];
  const runs: RunOutcome[] = [];
  const evidence: Evidence[] = [];
  let machine: SeriesResult["machine"] = null;
  let lagNs = 0;
  for (const index of series.steps(settings.length)) {
    const setting = settings[index] as Setting;
    // Scale the estimate by how much slower or faster than expected the runs have been so far.
    const slowdown = index === 0 ? 1 : series.elapsedMs / totalMs(settings.slice(0, index));
    const left = timeText(totalMs(settings.slice(index)) * slowdown);
    context.progress.say(`${index + 1} of ${settings.length}: ${settingText(setting)}; ${left} left`);
    const { target, members } = setting;
    const subject = clusterText(setting);
    const end = await series.run(`${index + 1}/${settings.length}`, (progress) => run(planOf(setting), progress));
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
    lagNs = Math.max(lagNs, samples.startLag.p99Ns ?? 0);
    const measured = exitCode === EXIT.safety ? [] : figuresOfRun(setting, samples, verdict);
    figures.push(...measured);
    evidence.push(...evidenceOfRun(subject, end, samples.command));
    if (exitCode === EXIT.pass && measured.length === 0)
      evidence.push({ subject, kind: "inconclusive", summary: `${subject}: nothing was measured` });
  }
  evidence.push(...interruptEvidence("bench", context.interruption.by));
  const outcome = decideOutcome(settings.map(clusterText), evidence);
  const indicativeOnly =
    lagNs > LAG_MAX_NS ? `noisy host: the p99 scheduling delay of requests was ${formatDuration(lagNs)}` : null;
  return { outcome, figures, runs, interrupted: series.isInterrupted, machine, indicativeOnly };
}

function settingText(setting: Setting): string {
  return setting.members === 1
    ? clusterText(setting)
    : `${clusterText(setting)}, ${setting.delaysMs.join(", ")} ms apart`;
}

function timeText(ms: number): string {
  return ms < 90_000 ? `about ${Math.ceil(ms / 10_000) * 10} s` : `about ${Math.round(ms / 60_000)} min`;
}
