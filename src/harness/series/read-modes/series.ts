import type { StopSignal } from "../../model/events.ts";
import { EXIT } from "../../model/exit.ts";
import {
  decideOutcome,
  type Evidence,
  evidenceOfPart,
  interruptEvidence,
  kindOfExitCode,
  type Outcome,
} from "../../model/outcome.ts";
import { formatDuration } from "../../report/format.ts";
import { RunError } from "../../run/error.ts";
import type { RunResult } from "../../run/run.ts";
import { figuresOfRun, type ModeFigures } from "./metrics.ts";
import { clusterText, type Question, type Setting, settingsOf } from "./options.ts";
import { type PlanWords, planOf } from "./plan.ts";
import { totalMs } from "./time.ts";

/** Of the driver's own starts: a tenth of most p99 would hide in it. */
const LAG_MAX_NS = 2e6;

export interface SeriesOptions {
  readonly question: Question;
  /** Launches, measures and judges; rejects as `runPlan` does. */
  readonly run: (plan: PlanWords) => Promise<RunResult>;
  /** Who wants it to stop; null: nobody. */
  readonly stoppedBy: () => StopSignal | null;
  /** Called before each run. */
  readonly onRun: (next: { readonly setting: Setting; readonly place: number; readonly leftMs: number }) => void;
  readonly nowMs: () => number;
}

/** One run, as it went. */
export interface RunOutcome extends Pick<Setting, "target" | "members"> {
  readonly exitCode: number;
  /** The verdict's headline, or why there is none. */
  readonly said: string;
  readonly report: string | null;
  /** Repeats it; null where it left nothing. */
  readonly command: string | null;
}

export interface SeriesResult {
  readonly outcome: Outcome;
  readonly figures: readonly ModeFigures[];
  readonly runs: readonly RunOutcome[];
  readonly interrupted: boolean;
  readonly machine: RunResult["samples"]["environment"] | null;
  /** Why latencies say more about this machine than about the stores; null: they do not. */
  readonly indicativeOnly: string | null;
}

/**
 * Measures one setting after the other. A run that fails does not end the others; the figures of a store that broke a promise are left
 * out, because an answer that may be wrong is easy to give fast.
 */
export async function measureReadModes(options: SeriesOptions): Promise<SeriesResult> {
  const { question, run, stoppedBy, onRun, nowMs } = options;
  const settings = settingsOf(question);
  const figures: ModeFigures[] = [];
  const runs: RunOutcome[] = [];
  const evidence: Evidence[] = [];
  let machine: SeriesResult["machine"] = null;
  let lagNs = 0;
  const beganMs = nowMs();
  for (const [place, setting] of settings.entries()) {
    if (stoppedBy() !== null) break;
    // As much slower or faster than expected as it was until now.
    const done = totalMs(settings.slice(0, place));
    const pace = done === 0 ? 1 : (nowMs() - beganMs) / done;
    onRun({ setting, place, leftMs: totalMs(settings.slice(place)) * pace });
    const { target, members } = setting;
    const [subject, startMs] = [clusterText(setting), nowMs()];
    try {
      const { samples, verdict, reportPath } = await run(planOf(setting));
      const { exitCode, headline } = verdict;
      runs.push({ target, members, exitCode, said: headline, report: reportPath, command: samples.command });
      machine ??= samples.environment;
      lagNs = Math.max(lagNs, samples.startLag.p99Ns ?? 0);
      const measured = exitCode === EXIT.safety ? [] : figuresOfRun(setting, samples, verdict);
      figures.push(...measured);
      const part = {
        subject,
        summary: headline,
        details: [`repeat: ${samples.command}`],
        durationMs: nowMs() - startMs,
      };
      evidence.push(...evidenceOfPart(part, verdict.outcome));
      if (exitCode === EXIT.pass && measured.length === 0)
        evidence.push({ subject, kind: "inconclusive", summary: `${subject}: nothing was measured` });
    } catch (error) {
      const { exitCode, said } = explained(error);
      runs.push({ target, members, exitCode, said, report: null, command: null });
      const [cause, ...details] = said.split("\n");
      const durationMs = nowMs() - startMs;
      evidence.push({ subject, kind: kindOfExitCode(exitCode), summary: `${subject}: ${cause}`, details, durationMs });
    }
  }
  const outcome = decideOutcome(settings.map(clusterText), [...evidence, ...interruptEvidence("bench", stoppedBy())]);
  const indicativeOnly =
    lagNs > LAG_MAX_NS ? `the machine was busy: reads were started up to ${formatDuration(lagNs)} late (p99)` : null;
  return { outcome, figures, runs, interrupted: stoppedBy() !== null, machine, indicativeOnly };
}

function explained(error: unknown): Pick<RunOutcome, "exitCode" | "said"> {
  // Of a bug the whole stack: nothing else will tell where it was.
  if (!(error instanceof RunError)) return { exitCode: EXIT.bug, said: String((error as Error).stack ?? error) };
  return {
    exitCode: error.kind in EXIT ? EXIT[error.kind as keyof typeof EXIT] : EXIT.inconclusive,
    said: error.message,
  };
}
