/** Runs the rounds of `faultline compare --calibrate`. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { Prng } from "../../../base/prng.ts";
import { replaceFile } from "../../../env/node/replace-file.ts";
import { isFullDisk } from "../../model/exit.ts";
import { statusOf } from "../../model/outcome.ts";
import type { LaunchedTarget } from "../../model/plan.ts";
import { RunError } from "../../run/error.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import type { Progress } from "../../run/hooks.ts";
import { resultOf, Series } from "../../run/series/series.ts";
import { type BenchResult, stopComparingIfInterrupted } from "./bench.ts";
import { type Calibration, calibrationOf, type Round } from "./calibration.ts";
import { runDuet } from "./duet.ts";
import { cpuMetric } from "./limits.ts";
import { capacityPlan, fixedRate, MEASURED_MS, pairPlan } from "./load.ts";
import { pairedMetrics } from "./metrics.ts";
import type { CompareOptions } from "./options.ts";
import { findBuild, type ResolvedBuild, runAlone } from "./qualify.ts";

interface CalibrateOptions
  extends Pick<
    CompareOptions,
    "plan" | "registry" | "phase" | "durationMs" | "seed" | "reportsDir" | "environment" | "progress" | "interruption"
  > {
  readonly budgetMs: number;
}

const ROUNDS_MAX = 40;
/** The estimated duration of a round (two pairs), until one has been measured. */
const ROUND_MS = 70_000;
const FILE = "calibration.json";

/**
 * Measures how small a regression this host can detect. Each round compares etcd-ts with itself, and with a mutant that
 * uses 10 % more CPU per request. Rejects as `compare` does, and if it is interrupted before two rounds have ended.
 */
export async function calibrate(options: CalibrateOptions): Promise<Calibration> {
  const { seed, reportsDir, interruption } = options;
  checkReportsDir(reportsDir);
  const rounds: Round[] = [];
  const folder = join(reportsDir, makeRunFolder(reportsDir, "calibrate", new Date()));
  try {
    await measureRounds(options, folder, rounds);
  } catch (error) {
    // Two rounds are an answer, which is printed even if it cannot be saved.
    if (isFullDisk(error) && rounds.length >= 2) options.progress.log(`no further round: ${(error as Error).message}`);
    else if (interruption.by === null || rounds.length < 2) {
      if (interruption.by !== null) rmSync(folder, { recursive: true, force: true });
      throw error;
    }
  }
  return calibrationOf(rounds, seed);
}

async function measureRounds(options: CalibrateOptions, folder: string, rounds: Round[]): Promise<void> {
  const { plan, phase, seed, progress, durationMs = MEASURED_MS, budgetMs } = options;
  const figure = cpuMetric(phase);
  const series = new Series(options, { budgetMs });
  const find = (text: string, target: LaunchedTarget): Promise<ResolvedBuild> => findBuild({ text, target }, options);
  const ts = await find("ts", { kind: "ts" });
  const slower = await find("mutant:slower", { kind: "mutant", name: "slower" });
  progress.log(`${slower.text}: measuring its capacity`);
  const saturating = { ...capacityPlan(plan, phase, durationMs), seed };
  const solo = await runAlone(folder, slower, saturating, (state) => progress.status(state), options);
  const rate = fixedRate(phase, [unlessFailed(solo).capacityPerSecond]);
  const load = pairPlan(plan, phase, rate, durationMs);
  progress.log(`running rounds of two pairs at ${rate} requests per second`);
  const prng = new Prng(seed);
  const valueIn = (run: BenchResult): number => {
    const value = pairedMetrics(unlessFailed(run), plan, phase).find(({ name }) => name === figure)?.value;
    if (value === undefined) throw new RunError(`${figure} cannot be measured on this host`, "environment");
    return value;
  };
  const changeTo = async (b: ResolvedBuild, { status }: Progress): Promise<number> => {
    const plan = { ...load, seed: prng.below(1_000_000) };
    const first = prng.pick(["a", "b"] as const);
    const pair = await runDuet(
      { folder, builds: { a: ts, b }, load: plan, first, status: (state) => status(`${b.text}, ${state}`) },
      options,
    );
    return valueIn(pair.b) / valueIn(pair.a) - 1;
  };
  const roundMs = (): number => (series.runs === 0 ? ROUND_MS : series.runningMs / series.runs);
  for (const done of series.steps(ROUNDS_MAX, roundMs)) {
    const left = Math.ceil(Math.min((ROUNDS_MAX - done) * roundMs(), series.leftMs) / 60_000);
    const end = await series.run(`round ${done + 1}, ${left} min left`, async (roundProgress) => ({
      unchanged: await changeTo(ts, roundProgress),
      slower: await changeTo(slower, roundProgress),
    }));
    rounds.push(resultOf(end));
    replaceFile(join(folder, FILE), `${JSON.stringify({ version: 1, figure, rate, rounds }, null, 2)}\n`);
  }
  stopComparingIfInterrupted(options);
}

function unlessFailed(run: BenchResult): BenchResult {
  const failure = run.reasons.find(({ kind }) => statusOf(kind) === "FAIL");
  if (failure === undefined) return run;
  const text = [failure.summary, ...(failure.details ?? [])].join("; ");
  throw new RunError(text, run.reasons.some(({ kind }) => kind === "violation") ? "safety" : "gate");
}
