import type { Command } from "commander";
import { STANDARD_INPUT } from "../../env/node/text-files.ts";
import { amendVerdict } from "../../harness/checks/verdict.ts";
import { TARGET_FORMS } from "../../harness/cluster/targets/catalogue.ts";
import { metricsOf } from "../../harness/metrics/metrics.ts";
import type { StopSignal } from "../../harness/model/events.ts";
import { interruptEvidence } from "../../harness/model/outcome.ts";
import type { ProxyChoice, Runtime } from "../../harness/model/plan.ts";
import { RUN_SUBJECT } from "../../harness/model/verdict.ts";
import { scaleOf } from "../../harness/plan/scale.ts";
import { detailedOutcome, metricsMarkdown } from "../../harness/report/run-result.ts";
import { loadPlanFile } from "../../harness/run/plan-file.ts";
import { type RunResult, runPlan } from "../../harness/run/run.ts";
import { repeatRuns } from "../../harness/series/repeat.ts";
import { Interrupt } from "../shared/interrupt.ts";
import { addTo, labelOption, parseCount, parseSeed } from "../shared/option-values.ts";
import { addOutputOptions, type CommandResult, type OutputOptions, publishResult } from "../shared/outputs.ts";
import { addPluginOptions, type PluginOptions, pluginArguments, registryOf } from "../shared/plugin-options.ts";
import { print } from "../shared/print.ts";
import { commandText } from "../shared/program-text.ts";
import { Progress } from "../shared/progress.ts";
import { proxyOption, runtimeOption } from "../shared/runtime-options.ts";
import { type AccessOptions, accessArguments, accessOf, targetOf } from "./endpoints.ts";
import { repeatResult, runLines } from "./repeat.ts";
import { addScaleOptions, type ScaleOptions, scaleArguments } from "./scale-options.ts";
import { summaryText } from "./summary.ts";

interface RunOptions extends AccessOptions, OutputOptions, PluginOptions, ScaleOptions {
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
}

const DEFAULT_OUT = "reports";
const REPEAT_MAX = 1000;

/** `faultline run <plan>`: cluster, load, faults, checks, report; the exit code is the verdict's. */
export function addRun(program: Command, exit: (code: number) => void): void {
  addPluginOptions(addOutputOptions(addScaleOptions(program.command("run"))))
    .argument("[plan]", "a file, - for standard input, a run's folder, or the name of a plan that ships: quickstart")
    .option("--target <target>", `${TARGET_FORMS}: wins over the plan's`)
    .option("--upgrade-to <target>", "the build that the plan's upgrade leads to: wins over the plan's")
    .addOption(runtimeOption())
    .addOption(proxyOption())
    .option("--seed <n>", "repeat a run: wins over the plan's seed", parseSeed)
    .option("--repeat <n>", "so many runs, each with a seed of its own, and how often a promise was broken", (text) =>
      parseCount(text, REPEAT_MAX, "runs"),
    )
    .option("--threshold <text>", "'put.steady.p99 < 50ms', beside the plan's own; may be repeated", addTo)
    .option("--thresholds <file>", "a list of what the run's figures must reach, beside the plan's own")
    .addOption(labelOption())
    .option("--out <dir>", "where the run's folder goes", DEFAULT_OUT)
    .option("--keep", "keep the members' data after a pass")
    .option("--cacert <file>", "of https endpoints: whose certificates to believe")
    .option("--cert <file>", "of https endpoints: this client's certificate")
    .option("--key <file>", "of https endpoints: its key")
    .option("--user <name[:password]>", "of endpoints that ask: who this is; the password may be in ETCDCTL_PASSWORD")
    .option("--yes", "endpoints that are not this machine may be put under load")
    .option("--json", "print samples and verdict as JSON instead of the table")
    .action(async (planArgument: string | undefined, options: RunOptions) =>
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
  const progress = new Progress();
  const interrupt = new Interrupt((signal) => progress.say(`${signal}: healing, stopping, writing down what there is`));
  const runOf = (seed: number): Promise<RunResult> =>
    runPlan({
      plan: { ...plan, seed },
      registry,
      access,
      // What came from standard input is only in the run's folder now.
      command: (folder) => commandLine(planArgument === STANDARD_INPUT ? folder : planArgument, options, seed),
      label: options.label,
      reportsDir: options.out,
      keep: options.keep === true,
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

function resultOf(
  { samples, verdict: written, leases, reportPath }: RunResult,
  signal: StopSignal | null,
): CommandResult {
  // A signal that arrived while the report was written still stops the calling script.
  const verdict = written.interrupted ? written : amendVerdict(written, interruptEvidence(RUN_SUBJECT, signal));
  return {
    name: verdict.run,
    outcome: detailedOutcome(verdict, samples),
    headline: verdict.headline,
    command: samples.command,
    markdown: metricsMarkdown(samples),
    text: summaryText(samples, verdict, leases, reportPath),
    json: { samples, verdict, figures: metricsOf(samples, verdict), ...(leases === null ? {} : { leases }) },
  };
}

/** The command that repeats one run. */
function commandLine(planArgument: string, options: RunOptions, seed: number): string {
  return commandText([
    "run",
    planArgument,
    ...(options.target === undefined ? [] : ["--target", options.target]),
    ...(options.upgradeTo === undefined ? [] : ["--upgrade-to", options.upgradeTo]),
    ...(options.runtime === undefined ? [] : ["--runtime", options.runtime]),
    ...(options.proxy === undefined ? [] : ["--proxy", options.proxy]),
    ...scaleArguments(options),
    "--seed",
    String(seed),
    ...(options.threshold ?? []).flatMap((text) => ["--threshold", text]),
    ...(options.thresholds === undefined ? [] : ["--thresholds", options.thresholds]),
    ...(options.label === undefined ? [] : ["--label", options.label]),
    ...(options.out === DEFAULT_OUT ? [] : ["--out", options.out]),
    ...(options.keep === true ? ["--keep"] : []),
    ...accessArguments(options),
    ...pluginArguments(options),
  ]);
}
