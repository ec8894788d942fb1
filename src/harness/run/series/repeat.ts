/** Runs one plan with consecutive seeds, and decides one outcome for all of the runs. */
import { decideOutcome, type Evidence, interruptEvidence, type Outcome } from "../../model/outcome.ts";
import type { CheckName } from "../../model/plan.ts";
import type { Verdict } from "../../model/verdict.ts";
import type { LeaseEvidence } from "../../report/run/lease-evidence.ts";
import type { RunResult } from "../options.ts";
import { evidenceOfRun, Series, type SeriesContext } from "./series.ts";

interface RepeatOptions {
  readonly times: number;
  readonly firstSeed: number;
  /** Runs the plan once with this seed. Rejects as `runPlan` does. */
  readonly run: (seed: number) => Promise<RunResult>;
  /** The command line that repeats the run with this seed. */
  readonly commandOf: (seed: number) => string;
  /** Called after each run, numbered from 1. */
  readonly onRun: (run: RepeatedRun, number: number) => Promise<void>;
}

/** How one run ended, as `run --repeat --json` prints it. */
export interface RepeatedRun {
  readonly seed: number;
  readonly command: string;
  readonly exitCode: number;
  readonly tookMs: number;
  /** Why the run has no verdict; null if it has one. */
  readonly error: string | null;
  readonly report: string | null;
  readonly verdict: Verdict | null;
  readonly leases: LeaseEvidence | null;
}

export interface RepeatResult {
  readonly outcome: Outcome;
  readonly runs: readonly RepeatedRun[];
  /** The number of runs in which each check found a violation. */
  readonly violations: Readonly<Partial<Record<CheckName, number>>>;
}

/**
 * Runs the plan `times` times. An error in the first run ends the series, because no other run would start either.
 * Later errors do not.
 */
export async function repeatRuns(options: RepeatOptions, context: SeriesContext): Promise<RepeatResult> {
  const { times, firstSeed, run, commandOf, onRun } = options;
  const series = new Series(context, { firstSeed });
  const subjects = Array.from({ length: times }, (_, index) => `run ${index + 1}`);
  const runs: RepeatedRun[] = [];
  const evidence: Evidence[] = [];
  const violations: Partial<Record<CheckName, number>> = {};
  for (const index of series.steps(times)) {
    const seed = series.nextSeed();
    const end = await series.run(null, () => run(seed));
    const { verdict = null, leases = null, reportPath: report = null } = end.result ?? {};
    const { exitCode } = end.error === null ? end.result.verdict : end.error;
    const [command, error] = [commandOf(seed), end.error?.text ?? null];
    const repeated = { seed, command, exitCode, tookMs: end.tookMs, error, report, verdict, leases };
    runs.push(repeated);
    evidence.push(...evidenceOfRun(subjects[index] as string, end, command));
    for (const { check, verdict: kind } of verdict?.checks ?? [])
      if (kind === "invalid") violations[check] = (violations[check] ?? 0) + 1;
    await onRun(repeated, index + 1);
    if (index === 0 && error !== null) break;
  }
  const outcome = decideOutcome(subjects, [...interruptEvidence("repeat", context.interruption.by), ...evidence]);
  return { outcome, runs, violations };
}
