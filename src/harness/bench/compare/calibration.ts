/** Estimates the sensitivity of a comparison from calibration rounds. */
import { assert } from "../../../base/assert.ts";
import { Prng } from "../../../base/prng.ts";
import { changeOf, evaluateChange, tailsOf } from "./changes.ts";
import type { Change } from "./comparison.ts";
import { plannedLooks } from "./schedule.ts";

/**
 * One calibration round: the relative change in CPU per request from a build to itself, and to a variant that
 * deliberately uses 10 % more.
 */
export interface Round {
  readonly unchanged: number;
  readonly slower: number;
}

export interface Calibration {
  readonly rounds: number;
  /** The standard deviation of the change between two runs of the same build. */
  readonly spread: number;
  /** The measured change of the deliberately slower build, whose true change is 10 %. */
  readonly planted: number;
  /** The smallest limit that an unchanged build passes in nine of ten 15-minute comparisons. */
  readonly smallestLimit: number;
  /** The percentage of 15-minute comparisons that detect the deliberately slower build at a limit of 5 %. */
  readonly found: number;
}

const BUDGET_MS = 15 * 60_000;
const RESAMPLES = 1000;
const PASS_RATE = 0.9;
const LIMIT = { text: "", figure: "cpu", share: 0.05, required: true };

/** Simulates comparisons on this host by resampling the measured rounds (bootstrap). */
export function calibrationOf(rounds: readonly Round[], seed: number): Calibration {
  assert(rounds.length >= 2, "calibration needs at least two rounds", { rounds: rounds.length });
  const looks = plannedLooks(BUDGET_MS);
  const count = looks.at(-1) as number;
  const tails = tailsOf(LIMIT, [LIMIT], looks.length);
  const prng = new Prng(seed);
  const changes = (which: keyof Round, from: readonly Round[]): Change => {
    const pairs = from.map((round) => ({ first: "a", seed: 0, a: { cpu: 1 }, b: { cpu: 1 + round[which] } }) as const);
    return changeOf(pairs, "cpu", "ns", tails);
  };
  const unchanged = changes("unchanged", rounds);
  const highs: number[] = [];
  let found = 0;
  for (let i = 0; i < RESAMPLES; i++) {
    const resampled = Array.from({ length: count }, () => prng.pick(rounds));
    // The true change of an unchanged build is zero, so remove the median that was measured by chance.
    highs.push((1 + (changes("unchanged", resampled).high as number)) / (1 + unchanged.median) - 1);
    if (evaluateChange(changes("slower", resampled), LIMIT).decision === "fail") found++;
  }
  highs.sort((a, b) => a - b);
  return {
    rounds: rounds.length,
    spread: unchanged.spread,
    planted: changes("slower", rounds).median,
    smallestLimit: highs[Math.ceil(RESAMPLES * PASS_RATE) - 1] as number,
    found: (100 * found) / RESAMPLES,
  };
}
