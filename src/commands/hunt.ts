/** `faultline hunt`: its options and its output. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { commandText } from "../harness/invocation.ts";
import type { Plan } from "../harness/model/plan.ts";
import { formatTarget, readLaunchedTarget } from "../harness/plan/target.ts";
import type { PagedDocument, ResultDocument } from "../harness/report/document/result.ts";
import { loadBasePlan } from "../harness/reproduce/hunt/base-plan.ts";
import { huntInPods } from "../harness/reproduce/hunt/fan-out.ts";
import { readFindings, type StoredFindings, writeFindings } from "../harness/reproduce/hunt/feedback/findings.ts";
import { PLAN_NAME_PREFIX } from "../harness/reproduce/hunt/feedback/next-plan.ts";
import type { FailureGroup } from "../harness/reproduce/hunt/hunt.ts";
import {
  huntTarget,
  isRepeatedBySeed,
  savedPlanFile,
  type TargetHuntResult,
  typicalPlans,
} from "../harness/reproduce/hunt/hunt-target.ts";
import { huntDocument } from "../harness/reproduce/hunt/report/document.ts";
import { outcomeOfHunt } from "../harness/reproduce/hunt/report/outcome.ts";
import { HuntPage } from "../harness/reproduce/hunt/report/page.ts";
import type { CauseGroup } from "../harness/reproduce/hunt/triage/groups.ts";
import { stockText } from "../harness/reproduce/shrink/stock.ts";
import { afterRunning } from "../harness/run/consent.ts";
import { dropsPackets } from "../harness/run/launch/private-network.ts";
import { uploadedPackOf } from "../harness/run/pack/file.ts";
import { readShrunkRun } from "../harness/run/pack/shrunk-run.ts";
import { randomSeed } from "../harness/run/plan-file.ts";
import { RUN_FILES, readPlan } from "../harness/stored/run-files.ts";
import { TARGET_FORMS } from "../harness/targets/catalogue.ts";
import { type ShardResults, withShards } from "../harness/worker/fan-out.ts";
import { announce } from "./shared/announce.ts";
import { type Command, type CommandLine, defineCommand } from "./shared/command.ts";
import { CommandError } from "./shared/exit.ts";
import { OPEN } from "./shared/open-page.ts";
import { option, toggle, type Values } from "./shared/option.ts";
import {
  countUpTo,
  imposedRuntime,
  JOBS,
  longBudgetOption,
  outOption,
  PROXY,
  SET,
  seedOption,
} from "./shared/options.ts";
import { outputOptions } from "./shared/outputs.ts";
import { fanOutRuntime, fansOut, PARALLEL_OPTIONS } from "./shared/parallel-options.ts";
import { PLUGIN_OPTIONS, pluginsOf } from "./shared/plugin-options.ts";
import { enterPrivateNetwork } from "./shared/private-network.ts";
import { namingTargets, withSeriesContext } from "./shared/series-context.ts";
import { thisInvocation } from "./shared/this-invocation.ts";

const PLANS_MAX = 1_000_000;
const LABEL_WIDTH = 9;

const OPTIONS = {
  target: option("<target>", `the store to test (default: the target of --plan, or ts): ${TARGET_FORMS}`),
  plan: option(
    "<plan>",
    "use this plan's cluster, workloads and applications, and generate only the phases and faults at random",
  ),
  set: SET,
  proxy: PROXY,
  budget: longBudgetOption(
    "total time including shrinking, such as 30m or 3h. faultline checks the time only between runs, so the last run may end later",
  ).default("1h"),
  plans: option("<n>", "maximum number of random plans to run", countUpTo(PLANS_MAX, "plans")),
  seed: seedOption("seed of the first plan. Each further plan adds 1 to the seed (default: random)"),
  upgradeTo: option(
    "<target>",
    "a second build. Some plans upgrade members to this build, to test a cluster with mixed versions",
  ),
  includeKnownBugs: toggle(
    "often generate plans that trigger the target's known bugs, and let those bugs fail the hunt",
  ),
  blackholes: toggle(
    "make half of the partitions silently drop packets (`as: blackhole`); on by default if --plan has such a fault",
  ),
  findings: option(
    "<file>",
    "a file that keeps findings between hunts. The hunt continues from the file, does not shrink old findings again, and adds its results",
  ),
  skipShrinking: toggle("do not shrink failing plans; spend the whole budget on new random plans"),
  jobs: JOBS,
  out: outOption("directory for the results"),
  ...outputOptions("print the findings as JSON"),
  open: OPEN,
  ...PLUGIN_OPTIONS,
  ...PARALLEL_OPTIONS,
};
type Example = Pick<FailureGroup, "first" | "shrunk">;
type Labelled = readonly [label: string, text: string];
type Options = Values<typeof OPTIONS>;

/** `faultline hunt`: runs random plans until the budget is spent, and shrinks those that fail. */
export const HUNT: Command = defineCommand({ name: "hunt", options: OPTIONS, run: huntFor });

async function huntFor(options: Options, line: CommandLine<typeof OPTIONS>): Promise<ResultDocument> {
  const isInPods = fansOut(options);
  if (options.set !== undefined && options.plan === undefined) throw new CommandError("--set requires --plan");
  const plugins = await pluginsOf(options);
  const runtime = imposedRuntime(options);
  const { proxy } = options;
  const loaded =
    options.plan === undefined
      ? null
      : await loadBasePlan(options.plan, { ...plugins, runtime, proxy, set: options.set, target: options.target });
  const { registry } = loaded ?? plugins;
  const warnings = loaded?.warnings ?? [];
  const targetText = options.target ?? (loaded === null ? "ts" : formatTarget(loaded.plan.target, registry.targets));
  const target = readLaunchedTarget(targetText, registry.targets, "faultline: --target");
  const seed = options.seed ?? randomSeed();
  const { upgradeTo, findings: file } = options;
  const findings = file === undefined ? undefined : readFindings(file);
  const saveFindings = file === undefined ? undefined : (all: StoredFindings): void => writeFindings(file, all);
  // A file that cannot be written should not cost a run.
  if (findings !== undefined) saveFindings?.(findings);
  const request = {
    target,
    targetText,
    runtime,
    proxy,
    base: loaded?.plan,
    findings,
    jobs: options.jobs,
    saveFindings,
    skipShrinking: options.skipShrinking,
    seed,
    budgetMs: options.budget,
    plansMax: options.plans,
    upgrade:
      upgradeTo === undefined
        ? undefined
        : { text: upgradeTo, target: readLaunchedTarget(upgradeTo, registry.targets, "faultline: --upgrade-to") },
    includeKnownBugs: options.includeKnownBugs,
    drawsBlackholes: options.blackholes === true || (loaded !== null && dropsPackets(loaded)),
  };
  const whyNot = isInPods ? "which pods cannot join: hunt without --runtime kubernetes" : undefined;
  await enterPrivateNetwork(typicalPlans(request, registry), { reportsDir: options.out, derivesPlans: true, whyNot });
  const trials = { registry, reportsDir: options.out };
  const reproduction = (example: Example): readonly Labelled[] => reproductionOf(example, options.out, line, isInPods);
  const detailsOf = (example: Example): readonly string[] =>
    reproduction(example).map(([label, text]) => label.padEnd(LABEL_WIDTH) + text);
  const commandsOf = (group: CauseGroup): readonly Labelled[] => [
    ...reproduction(group),
    ...nextCommands(group, targetText),
  ];
  const commandOf = (group: CauseGroup): string => {
    const commands = new Map(commandsOf(group));
    return commands.get("smallest plan") ?? commands.get("pack") ?? (commands.get("repeat") as string);
  };
  const page = new HuntPage({ ...trials, target: targetText, seed, command: line.repeat({ seed }), commandsOf });
  return await withSeriesContext("stopping", async (plainContext) => {
    const context = namingTargets(plainContext, [targetText]);
    for (const { summary } of warnings) context.progress.log(`warning: ${summary}`);
    if (options.plans === undefined) announce(context, [], options.budget);
    const documentOf = (result: TargetHuntResult, shards: ShardResults | null = null): PagedDocument => {
      const interruptedBy = context.interruption.by;
      const ofRuns = outcomeOfHunt(result, { interruptedBy, durationMs: performance.now(), detailsOf, warnings });
      return huntDocument(result, shards === null ? ofRuns : withShards(ofRuns, shards), {
        target: targetText,
        seed,
        commandOf,
      });
    };
    const observed = { ...request, onProgress: (soFar: TargetHuntResult) => page.refresh(soFar, documentOf) };
    const { result, shards } = isInPods
      ? await huntInPods(observed, trials, await fanOutRuntime("hunt", options, context), context)
      : { result: await huntTarget(observed, trials, context), shards: null };
    return await page.save(result, documentOf(result, shards));
  });
}

function reproductionOf(
  { first: { plan, folder }, shrunk }: Example,
  out: string,
  line: CommandLine<typeof OPTIONS>,
  isInPods: boolean,
): readonly Labelled[] {
  const { target, plan: base, runtime, proxy, set, upgradeTo, includeKnownBugs, blackholes } = OPTIONS;
  const choices = line.words({ target, plan: base, runtime, proxy, set, upgradeTo, includeKnownBugs, blackholes });
  // A seed can give another plan here than in a pod, which may lack the privileges for disk faults.
  const seed = ["--seed", plan.name.slice(PLAN_NAME_PREFIX.length), "--plans", "1"];
  const repeat = (): string => {
    if (!isInPods && isRepeatedBySeed(plan)) return commandText(thisInvocation(), ["hunt", ...choices, ...seed]);
    return folder === "" ? runCommand(savedPlanFile(out, plan), plan) : runCommand(folder, testedPlan(folder, plan));
  };
  const lines: Labelled[] = [["repeat", repeat()]];
  if (folder !== "") lines.push(["first", folder]);
  if (shrunk !== null) lines.push(["shrunk", join(folder, RUN_FILES.shrunkPlan)]);
  if (shrunk?.stock !== undefined) lines.push(["stock", stockText(shrunk.stock)]);
  return lines;
}

/** The commands that run the group's smallest plan, and the shipped plans of its bug. */
function nextCommands({ first: { folder, plan: original }, shrunk, match }: CauseGroup, target: string): Labelled[] {
  const shipped = (match?.plans ?? []).map(
    (plan): Labelled => ["shipped plan", commandText(thisInvocation(), ["run", plan, "--target", target])],
  );
  // The run may have been shrunk for another of its causes, and its pack then shows only that one.
  const pack = uploadedPackOf(folder, shrunk === null ? "original" : "shrunk");
  if (pack !== null) {
    const packed = testedPlan(readShrunkRun(folder)?.folder ?? folder, shrunk?.plan ?? original);
    return [[shrunk === null ? "pack" : "smallest plan", runCommand(pack, packed)], ...shipped];
  }
  if (shrunk === null) return shipped;
  return [["smallest plan", runCommand(join(folder, RUN_FILES.shrunkPlan), shrunk.plan)], ...shipped];
}

/** The plan in a run's folder, which has commits in place of branches. The user may have deleted that folder since. */
function testedPlan(folder: string, planned: Plan): Plan {
  return existsSync(join(folder, RUN_FILES.plan)) ? readPlan(folder) : planned;
}

/** The command that runs `file`, in which this hunt has saved `plan`. */
function runCommand(file: string, plan: Plan): string {
  return commandText(afterRunning(plan, thisInvocation()), ["run", file]);
}
