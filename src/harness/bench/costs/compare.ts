/** Executes a comparison of costs: every case on one pair of clusters, and the undecided ones on further pairs. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { Prng } from "../../../base/prng.ts";
import { type CostSettings, casesOf } from "../../model/costs.ts";
import { plural } from "../../model/format.ts";
import { type Evidence, interruptEvidence } from "../../model/outcome.ts";
import { plannedPath } from "../../model/proxies.ts";
import { WAIVER_LIMITS } from "../../policy/waivers.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import { unlessForced } from "../../run/hooks.ts";
import { evidenceOfFailure, Series, type SeriesContext } from "../../run/series/series.ts";
import type { Build, Comparison, RegressionProfile } from "../compare/comparison.ts";
import { diagnoseAfter } from "../compare/diagnose.ts";
import type { CompareOptions } from "../compare/options.ts";
import {
  findBothBuilds,
  originEvidence,
  promiseEvidence,
  type ResolvedBuild,
  untestedBuild,
} from "../compare/qualify.ts";
import { durabilityEvidence } from "../compare/syncs.ts";
import { namesOf } from "../compare/text.ts";
import { findCostBuild } from "./builds.ts";
import type { CostPairRequest } from "./clusters.ts";
import { type CostFindings, concludeCosts, openCases } from "./conclude.ts";
import { type CostPair, runCostPair } from "./pair.ts";
import { profileCost } from "./profile.ts";
import { byImportance, costResults } from "./results.ts";
import type { Both, Side } from "./sides.ts";
import { COST_PAIRS_MAX } from "./verdict.ts";

/** The options that apply only to a comparison under a steady load, and not to costs. */
type SteadyKey = "phase" | "dropped" | "safety" | "durationMs" | "thresholds" | "version";

export interface CostComparisonRequest extends Omit<CompareOptions, SteadyKey | keyof SeriesContext> {
  readonly costs: CostSettings;
  readonly explicitLimits: CostFindings["explicitLimits"];
}

type CostOptions = CostComparisonRequest & SeriesContext;

/** Leaves a folder, which `saveComparison` completes. Rejects if a build cannot be found, or launched at first. */
export async function compareCosts(options: CostOptions): Promise<Comparison> {
  const { a, b, reportsDir, interruption } = options;
  const execute = async (): Promise<Comparison> => {
    checkReportsDir(reportsDir);
    const targets = [a.target, b.target];
    const builds = await findBothBuilds(options, (named) => findCostBuild(named, targets, options));
    return await new CostRunner(options, builds).run();
  };
  return await unlessForced(execute(), interruption);
}

class CostRunner {
  readonly #options: CostOptions;
  readonly #builds: Both<ResolvedBuild>;
  readonly #startedAt = new Date();
  readonly #name: string;
  readonly #series: Series;
  readonly #prng: Prng;
  readonly #names: Both<string>;
  readonly #evidence: Evidence[];
  readonly #samples: CostPair[] = [];

  constructor(options: CostOptions, builds: Both<ResolvedBuild>) {
    const [a, b] = namesOf({ a: { target: options.a.text }, b: { target: options.b.text } });
    this.#options = options;
    this.#builds = builds;
    this.#name = makeRunFolder(options.reportsDir, `compare-${options.plan.name}`, this.#startedAt);
    this.#series = new Series(options, { budgetMs: options.budgetMs });
    this.#prng = new Prng(options.seed);
    this.#names = { a, b };
    this.#evidence = [...promiseEvidence(options, [a, b]), ...originEvidence(builds)];
  }

  async run(): Promise<Comparison> {
    const { plan, costs, seed, command, label, interruption } = this.#options;
    await this.#measure();
    this.#evidence.push(...interruptEvidence("comparison", interruption.by));
    const interrupted = interruption.by !== null;
    const pairs = this.#samples.map(({ pair }) => pair);
    const conclusion = concludeCosts(this.#findings);
    const diagnosis = await this.#diagnose({ ...conclusion, pairs });
    return {
      version: 1,
      run: this.#name,
      command,
      startedAt: this.#startedAt.toISOString(),
      tookMs: Math.round(this.#series.elapsedMs),
      plan: plan.name,
      seed,
      a: this.#buildRecord("a"),
      b: this.#buildRecord("b"),
      ...(label !== undefined && { label }),
      costs,
      ratePerSecond: 0,
      path: plannedPath(plan),
      looks: [],
      pairs,
      others: [],
      thresholds: [],
      ...conclusion,
      interrupted,
      ...(diagnosis && { diagnosis }),
    };
  }

  get #folder(): string {
    return join(this.#options.reportsDir, this.#name);
  }

  get #findings(): CostFindings {
    const { costs, limits, explicitLimits } = this.#options;
    return {
      names: this.#names,
      cases: casesOf(costs),
      limits,
      explicitLimits,
      samples: this.#samples,
      evidence: this.#evidence,
    };
  }

  /** A pair starts as long as any of the budget is left, and then runs whole. */
  async #measure(): Promise<void> {
    const series = this.#series;
    for (const step of series.steps(COST_PAIRS_MAX + WAIVER_LIMITS.inconclusiveRuns["replaced-runs"].count)) {
      const cases = openCases(this.#findings);
      if (cases.length === 0) return;
      const label = `pair ${step + 1}`;
      const task = `${step === 0 ? "measuring" : "repeating"} ${plural(cases.length, "case")}`;
      this.#options.progress.log(`${label}: ${task} on new clusters`);
      const request = { ...this.#nextRequest(), cases, probesSyncs: step === 0 };
      const end = await series.run(label, ({ status }) => runCostPair({ ...request, status }, this.#options));
      if (end.error === null) {
        this.#samples.push(end.result);
        if (request.probesSyncs) this.#evidence.push(...durabilityEvidence(end.result.syncs.b, this.#names.b));
        continue;
      }
      if (step === 0 && series.isInterrupted) rmSync(this.#folder, { recursive: true, force: true });
      if (step === 0) throw end.error.cause;
      // A failed launch must not discard the results of the earlier pairs.
      if (!series.isInterrupted) this.#evidence.push(...evidenceOfFailure(label, end.error));
      return;
    }
  }

  /** The builds take turns at going first, so that an effect of their order cannot be confirmed as a regression. */
  #nextRequest(): Omit<CostPairRequest, "cases" | "status"> {
    const { plan, seed } = this.#options;
    const first = seed % 2 === this.#samples.length % 2 ? "a" : "b";
    return { folder: this.#folder, builds: this.#builds, plan, seed: this.#prng.below(1_000_000), first };
  }

  /** Profiles the case of the headline. The comparison is already concluded, so that pair cannot change it. */
  async #diagnose(concluded: Pick<Comparison, "judged" | "pairs">): Promise<RegressionProfile | undefined> {
    const [worst] = byImportance(costResults(concluded));
    if (worst?.decision !== "fail") return undefined;
    const request = { ...this.#nextRequest(), cases: [worst.costCase] };
    return await diagnoseAfter(this.#series, (status) => profileCost({ ...request, status }, this.#options));
  }

  #buildRecord(side: Side): Build {
    const build = untestedBuild(this.#builds[side]);
    const problems = this.#samples.flatMap((sample) => sample.problems);
    const violation = problems.find((one) => one.side === side && one.evidence.kind === "violation")?.evidence;
    const broken = violation && ({ verdict: "broken", headline: violation.summary } as const);
    return { ...build, promises: { ...build.promises, ...broken, ...this.#samples[0]?.syncs[side] } };
  }
}
