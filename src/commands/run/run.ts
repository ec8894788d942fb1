/** `faultline run <plan>`: runs the plan once, repeatedly or with varied settings, and publishes the outcome. */

import { sum } from "../../base/sum.ts";
import { displayName, STANDARD_INPUT } from "../../env/node/text-files.ts";
import { chooseMetrics, type Measured, measure, summarize } from "../../harness/bench/vary/metrics.ts";
import { ROUNDS, scheduleOf, type Variant } from "../../harness/bench/vary/rounds.ts";
import { varyRuns } from "../../harness/bench/vary/vary.ts";
import { NEWEST_ETCD } from "../../harness/model/newest-etcd.ts";
import { isExternal, loadDurationMs } from "../../harness/model/plan.ts";
import { onSamePath } from "../../harness/model/proxies.ts";
import { addVaried, loadGrid, settingsOfCell } from "../../harness/plan/grid.ts";
import { withThresholds } from "../../harness/plan/overrides.ts";
import { scaleOf } from "../../harness/plan/scale.ts";
import { noSuchPlan } from "../../harness/plan/shipped.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import { type Limit, limitsOf } from "../../harness/report/text/limit.ts";
import { writtenBytesOf } from "../../harness/run/external/written-bytes.ts";
import { accessOf, targetOf } from "../../harness/run/launch/access.ts";
import type { RunOptions } from "../../harness/run/options.ts";
import { type LoadedPlan, loadPlanFile, readPlanOnce, readThresholdFile } from "../../harness/run/plan-file.ts";
import { repeatRuns } from "../../harness/run/series/repeat.ts";
import { loadPlanOrAdvise } from "../../harness/run/target-remedy.ts";
import { runPlan } from "../../harness/run-plan.ts";
import { redact } from "../../harness/secrets/known.ts";
import { TARGET_FORMS } from "../../harness/targets/catalogue.ts";
import { announce } from "../shared/announce.ts";
import { type Command, type CommandLine, defineCommand } from "../shared/command.ts";
import { CommandError } from "../shared/exit.ts";
import { KUBE_OPTIONS, kubernetesOptionsOf } from "../shared/kubernetes-options.ts";
import { OPEN } from "../shared/open-page.ts";
import { argument, option, repeatable, section, toggle, type Values } from "../shared/option.ts";
import {
  ACCESS_OPTIONS,
  countUpTo,
  LABEL,
  longBudgetOption,
  membersOption,
  outOption,
  PROXY,
  runtimeOption,
  SET,
  seedOption,
  UPGRADE_TO,
  varyOption,
  WORKERS,
} from "../shared/options.ts";
import { outputOptions, TRACKER_OPTIONS } from "../shared/outputs.ts";
import { PLUGIN_OPTIONS, pluginsOf } from "../shared/plugin-options.ts";
import { print } from "../shared/print.ts";
import { enterPrivateNetwork } from "../shared/private-network.ts";
import { DURATION, RATE } from "../shared/scale-options.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { readListenAddress, serveMetrics } from "./metrics-server.ts";
import { repeatResult, runLines } from "./repeat.ts";
import { exportedOfRun, ownResultOf } from "./result.ts";

const REPEAT_MAX = 1000;

const OPTIONS = {
  plan: argument(
    "[plan]",
    "a plan file, a run folder, the name of a built-in plan such as read-heavy, or - for standard input",
  ).with({ whenMissing: () => noSuchPlan("") }),
  ...section("Choose the store:", {
    target: option("<target>", `the store to test (overrides the plan): ${TARGET_FORMS}`),
    upgradeTo: UPGRADE_TO,
    runtime: runtimeOption("they run as pods"),
    proxy: PROXY,
  }),
  ...section("Change the plan:", {
    set: SET,
    rate: RATE,
    duration: DURATION,
    members: membersOption("cluster size (overrides the plan)"),
    workers: WORKERS,
  }),
  ...section("Reproduce a failure:", {
    seed: seedOption("random seed, to reproduce a run (overrides the plan)"),
    repeat: option(
      "<n>",
      "run the plan n times with different seeds, and report the failure rate and the metrics",
      countUpTo(REPEAT_MAX, "runs"),
    ),
  }),
  ...section("Compare settings:", {
    vary: varyOption(
      "run the plan with each value of a setting, such as members=3,5, and compare the metrics. With several settings, every combination runs. Paths are as for --set",
      addVaried,
    ),
    budget: longBudgetOption(
      "with --vary: total time for all runs (default: 10m, unless --repeat sets how often each combination runs)",
    ),
    metric: repeatable(
      "<name>",
      "with --vary or --repeat: a metric to show instead of the default metrics; repeatable",
    ),
  }),
  ...section("Gate on performance:", {
    threshold: repeatable("<text>", "add a threshold, such as 'put.steady.p99 < 50ms'; repeatable"),
    thresholds: option("<file>", "add the thresholds listed in a YAML file"),
  }),
  ...section("Keep the evidence:", {
    label: LABEL,
    out: outOption("directory in which to create the run folder"),
    keep: toggle("keep the members' data directories even if the run passes"),
    profile: toggle("record the members' CPU profiles, and list their top functions in the report"),
    csv: toggle("also write the metrics and time series into the run folder as CSV").notRepeated(),
    metricsListen: option(
      "<[host:]port>",
      "serve the run's request rates, latencies and faults at this address, for Prometheus to scrape (default host: 127.0.0.1)",
      readListenAddress,
    ).notRepeated(),
  }),
  ...outputOptions("print the metrics and verdict as JSON instead of the summary"),
  open: OPEN,
  ...TRACKER_OPTIONS,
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
  faultline run quickstart --target etcd@${NEWEST_ETCD} --repeat 10
  # compare three members with five, within ten minutes
  faultline run steady --vary members=3,5
  # send load to a cluster that is already running
  faultline run steady --target endpoints=127.0.0.1:2379`;

export const RUN: Command = defineCommand({ name: "run", options: OPTIONS, examples: EXAMPLES, run });

/** The plan with one combination of `--vary`, or the only one, and what a run needs to reach its cluster. */
type Runnable = Variant & LoadedPlan & Pick<RunOptions, "access" | "kubernetes">;

/** What a single run's repeat command leaves out. */
const ALONE = { vary: [], repeat: [], budget: [], metric: [] } as const;

async function run(options: Options, line: CommandLine<typeof OPTIONS>): Promise<ResultDocument> {
  const { vary, repeat: times, out, set = [] } = options;
  if (vary === undefined && options.budget !== undefined) throw new CommandError("--budget requires --vary");
  if ((vary ?? times) === undefined && options.metric !== undefined)
    throw new CommandError("--metric requires --vary or --repeat");
  if ((vary ?? times) !== undefined && (options.bencher ?? options.perfdash) !== undefined)
    throw new CommandError("--bencher and --perfdash take a single run, without --vary or --repeat");
  const variants = await variantsOf(options);
  const [first] = variants as readonly [Runnable];
  const plans = variants.map(({ plan }) => plan);
  const metrics = chooseMetrics(plans, options.metric);
  const keep = options.keep === true;
  const whyNot = options.metricsListen && "in which Prometheus cannot reach --metrics-listen: remove it, or use --csv";
  const asRun = variants.map(({ plan, registry }) => ({ plan: onSamePath(plan, plans), registry }));
  await enterPrivateNetwork(asRun, { reportsDir: out, profile: options.profile, whyNot });
  const server = options.metricsListen && (await serveMetrics(options.metricsListen));
  return await withSeriesContext("healing faults, stopping and saving partial results", async (context) => {
    // A single run dates its lines from the start of its load, and a series from its own start.
    if ((vary ?? times) === undefined) context.progress.setClock?.(null);
    announce(context, variants, options.budget ?? sum(plans.map(loadDurationMs)) * (times ?? 1));
    if (server !== undefined) context.progress.log(`serving metrics at ${server.url}`);
    const runsOfEach = times ?? (vary === undefined ? 1 : ROUNDS.max);
    const runOf = ({ cell, ...variant }: Runnable, seed: number, reportsDir = out, progress = context.progress) => {
      const plan = { ...onSamePath(variant.plan, plans), seed };
      const settings = [...set, ...settingsOfCell(cell)];
      // Repeated alone, the run must keep the proxies that it has for the sake of another combination.
      const changes =
        plan.proxy === variant.plan.proxy
          ? { set: settings }
          : { proxy: [] as const, set: [...settings, `proxy=${plan.proxy}`] };
      return runPlan({
        ...context,
        ...variant,
        plan,
        // A plan read from standard input can only be repeated from its copy in the run folder.
        command: (folder) =>
          options.plan === STANDARD_INPUT
            ? line.repeat({ ...ALONE, seed, plan: folder, set: [] })
            : line.repeat({ ...ALONE, seed, ...changes }),
        label: options.label,
        reportsDir,
        keep,
        profile: options.profile,
        csv: options.csv,
        onLoad: server?.show,
        seriesBytes: runsOfEach * sum(variants.map(writtenBytesOf)),
        progress,
      });
    };
    const { name, seed: firstSeed } = first.plan;
    if (vary !== undefined) {
      const series = { ...scheduleOf(variants, times, options.budget), command: line.repeat({ seed: firstSeed }) };
      return await varyRuns(variants, { ...series, metrics, reportsDir: out, keep, run: runOf }, context);
    }
    if (times === undefined) {
      const result = await runOf(first, firstSeed);
      const exported = exportedOfRun(result, first.plan, options.target);
      return { ...ownResultOf(result, context), exported };
    }
    const measured: (readonly Measured[])[] = [];
    const limits: (readonly Limit[])[] = [];
    const repeated = await repeatRuns(
      {
        times,
        firstSeed,
        run: async (seed) => {
          const result = await runOf(first, seed);
          measured.push(measure(result, first.plan, metrics));
          limits.push(limitsOf(result.samples));
          return result;
        },
        commandOf: (seed) => line.repeat({ ...ALONE, seed }),
        onRun: async (one, number) => {
          if (!options.json && !options.quiet) await print(redact(runLines(one, number, times).join("\n")));
        },
      },
      context,
    );
    return repeatResult(name, times, repeated, summarize(metrics, [measured]), limits);
  }).finally(() => server?.close());
}

async function variantsOf(options: Options): Promise<readonly Runnable[]> {
  const { plan: argument = "", set = [], vary = {} } = options;
  const overrides = {
    ...(await pluginsOf(options)),
    target: options.target === undefined ? null : targetOf(options.target, options),
    upgradeTo: options.upgradeTo,
    runtime: options.runtime,
    proxy: options.proxy,
    seed: options.seed ?? null,
    scale: scaleOf(options),
    thresholds: options.threshold,
    text: await readPlanOnce(argument),
  };
  // A series goes on without a combination that is refused.
  const load = options.vary === undefined ? loadPlanOrAdvise : loadPlanFile;
  let listed: readonly string[] | undefined;
  return await loadGrid(vary, async (own) => {
    let loaded = await load(argument, { ...overrides, set: [...set, ...own] });
    if (options.thresholds !== undefined) {
      // This file may be a pipe too.
      listed ??= await readThresholdFile(options.thresholds);
      loaded = { ...loaded, plan: withThresholds(loaded.plan, listed, displayName(options.thresholds)) };
    }
    const isInPods = loaded.plan.runtime === "kubernetes" && !isExternal(loaded.plan.target);
    if (isInPods && options.metricsListen !== undefined)
      throw new CommandError("--metrics-listen needs the load on this machine, not in a pod");
    return [{ ...loaded, access: accessOf(loaded, options), kubernetes: kubernetesOptionsOf(options, isInPods) }];
  });
}
