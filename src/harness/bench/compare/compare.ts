/** Executes a comparison: qualifies both builds, and measures pairs of runs until it is decided. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { Prng } from "../../../base/prng.ts";
import { percentilesIn } from "../../metrics/thresholds.ts";
import { preloadMs } from "../../model/data-set.ts";
import { throwOfPreviousBuild } from "../../model/exit.ts";
import type { Metric, MetricUnit } from "../../model/metric.ts";
import { type Evidence, interruptEvidence, isFailure, ofPreviousBuild } from "../../model/outcome.ts";
import { hasRaceDetector, type Plan } from "../../model/plan.ts";
import { plannedPath } from "../../model/proxies.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import { mergeEvidence, type SeriesRun } from "../../policy/series.ts";
import { isSurelyWorse } from "../../report/text/paired-headline.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import { unlessForced } from "../../run/hooks.ts";
import { evidenceOfFailure, resultOf, Series } from "../../run/series/series.ts";
import { type BenchResult, stopComparingIfInterrupted } from "./bench.ts";
import type { Build, Comparison, Measured, Pair } from "./comparison.ts";
import { type ComparisonFindings, conclude, isDecided } from "./conclude.ts";
import { diagnose, diagnoseAfter } from "./diagnose.ts";
import { runDuet } from "./duet.ts";
import { limitWarnings } from "./limit-warnings.ts";
import { fixedRate, measuredMs, metricScopeOf, pairPlan } from "./load.ts";
import { evaluatePairedThresholds, pairedMetrics } from "./metrics.ts";
import type { CompareOptions } from "./options.ts";
import {
  findBothBuilds,
  findBuild,
  mayHaveHung,
  originEvidence,
  promiseEvidence,
  qualifyBuild,
  type ResolvedBuild,
  reasonsIn,
  untestedBuild,
  waivedIn,
} from "./qualify.ts";
import { changeRecord } from "./record.ts";
import { buildRoundTripWarnings, type RunNetwork } from "./round-trips.ts";
import { expectedPairMs, fullBudgetMs, plannedLooks } from "./schedule.ts";
import { durabilityEvidence } from "./syncs.ts";
import { namesOf } from "./text.ts";
import { hadUnlikeLeaders } from "./work.ts";

/**
 * Compares two builds and leaves a folder, which `saveComparison` completes. A crash, hang or violation in any run ends
 * it with that outcome. Rejects with `EnvironmentError` when a build cannot be found, launched or connected to, and
 * with `RunError` when it is interrupted before the first pair.
 */
export async function compare(options: CompareOptions): Promise<Comparison> {
  return await unlessForced(new ComparisonRunner(options).run(), options.interruption);
}

class ComparisonRunner {
  readonly #options: CompareOptions;
  readonly #startedAt = new Date();
  /** Tracks the budget and runs the pairs. */
  readonly #series: Series;
  readonly #looks: readonly number[];
  readonly #prng: Prng;
  readonly #names: readonly [string, string];
  readonly #evidence: Evidence[] = [];
  /** What was waived within each build's paired runs. */
  readonly #waived: Readonly<Record<"a" | "b", Evidence[]>> = { a: [], b: [] };
  readonly #pairs: Pair[] = [];
  readonly #thresholdRuns: (readonly ThresholdResult[])[] = [];
  readonly #networks: Readonly<Record<"a" | "b", RunNetwork[]>> = { a: [], b: [] };
  readonly #discarded: SeriesRun[] = [];
  /** The unit of every metric that any run had. */
  readonly #units = new Map<string, MetricUnit>();
  #name = "";

  constructor(options: CompareOptions) {
    this.#options = options;
    this.#series = new Series(options, { budgetMs: options.budgetMs });
    this.#looks = plannedLooks(options.budgetMs, preloadMs(options.plan.keys));
    this.#prng = new Prng(options.seed);
    this.#names = namesOf({ a: { target: options.a.text }, b: { target: options.b.text } });
  }

  async run(): Promise<Comparison> {
    const { reportsDir, plan, dropped, progress, interruption } = this.#options;
    checkReportsDir(reportsDir);
    for (const { summary } of dropped) progress.log(`warning: ${summary}`);
    for (const text of limitWarnings(this.#options)) progress.log(`warning: ${text}`);
    this.#evidence.push(...promiseEvidence(this.#options, this.#names));
    try {
      const options = this.#options;
      const { a, b } = await findBothBuilds(options, (named) => findBuild(named, options));
      this.#evidence.push(...originEvidence({ a, b }));
      this.#name = makeRunFolder(reportsDir, `compare-${plan.name}`, this.#startedAt);
      const qualify = async (found: ResolvedBuild, name: string, label?: string): Promise<Build> => {
        const { build, evidence } = await qualifyBuild(
          { ...found, name, label, seed: this.#nextSeed() },
          this.#folder,
          options,
        );
        this.#evidence.push(...(found.isPrevious ? evidence.map(ofPreviousBuild) : evidence));
        return build;
      };
      const baseline = await qualify(a, this.#names[0]).catch(throwOfPreviousBuild);
      const isQualified = baseline.promises.verdict === "kept";
      const builds = {
        a: baseline,
        b: isQualified ? await qualify(b, this.#names[1], options.label) : untestedBuild(b),
      };
      if (builds.b.promises.verdict !== "kept") return this.#end(builds, 0);
      this.#evidence.push(...durabilityEvidence(builds.b.promises, this.#names[1]));
      const capacities = [builds.a, builds.b].map(({ capacityPerSecond }) => capacityPerSecond as number);
      const rate = fixedRate(this.#options.phase, capacities);
      await this.#measure({ a, b }, rate);
      // After an interrupt, there is something to report only if a pair failed or was measured.
      if (this.#pairs.length === 0 && this.#series.runs === this.#discarded.length) stopComparingIfInterrupted(options);
      return await this.#withDiagnosis(this.#end(builds, rate));
    } catch (error) {
      if (this.#name !== "" && interruption.by !== null) rmSync(this.#folder, { recursive: true, force: true });
      throw error;
    }
  }

  get #folder(): string {
    return join(this.#options.reportsDir, this.#name);
  }

  /** Runs pairs until the comparison is decided, a run fails or the budget is spent. */
  async #measure(builds: Readonly<Record<"a" | "b", ResolvedBuild>>, rate: number): Promise<void> {
    const { plan, phase, progress } = this.#options;
    const series = this.#series;
    const looks = this.#looks;
    const pairsMax = looks.at(-1) as number;
    const load = this.#pairPlan(rate);
    const plannedRate = fixedRate(phase, []);
    const reason = rate < plannedRate ? `; the plan's ${plannedRate} is too high for the slower build's capacity` : "";
    progress.log(`up to ${pairsMax} pairs at ${rate} requests per second${reason}`);
    const pairMs = (): number =>
      series.runs === 0 ? expectedPairMs(preloadMs(plan.keys)) : series.runningMs / series.runs;
    // The first pair always runs. Any other starts if at least half of it fits into the budget.
    for (const step of series.steps(Infinity, () => (series.runs === 0 ? -Infinity : pairMs() / 2))) {
      const done = this.#pairs.length;
      if (done === pairsMax) return;
      const leftMs = Math.max(pairMs(), Math.min((pairsMax - done) * pairMs(), series.leftMs));
      const label = `pair ${done + 1} of ${pairsMax}, ${Math.ceil(leftMs / 60_000)} min left`;
      const end = await series.run(label, ({ status }) => this.#pair(builds, load, `pair ${step + 1}`, status));
      if (end.error !== null && series.isInterrupted && done > 0) return;
      // The earlier pairs are still an answer.
      if (end.error !== null && series.fullDisk !== null)
        return void this.#evidence.push(...evidenceOfFailure(`pair ${step + 1}`, end.error));
      const result = resultOf(end);
      if (result === "failed" || (result === "measured" && isDecided(this.#findings(), looks.includes(done + 1))))
        return;
    }
  }

  #pairPlan(rate: number): Plan {
    const { plan, phase, limits, durationMs } = this.#options;
    const required = limits.filter(({ required }) => required).map(({ figure }) => figure);
    return pairPlan(plan, phase, rate, durationMs ?? measuredMs(plan, phase, rate, required));
  }

  /** Profiles one more pair if B is surely worse. The comparison is concluded, so that pair cannot change it. */
  async #withDiagnosis(comparison: Comparison): Promise<Comparison> {
    if (comparison.outcome.status === "PASS" || !comparison.judged.map(changeRecord).some(isSurelyWorse))
      return comparison;
    // One more pair would overwrite the logs of a pair that crashed or hung.
    if (this.#series.runs > this.#pairs.length + this.#discarded.length && !this.#series.isInterrupted)
      return comparison;
    const { a, b } = this.#options;
    const series = this.#series;
    const load = { ...this.#pairPlan(comparison.ratePerSecond), seed: this.#nextSeed() };
    const diagnosis = await diagnoseAfter(series, (status) =>
      diagnose({ folder: this.#folder, builds: { a, b }, load, first: "a", status }, this.#options),
    );
    return { ...comparison, diagnosis, tookMs: Math.round(series.elapsedMs) };
  }

  /** Runs one pair. An inconclusive pair is discarded, but a failed one never is. */
  async #pair(
    builds: Readonly<Record<"a" | "b", ResolvedBuild>>,
    load: Plan,
    subject: string,
    status: (state: string) => void,
  ): Promise<"measured" | "discarded" | "failed"> {
    const { limits, thresholds } = this.#options;
    // Both builds get the same seed, and so the same keys, values and arrival times.
    const seed = this.#nextSeed();
    const first = this.#prng.pick(["a", "b"] as const);
    const percentiles = percentilesIn([...limits, ...thresholds]);
    const duet = { folder: this.#folder, builds, load: { ...load, seed }, first, status, percentiles };
    const { a, b } = await runDuet(duet, this.#options);
    this.#waived.a.push(...a.waived);
    this.#waived.b.push(...b.waived);
    const reasonsOfA = reasonsIn(a, `${subject}, run of ${this.#names[0]}`);
    const reasonsOfB = reasonsIn(b, `${subject}, run of ${this.#names[1]}`);
    const evidence = [...reasonsOfA, ...reasonsOfB];
    const hasFailed = evidence.some(({ kind }) => isFailure(kind)) || [a, b].some(mayHaveHung);
    if (hasFailed || a.samples === null || b.samples === null) {
      this.#evidence.push(...reasonsOfA.map(ofPreviousBuild), ...reasonsOfB);
      return "failed";
    }
    if (evidence.length > 0) {
      this.#discarded.push({ evidence });
      return "discarded";
    }
    const ofA = this.#metrics(a);
    const ofB = this.#metrics(b);
    const qualifiers = qualifiersOf([...ofA, ...ofB], hadUnlikeLeaders(a.observed, b.observed));
    this.#pairs.push({ first, seed, a: valuesOf(ofA), b: valuesOf(ofB), qualifiers });
    this.#thresholdRuns.push(evaluatePairedThresholds(thresholds, b, this.#options.phase));
    this.#networks.a.push(a.samples.environment);
    this.#networks.b.push(b.samples.environment);
    return "measured";
  }

  #metrics(run: BenchResult): readonly Metric[] {
    const metrics = pairedMetrics(run, this.#options.plan, this.#options.phase);
    for (const { name, unit } of metrics) this.#units.set(name, unit);
    return metrics;
  }

  #findings(): ComparisonFindings {
    const { phase, limits, thresholds, interruption } = this.#options;
    return {
      names: this.#names,
      phase: metricScopeOf(phase),
      limits,
      thresholds,
      looks: this.#looks.length,
      evidence: [
        ...this.#evidence,
        ...buildRoundTripWarnings(this.#names[0], this.#networks.a),
        ...buildRoundTripWarnings(this.#names[1], this.#networks.b),
        ...this.#options.dropped,
        ...[this.#waived.a, this.#waived.b].flatMap((waived, i) =>
          waivedIn({ waived: mergeEvidence(waived) }, `paired runs of ${this.#names[i]}`),
        ),
        ...interruptEvidence("comparison", interruption.by),
      ],
      pairs: this.#pairs,
      discarded: this.#discarded,
      thresholdRuns: this.#thresholdRuns,
      isSlowed: hasRaceDetector(this.#options.b.target),
      units: this.#units,
      pairsMs: this.#series.runningMs,
    };
  }

  #end(builds: Pick<Comparison, "a" | "b">, ratePerSecond: number): Comparison {
    const { plan, seed, command, label, interruption } = this.#options;
    const { elapsedMs, runningMs } = this.#series;
    const pairs = this.#pairs.length;
    return {
      version: 1,
      run: this.#name,
      command,
      startedAt: this.#startedAt.toISOString(),
      tookMs: Math.round(elapsedMs),
      plan: plan.name,
      seed,
      ...builds,
      ...(label === undefined ? {} : { label }),
      ratePerSecond,
      ...(plan.faults.length === 0 ? {} : { keptFaults: plan.faults.map(({ name }) => name) }),
      path: plannedPath(plan),
      looks: this.#looks,
      ...(pairs > 0 && { fullBudgetMs: fullBudgetMs(elapsedMs - runningMs, runningMs / pairs, preloadMs(plan.keys)) }),
      pairs: this.#pairs,
      ...conclude(this.#findings()),
      interrupted: interruption.by !== null,
    };
  }

  #nextSeed(): number {
    return this.#prng.below(1_000_000);
  }
}

function valuesOf(metrics: readonly Metric[]): Measured {
  return Object.fromEntries(metrics.map(({ name, value }) => [name, value]));
}

/** The qualifiers of each metric. If the builds' leadership differed, that qualifier replaces all others. */
function qualifiersOf(metrics: readonly Metric[], areLeadersUnlike: boolean): NonNullable<Pair["qualifiers"]> {
  const ofPair: Metric["qualifiers"] = areLeadersUnlike ? [{ kind: "unlike-leaders" }] : undefined;
  const entries = metrics.map(({ name, qualifiers }) => [name, ofPair ?? qualifiers]);
  return Object.fromEntries(entries.filter(([, qualifiers]) => qualifiers !== undefined));
}
