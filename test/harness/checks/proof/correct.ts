/** Checks seeded histories that are correct by construction, counts the verdicts, and explains a false violation. */
import { Prng } from "../../../../src/base/prng.ts";
import { type Generated, perform } from "./generate.ts";
import { type Checking, CLIENT_OF_MODE, type Mode, type Outcome, outcomeIn } from "./modes.ts";
import { drawScript, type Script } from "./script.ts";
import { drawShape, type Wishes } from "./shape.ts";
import { shrinkScript } from "./shrink.ts";

/** The usual budget of a search, far below that of a run, so that a hard history costs only milliseconds. */
export const STEPS = 100_000;
const LONG_FROM_REQUESTS = 101;
export const LONG_SIZE = [LONG_FROM_REQUESTS, 400] as const;

/**
 * A checker that gave up would report nothing, so the shares of undecided histories are limited: of all, those that
 * depend on a state outside the history, and of the short and the long ones, those that are undecided otherwise.
 */
const UNDECIDED_SHARE_MAX = { outside: 0.1, short: 0.01, long: 0.1 } as const;
const OUTSIDE = "other-clients";
/** A small sample may exceed its share by this many histories. */
const UNDECIDED_SLACK = 2;

export interface Campaign extends Wishes {
  readonly mode: Mode;
  readonly steps?: number | undefined;
}

export interface Counts {
  /** The seeds of the histories with at least `LONG_FROM_REQUESTS` requests. */
  readonly long: Set<number>;
  passed: number;
  /** The seeds by the cause of the doubt, and by the class of the finding. */
  readonly undecided: Map<string, number[]>;
  readonly violations: Map<string, number[]>;
}

export function caseOf(campaign: Campaign, seed: number): { readonly script: Script; readonly checking: Checking } {
  const { mode, steps = STEPS } = campaign;
  const prng = new Prng(seed);
  const epochs = prng.pick([2, 3, 4, 5, 8, 13]);
  const script = drawScript(prng, drawShape(prng, CLIENT_OF_MODE[mode], campaign));
  return { script, checking: { mode, steps, epochs } };
}

/** Checks `count` histories, with seeds from `firstSeed`. */
export function checkCorrect(campaign: Campaign, firstSeed: number, count: number): Counts {
  const counts: Counts = { long: new Set(), passed: 0, undecided: new Map(), violations: new Map() };
  for (let seed = firstSeed; seed < firstSeed + count; seed++) {
    const { script, checking } = caseOf(campaign, seed);
    const { verdict, label } = outcomeIn(checking, perform(script));
    if (script.shape.requests >= LONG_FROM_REQUESTS) counts.long.add(seed);
    if (verdict === "pass") counts.passed++;
    else addTo(verdict === "undecided" ? counts.undecided : counts.violations, label, seed);
  }
  return counts;
}

export function isMostlyDecided({ long, passed, undecided, violations }: Counts): boolean {
  const all = passed + totalOf(undecided) + totalOf(violations);
  const others = [...undecided].flatMap(([cause, seeds]) => (cause === OUTSIDE ? [] : seeds));
  const longOthers = others.filter((seed) => long.has(seed)).length;
  return (
    (undecided.get(OUTSIDE)?.length ?? 0) <= UNDECIDED_SHARE_MAX.outside * all + UNDECIDED_SLACK &&
    others.length - longOthers <= UNDECIDED_SHARE_MAX.short * (all - long.size) + UNDECIDED_SLACK &&
    longOthers <= UNDECIDED_SHARE_MAX.long * long.size + UNDECIDED_SLACK
  );
}

export function addTo(seeds: Map<string, number[]>, label: string, seed: number): void {
  if (!seeds.has(label)) seeds.set(label, []);
  seeds.get(label)!.push(seed);
}

export function totalOf(seeds: ReadonlyMap<string, readonly number[]>): number {
  return [...seeds.values()].reduce((sum, { length }) => sum + length, 0);
}

/** A small correct history that gets the same verdict as the seed's, with the same class or cause. */
export function shrunkCase(
  campaign: Campaign,
  seed: number,
): { generated: Generated; outcome: Outcome; epochs: number } {
  const { script, checking } = caseOf(campaign, seed);
  const wanted = outcomeIn(checking, perform(script));
  const isAlike = (generated: Generated): boolean => {
    const { verdict, label } = outcomeIn(checking, generated);
    return verdict === wanted.verdict && label === wanted.label;
  };
  const generated = perform(shrinkScript(script, isAlike));
  return { generated, outcome: outcomeIn(checking, generated), epochs: checking.epochs };
}
