/** `faultline suite`: its options, and the result that it publishes. */

import { InvalidArgumentError } from "commander";
import { nodeCommand } from "../../base/node-options.ts";
import { proxyProgram } from "../../harness/faults/network/proxy-program.ts";
import { faultlineVersion } from "../../harness/host/package.ts";
import { hasProxies } from "../../harness/model/proxies.ts";
import type { Shard } from "../../harness/model/suite-run.ts";
import { noSuchSuite } from "../../harness/plan/shipped.ts";
import { randomSeed } from "../../harness/run/plan-file.ts";
import { requireConfined } from "../../harness/stored/confined-path.ts";
import { isGranted } from "../../harness/suite/access.ts";
import type { Attempt } from "../../harness/suite/attempt.ts";
import { PARTIAL_FOLDER, withOnly } from "../../harness/suite/file/partial.ts";
import { restatingReader } from "../../harness/suite/folder/stored-commands.ts";
import { loadSuite } from "../../harness/suite/load.ts";
import { gitRepositories } from "../../harness/suite/onset/repositories.ts";
import { suiteRunResult } from "../../harness/suite/result/outputs.ts";
import { runSuiteInPods } from "../../harness/suite/run/fan-out.ts";
import { probeHost } from "../../harness/suite/run/host-probes.ts";
import { type RunRequest, runOnce } from "../../harness/suite/run/run-once.ts";
import { shareOf, UNSHARDED } from "../../harness/suite/start/shard.ts";
import { runSuite } from "../../harness/suite/suite-run.ts";
import { TARGET_FORMS } from "../../harness/targets/catalogue.ts";
import { announce } from "../shared/announce.ts";
import { type Command, type CommandLine, defineCommand, type Printout } from "../shared/command.ts";
import { CommandError } from "../shared/exit.ts";
import { OPEN } from "../shared/open-page.ts";
import { argument, option, repeatable, toggle, type Values } from "../shared/option.ts";
import { imposedRuntime, LABEL, longBudgetOption, outOption, PROXY, seedOption } from "../shared/options.ts";
import { outputOptions, publishResult, TRACKER_OPTIONS } from "../shared/outputs.ts";
import { fanOutRuntime, fansOut, PARALLEL_OPTIONS } from "../shared/parallel-options.ts";
import { PLUGIN_OPTIONS, registryOf } from "../shared/plugin-options.ts";
import { namingTargets, withSeriesContext } from "../shared/series-context.ts";
import { parseShard } from "../shared/shard.ts";
import { programText, thisInvocation } from "../shared/this-invocation.ts";
import { refuseSecondCluster, SUITE_ACCESS_OPTIONS, takeAccess } from "./access.ts";
import { suiteListing } from "./list.ts";
import { isInteractiveTerminal, warningsAtStart } from "./start.ts";

const SHARDS_MAX = 1000;

const OPTIONS = {
  file: argument("[suite]", "a suite file, or the name of a built-in suite: nightly, pull-request, release").with({
    whenMissing: () => noSuchSuite(""),
  }),
  target: repeatable("<target>", `a store to test (overrides the suite's targets; repeatable): ${TARGET_FORMS}`),
  against: option(
    "<target>",
    "the previous build, such as your last release. The suite compares each target with this build, and tests upgrades from it",
  ),
  list: toggle("list the entries that would run, and run nothing"),
  only: repeatable(
    "<entry>",
    "run only this entry of the suite. The suite run can then fail, but cannot pass; repeatable",
  ),
  budget: longBudgetOption("total time limit, such as 30m or 8h; overrides the suite's budget"),
  seed: seedOption("the seed from which the seeds of all runs are derived (default: random)"),
  shard: option(
    "<i/n>",
    "run shard i of a suite that is split into n shards. Every shard runs the entries under `search`, and shard 1 also runs all other entries",
    readShard,
  ),
  thresholds: option("<file>", "add the thresholds in this file to the suite's thresholds"),
  known: repeatable("<file>", "add the known failures in this file to the suite's known failures; repeatable"),
  proxy: PROXY,
  label: LABEL,
  out: outOption("directory for the suite run's folder and the suite's history"),
  new: toggle("start over instead of resuming an interrupted suite run"),
  ...outputOptions("print the suite run as JSON instead of the table"),
  open: OPEN,
  ...TRACKER_OPTIONS,
  ...SUITE_ACCESS_OPTIONS,
  ...PLUGIN_OPTIONS,
  ...PARALLEL_OPTIONS,
  sharedNodes: toggle(
    "with --runtime kubernetes: share nodes with other work instead of reserving them. Bad timings then cause warnings instead of failures",
  ).with({
    heading: "Kubernetes:",
  }),
};
type Options = Values<typeof OPTIONS>;

/** `faultline suite <file>`: runs plans on targets within a time budget, and compares them with the history. */
export const SUITE: Command = defineCommand({ name: "suite", options: OPTIONS, run });

async function run(options: Options, line: CommandLine<typeof OPTIONS>): Promise<Printout | number> {
  const { file = "" } = options;
  const shard = options.shard ?? UNSHARDED;
  const [isInPods, sharesNodes] = [fansOut(options), options.sharedNodes === true];
  if (sharesNodes && !isInPods) throw new CommandError("--shared-nodes needs --runtime kubernetes");
  if (isInPods && options.proxy === "toxiproxy")
    throw new CommandError("on Kubernetes only the embedded proxy is available: use --proxy embedded");
  if (options.only !== undefined && shard.of > 1)
    throw new CommandError("--only cannot be combined with --shard, because a partial run cannot be merged");
  const plugins = { registry: await registryOf(options), pluginArguments: line.words(PLUGIN_OPTIONS) };
  const { access, variables } = takeAccess(options, line.words(SUITE_ACCESS_OPTIONS), plugins.registry) ?? {};
  const readHistory = restatingReader(thisInvocation());
  const history = shard.of > 1 ? null : () => readHistory(options.out).suiteRuns;
  const whole = await loadSuite(file, { ...options, ...plugins, access, history, runtime: imposedRuntime(options) });
  refuseSecondCluster(whole, plugins.registry);
  const suite = options.only === undefined ? whole : withOnly(whole, options.only);
  const share = shareOf(suite, shard);
  if (share.entries.every(({ part }) => part === "mustFail"))
    throw new CommandError(`${file}: nothing to run on this shard: only \`search\` is sharded, and the suite has none`);
  const isInteractive = isInteractiveTerminal() && !options.list;
  const warnings = await warningsAtStart(share, { environment: process.env, isInPods, isInteractive });
  if (options.list) return suiteListing(share, warnings);
  if (suite.runtime === "docker") await requireEngine();
  // Without Shopify's program, every run would fail in the same way.
  else if (
    suite.proxy !== undefined &&
    suite.entries.some(({ plan }) => plan.runtime === "process" && hasProxies(plan))
  )
    proxyProgram(suite.proxy, process.env);
  const reportsDir = suite.only === undefined ? options.out : requireConfined(options.out, PARTIAL_FOLDER);
  const targets = suite.entries.map((entry) => entry.target).concat(suite.against ?? []);
  return await withSeriesContext("stopping the current run", async (plainContext) => {
    for (const warning of warnings) plainContext.progress.log(`warning: ${warning}`);
    if (suite.only !== undefined) plainContext.progress.log("this is a partial run, so it is INCONCLUSIVE at best");
    announce(plainContext, [], suite.budgetMs);
    const context = namingTargets(plainContext, targets);
    const program = nodeCommand(process.execPath, process.execArgv, process.argv[1] ?? "");
    const runInChild = (request: RunRequest): Promise<Attempt> => {
      const own = isGranted(access, request.job.entry, request.job.target) ? variables : {};
      return runOnce(request, { program, environment: { ...process.env, ...own } });
    };
    const common = {
      suite,
      reportsDir,
      baselineDir: options.out,
      readHistory,
      seed: options.seed ?? null,
      shard,
      randomSeed,
      now: () => new Date(),
      startOver: options.new === true,
      version: faultlineVersion(),
      program: programText(),
      repositories: gitRepositories({
        environment: context.environment,
        log: (text) => context.progress.log(text),
        signal: context.interruption.signal,
      }),
      ...context,
    };
    const suiteRun = isInPods
      ? await runSuiteInPods({ ...common, sharesNodes }, await fanOutRuntime(`suite ${suite.name}`, options, context))
      : await runSuite({ ...common, run: runInChild, probe: probeHost });
    // Publish here, so that the advice after an interrupt is the last line.
    const exitCode = await publishResult(suiteRunResult(suiteRun, reportsDir, options.out, readHistory), options);
    if (context.interruption.by !== null)
      context.progress.log("interrupted: the same command resumes this suite run, and --new starts over");
    return exitCode;
  });
}

/** Without an engine, every run would fail in the same way, and the history would record that. */
async function requireEngine(): Promise<void> {
  const { connectEngine } = await import("../../harness/runtimes/docker/engine/engine.ts");
  await connectEngine(process.env);
}

function readShard(text: string): Shard {
  const shard = parseShard(text, SHARDS_MAX);
  if (shard === null) throw new InvalidArgumentError("expected i/n, such as 2/3 for the second of three shards.");
  return shard;
}
