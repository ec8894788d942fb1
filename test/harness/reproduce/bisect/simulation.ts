/** Bisections of simulated histories, in which the right answer is known. */
import { Prng } from "../../../../src/base/prng.ts";
import type { Limit } from "../../../../src/harness/bench/compare/comparison.ts";
import { countRegressed, differenceOf } from "../../../../src/harness/reproduce/bisect/ratios.ts";
import {
  type BisectionRecord,
  type Observation,
  observationsOf,
} from "../../../../src/harness/reproduce/bisect/record.ts";
import { goodToBad, type History, type SearchResult } from "../../../../src/harness/reproduce/bisect/search.ts";
import { searchFor } from "../../../../src/harness/reproduce/bisect/symptom.ts";
import type { Line } from "../../../../src/harness/targets/revision.ts";

export const COMMITS = 32;
export const CPU_LIMIT: Limit = { text: "", figure: "request.steady.cpu", share: 0.05, required: true };
export const INCONCLUSIVE: Observation = { kind: "inconclusive", reason: "another failure" };
export const UNBUILDABLE: Observation = { kind: "unbuildable", reason: "a syntax error" };

export interface Scenario {
  /** One run of a commit. Commits are numbered from 0, and `change` is the one to find. */
  observe(commit: number, change: number, prng: Prng): Observation;
  readonly history?: Partial<History>;
  /** Makes the symptom a regression. */
  readonly limit?: Limit;
  /** Default: far more than any scenario needs. */
  readonly runsMax?: number;
}

export function lineOf(first: number, last: number, step = 1): Line {
  return Array.from({ length: (last - first) / step + 1 }, (_, index) => ({
    id: `${first + index * step}`,
    title: "",
  }));
}

export function failing(rate: number, prng: Prng): Observation {
  return { kind: prng.float() < rate ? "failed" : "clean" };
}

/** A pair whose ratio has log-normal noise, which is ten times as large in one pair of 20. */
export function pair(ratio: number, noise: number, prng: Prng): Observation {
  const normal = Math.sqrt(2 * prng.exponential(1)) * Math.cos(2 * Math.PI * prng.float());
  return { kind: "measured", a: 1, b: ratio * Math.exp(normal * noise * (prng.below(20) === 0 ? 10 : 1)) };
}

export const atRate =
  (rate: number): Scenario["observe"] =>
  (commit, change, prng) =>
    failing(commit >= change ? rate : 0, prng);

const atHalf = atRate(0.5);

const metric = (ratio: number, noise: number, limit = CPU_LIMIT): Scenario => ({
  limit,
  observe: (commit, change, prng) => pair(commit >= change ? ratio : 1, noise, prng),
});

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  ...Object.fromEntries([1, 0.8, 0.5, 0.3, 0.2, 0.1].map((rate) => [`a rate of ${rate}`, { observe: atRate(rate) }])),
  "a fix": { history: { isFix: true }, observe: (commit, change, prng) => failing(commit < change ? 0.5 : 0, prng) },
  "a rate between 0.3 and 0.7 that differs by commit": {
    observe: (commit, change, prng) => atRate(0.3 + ((commit * 3) % 5) / 10)(commit, change, prng),
  },
  "every fifth commit does not build": {
    observe: (commit, change, prng) => (commit % 5 === 3 ? UNBUILDABLE : atHalf(commit, change, prng)),
  },
  "a quarter of the runs is inconclusive": {
    observe: (commit, change, prng) => (prng.below(4) === 0 ? INCONCLUSIVE : atHalf(commit, change, prng)),
  },
  "another bug hides the failure in eight commits": {
    observe: (commit, change, prng) => (commit >= 12 && commit < 20 ? INCONCLUSIVE : atHalf(commit, change, prng)),
  },
  "every commit comes by a merge": {
    observe: atHalf,
    history: {
      line: lineOf(0, COMMITS, 4),
      branchesOf: async ({ id }) => (Number(id) % 4 === 0 ? [lineOf(Number(id) - 4, Number(id))] : []),
    },
  },
  "a budget of 20 runs": { observe: atHalf, runsMax: 20 },
  "20 % more CPU, with 3 % of noise": metric(1.2, 0.03),
  "20 % more CPU, with 10 % of noise": metric(1.2, 0.1),
  "30 % less capacity, with 15 % of noise": metric(0.7, 0.15, { ...CPU_LIMIT, share: -0.1 }),
};

export function emptyRecord(): BisectionRecord {
  return { version: 1, question: "", seed: 0, builds: {} };
}

export async function simulate(
  scenario: Scenario,
  change: number,
  prng: Prng,
  record: BisectionRecord = emptyRecord(),
): Promise<{ readonly result: SearchResult; readonly runs: number; readonly builds: number }> {
  const { limit, runsMax = 5000 } = scenario;
  const history = { line: lineOf(0, COMMITS), isFix: false, branchesOf: async () => [], ...scenario.history };
  const badId = goodToBad(history).at(-1)?.id as string;
  const symptom: Parameters<typeof searchFor>[0] = {
    kind: limit === undefined ? "failure" : "regression",
    get difference() {
      return limit === undefined ? "accepted" : differenceOf(observationsOf(record, badId), limit);
    },
    countShown: (observations) =>
      limit === undefined
        ? observations.filter(({ kind }) => kind === "failed").length
        : countRegressed(observations, observationsOf(record, badId)),
  };
  let runs = 0;
  const result = await searchFor(symptom, history, record, async ({ id, title }) => {
    if (runs === runsMax) return false;
    runs++;
    const observations = [...observationsOf(record, id), scenario.observe(Number(id), change, prng)];
    record.builds[id] = { title, observations };
    return true;
  });
  return { result, runs, builds: Object.keys(record.builds).length };
}

/**
 * The means over `rounds` bisections for each position of the change. An answer is `wrong` if its candidates lack the
 * change, `missing` if it has none, and `exact` if it is that commit alone.
 */
export async function measure(
  scenario: Scenario,
  rounds: number,
): Promise<Record<"wrong" | "missing" | "exact" | "runs" | "builds", number>> {
  const count = rounds * COMMITS;
  const means = { wrong: 0, missing: 0, exact: 0, runs: 0, builds: 0 };
  for (let seed = 0; seed < count; seed++) {
    const change = 1 + (seed % COMMITS);
    const { result, runs, builds } = await simulate(scenario, change, new Prng(seed));
    if (!("candidates" in result)) means.missing += 1 / count;
    else if (!result.candidates.some(({ id }) => Number(id) === change)) means.wrong += 1 / count;
    else if (result.kind === "found") means.exact += 1 / count;
    means.runs += runs / count;
    means.builds += builds / count;
  }
  return means;
}
