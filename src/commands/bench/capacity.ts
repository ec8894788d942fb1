/** `faultline bench capacity`: its options and its output. */
import { dirname, join } from "node:path";
import { type Command, InvalidArgumentError } from "commander";
import { displayName } from "../../env/node/text-files.ts";
import { type Benchmarked, benchmarkCapacity } from "../../harness/bench/capacity/benchmark.ts";
import { addVaried, PARAMETER_NAMES, type Varied } from "../../harness/bench/capacity/grid.ts";
import { prepareCapacity, type SearchSubject } from "../../harness/bench/capacity/prepare.ts";
import { isGridded, SUMMARY_COLUMNS, summaryRow } from "../../harness/bench/capacity/report/text.ts";
import type { BenchTarget } from "../../harness/bench/target.ts";
import type { Capacity } from "../../harness/model/capacity.ts";
import { formatRate } from "../../harness/model/format.ts";
import { headlineOf, withEvidence } from "../../harness/model/outcome.ts";
import { isExternal, type ProxyChoice, RATE_MAX, type Runtime } from "../../harness/model/plan.ts";
import { withThresholds } from "../../harness/plan/overrides.ts";
import { formatTarget } from "../../harness/plan/target.ts";
import { table } from "../../harness/report/ci/markdown.ts";
import { type AccessOptions, accessArguments, targetOf } from "../../harness/run/access.ts";
import { findPlan, loadPlanFile, readInputFile, readThresholdFile } from "../../harness/run/plan-file.ts";
import { readMembers, workersOption } from "../run/scale-options.ts";
import { addAccessOptions } from "../shared/access-options.ts";
import { addTo, parseCount, parseSeed, parseTime } from "../shared/option-values.ts";
import { evidenceLines, statusLine } from "../shared/outcome-text.ts";
import { addOutputOptions, type CommandResult, type OutputOptions, publishResult } from "../shared/outputs.ts";
import { addPluginOptions, type PluginOptions, pluginArguments, registryOf } from "../shared/plugin-options.ts";
import { commandText } from "../shared/program-text.ts";
import { proxyOption, runtimeOption } from "../shared/runtime-options.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { formatTable } from "../shared/table.ts";
import { argument, DEFAULT_OUT, parseBudget, targetsOption, timeArgument, withAccess } from "./options.ts";

interface CapacityOptions extends AccessOptions, OutputOptions, PluginOptions {
  readonly targets?: readonly string[];
  readonly threshold?: readonly string[];
  readonly thresholds?: string;
  readonly vary?: Varied;
  readonly phase?: string;
  readonly budget?: number;
  readonly step?: number;
  readonly maxRate?: number;
  readonly members?: number;
  readonly workers?: number;
  readonly runtime?: Runtime;
  readonly proxy?: ProxyChoice;
  readonly seed?: number;
  readonly out: string;
}

export function addCapacity(bench: Command, exit: (code: number) => void): void {
  addPluginOptions(addAccessOptions(addOutputOptions(bench.command("capacity"))))
    .description("find the highest request rate at which thresholds hold, and the likely bottleneck")
    .argument("[plan]", "a plan file, a run folder, - for standard input, or a built-in plan", "steady")
    .addOption(targetsOption("the plan's"))
    .option("--threshold <text>", "what must hold (default: 'request.run.p99 < 50ms'); repeatable", addTo)
    .option("--thresholds <file>", "add the thresholds listed in a YAML file")
    .option("--vary <name[=list]>", `search a grid over ${PARAMETER_NAMES.join(", ")}; repeatable`, readVaried)
    .option("--phase <name>", "the open-loop phase whose mix is sent (default: the one that the thresholds name)")
    .option("--budget <time>", "time for all searches together (default: 5m, or more for a large grid)", parseBudget)
    .option("--step <time>", "measured time at each rate (default: chosen to fit the budget)", (text) =>
      parseTime(text, 1000, 600_000, "expected 1s to 10m"),
    )
    .option("--max-rate <n>", "never test more requests per second", (text) =>
      parseCount(text, RATE_MAX, "requests per second"),
    )
    .option("--members <n>", "cluster size (overrides the plan)", readMembers)
    .addOption(workersOption())
    .addOption(runtimeOption())
    .addOption(proxyOption())
    .option("--seed <n>", "random seed of the first step (overrides the plan)", parseSeed)
    .option("--out <dir>", "directory for the report, the JSON result and the runs' folders", DEFAULT_OUT)
    .option("--json", "print the result as JSON instead of the table")
    .action(async (plan: string, options: CapacityOptions) => exit(await capacity(plan, options)));
}

function readVaried(text: string, before: Varied = {}): Varied {
  const varied = addVaried(before, text);
  if (typeof varied === "string") throw new InvalidArgumentError(`${varied}.`);
  return varied;
}

async function capacity(planArgument: string, options: CapacityOptions): Promise<number> {
  const { vary: varied = {}, phase, budget: budgetMs, step: stepMs, maxRate, out: reportsDir } = options;
  const targets = await targetsOf(planArgument, options);
  const thresholds = await givenThresholds(targets[0] as BenchTarget, options);
  const prepared = prepareCapacity({ targets, varied, thresholds, phase, budgetMs, stepMs, maxRate });
  const command = commandLine(planArgument, options);
  const runCommand = (folder: string, { target }: SearchSubject): string =>
    commandText([
      "run",
      folder,
      ...(isExternal(target.plan.target) ? accessArguments(options) : []),
      ...pluginArguments(options),
    ]);
  return await withSeriesContext("stopping, and writing the results so far", async (context) => {
    const benchmarked = await benchmarkCapacity(prepared, { reportsDir, command, runCommand }, context);
    context.progress.end();
    return await publishResult(capacityResult(benchmarked), options);
  });
}

async function targetsOf(planArgument: string, options: CapacityOptions): Promise<readonly BenchTarget[]> {
  const { trust, runtime, proxy, seed, members, workers } = options;
  const file = findPlan(planArgument);
  // Read the plan once, because standard input cannot be read again for the next target.
  const text = file === null ? undefined : await readInputFile(file);
  const scale = { members, workers };
  const overrides = { registry: await registryOf(options), text, trust, runtime, proxy, seed, scale };
  const targets = [];
  for (const name of options.targets ?? [null]) {
    const target = name === null ? null : targetOf(name, options);
    const { plan, registry } = await loadPlanFile(planArgument, { ...overrides, target });
    targets.push({ name: name ?? formatTarget(plan.target, registry.targets), plan, registry });
  }
  return withAccess(targets, options);
}

/** The thresholds of `--threshold` and `--thresholds`. Rejects with `PlanError` if the plan has no such metric. */
async function givenThresholds({ plan }: BenchTarget, options: CapacityOptions): Promise<readonly string[]> {
  const { threshold: texts = [], thresholds: file } = options;
  withThresholds(plan, texts, "--threshold");
  if (file === undefined) return texts;
  const listed = await readThresholdFile(file);
  withThresholds(plan, listed, displayName(file));
  return [...texts, ...listed];
}

export function capacityResult({ result, reportPath, writeError }: Benchmarked): CommandResult {
  const { command, searches } = result;
  const outcome = withEvidence(
    result.outcome,
    writeError === null ? [] : [{ subject: "output", kind: "environment", summary: writeError }],
  );
  const headline = headlineOf(outcome, result.headline);
  const rows = searches.map(summaryRow);
  const failedRuns = searches.flatMap(({ steps }) =>
    steps.flatMap(({ checks, run }) => (checks === "FAIL" ? `${run}` : [])),
  );
  const text = [
    statusLine(outcome, headline),
    ...evidenceLines([...outcome.reasons, ...outcome.notes.filter(({ kind }) => kind === "warning")]),
    "",
    formatTable([SUMMARY_COLUMNS, ...rows]),
    "",
    ...searches.flatMap((search) => (isGridded(search) ? [] : bottleneckLines(search))),
    ...failedRuns.map((run) => `failed   ${join(dirname(reportPath), run)}`),
    `report   ${reportPath}`,
    `repeat   ${command}`,
  ].join("\n");
  const markdown = table(SUMMARY_COLUMNS, rows);
  return {
    name: "bench capacity",
    outcome,
    headline,
    command,
    markdown,
    text,
    json: { ...result, report: reportPath },
  };
}

function bottleneckLines({ target, bottleneck }: Capacity): readonly string[] {
  if (bottleneck === null) return [];
  const { likely, rate, evidence } = bottleneck;
  const width = Math.max(...evidence.map(({ resource }) => resource.length));
  const lines = evidence.map(
    ({ resource, text }) => `${resource === likely ? ">" : " "} ${resource.padEnd(width)}  ${text}`,
  );
  return [`${target} at ${formatRate(rate)}:`, ...lines, ""];
}

function commandLine(planArgument: string, options: CapacityOptions): string {
  return commandText([
    "bench",
    "capacity",
    planArgument,
    ...(options.targets ?? []).flatMap((target) => ["--target", target]),
    ...(options.threshold ?? []).flatMap((text) => ["--threshold", text]),
    ...argument("--thresholds", options.thresholds),
    ...Object.entries(options.vary ?? {}).flatMap(([name, values]) => ["--vary", `${name}=${values.join(",")}`]),
    ...argument("--phase", options.phase),
    ...timeArgument("--budget", options.budget),
    ...timeArgument("--step", options.step),
    ...argument("--max-rate", options.maxRate),
    ...argument("--members", options.members),
    ...argument("--workers", options.workers),
    ...argument("--runtime", options.runtime),
    ...argument("--proxy", options.proxy),
    ...argument("--seed", options.seed),
    ...(options.out === DEFAULT_OUT ? [] : ["--out", options.out]),
    ...accessArguments(options),
    ...pluginArguments(options),
  ]);
}
