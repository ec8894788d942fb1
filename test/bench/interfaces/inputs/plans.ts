/** Draws plans and suites. */
import type { Prng } from "../../../../src/base/prng.ts";
import { between, type Place, times, word } from "../case.ts";

export const LOAD_SECONDS = 2;

function mixOf(prng: Prng): Record<string, number> {
  return { put: between(prng, 2, 5), "get-linearizable": between(prng, 2, 5), "get-serializable": between(prng, 1, 5) };
}

/** A short load at a fixed rate on one member. `more` adds or replaces keys of the plan. */
export function loadPlan(place: Place, ratePerSecond: number, more: object = {}): object {
  const prng = place.prng("load");
  const distribution = prng.pick(["uniform", "zipfian", "hot"]);
  return {
    name: "load",
    seed: place.seed,
    members: 1,
    keys: { count: between(prng, 20, 500), valueBytes: between(prng, 16, 512), distribution },
    phases: [{ name: "steady", open: { ratePerSecond }, duration: `${LOAD_SECONDS}s`, mix: mixOf(prng) }],
    ...more,
  };
}

/** A plan with twice as many faults as phases, and four times as many thresholds. With 50 it is at all three limits. */
export function widePlan(place: Place, phases: number): { readonly thresholds: readonly string[] } {
  const prng = place.prng("wide");
  const names = times(phases, (i) => `${word(prng, between(prng, 3, 12))}-${i}`);
  const kinds = [{ partition: { isolate: "leader" } }, { pause: { member: "follower" } }, { kill: { member: "n2" } }];
  return {
    name: "wide",
    members: 7,
    phases: names.map((name) => ({ name, open: { ratePerSecond: 200 }, duration: "60s", mix: mixOf(prng) })),
    faults: names.flatMap((phase) =>
      [10, 35].map((at) => ({ ...prng.pick(kinds), name: `${phase}-at-${at}`, phase, at: `${at}s`, duration: "5s" })),
    ),
    thresholds: names.flatMap((phase) =>
      ["p50", "p90", "p99", "max"].map((measure) => `put.${phase}.${measure} < ${between(prng, 1, 9)}s`),
    ),
  };
}

/** A suite with five known failures for each entry. With 100 entries it is at both limits. */
export function wideSuite(place: Place, entries: number): object {
  const prng = place.prng("suite");
  const plans = times(entries, (i) => ({
    name: `entry-${i}`,
    plan: prng.pick(["steady", "read-heavy", "writes", "short", "failover", "trial"]),
  }));
  const known = plans.flatMap(({ name }) => times(5, () => ({ target: "ts", plan: name, crash: word(prng, 20) })));
  return { name: "wide", budget: "24h", mustFail: null, plans, known };
}
