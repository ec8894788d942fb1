/** `faultline bench http`: its options and its output. */

import { benchmarkHttp, type HttpMeasurement, type HttpResult } from "../../harness/bench/http/benchmark.ts";
import { caveatOf } from "../../harness/model/caveats.ts";
import { formatCount, formatDuration, formatMicros, formatRate } from "../../harness/model/format.ts";
import { headlineOf, isOfLogs } from "../../harness/model/outcome.ts";
import { isExternal, type Plan } from "../../harness/model/plan.ts";
import { hasProxies } from "../../harness/model/proxies.ts";
import { tlsLabel } from "../../harness/model/security.ts";
import { VALUE_MAX_BYTES } from "../../harness/plan/schema.ts";
import { nextStepsOf } from "../../harness/report/document/head.ts";
import type { NextStep, ResultDocument } from "../../harness/report/document/result.ts";
import { clusterPlanText } from "../../harness/run/managed-cluster.ts";
import { loadPlanText } from "../../harness/run/plan-file.ts";
import { type Command, type CommandLine, defineCommand } from "../shared/command.ts";
import { CommandError } from "../shared/exit.ts";
import { option, type Values } from "../shared/option.ts";
import {
  ACCESS_OPTIONS,
  countUpTo,
  membersOption,
  outOption,
  parsePrefix,
  RUNTIME,
  timeBetween,
} from "../shared/options.ts";
import { outputOptions } from "../shared/outputs.ts";
import { PLUGIN_OPTIONS } from "../shared/plugin-options.ts";
import { enterPrivateNetwork } from "../shared/private-network.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { CLIENT_TLS, targetsOf, targetsOption } from "./options.ts";

const CONNECTIONS_MAX = 1000;
const COLUMNS = ["target", "read mode", "reads/s", "p50", "p99", "max", "errors", "CPU/read"];

const OPTIONS = {
  targets: targetsOption("ts"),
  members: membersOption("cluster size (default: 3)"),
  runtime: RUNTIME,
  clientTls: CLIENT_TLS,
  connections: option("<n>", "total number of HTTP connections", countUpTo(CONNECTIONS_MAX, "connections"))
    .default("50")
    .with({ isPinned: true }),
  valueBytes: option("<n>", "size of the value that is read, in bytes", countUpTo(VALUE_MAX_BYTES, "bytes"))
    .default("256")
    .with({ isPinned: true }),
  duration: option(
    "<time>",
    "how long to measure each read mode on each target",
    timeBetween(100, 3_600_000, "expected 100ms to 1h"),
  ).default("10s"),
  prefix: option("<key>", "the prefix of the key that is read", parsePrefix).default("faultline/"),
  out: outOption("directory for the members' data during the benchmark"),
  ...outputOptions("print the measurements as JSON instead of the table"),
  ...ACCESS_OPTIONS,
  plugin: PLUGIN_OPTIONS.plugin,
};
type Options = Values<typeof OPTIONS>;

export const HTTP: Command = defineCommand({
  name: "http",
  description: "measure serializable and linearizable reads through the JSON gateway, with autocannon",
  options: OPTIONS,
  run: http,
});

async function http(options: Options, line: CommandLine<typeof OPTIONS>): Promise<ResultDocument> {
  const { connections, valueBytes, prefix, duration: durationMs, out: reportsDir } = options;
  const targets = await targetsOf(options, (overrides) =>
    loadPlanText(clusterPlanText({}), "bench http", ".", overrides),
  );
  for (const { name, plan } of targets)
    if (connections < plan.members)
      throw new CommandError(`--connections: ${name} needs at least ${plan.members}, one for each member`);
  const command = line.repeat();
  await enterPrivateNetwork(targets, { reportsDir });
  return await withSeriesContext("stopping, and printing the results so far", async (context) => {
    const result = await benchmarkHttp({ targets, connections, valueBytes, prefix, durationMs, reportsDir }, context);
    const hasPeerProxies = targets.some(({ plan }) => hasProxies(plan));
    // The option does not change how a running cluster is secured.
    const clientTls = targets.some(({ plan }) => isExternal(plan.target)) ? false : targets[0]?.plan.clientTls;
    return httpResult(result, { command, connections, valueBytes, hasPeerProxies, clientTls });
  });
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

export function httpResult(
  result: HttpResult,
  request: {
    readonly command: string;
    readonly connections: number;
    readonly valueBytes: number;
    readonly hasPeerProxies: boolean;
    readonly clientTls?: Plan["clientTls"];
  },
): ResultDocument {
  const { command } = request;
  const { outcome, measurements } = result;
  const rates = outcome.notes.map(({ summary }) => summary).join("; ");
  const over = request.clientTls ? ` over ${tlsLabel(request.clientTls)}` : "";
  const headline = headlineOf(outcome, `Reads${over} through the JSON gateway of ${rates}`);
  const legend = measurements.some(({ generatorWasLimit }) => generatorWasLimit)
    ? "≥: limited by the load generator"
    : null;
  const path = request.hasPeerProxies ? "Launched members had proxies between them." : "Measured without proxies.";
  const blocks = [{ columns: COLUMNS, rows: measurements.map(rowOf) }, legend, measurements.length === 0 ? null : path];
  return {
    name: "bench http",
    outcome,
    headline,
    ...(outcome.status === "PASS" ? { proof: blocks, sections: [] } : { sections: [{ blocks }] }),
    caveats: measurements.flatMap(({ target, mode, hostLimit }) =>
      hostLimit === null ? [] : caveatOf("host-stall", `${target}, ${mode}: ${hostLimit}.`),
    ),
    next: stepsAfter(result),
    command,
    json: { ...request, ...result },
  };
}

/** The general advice names a report and options that this benchmark does not have. */
function stepsAfter({ outcome }: HttpResult): readonly NextStep[] {
  if (outcome.status === "FAIL" && !outcome.reasons.some(isOfLogs))
    return [
      {
        text: "No read may fail without a fault. Check that the store serves the JSON gateway, or try fewer `--connections`.",
      },
    ];
  return outcome.reasons[0]?.cause === "too-few-samples" ? [{ text: "Raise `--duration`." }] : nextStepsOf(outcome);
}
