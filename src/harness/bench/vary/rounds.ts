/** Runs the combinations of `run --vary` in rounds, so that a drift of the host's speed affects them alike. */

import { type TestedStore, testedStoreOf } from "../../model/build.ts";
import type { Cell } from "../../model/capacity.ts";
import { preloadMs } from "../../model/data-set.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import { PlanError } from "../../plan/error.ts";
import { settingsOfCell } from "../../plan/grid.ts";
import { type Limit, limitsOf } from "../../report/text/limit.ts";
import type { Progress } from "../../run/hooks.ts";
import type { RunResult } from "../../run/options.ts";
import { evidenceOfRun, RUN_OVERHEAD_MS, Series, type SeriesContext } from "../../run/series/series.ts";
import { type Measured, measure } from "./metrics.ts";

const DEFAULT_BUDGET_MS = 600_000;
/** The rounds that a comparison needs, that the default budget grows to allow, and that a budget alone can ask for. */
export const ROUNDS = { min: 2, byDefault: 3, max: 30 } as const;

/** One combination of the varied settings, and its plan. */
export interface Variant {
  readonly cell: Cell;
  readonly plan: Plan;
}

export interface Schedule {
  /** The number of rounds that must run. Null: as many as the budget allows. */
  readonly rounds: number | null;
  readonly budgetMs: number;
}

export interface VariedRun {
  readonly round: number;
  readonly seed: number;
  /** The name of the run's folder. Null if the run has no verdict. */
  readonly run: string | null;
  /** Absent if the run has no verdict. */
  readonly store?: TestedStore;
  readonly metrics: readonly Measured[];
  /** What limited the latencies, other than the store. */
  readonly limits: readonly Limit[];
  readonly thresholds: readonly ThresholdResult[];
  /** The evidence of the run's outcome, apart from its thresholds. */
  readonly evidence: readonly Evidence[];
}

/** "members=5 flags.election-timeout=500". */
export function variantName({ cell }: Pick<Variant, "cell">): string {
  return settingsOfCell(cell).join(" ");
}

export function runName(variant: Variant, round: number): string {
  return `${variantName(variant)}, round ${round}`;
}

/** Applies the defaults of `--repeat` and `--budget`. Throws `PlanError` if the rounds cannot fit the budget. */
export function scheduleOf(variants: readonly Variant[], rounds?: number, budgetMs?: number): Schedule {
  const phases = variants.flatMap(({ plan }) => plan.phases);
  const overheadMs = variants.reduce((sum, { plan }) => sum + RUN_OVERHEAD_MS + preloadMs(plan.keys), 0);
  const roundMs = phases.reduce((sum, { durationMs }) => sum + durationMs, overheadMs);
  const needed = rounds ?? ROUNDS.min;
  if (budgetMs !== undefined && budgetMs < needed * roundMs)
    throw new PlanError(
      `--budget: a round of ${variants.length} combinations takes at least ${Math.ceil(roundMs / 1000)}s, and ${needed} must fit; raise it, or shorten the runs with --duration`,
    );
  const defaultMs = rounds === undefined ? Math.max(DEFAULT_BUDGET_MS, (ROUNDS.byDefault + 1) * roundMs) : Infinity;
  return { rounds: rounds ?? null, budgetMs: budgetMs ?? defaultMs };
}

/**
 * Resolves with the runs of each variant. A round has one seed, and every second round goes backwards. A round starts
 * only if it is likely to end within the budget. A variant whose first run ends in an error is not tried again.
 */
export async function runRounds<One extends Variant>(
  variants: readonly One[],
  { rounds, budgetMs, metrics }: Schedule & { readonly metrics: readonly string[] },
  run: (variant: One, seed: number, progress: Progress) => Promise<RunResult>,
  context: SeriesContext,
): Promise<readonly (readonly VariedRun[])[]> {
  const series = new Series(context, { budgetMs, firstSeed: (variants[0] as One).plan.seed });
  const all = variants.map((variant) => ({ variant, runs: [] as VariedRun[] }));
  let longestMs = 0;
  for (const index of series.steps(rounds ?? ROUNDS.max, () => longestMs)) {
    const [round, seed, startMs] = [index + 1, series.nextSeed(), series.elapsedMs];
    const left = all.filter(({ runs }) => runs[0]?.run !== null);
    if (index % 2 === 1) left.reverse();
    for (const turn of series.steps(left.length)) {
      const { variant, runs } = left[turn] as (typeof left)[number];
      const subject = runName(variant, round);
      const end = await series.run(subject, (progress) => run(variant, seed, progress));
      const { result } = end;
      runs.push({
        round,
        seed,
        run: result?.samples.run ?? null,
        ...(result !== null && { store: testedStoreOf(result.samples.environment) }),
        metrics: result === null ? [] : measure(result, variant.plan, metrics),
        limits: result === null ? [] : limitsOf(result.samples),
        thresholds: result === null || result.verdict.interrupted ? [] : (result.verdict.thresholds ?? []),
        evidence: evidenceOfRun(
          subject,
          end.error === null ? { ...end, result: withoutThresholds(end.result) } : end,
          result?.samples.command ?? null,
        ),
      });
      const headline = result?.verdict.headline;
      context.progress.log(`${subject}: ${headline ?? end.error?.text}`);
    }
    longestMs = Math.max(longestMs, series.elapsedMs - startMs);
  }
  return all.map(({ runs }) => runs);
}

/** A missed threshold rules out its combination, which is an answer and not a failure. */
export function withoutThresholds({ verdict }: RunResult): Pick<RunResult, "verdict"> {
  const reasons = verdict.outcome.reasons.filter(({ source }) => source?.type !== "threshold");
  const headline = verdict.outcome.reasons.length === 0 ? verdict.headline : "Only thresholds were not met";
  return { verdict: { ...verdict, headline, outcome: { ...verdict.outcome, reasons } } };
}
