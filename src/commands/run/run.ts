/** `faultline run <plan>`: parses the options, runs the plan once or repeatedly, and publishes the outcome. */

import { InvalidArgumentError } from "commander";
import { STANDARD_INPUT } from "../../env/node/text-files.ts";
import { isExternal, RATE_MAX } from "../../harness/model/plan.ts";
import { scaleOf } from "../../harness/plan/scale.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import { accessOf, targetOf } from "../../harness/run/access.ts";
import type { RunResult } from "../../harness/run/options.ts";
import { loadPlanFile } from "../../harness/run/plan-file.ts";
import { repeatRuns } from "../../harness/run/repeat.ts";
import { runPlan } from "../../harness/run/run.ts";
import { TARGET_FORMS } from "../../harness/targets/catalogue.ts";
import { type Command, type CommandLine, defineCommand } from "../shared/command.ts";
import { CommandError } from "../shared/exit.ts";
import { Interrupt } from "../shared/interrupt.ts";
import { KUBE_OPTIONS, kubernetesOptionsOf } from "../shared/kubernetes-options.ts";
import { argument, choice, option, repeatable, section, toggle, type Values } from "../shared/option.ts";
import {
  ACCESS_OPTIONS,
  countUpTo,
  LABEL,
  membersOption,
  outOption,
  PROXY,
  seedOption,
  timeBetween,
  WORKERS,
} from "../shared/options.ts";
import { outputOptions } from "../shared/outputs.ts";
import { PLUGIN_OPTIONS, pluginsOf } from "../shared/plugin-options.ts";
import { print } from "../shared/print.ts";
import { Progress } from "../shared/progress.ts";
import { readListenAddress, serveMetrics } from "./metrics-server.ts";
import { repeatResult, runLines } from "./repeat.ts";
import { resultOf } from "./result.ts";

const REPEAT_MAX = 1000;

const OPTIONS = {
  plan: argument("[plan]", "a plan file, a run folder, - for standard input, or a built-in plan such as quickstart"),
  ...section("Choose the store:", {
    target: option("<target>", `the store to test (overrides the plan): ${TARGET_FORMS}`),
    upgradeTo: option("<target>", "the build that the plan's upgrade fault upgrades to (overrides the plan)"),
    runtime: choice("<runtime>", "run the members as processes, as containers or as pods", [
      "process",
      "docker",
      "kubernetes",
    ]),
    proxy: PROXY,
  }),
  ...section("Scale the plan:", {
    rate: option(
      "<n>",
      "requests per second in the busiest open-loop phase; other phases scale in proportion",
      readRate,
    ),
    duration: option(
      "<time>",
      "total duration of the open-loop phases, such as 90s or 10m; fault timing scales too",
      checkDuration,
    ),
    members: membersOption("cluster size (overrides the plan)"),
    workers: WORKERS,
  }),
  ...section("Reproduce a failure:", {
    seed: seedOption("random seed, to reproduce a run (overrides the plan)"),
    repeat: option(
      "<n>",
      "run n times with different seeds and report the failure rate",
      countUpTo(REPEAT_MAX, "runs"),
    ).notRepeated(),
  }),
  ...section("Gate on performance:", {
    threshold: repeatable("<text>", "add a threshold, such as 'put.steady.p99 < 50ms'; repeatable"),
    thresholds: option("<file>", "add the thresholds listed in a YAML file"),
  }),
  ...section("Keep the evidence:", {
    label: LABEL,
    out: outOption("directory in which to create the run folder"),
    keep: toggle("keep the members' data directories even if the run passes"),
    profile: toggle("keep the members' CPU profiles, and list their top functions in the report"),
    csv: toggle("also write the metrics and time series into the run folder as CSV").notRepeated(),
    metricsListen: option(
      "<[host:]port>",
      "serve the load's rates, latencies and faults to Prometheus (default host: 127.0.0.1)",
      readListenAddress,
    ).notRepeated(),
  }),
  ...outputOptions("print the metrics and verdict as JSON instead of the summary"),
  ...ACCESS_OPTIONS,
  ...PLUGIN_OPTIONS,
  ...KUBE_OPTIONS,
};
type Options = Values<typeof OPTIONS>;

const EXAMPLES = `
Examples:
  # scale a built-in plan, and fail if writes are too slow
  faultline run steady --rate 2000 --threshold 'put.steady.p99 < 50ms'
  # measure how often a plan fails on a release of Go etcd
  faultline run quickstart --target etcd@3.7.3 --repeat 10
  # send load to a cluster that is already running
  faultline run steady --target endpoints=127.0.0.1:2379`;

export const RUN: Command = defineCommand({ name: "run", options: OPTIONS, examples: EXAMPLES, run });

async function run(options: Options, line: CommandLine<typeof OPTIONS>): Promise<ResultDocument> {
  const target = options.target === undefined ? null : targetOf(options.target, options);
  const { plan, registry } = await loadPlanFile(options.plan ?? "", {
    ...(await pluginsOf(options)),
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
  if (options.metricsListen !== undefined && plan.runtime === "kubernetes" && !isExternal(plan.target))
    throw new CommandError("--metrics-listen needs the load on this machine, not in a pod");
  const metrics = options.metricsListen && (await serveMetrics(options.metricsListen));
  if (metrics !== undefined) progress.log(`serving metrics at ${metrics.url}`);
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
      command: (folder) => line.repeat(options.plan === STANDARD_INPUT ? { plan: folder, seed } : { seed }),
      label: options.label,
      reportsDir: options.out,
      keep: options.keep === true,
      profile: options.profile,
      csv: options.csv,
      onLoad: metrics?.show,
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
          commandOf: (seed) => line.repeat({ seed }),
          onRun: async (one, number) => {
            if (!options.json) await print(runLines(one, number, times).join("\n"));
          },
        },
        { progress, interruption: interrupt, environment: process.env },
      );
      return repeatResult(plan.name, times, repeated);
    }
    const result = await runOf(plan.seed);
    return resultOf(result, interrupt.by);
  } finally {
    interrupt.close();
    metrics?.close();
  }
}

function readRate(text: string): number {
  const rate = Number(text);
  if (text.trim() !== "" && rate > 0 && rate <= RATE_MAX) return rate;
  throw new InvalidArgumentError(`expected requests per second, above 0 and at most ${RATE_MAX}.`);
}

/** Validates the duration but keeps it as text, as in a suite's entries. */
function checkDuration(text: string): string {
  timeBetween(1000, 24 * 3_600_000, "expected 1s to 24h")(text);
  return text;
}
