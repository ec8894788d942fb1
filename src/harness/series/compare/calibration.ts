import { assert } from "../../../base/assert.ts";
import { Prng } from "../../../base/prng.ts";
import { changeOf, judgeChange, tailsOf } from "./changes.ts";
import type { Change } from "./comparison.ts";
import { plannedLooks } from "./schedule.ts";

/** By what share CPU a request changed between a build and itself, and between it and the same with a tenth more CPU a request. */
export interface Round {
  readonly unchanged: number;
  readonly slower: number;
}

export interface Calibration {
  readonly rounds: number;
  /** Standard deviation of a pair's change where nothing changed. */
  readonly spread: number;
  /** What the planted tenth was measured as. */
  readonly planted: number;
  /** The smallest limit that a comparison of 15 minutes clears an unchanged build of, nine times in ten. */
  readonly smallestLimit: number;
  /** How many of a hundred such comparisons find the planted tenth, at a limit of 5 %. */
  readonly found: number;
}

const BUDGET_MS = 15 * 60_000;
const DRAWS = 1000;
const SHARE_WANTED = 0.9;
const LIMIT = { text: "", figure: "cpu", share: 0.05, required: true };

/** What comparisons would say on this machine: drawn again and again from the rounds that it was measured by (bootstrap). */
export function calibrationOf(rounds: readonly Round[], seed: number): Calibration {
  assert(rounds.length >= 2, "two rounds at the least tell how they differ", { rounds: rounds.length });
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
  for (let i = 0; i < DRAWS; i++) {
    const drawn = Array.from({ length: count }, () => prng.pick(rounds));
    // Whatever the same build happened to differ by is chance: the true change is none.
    highs.push((1 + (changes("unchanged", drawn).high as number)) / (1 + unchanged.median) - 1);
    if (judgeChange(changes("slower", drawn), LIMIT).decision === "fail") found++;
  }
  highs.sort((a, b) => a - b);
  return {
    rounds: rounds.length,
    spread: unchanged.spread,
    planted: changes("slower", rounds).median,
    smallestLimit: highs[Math.ceil(DRAWS * SHARE_WANTED) - 1] as number,
    found: (100 * found) / DRAWS,
  };
}
