/** Corrupts long histories, and compares this checker's verdicts with those of another build. */
import { Prng } from "../../../../src/base/prng.ts";
import { runChecks } from "../../../../src/harness/checks/run-checks.ts";
import { recordsOf } from "./compare.ts";
import { addTo, STEPS } from "./correct.ts";
import { corrupt } from "./corrupt.ts";
import { type Generated, perform } from "./generate.ts";
import { type Outcome, optionsWith, outcomeOf } from "./modes.ts";
import { drawScript } from "./script.ts";
import { drawShape, type Wishes } from "./shape.ts";

const REQUESTS = 200;
const TIMEOUTS = 30;

/** The stores that a history starts in, with the features that make each. */
const STORES = {
  "empty store": { with: [], without: ["used-store", "old-keys"] },
  "used store, run with an empty prefix": { with: ["used-store", "run"], without: ["old-keys"] },
  "used store with old keys": { with: ["old-keys"], without: [] },
} as const satisfies Record<string, Wishes>;

export type StoreKind = keyof typeof STORES;
export const STORE_KINDS = Object.keys(STORES) as readonly StoreKind[];
/** Consecutive seeds take turns, so half of the stores are used. */
const TURNS = [0, 1, 0, 2];

/** A history that the other build fails. */
export interface Failed {
  readonly seed: number;
  readonly store: StoreKind;
  /** Whether the other build fails the correct original too, so that its FAIL may be a false one. */
  readonly failsOriginal: boolean;
  readonly theirs: Outcome;
  readonly ours: Outcome;
}

export interface Comparison {
  readonly failed: readonly Failed[];
  /** The seeds that only this checker fails, by the class of the finding. */
  readonly gained: ReadonlyMap<string, readonly number[]>;
}

export function mutatedCase(
  wishes: Wishes,
  seed: number,
): { store: StoreKind; original: Generated; mutated: Generated; change: string } {
  const prng = new Prng(seed);
  const store = STORE_KINDS[TURNS[seed % TURNS.length]!]!;
  const drawn = drawShape(prng, "any", {
    size: [REQUESTS, REQUESTS],
    with: [...(wishes.with ?? []), ...STORES[store].with],
    without: [...(wishes.without ?? []), ...STORES[store].without],
  });
  for (;;) {
    const script = drawScript(prng, { ...drawn, timeouts: (100 * TIMEOUTS) / REQUESTS });
    const timeouts = script.steps.filter((step) => step.kind === "request" && ["applied", "lost"].includes(step.fate));
    if (timeouts.length !== TIMEOUTS) continue;
    const original = perform(script);
    const { history, change } = corrupt(prng, original.records);
    return { store, original, mutated: { header: original.header, records: history }, change };
  }
}

/** `other` is the other build's `runChecks`. Both get the same budget. */
export function compareBuilds(
  other: typeof runChecks,
  { steps = STEPS, ...wishes }: Wishes & { readonly steps?: number | undefined },
  firstSeed: number,
  count: number,
): Comparison {
  const check = (checker: typeof runChecks, { records, header }: Generated): Outcome =>
    outcomeOf(checker(recordsOf(records, header), optionsWith(steps)).checks);
  const failed: Failed[] = [];
  const gained = new Map<string, number[]>();
  for (let seed = firstSeed; seed < firstSeed + count; seed++) {
    const { store, original, mutated } = mutatedCase(wishes, seed);
    const [theirs, ours] = [check(other, mutated), check(runChecks, mutated)];
    if (theirs.verdict === "violation")
      failed.push({ seed, store, theirs, ours, failsOriginal: check(other, original).verdict === "violation" });
    else if (ours.verdict === "violation") addTo(gained, ours.label, seed);
  }
  return { failed, gained };
}
