/**
 * Bayesian inference for a bisection whose tests can mislead. Builds are ordered from the good end to the bad one.
 * Those from some boundary on show a symptom at one unknown rate, and those before it at another.
 */
import { sum } from "../../../base/sum.ts";

/** The conclusive runs of one build. */
export interface Counts {
  /** The runs with the symptom. */
  readonly shown: number;
  readonly clean: number;
}

/** The rates at which bad and good builds may show the symptom. Before any run, all are equally likely. */
export interface RateModel {
  readonly bad: readonly number[];
  readonly good: readonly number[];
}

export interface Belief {
  /** For each build, the probability that it is the first bad one. A further entry is that of none being bad. */
  readonly boundary: readonly number[];
  /** The expected rates of the symptom. */
  readonly badRate: number;
  readonly goodRate: number;
}

/** How well one unknown rate explains some runs. */
interface Fit {
  /** The marginal likelihood's logarithm, up to a constant. */
  readonly logLikelihood: number;
  /** The expected rate. */
  readonly rate: number;
}

/**
 * The posterior distribution, given the runs of at least two builds. Before any run, every boundary is equally likely,
 * including the two which mean that an end is not what the user says.
 */
export function beliefOf(line: readonly Counts[], model: RateModel): Belief {
  const total = totalOf(line);
  const splitAfter = (before: Counts): Record<"good" | "bad", Fit> => ({
    good: fit(before, model.good),
    bad: fit({ shown: total.shown - before.shown, clean: total.clean - before.clean }, model.bad),
  });
  let before: Counts = { shown: 0, clean: 0 };
  let split = splitAfter(before);
  const hypotheses = [split];
  for (const counts of line) {
    // Most builds of a long line never run.
    if (counts.shown + counts.clean > 0) {
      before = totalOf([before, counts]);
      split = splitAfter(before);
    }
    hypotheses.push(split);
  }
  const { shares } = normalize(hypotheses.map(({ good, bad }) => good.logLikelihood + bad.logLikelihood));
  const expectedRate = (side: "good" | "bad"): number =>
    sum(hypotheses.map((hypothesis, index) => hypothesis[side].rate * (shares[index] as number)));
  return { boundary: shares, badRate: expectedRate("bad"), goodRate: expectedRate("good") };
}

/** For each build, how much one more run is expected to tell about the boundary: their mutual information, in nats. */
export function informationGains({ boundary, badRate, goodRate }: Belief): readonly number[] {
  const badEntropy = entropy(badRate);
  const goodEntropy = entropy(goodRate);
  let badShare = 0;
  return boundary.slice(0, -1).map((probability) => {
    badShare += probability;
    const goodShare = 1 - badShare;
    return entropy(badShare * badRate + goodShare * goodRate) - badShare * badEntropy - goodShare * goodEntropy;
  });
}

export function totalOf(builds: readonly Counts[]): Counts {
  return { shown: sum(builds.map(({ shown }) => shown)), clean: sum(builds.map(({ clean }) => clean)) };
}

function fit({ shown, clean }: Counts, rates: readonly number[]): Fit {
  const { shares, logTotal } = normalize(rates.map((rate) => timesLog(shown, rate) + timesLog(clean, 1 - rate)));
  return { logLikelihood: logTotal, rate: sum(rates.map((rate, index) => rate * (shares[index] as number))) };
}

/** Turns the logarithms of weights into shares of their total, without underflow. */
function normalize(logs: readonly number[]): { readonly shares: readonly number[]; readonly logTotal: number } {
  const largest = logs.reduce((a, b) => Math.max(a, b));
  if (largest === -Infinity) return { shares: logs.map(() => 0), logTotal: -Infinity };
  const weights = logs.map((log) => Math.exp(log - largest));
  const total = sum(weights);
  return { shares: weights.map((weight) => weight / total), logTotal: largest + Math.log(total) };
}

function entropy(probability: number): number {
  return -timesLog(probability, probability) - timesLog(1 - probability, 1 - probability);
}

function timesLog(factor: number, value: number): number {
  return factor <= 0 ? 0 : factor * Math.log(value);
}
