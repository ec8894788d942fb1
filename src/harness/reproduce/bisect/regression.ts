/** Follows the regression of one metric through the builds of a bisection, with the paired runs of `compare`. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { Prng } from "../../../base/prng.ts";
import type { BenchResult } from "../../bench/compare/bench.ts";
import type { Limit, RegressionProfile } from "../../bench/compare/comparison.ts";
import { diagnose } from "../../bench/compare/diagnose.ts";
import { type Duet, runDuet } from "../../bench/compare/duet.ts";
import { capacityPlan, fixedRate, MEASURED_MS, measuredMs, pairPlan } from "../../bench/compare/load.ts";
import { pairedMetrics } from "../../bench/compare/metrics.ts";
import { type ResolvedBuild, runAlone } from "../../bench/compare/qualify.ts";
import { percentilesIn } from "../../metrics/thresholds.ts";
import { isFailure, withPrefix } from "../../model/outcome.ts";
import type { Phase } from "../../model/plan.ts";
import { RunError } from "../../run/error.ts";
import { resultOf } from "../../run/series/series.ts";
import type { Revision } from "../../targets/revision.ts";
import { PairedSymptom } from "./paired.ts";
import { differenceOf } from "./ratios.ts";
import type { Observation } from "./record.ts";
import type { Symptom } from "./symptom.ts";

export interface RegressionQuestion {
  readonly limit: Limit;
  readonly phase: Phase;
  /** The duration of each run's measured phase. Default: that of `compare`. */
  readonly durationMs: number | undefined;
  /** Whether the delays that cover the phase apply. Default: no. */
  readonly keepFaults?: true | undefined;
}

interface PlannedPair extends Omit<Duet, "status"> {
  readonly builds: Readonly<Record<"a" | "b", ResolvedBuild>>;
}

type Side = Pick<BenchResult, "reasons" | "run">;
type DiscardedPair = Extract<Observation, { kind: "inconclusive" }>;

/** The plan of its session and the phase of its question are those of a `ComparedPlan`. */
export class RegressionSymptom extends PairedSymptom<RegressionQuestion> {
  override get difference(): Symptom["difference"] {
    return differenceOf(this.pairsOf(this.session.bad), this.question.limit);
  }

  override async observe(revision: Revision): Promise<Observation> {
    const { series, good } = this.session;
    const duet = await this.#duetOf(good, revision);
    const runs = resultOf(
      await series.run(`pair ${series.runs + 1}`, ({ status }) => runDuet({ ...duet, status }, this.options)),
    );
    const discarded = discardedPair(runs.a, runs.b);
    if (discarded !== null) return this.#withOneRun(revision, discarded, [runs.a, runs.b]);
    const waived = [...runs.b.waived, ...runs.a.waived].map(({ details: _details, ...evidence }) => evidence);
    const a = this.#valueIn(runs.a);
    const b = this.#valueIn(runs.b);
    if (a > 0 && b > 0) return { kind: "measured", a, b, ...(waived.length > 0 && { waived }) };
    return { kind: "inconclusive", reason: `${this.question.limit.figure} was not measured; try a longer --duration` };
  }

  protected override async profile(a: Revision, b: Revision, status: Duet["status"]): Promise<RegressionProfile> {
    return await diagnose({ ...(await this.#duetOf(a, b)), status }, this.options);
  }

  /** Removes the pair's failed runs, except the first of this build, which is enough to see what it does. */
  #withOneRun(revision: Revision, { run, ...discarded }: DiscardedPair, sides: readonly Side[]): Observation {
    const kept = this.pairsOf(revision).some((earlier) => "run" in earlier) ? undefined : run;
    for (const side of sides)
      if (side.run !== undefined && side.run !== kept)
        rmSync(join(this.session.folder, side.run), { recursive: true, force: true });
    return kept === undefined ? discarded : { ...discarded, run: kept };
  }

  async #duetOf(a: Revision, b: Revision): Promise<PlannedPair> {
    const { plan, series, folder, record, good, bad } = this.session;
    const { limit, phase, durationMs } = this.question;
    record.ratePerSecond ??= fixedRate(phase, [await this.#capacityOf(good), await this.#capacityOf(bad)]);
    const rate = record.ratePerSecond;
    const seed = series.nextSeed();
    return {
      folder,
      builds: { a: await this.session.build(a), b: await this.session.build(b) },
      load: { ...pairPlan(plan, phase, rate, durationMs ?? measuredMs(plan, phase, rate, [limit.figure])), seed },
      first: new Prng(seed).pick(["a", "b"] as const),
      percentiles: percentilesIn([limit]),
    };
  }

  async #capacityOf(end: Revision): Promise<number> {
    const { plan, series, folder } = this.session;
    const { phase, durationMs = MEASURED_MS } = this.question;
    const build = await this.session.build(end);
    const status = (state: string): void => series.context.progress.status(`capacity of ${end.title}: ${state}`);
    const load = capacityPlan(plan, phase, durationMs);
    const { capacityPerSecond, reasons } = await runAlone(folder, build, load, status, this.options);
    for (const { kind, summary, details = [] } of reasons.filter((reason) => isFailure(reason.kind))) {
      const text = [`capacity run of ${end.title}: ${summary}`, ...details].join("\n  ");
      // A build can be fast by being wrong, and every other build is measured against the ends.
      if (kind === "violation") throw new RunError(text, "safety");
      series.context.progress.log(`warning: ${text}`);
    }
    if (capacityPerSecond > 0) return capacityPerSecond;
    throw new RunError(`cannot measure the capacity of ${end.title}: ${reasons[0]?.summary}`, "inconclusive");
  }

  /** 0 if the run lacks the metric. */
  #valueIn(run: BenchResult): number {
    const { limit, phase } = this.question;
    return pairedMetrics(run, this.session.plan, phase).find(({ name }) => name === limit.figure)?.value ?? 0;
  }
}

/** Why a pair is no measurement, or null if both runs passed. A failure takes precedence over a doubt. */
export function discardedPair(good: Side, tested: Side): DiscardedPair | null {
  const all = [
    ...tested.reasons.map((reason) => ({ ...reason, run: tested.run })),
    ...good.reasons.map((reason) => ({ ...withPrefix("on the good end", reason), run: good.run })),
  ];
  const first = all.find(({ kind }) => isFailure(kind)) ?? all[0];
  if (first === undefined) return null;
  return { kind: "inconclusive", reason: first.summary, ...(first.run !== undefined && { run: first.run }) };
}
