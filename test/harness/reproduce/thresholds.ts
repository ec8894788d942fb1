/** Plans with thresholds, and scripted runs of them. */
import { evaluateThresholds, readThresholds } from "../../../src/harness/metrics/thresholds.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { type Trial, trialOf } from "../../../src/harness/reproduce/trials/trial.ts";
import { gate } from "../../../src/harness/run/evaluate/gate.ts";
import { verdictOf } from "./failures.ts";

export const STEADY = { name: "steady", open: { ratePerSecond: 50 }, duration: "20s", mix: { put: 3, update: 1 } };

export function planWith(thresholds: readonly string[], more: object = {}): Plan {
  return parsePlan(
    JSON.stringify({ name: "outage", phases: [STEADY], thresholds, ...more }),
    "plan",
    () => 1,
    BUILT_IN,
  );
}

interface Circumstances {
  readonly facts?: object;
  readonly isStalled?: boolean;
  readonly isSlowed?: boolean;
}

/** The verdict of a run that has measured these durations, in seconds by metric, and no other. */
export function verdictWith(
  plan: Plan,
  seconds: Readonly<Record<string, number>>,
  { facts = {}, isStalled = false, isSlowed = false }: Circumstances = {},
): Verdict {
  const metrics = Object.entries(seconds).map(([name, s]) => ({ name, value: s * 1e9, unit: "ns", samples: 9 }));
  const results = evaluateThresholds(readThresholds(plan).thresholds, metrics);
  return gate(verdictOf(facts), results, () => ({ isStalled, isSlowed }));
}

export function trialWith(...args: Parameters<typeof verdictWith>): Trial {
  return trialOf(verdictWith(...args), []);
}
