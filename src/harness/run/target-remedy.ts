/** Finds the `--set` options with which a plan that was written for etcd runs on a store that refuses it. */
import { shellWord } from "../../base/shell-word.ts";
import { EXIT } from "../model/exit.ts";
import { exitCodeOfError } from "./error.ts";
import type { Fit } from "./fit/fit.ts";
import { findFit } from "./fit/load.ts";
import { refusalOf, whyImpossible } from "./launch/possible.ts";
import { type LoadedPlan, loadPlanFile, type PlanFileOptions } from "./plan-file.ts";

/**
 * Like `loadPlanFile`, but if other settings would make the overriding target accept a plan that it refuses, rejects
 * with that refusal and a further line that gives them. A plan from a pipe needs `options.text`.
 */
export async function loadPlanOrAdvise(argument: string, options: PlanFileOptions): Promise<LoadedPlan> {
  const throwWithRemedy = async (refusal: Error): Promise<void> => {
    const remedy = await findRemedy(argument, options);
    if (remedy === null) return;
    refusal.message += `\n${remedy}`;
    throw refusal;
  };
  const loaded = await loadPlanFile(argument, options).catch(async (error: Error) => {
    if (exitCodeOfError(error) === EXIT.usage) await throwWithRemedy(error);
    throw error;
  });
  const refusal = refusalOf(loaded);
  if (refusal !== null) await throwWithRemedy(refusal);
  return loaded;
}

/** Null if the target is not the problem, or the settings do not solve it. They are tried by loading the plan. */
async function findRemedy(argument: string, options: PlanFileOptions): Promise<string | null> {
  const { target, upgradeTo, set = [] } = options;
  if (target == null) return null;
  try {
    const targets = upgradeTo === undefined ? [target] : [target, upgradeTo];
    const { fit } = (await findFit(argument, options, targets)) ?? {};
    if (fit === undefined) return null;
    // The file of thresholds may be a pipe, which has been read.
    const fitted = { ...options, thresholdFile: undefined, set: [...set, ...fit.settings] };
    if (whyImpossible(await loadPlanFile(argument, fitted)) !== null) return null;
    const words = fit.settings.map((text) => `--set ${shellWord(text)}`);
    return `To run it on this target${withoutText(fit)}, add:\n  ${words.join(" ")}`;
  } catch (error) {
    if (exitCodeOfError(error) === EXIT.usage) return null;
    throw error;
  }
}

/** Names only what the plan no longer tests, because the settings show the rest. */
function withoutText({ changes, lostWorkloads, lostFaults }: Fit): string {
  const omitted = [
    ...[...lostWorkloads.keys()].map((name) => `the workload ${name}`),
    ...changes.flatMap(({ kind, name, becomes }) => (kind === "setting" && becomes === undefined ? name : [])),
    ...[...lostFaults.keys()].map((name) => `the fault ${name}`),
    ...(changes.some(({ kind, becomes }) => kind === "threshold" && becomes === undefined)
      ? ["the thresholds that it cannot measure"]
      : []),
  ];
  return omitted.length === 0 ? "" : ` without ${new Intl.ListFormat("en-GB").format(omitted)}`;
}
