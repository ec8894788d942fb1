/** Follows one cost through the builds of a bisection. Each pair of clusters runs only its case. */
import { Prng } from "../../../base/prng.ts";
import type { Limit, RegressionProfile } from "../../bench/compare/comparison.ts";
import type { CostPairRequest } from "../../bench/costs/clusters.ts";
import { type CostPair, runCostPair } from "../../bench/costs/pair.ts";
import { profileCost } from "../../bench/costs/profile.ts";
import type { Side } from "../../bench/costs/sides.ts";
import { type CostCase, splitCostMetric } from "../../model/costs.ts";
import { statusOf } from "../../model/outcome.ts";
import { resultOf } from "../../run/series/series.ts";
import type { Revision } from "../../targets/revision.ts";
import { PairedSymptom } from "./paired.ts";
import { costDifferenceOf } from "./ratios.ts";
import type { Observation } from "./record.ts";
import { discardedPair } from "./regression.ts";
import type { Symptom } from "./symptom.ts";

export interface CostQuestion {
  readonly limit: Limit;
  readonly costCase: CostCase;
  /** The revision of the case's method, so that `--resume` does not mix values that were measured differently. */
  readonly revision: number | undefined;
}

export class CostSymptom extends PairedSymptom<CostQuestion> {
  override get difference(): Symptom["difference"] {
    return costDifferenceOf(this.pairsOf(this.session.bad), this.question.limit);
  }

  override async observe(revision: Revision): Promise<Observation> {
    const { series, good } = this.session;
    const request = await this.#requestOf(good, revision);
    const end = await series.run(`pair ${series.runs + 1}`, ({ status }) =>
      runCostPair({ ...request, status }, this.options),
    );
    return costObservation(resultOf(end), this.question.limit.figure);
  }

  protected override async profile(
    a: Revision,
    b: Revision,
    status: (text: string) => void,
  ): Promise<RegressionProfile> {
    return await profileCost({ ...(await this.#requestOf(a, b)), status }, this.options);
  }

  async #requestOf(a: Revision, b: Revision): Promise<Omit<CostPairRequest, "status">> {
    const { plan, series, folder } = this.session;
    const seed = series.nextSeed();
    const builds = { a: await this.session.build(a), b: await this.session.build(b) };
    const first = new Prng(seed).pick(["a", "b"] as const);
    return { folder, builds, plan, cases: [this.question.costCase], seed, first };
  }
}

/** A build can be cheap by being wrong, so a pair with a problem is discarded even if it measured the cost. */
export function costObservation({ pair, problems, skipped, incomparable = [] }: CostPair, metric: string): Observation {
  const runOf = (wanted: Side) => ({
    reasons: problems.flatMap(({ side, evidence }) =>
      side === wanted && statusOf(evidence.kind) !== "PASS" ? evidence : [],
    ),
  });
  const discarded = discardedPair(runOf("a"), runOf("b"));
  if (discarded !== null) return discarded;
  const a = pair.a[metric];
  const b = pair.b[metric];
  const floor = pair.floors?.[metric];
  if (a !== undefined && b !== undefined) return { kind: "measured", a, b, ...(floor !== undefined && { floor }) };
  const [skip] = skipped;
  const isIncomparable = incomparable.some((measure) => measure === splitCostMetric(metric)?.measure);
  const ofMeasure = isIncomparable ? "the two builds count it differently" : "a build does not report it";
  const why = skip === undefined ? ofMeasure : `${skip.side === "a" ? "the good end" : "this build"} ${skip.reason}`;
  return { kind: "inconclusive", reason: `${metric} was not measured: ${why}` };
}
