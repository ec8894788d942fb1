/** The statistical test behind `faultline fixed`: whether a new build no longer shows a failure of an old one. */

import { isDeepStrictEqual } from "node:util";
import type { Plan } from "../../model/plan.ts";
import { workloadKey } from "../../model/workload-keys.ts";
import type { Registry } from "../../registry.ts";
import { throwIfInterrupted } from "../../run/hooks.ts";
import { CLEAN_RUNS_MAX, cleanRunsNeeded, failureRateBound, type Rate, runsToReproduce } from "../../stats/binomial.ts";
import { type Failure, failureName, includesFailure } from "./failure.ts";
import type { TrialRunner } from "./runner.ts";
import { INCONCLUSIVE_MAX, type Trial } from "./trial.ts";

interface FixedOptions {
  /** Runs the plan once on the old build, with a new seed. `new` does the same on the new build. */
  readonly old: () => Promise<Trial>;
  readonly new: () => Promise<Trial>;
  /** The failure to look for. If null, it is the first failure that the old build shows. */
  readonly failure: Failure | null;
  /** The old build's known failure rate; it then has to fail only once here. If null, the rate is measured. */
  readonly oldRate: Rate | null;
  readonly log: (text: string) => void;
}

export interface FixedResult {
  /**
   * The conclusion. `unknown` means inconclusive: for example, the old build failed too rarely for a clean new build to
   * prove anything.
   */
  readonly kind: "fixed" | "broken" | "unknown";
  /** The result in one sentence. */
  readonly text: string;
  /** The name of the failure that was looked for; null if the old build showed none. */
  readonly failure: string | null;
  readonly old: Rate;
  readonly new: Rate;
  /** The 95 % upper confidence bound on the new build's failure rate, from 0 to 1. Null unless `kind` is "fixed". */
  readonly hidden: number | null;
}

/** The probability that each conclusion is wrong. */
const ERROR_PROBABILITY = 0.01;
const OLD_RUNS = 15;
const TESTED_OF_APP = ["count", "leads", "view", "exits", "finishWithin", "verify"] as const;

/**
 * What the new side no longer tests as the old one does, such as "faults". Null if there is nothing. A plan that has
 * lost its faults, its load or a check passes whether or not the bug is fixed.
 */
export function changedTest(old: Plan, changed: Plan, { workloads }: Registry): string | null {
  const lost = old.checks.find((check) => !changed.checks.includes(check));
  if (lost !== undefined) return `check ${lost}`;
  if (changed.members < old.members) return "members";
  for (const key of ["faults", "phases", "keys", "clients", ...workloads.map(({ name }) => workloadKey(name))])
    if (!isDeepStrictEqual(old[key], changed[key])) return key;
  for (const app of old.apps ?? []) {
    const other = changed.apps?.find(({ name }) => name === app.name);
    const key = TESTED_OF_APP.find((one) => !isDeepStrictEqual(app[one], other?.[one]));
    if (key !== undefined) return `apps.${app.name}.${key}`;
  }
  return null;
}

/** Runs `testFix` on real clusters. Rejects with `RunError` if no run can start, or if it is interrupted. */
export function verifyFix(
  plans: { readonly old: Plan; readonly new: Plan },
  known: Pick<FixedOptions, "failure" | "oldRate">,
  trials: TrialRunner,
): Promise<FixedResult> {
  const { progress, interruption } = trials.series.context;
  const runOn = (plan: Plan) => async (): Promise<Trial> => {
    const trial = await trials.run(plan);
    throwIfInterrupted(interruption, "there was a result");
    return trial;
  };
  return testFix({
    ...known,
    old: runOn(plans.old),
    new: runOn(plans.new),
    log: (text) => progress.log(text),
  });
}

/**
 * Tests whether the new build fixes the failure. The old build must reproduce it first, and its failure rate sets how
 * many clean runs the new build needs. A violation, crash or liveness failure of the new build ends the test. Rejects
 * as the runs do.
 */
export async function testFix(options: FixedOptions): Promise<FixedResult> {
  const { oldRate, log } = options;
  const none: Rate = { failed: 0, runs: 0 };
  const { failure, rate: old } = await runOld(options);
  const name = failure && failureName(failure);
  const result = (
    kind: FixedResult["kind"],
    text: string,
    clean: Rate = none,
    hidden: number | null = null,
  ): FixedResult => ({
    kind,
    text,
    failure: name,
    old,
    new: clean,
    hidden,
  });
  if (failure === null || old.failed === 0)
    return result("unknown", `the old build did not fail in ${old.runs} runs, so a fix cannot be verified`);
  const needed = cleanRunsNeeded(oldRate ?? old, ERROR_PROBABILITY);
  if (needed === null)
    return result("unknown", `the old build fails too rarely: even ${CLEAN_RUNS_MAX} clean runs would not prove a fix`);
  log(`${old.failed} of ${old.runs} runs of the old build failed (${name}): the new build needs ${needed} clean runs`);
  let clean = 0;
  for (let inconclusive = 0; clean < needed; ) {
    const { status, failures, anomalies } = await options.new();
    const first = failures[0] ?? anomalies.find(({ kind }) => kind === "liveness");
    if (first !== undefined) {
      const what = includesFailure(failures, failure)
        ? `still fails (${name})`
        : `fails in another way (${failureName(first)})`;
      return result("broken", `the new build ${what}, in run ${clean + 1}`, { failed: 1, runs: clean + 1 });
    }
    inconclusive = status === "PASS" ? 0 : inconclusive + 1;
    if (status === "PASS") log(`run ${++clean} of ${needed} of the new build is clean`);
    if (inconclusive === INCONCLUSIVE_MAX)
      return result("unknown", `${inconclusive} consecutive runs of the new build were inconclusive`, {
        failed: 0,
        runs: clean,
      });
  }
  const hidden = failureRateBound(clean);
  const text = `fixed: 0 of ${clean} runs of the new build failed (${name}); its failure rate is below ${Math.ceil(hidden * 100)} % with 95 % confidence`;
  return result("fixed", text, { failed: 0, runs: clean }, hidden);
}

async function runOld(options: FixedOptions): Promise<{ readonly failure: Failure | null; readonly rate: Rate }> {
  const { oldRate, log } = options;
  const runsMax = oldRate === null ? OLD_RUNS : runsToReproduce(oldRate, ERROR_PROBABILITY);
  let { failure } = options;
  let [failed, runs, inconclusive] = [0, 0, 0];
  while (runs < runsMax && inconclusive < INCONCLUSIVE_MAX && (oldRate === null || failed === 0)) {
    const { status, failures } = await options.old();
    failure ??= failures[0] ?? null;
    const fails = failure !== null && includesFailure(failures, failure);
    if (fails) failed++;
    inconclusive = fails || status === "PASS" ? 0 : inconclusive + 1;
    if (inconclusive === 0) runs++;
    log(`the old build: ${failed} of ${runs} runs failed (at most ${runsMax} runs)`);
  }
  return { failure, rate: { failed, runs } };
}
