/** `faultline fixed`: its options and its output. */

import { InvalidArgumentError } from "commander";
import { capitalize, plural } from "../harness/model/format.ts";
import { isExternal, memberCount } from "../harness/model/plan.ts";
import type { ThresholdResult } from "../harness/model/threshold.ts";
import { mustKeepPromises, whyPromisesLess } from "../harness/plan/concessions.ts";
import { readLaunchedTarget } from "../harness/plan/target.ts";
import { nextStepsOf } from "../harness/report/document/head.ts";
import { type Fact, listedEvidence, type NextStep, type ResultDocument } from "../harness/report/document/result.ts";
import { rateText } from "../harness/reproduce/shrink/shrink.ts";
import { ERROR_PROBABILITY, type FixedResult, verifyFix } from "../harness/reproduce/trials/fixed.ts";
import { chooseFollowed } from "../harness/reproduce/trials/followed.ts";
import { endingAt, recordedTrial, TrialRunner } from "../harness/reproduce/trials/runner.ts";
import { changedTest } from "../harness/reproduce/trials/same-test.ts";
import { valuesText } from "../harness/reproduce/trials/thresholds.ts";
import { type LoadedPlan, loadPlanFile, readPlanOnce } from "../harness/run/plan-file.ts";
import { Series } from "../harness/run/series/series.ts";
import type { Rate } from "../harness/stats/binomial.ts";
import { addSecretsOfRun } from "../harness/stored/quoted-secrets.ts";
import { TARGET_FORMS } from "../harness/targets/catalogue.ts";
import { announce } from "./shared/announce.ts";
import { type Command, type CommandLine, defineCommand } from "./shared/command.ts";
import { CommandError } from "./shared/exit.ts";
import { OPEN } from "./shared/open-page.ts";
import { argument, option, repeatable, type Values } from "./shared/option.ts";
import { checkOption, outOption, RUNTIME, SET } from "./shared/options.ts";
import { outputOptions } from "./shared/outputs.ts";
import { PLUGIN_OPTIONS, pluginsOf } from "./shared/plugin-options.ts";
import { enterPrivateNetwork } from "./shared/private-network.ts";
import { withSeriesContext } from "./shared/series-context.ts";

const OPTIONS = {
  plan: argument("<plan>", "a plan that fails on the old build, or the folder of a run that failed on it"),
  old: option("<target>", `the build that has the bug: ${TARGET_FORMS}`),
  new: option("<target>", "the build that should fix the bug"),
  newSet: repeatable(
    "<path=value>",
    "a change to the plan that should fix the bug, such as another command for an application. --old and --new then default to the plan's target",
  ),
  check: checkOption("the failure that the new build should fix"),
  oldRate: option(
    "<k/n>",
    "the failure rate that you have already measured on the old build: k failures in n runs. The old build then has to fail only once more",
    parseRate,
  ),
  runtime: RUNTIME,
  set: SET,
  out: outOption("directory for the folders of failed runs"),
  ...outputOptions("print the result as JSON"),
  open: OPEN,
  ...PLUGIN_OPTIONS,
};
type Options = Values<typeof OPTIONS>;

/** `faultline fixed <plan> --old A --new B`: tests whether B fixes a failure that A shows. */
export const FIXED: Command = defineCommand({ name: "fixed", options: OPTIONS, run: fixed });

async function fixed(options: Options, line: CommandLine<typeof OPTIONS>): Promise<ResultDocument> {
  const { check, runtime, set = [], newSet = [] } = options;
  if (newSet.length === 0 && (options.old === undefined || options.new === undefined))
    throw new CommandError("faultline: name both builds with --old and --new, or the fix with --new-set");
  addSecretsOfRun(options.plan);
  const plugins = await pluginsOf(options);
  const [oldTarget, newTarget] = (["old", "new"] as const).map((flag) => {
    const text = options[flag];
    return text === undefined ? undefined : readLaunchedTarget(text, plugins.registry.targets, `faultline: --${flag}`);
  });
  const text = await readPlanOnce(options.plan);
  const load = (more: readonly string[]): Promise<LoadedPlan> =>
    loadPlanFile(options.plan, { ...plugins, text, runtime, set: [...set, ...more], target: oldTarget, seed: null });
  const { plan, registry } = await load([]);
  const { plan: changed } = await load(newSet);
  const lost = changedTest(plan, changed);
  if (lost !== null)
    throw new CommandError(`faultline: --new-set must keep the plan's ${lost}, or clean runs would prove no fix`);
  const target = newTarget ?? changed.target;
  const conceded = whyPromisesLess(plan.target, target, ["the old build", "--new"]);
  if (conceded !== null && mustKeepPromises(plan.target, target))
    throw new CommandError(`faultline: ${conceded}, so clean runs would prove no fix`);
  const plans = { old: plan, new: { ...changed, target, members: memberCount(target, changed.members) } };
  if (isExternal(plan.target) || isExternal(target))
    throw new CommandError("faultline: the plan's target is an external cluster; name builds with --old and --new");
  const failure = chooseFollowed(options.plan, recordedTrial(options.plan), plan, check);
  const known = { failure, check, oldRate: options.oldRate ?? null };
  const trials = { registry, reportsDir: options.out, endsAt: endingAt(failure, check) };
  const both = [plans.old, plans.new].map((one) => ({ plan: one, registry }));
  await enterPrivateNetwork(both, { reportsDir: options.out });
  return await withSeriesContext("stopping", async (context) => {
    announce(context, [{ plan: plans.new, registry }]);
    if (conceded !== null) context.progress.log(`warning: ${conceded}`);
    // One run at a time: a failure rate depends on the load of the host, which must be the same for both builds.
    const series = new Series(context, { firstSeed: plan.seed });
    const result = await verifyFix(plans, known, new TrialRunner(series, trials));
    return fixedResult(result, line.repeat(), (metric) => line.repeat({ check: metric }));
  });
}

/** `command` repeats the test, and `commandWith` does that with another value of `--check`. */
export function fixedResult(
  result: FixedResult,
  command: string,
  commandWith: (check: string) => string = () => command,
): ResultDocument {
  const { outcome, text, failure, threshold, onlyMissed, report } = result;
  const significance = `A build that fails as often as the old one passes this test with a probability of at most ${ERROR_PROBABILITY * 100} %.`;
  const fixedText = threshold
    ? `The new build meets the ${failure}`
    : `The new build no longer shows the failure: ${failure}`;
  // A threshold that is not followed is no failure in the rates, so they would contradict the headline.
  const hasRates = threshold !== undefined || outcome.status !== "FAIL" || result.new.failed > 0;
  return {
    name: "fixed",
    outcome,
    headline: result.kind === "fixed" ? fixedText : capitalize(text),
    proof: hasRates ? [{ facts: factsOf(result) }, result.kind === "fixed" ? significance : null] : [],
    next: stepsAfter(result),
    ...(onlyMissed && {
      proof: ["A threshold is not followed unasked, because its noise could displace a rare violation."],
      explainsDoubts: true,
      next: [{ text: "Verify the fix by that threshold:", command: commandWith(onlyMissed.figure) }],
    }),
    evidence: listedEvidence({ outcome }).filter(({ summary }) => summary !== text),
    command,
    ...(report !== undefined && { report }),
    json: result,
    sections: [],
  };
}

function factsOf(result: FixedResult): readonly Fact[] {
  const { failure, threshold, hidden, old } = result;
  const bound = hidden === null ? "" : `, so its failure rate is below ${Math.ceil(hidden * 100)} % (95 % confidence)`;
  // The old build may have failed in every run, but in another way.
  const isUnseen = failure !== null && old.failed === 0;
  const oldText = isUnseen ? `had this failure in 0 of ${plural(old.runs, "run")}` : rateText(old);
  const newText = threshold ? missesText(threshold.new) : rateText(result.new);
  return [
    ["old build", threshold ? missesText(threshold.old) : oldText],
    ["new build", result.new.runs === 0 ? "has no conclusive run" : `${newText}${bound}`],
  ];
}

/** For example "24.9 s to 25.1 s; missed the limit in 3 of 3 runs". */
function missesText(results: readonly ThresholdResult[]): string {
  const missed = results.filter(({ verdict }) => verdict === "missed").length;
  return `${valuesText(results) ?? "no value"}; missed the limit in ${missed} of ${plural(results.length, "run")}`;
}

function stepsAfter({ kind, outcome }: FixedResult): readonly NextStep[] {
  if (kind === "fixed")
    return [
      {
        text: "A rarer form of the bug may remain. To look for it, run the plan on the new build with `--repeat 100`.",
      },
      { text: "Add the plan to your suite, so that the bug cannot return unnoticed." },
    ];
  if (kind === "broken") return [{ text: "Read the report of the failed run, correct the fix, and repeat this test." }];
  if (outcome.reasons[0]?.kind === "usage")
    return [{ text: "Give both builds target files with the same declarations, and repeat this test." }];
  return outcome.reasons[0]?.cause === "bug-undetected"
    ? [{ text: "Check that `--old` has the bug, and use a plan that provokes it more often, such as a longer one." }]
    : nextStepsOf(outcome);
}

function parseRate(text: string): Rate {
  const [, failed = 0, runs = 0] = (/^(\d{1,4})\/(\d{1,4})$/.exec(text) ?? []).map(Number);
  if (failed < 1 || failed > runs) throw new InvalidArgumentError("expected failed runs/all runs, such as 8/15.");
  return { failed, runs };
}
