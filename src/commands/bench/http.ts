/** `faultline bench http`: its options and its output. */
import type { Command } from "commander";
import { benchmarkHttp, type HttpMeasurement, type HttpResult } from "../../harness/bench/http/benchmark.ts";
import type { BenchTarget } from "../../harness/bench/target.ts";
import { formatCount, formatDuration, formatMicros, formatRate } from "../../harness/model/format.ts";
import { headlineOf } from "../../harness/model/outcome.ts";
import type { Runtime } from "../../harness/model/plan.ts";
import { VALUE_MAX_BYTES } from "../../harness/plan/schema.ts";
import { table } from "../../harness/report/ci/markdown.ts";
import { type AccessOptions, accessArguments, targetOf } from "../../harness/run/access.ts";
import { clusterPlanText } from "../../harness/run/managed-cluster.ts";
import { loadPlanText } from "../../harness/run/plan-file.ts";
import { readMembers } from "../run/scale-options.ts";
import { addAccessOptions } from "../shared/access-options.ts";
import { CommandError } from "../shared/exit.ts";
import { parseCount, parseTime } from "../shared/option-values.ts";
import { evidenceLines, statusLine } from "../shared/outcome-text.ts";
import { addOutputOptions, type CommandResult, type OutputOptions, publishResult } from "../shared/outputs.ts";
import { addPluginOption, type PluginOptions, pluginArguments, registryOf } from "../shared/plugin-options.ts";
import { commandText } from "../shared/program-text.ts";
import { runtimeOption } from "../shared/runtime-options.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { formatTable } from "../shared/table.ts";
import { argument, DEFAULT_OUT, targetsOption, timeArgument, withAccess } from "./options.ts";

interface HttpOptions extends AccessOptions, OutputOptions, PluginOptions {
  readonly targets?: readonly string[];
  readonly members?: number;
  readonly runtime?: Runtime;
  readonly connections: number;
  readonly valueBytes: number;
  readonly duration?: number;
  readonly out: string;
}

const CONNECTIONS_MAX = 1000;
const DEFAULT_DURATION_MS = 10_000;
const COLUMNS = ["target", "read mode", "reads/s", "p50", "p99", "max", "errors", "server CPU per read"];

export function addHttp(bench: Command, exit: (code: number) => void): void {
  addPluginOption(addAccessOptions(addOutputOptions(bench.command("http"))))
    .description("measure serializable and linearizable reads through the JSON gateway, with autocannon")
    .addOption(targetsOption("ts"))
    .option("--members <n>", "cluster size (default: 3)", readMembers)
    .addOption(runtimeOption())
    .option("--connections <n>", "connections in total", (text) => parseCount(text, CONNECTIONS_MAX, "connections"), 50)
    .option("--value-bytes <n>", "size of the value", (text) => parseCount(text, VALUE_MAX_BYTES, "bytes"), 256)
    .option("--duration <time>", "measured time for each read mode and target (default: 10s)", (text) =>
      parseTime(text, 100, 3_600_000, "expected 100ms to 1h"),
    )
    .option("--out <dir>", "directory for the members' data while they run", DEFAULT_OUT)
    .option("--json", "print the measurements as JSON instead of the table")
    .action(async (options: HttpOptions) => exit(await http(options)));
}

async function http(options: HttpOptions): Promise<number> {
  const { connections, valueBytes, duration: durationMs = DEFAULT_DURATION_MS, out: reportsDir } = options;
  const targets = await targetsOf(options);
  const command = commandLine(options);
  return await withSeriesContext("stopping, and printing the results so far", async (context) => {
    const result = await benchmarkHttp({ targets, connections, valueBytes, durationMs, reportsDir }, context);
    context.progress.end();
    return await publishResult(httpResult(result, { command, connections, valueBytes }), options);
  });
}

async function targetsOf(options: HttpOptions): Promise<readonly BenchTarget[]> {
  const { targets: names = ["ts"], members, runtime, connections } = options;
  const overrides = { registry: await registryOf(options), runtime, scale: { members } };
  const targets = [];
  for (const name of names) {
    const target = targetOf(name, options);
    const loaded = await loadPlanText(clusterPlanText({}), "bench http", ".", { ...overrides, target });
    if (connections < loaded.plan.members)
      throw new CommandError(`--connections: ${name} needs at least ${loaded.plan.members}, one for each member`);
    targets.push({ name, ...loaded });
  }
  return withAccess(targets, options);
}

function rowOf(measurement: HttpMeasurement): readonly string[] {
  const { target, mode, perSecond, generatorWasLimit, latency, failed, serverCpuMicrosPerOperation } = measurement;
  return [
    target,
    mode,
    `${generatorWasLimit ? "≥ " : ""}${formatRate(perSecond)}`,
    ...[latency.p50Ns, latency.p99Ns, latency.maxNs].map(formatDuration),
    formatCount(failed),
    formatMicros(serverCpuMicrosPerOperation),
  ];
}

function commandLine(options: HttpOptions): string {
  return commandText([
    "bench",
    "http",
    ...(options.targets ?? []).flatMap((target) => ["--target", target]),
    ...argument("--members", options.members),
    ...argument("--runtime", options.runtime),
    ...argument("--connections", options.connections),
    ...argument("--value-bytes", options.valueBytes),
    ...timeArgument("--duration", options.duration),
    ...(options.out === DEFAULT_OUT ? [] : ["--out", options.out]),
    ...accessArguments(options),
    ...pluginArguments(options),
  ]);
}

export function httpResult(
  result: HttpResult,
  request: { readonly command: string; readonly connections: number; readonly valueBytes: number },
): CommandResult {
  const { command } = request;
  const { outcome, measurements } = result;
  const headline = headlineOf(outcome, outcome.notes.map(({ summary }) => summary).join("; "));
  const rows = measurements.map(rowOf);
  const text = [
    statusLine(outcome, headline),
    ...evidenceLines(outcome.reasons),
    ...(rows.length === 0 ? [] : ["", formatTable([COLUMNS, ...rows]), ""]),
    ...(measurements.some(({ generatorWasLimit }) => generatorWasLimit) ? ["≥: limited by the load generator"] : []),
    `repeat   ${command}`,
  ].join("\n");
  const [markdown, json] = [table(COLUMNS, rows), { ...request, ...result }];
  return { name: "bench http", outcome, headline, command, markdown, text, json };
}
