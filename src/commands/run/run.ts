/** `faultline run <plan>`: parses the options, runs the plan once or repeatedly, and publishes the outcome. */
import type { Command } from "commander";
import { STANDARD_INPUT } from "../../env/node/text-files.ts";
import { isExternal, type ProxyChoice, type Runtime } from "../../harness/model/plan.ts";
import { scaleOf } from "../../harness/plan/scale.ts";
import { type AccessOptions, accessArguments, accessOf, targetOf } from "../../harness/run/access.ts";
import { loadPlanFile } from "../../harness/run/plan-file.ts";
import { repeatRuns } from "../../harness/run/repeat.ts";
import { type RunResult, runPlan } from "../../harness/run/run.ts";
import { TARGET_FORMS } from "../../harness/targets/catalogue.ts";
import { addAccessOptions } from "../shared/access-options.ts";
import { Interrupt } from "../shared/interrupt.ts";
import {
  addKubeOptions,
  addKubeVolumeOptions,
  type KubeOptions,
  kubeArguments,
  kubernetesOptionsOf,
} from "../shared/kubernetes-options.ts";
import { addTo, labelOption, parseCount, parseSeed } from "../shared/option-values.ts";
import { addOutputOptions, type OutputOptions, publishResult } from "../shared/outputs.ts";
import { addPluginOptions, type PluginOptions, pluginArguments, registryOf } from "../shared/plugin-options.ts";
import { print } from "../shared/print.ts";
import { commandText } from "../shared/program-text.ts";
import { Progress } from "../shared/progress.ts";
import { proxyOption, runRuntimeOption } from "../shared/runtime-options.ts";
import { repeatResult, runLines } from "./repeat.ts";
import { resultOf } from "./result.ts";
import { addScaleOptions, type ScaleOptions, scaleArguments } from "./scale-options.ts";

interface RunOptions extends AccessOptions, KubeOptions, OutputOptions, PluginOptions, ScaleOptions {
  readonly target?: string;
  readonly upgradeTo?: string;
  readonly runtime?: Runtime;
  readonly proxy?: ProxyChoice;
  readonly seed?: number;
  readonly repeat?: number;
  readonly threshold?: readonly string[];
  readonly thresholds?: string;
  readonly label?: string;
  readonly out: string;
  readonly keep?: true;
  readonly profile?: true;
}

const DEFAULT_OUT = "reports";
const REPEAT_MAX = 1000;

export function addRun(program: Command, exit: (code: number) => void): void {
  const command = addPluginOptions(addAccessOptions(addOutputOptions(addScaleOptions(program.command("run")))))
    .argument("[plan]", "a plan file, a run folder, - for standard input, or a built-in plan such as quickstart")
    .option("--target <target>", `the store to test (overrides the plan): ${TARGET_FORMS}`)
    .option("--upgrade-to <target>", "the build that the plan's upgrade fault upgrades to (overrides the plan)")
    .addOption(runRuntimeOption())
    .addOption(proxyOption())
    .option("--seed <n>", "random seed, to reproduce a run (overrides the plan)", parseSeed)
    .option("--repeat <n>", "run n times with different seeds and report the failure rate", (text) =>
      parseCount(text, REPEAT_MAX, "runs"),
    )
    .option("--threshold <text>", "add a threshold, such as 'put.steady.p99 < 50ms'; repeatable", addTo)
    .option("--thresholds <file>", "add the thresholds listed in a YAML file")
    .addOption(labelOption())
    .option("--out <dir>", "directory in which to create the run folder", DEFAULT_OUT)
    .option("--keep", "keep the members' data directories even if the run passes")
    .option("--profile", "keep the members' CPU profiles, and list their top functions in the report")
    .option("--json", "print the metrics and verdict as JSON instead of the summary");
  addKubeVolumeOptions(addKubeOptions(command)).action(async (planArgument: string | undefined, options: RunOptions) =>
    exit(await run(planArgument ?? "", options)),
  );
}

async function run(planArgument: string, options: RunOptions): Promise<number> {
  const target = options.target === undefined ? null : targetOf(options.target, options);
  const { plan, registry } = await loadPlanFile(planArgument, {
    registry: await registryOf(options),
    trust: options.trust,
    target,
    upgradeTo: options.upgradeTo,
    runtime: options.runtime,
    proxy: options.proxy,
    seed: options.seed ?? null,
    scale: scaleOf(options),
    thresholds: options.threshold,
    thresholdFile: options.thresholds,
  });
  const access = accessOf({ plan, registry }, options);
  const kubernetes = kubernetesOptionsOf(options, plan.runtime === "kubernetes" && !isExternal(plan.target));
  const progress = new Progress();
  const interrupt = new Interrupt((signal) =>
    progress.log(`${signal}: healing faults, stopping and saving partial results`),
  );
  const runOf = (seed: number): Promise<RunResult> =>
    runPlan({
      plan: { ...plan, seed },
      registry,
      access,
      kubernetes,
      // A plan read from standard input can only be repeated from its copy in the run folder.
      command: (folder) => commandLine(planArgument === STANDARD_INPUT ? folder : planArgument, options, seed),
      label: options.label,
      reportsDir: options.out,
      keep: options.keep === true,
      profile: options.profile,
      environment: process.env,
      progress,
      interruption: interrupt,
    });
  try {
    if (options.repeat !== undefined) {
      const times = options.repeat;
      const repeated = await repeatRuns(
        {
          times,
          firstSeed: plan.seed,
          run: runOf,
          commandOf: (seed) => commandLine(planArgument, options, seed),
          onRun: async (one, number) => {
            if (!options.json) await print(runLines(one, number, times).join("\n"));
          },
        },
        { progress, interruption: interrupt, environment: process.env },
      );
      return await publishResult(repeatResult(plan.name, times, repeated), options);
    }
    const result = await runOf(plan.seed);
    return await publishResult(resultOf(result, interrupt.by), options);
  } finally {
    interrupt.close();
  }
}

/** Builds the command line that reproduces one run. */
function commandLine(planArgument: string, options: RunOptions, seed: number): string {
  return commandText([
    "run",
    planArgument,
    ...(options.target === undefined ? [] : ["--target", options.target]),
    ...(options.upgradeTo === undefined ? [] : ["--upgrade-to", options.upgradeTo]),
    ...(options.runtime === undefined ? [] : ["--runtime", options.runtime]),
    ...(options.proxy === undefined ? [] : ["--proxy", options.proxy]),
    ...kubeArguments(options),
    ...scaleArguments(options),
    "--seed",
    String(seed),
    ...(options.threshold ?? []).flatMap((text) => ["--threshold", text]),
    ...(options.thresholds === undefined ? [] : ["--thresholds", options.thresholds]),
    ...(options.label === undefined ? [] : ["--label", options.label]),
    ...(options.out === DEFAULT_OUT ? [] : ["--out", options.out]),
    ...(options.keep === true ? ["--keep"] : []),
    ...(options.profile === true ? ["--profile"] : []),
    ...accessArguments(options),
    ...pluginArguments(options),
  ]);
}
