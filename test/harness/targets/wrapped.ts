/** A plugin's target that runs Go etcd behind a wrapper script. */

import type { Plan } from "../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN, type Registry } from "../../../src/harness/registry.ts";
import type { RunResult } from "../../../src/harness/run/options.ts";
import { runPlan } from "../../../src/harness/run-plan.ts";
import type { TargetKind } from "../../../src/harness/targets/target.ts";

export const WRAPPED: TargetKind = {
  name: "wrapped",
  description: "Go etcd behind a wrapper script.",
  forms: ["wrapped=SCRIPT"],
  resolve: ({ argument = "etcd" }) => ({ command: [argument, "--max-txn-ops=256"] }),
};
export const registry: Registry = { ...BUILT_IN, targets: [...BUILT_IN.targets, WRAPPED] };

export const textOf = (target: string, rest = ""): string => `
name: wrapped
target: ${target}
phases: [{ name: steady, open: { ratePerSecond: 50 }, duration: 9s, mix: { put: 1 } }]
${rest}`;
export const planOf = (target: string, rest = ""): Plan => parsePlan(textOf(target, rest), "p.yaml", () => 7, registry);

export function run(plan: Plan, reportsDir: string): Promise<RunResult> {
  const ignore = (): void => undefined;
  return runPlan({
    plan,
    registry,
    command: () => "",
    reportsDir,
    keep: false,
    environment: process.env,
    progress: { log: ignore, status: ignore, end: ignore },
    interruption: { signal: new AbortController().signal, by: null, again: new Promise(ignore) },
  });
}
