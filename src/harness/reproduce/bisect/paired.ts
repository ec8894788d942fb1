/** What the bisections of a steady load's metric and of a cost share: each build is measured beside the good end. */
import type { Limit, RegressionProfile } from "../../bench/compare/comparison.ts";
import { diagnoseAfter } from "../../bench/compare/diagnose.ts";
import type { FindOptions } from "../../bench/compare/qualify.ts";
import { measureOf } from "../../metrics/measures.ts";
import { formatChange, formatMetric, plural } from "../../model/format.ts";
import { median } from "../../stats/median.ts";
import { type Revision, testedAs } from "../../targets/revision.ts";
import { countRegressed, measured, medianLogRatio } from "./ratios.ts";
import { type Observation, observationsOf } from "./record.ts";
import type { Location } from "./search.ts";
import type { Explanation, Session, Symptom } from "./symptom.ts";

/** A change that explains less of the whole regression than this is probably not its only cause. */
const SOLE_CAUSE_SHARE = 2 / 3;

export abstract class PairedSymptom<Question extends { readonly limit: Limit }> implements Symptom {
  readonly kind = "regression";
  readonly name: string;
  protected readonly session: Session;
  protected readonly question: Question;
  protected readonly options: FindOptions;

  constructor(session: Session, question: Question) {
    const { series, plan, registry, folder } = session;
    this.name = question.limit.text;
    this.session = session;
    this.question = question;
    this.options = { ...series.context, plan, registry, reportsDir: folder };
  }

  abstract get difference(): Symptom["difference"];

  abstract observe(revision: Revision): Promise<Observation>;

  /** Runs one more pair under the profiler. */
  protected abstract profile(a: Revision, b: Revision, status: (text: string) => void): Promise<RegressionProfile>;

  countShown(observations: readonly Observation[]): number {
    return countRegressed(observations, this.pairsOf(this.session.bad));
  }

  summarize(observations: readonly Observation[]): string {
    return `${changeText(medianLogRatio(observations))} in ${plural(measured(observations).length, "pair")}`;
  }

  levels(observations: readonly Observation[]): string | null {
    const pairs = measured(observations);
    const unit = measureOf(this.question.limit.figure)?.unit;
    if (pairs.length === 0 || unit === undefined) return null;
    const level = (side: "a" | "b"): string => {
      const exact = median(pairs.map((pair) => pair[side]));
      // Bytes and counts per request have fractions, which their formats do not round.
      const value = unit === "bytes" || unit === "count" ? Number(exact.toPrecision(3)) : exact;
      const isFloor = pairs.filter((pair) => pair[side] === pair.floor).length > pairs.length / 2;
      return `${isFloor ? "≤ " : ""}${formatMetric({ value, unit })}`;
    };
    return `${level("a")} to ${level("b")}`;
  }

  async explain(location: Location): Promise<Explanation> {
    const good = testedAs(location.good);
    const bad = testedAs(location.bad);
    const { series } = this.session;
    const whole = medianLogRatio(this.pairsOf(this.session.bad));
    const step = medianLogRatio(this.pairsOf(bad)) - medianLogRatio(this.pairsOf(good));
    // Each build has its own pairs, so by noise alone the step may exceed the whole.
    const part = step / whole >= 1 ? "all" : changeText(step);
    const sizes = `This change accounts for ${part} of the ${changeText(whole)} between the ends.`;
    const advice =
      step / whole < SOLE_CAUSE_SHARE ? " Other changes may contribute: bisect each side of this one." : "";
    const diagnosis = await diagnoseAfter(series, (status) => this.profile(good, bad, status));
    return { text: `${sizes}${advice} In the report's tables, A is its good side and B its bad side.`, diagnosis };
  }

  protected pairsOf({ id }: Revision): readonly Observation[] {
    return observationsOf(this.session.record, id);
  }
}

function changeText(logRatio: number): string {
  return formatChange(Math.exp(logRatio));
}
