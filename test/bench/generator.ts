/**
 * Benchmark of the load generator's CPU time per request beside etcd's own `benchmark` tool (`npm run
 * bench:generator`). Both keep 100 requests in flight on 10 connections to the same single member, in alternating
 * rounds after a warm-up. faultline's time includes recording every request, and writing and compressing the history.
 * Needs Linux, and Go to build the tool once.
 *
 * `--smoke` verifies in seconds that everything runs, and builds nothing. `--etcd 3.7.3` makes that release of Go etcd
 * the server instead of etcd-ts. `--workers N` sets `clients.workers`. `--only put,get-linearizable`, `--rounds N` and
 * `--total N` (requests per round) select what is measured and for how long. `--json` prints machine-readable results.
 *
 * `--watch` measures the CPU time per watch event with 10,000 watchers instead, in runs of `--seconds N`.
 */
import { parseArgs } from "node:util";
import { median } from "../../src/harness/stats/median.ts";
import { findGoEtcd } from "../../src/harness/targets/go-etcd.ts";
import { temporaryFolder } from "../support/resources.ts";
import { findTool, measureTool, TOOL_RELEASE, writeToolKey } from "./generator/etcd-tool.ts";
import { measureFanOut } from "./generator/fan-out.ts";
import { MeasuredGenerator } from "./generator/faultline.ts";
import { type Cost, REQUESTS, type Request } from "./generator/shape.ts";
import { type Measurement, measurementsJson, measurementsTable } from "./store/measurements.ts";
import { BenchCluster, type BenchServer } from "./store/servers.ts";
import "../support/no-downloads.ts";

/** The target for faultline's CPU time per request, as a share of the tool's. */
const SHARE_MAX = 0.25;

const { values: flags } = parseArgs({
  options: {
    smoke: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
    only: { type: "string", default: REQUESTS.join() },
    etcd: { type: "string" },
    workers: { type: "string", default: "1" },
    rounds: { type: "string" },
    total: { type: "string" },
    watch: { type: "boolean", default: false },
    seconds: { type: "string" },
  },
});
const rounds = positive("rounds", flags.rounds ?? (flags.smoke ? "1" : "5"));
const total = positive("total", flags.total ?? (flags.smoke ? "200" : "200000"));
const workers = positive("workers", flags.workers);
const requests = flags.only.split(",").map((name) => {
  const request = REQUESTS.find((known) => known === name);
  if (request === undefined) throw new Error(`--only: unknown request ${name} (expected ${REQUESTS.join()})`);
  return request;
});

function positive(name: string, text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`--${name}: expected a whole number above 0`);
  return Number(text);
}

function log(text: string): void {
  process.stderr.write(`${text}\n`);
}

async function findServer(version: string | undefined): Promise<BenchServer> {
  if (version === undefined) return { kind: "ts" };
  const context = { environment: process.env, log, signal: new AbortController().signal };
  return { kind: "etcd", ...(await findGoEtcd({ kind: "version", version }, context)) };
}

async function measure(
  request: Request,
  generator: MeasuredGenerator,
  port: number,
  tool: string | null,
): Promise<Measurement[]> {
  const [ours, theirs]: [Cost[], Cost[]] = [[], []];
  await generator.measure(request, total);
  for (let round = 1; round <= rounds; round++) {
    ours.push(await generator.measure(request, total));
    if (tool !== null) theirs.push(await measureTool(tool, port, request, total));
    const micros = [ours, theirs].flatMap((costs) => costs.at(-1)?.cpuMicros.toFixed(1) ?? []);
    log(`${request}, round ${round}: ${micros.join(" µs against ")} µs`);
  }
  const medians = (field: keyof Cost): Pick<Measurement, "section" | "ours" | "theirs"> => ({
    section: request,
    ours: median(ours.map((cost) => cost[field])),
    theirs: tool === null ? null : median(theirs.map((cost) => cost[field])),
  });
  return [
    {
      ...medians("cpuMicros"),
      name: "CPU per request",
      unit: "µs",
      target: { kind: "ratio-at-most", value: SHARE_MAX },
    },
    { ...medians("perSecond"), name: "Throughput", unit: "1/s", target: null },
  ];
}

async function benchWatches(folder: string): Promise<void> {
  const target = flags.etcd === undefined ? "ts" : `etcd@${flags.etcd}`;
  const seconds = positive("seconds", flags.seconds ?? (flags.smoke ? "2" : "60"));
  if (seconds === 1) throw new Error("--seconds: expected at least 2");
  const watchers = flags.smoke ? 1001 : 10_000;
  const measurements = await measureFanOut({ target, watchers, seconds, folder });
  const facts = { target, node: process.version, watchers, seconds };
  if (flags.json) console.log(JSON.stringify({ ...facts, figures: measurementsJson(measurements) }, null, 2));
  else {
    const table = measurementsTable(measurements, ["faultline", ""]);
    console.log(`${watchers} watchers on one member of the target ${target}, Node ${process.version}\n\n${table}`);
  }
}

async function benchRequests(folder: string): Promise<void> {
  const tool = await findTool(!flags.smoke, log);
  if (tool === null) log("etcd's benchmark tool is not built on this machine: nothing to compare with");
  const cluster = await BenchCluster.start({ program: await findServer(flags.etcd), members: 1 });
  const member = await cluster.leader();
  await writeToolKey(member);
  const generator = await MeasuredGenerator.open({
    port: member.port,
    workers,
    phaseMs: flags.smoke ? 20 : 500,
    folder,
  });
  const measurements: Measurement[] = [];
  for (const request of requests) measurements.push(...(await measure(request, generator, member.port, tool)));
  await generator.close();
  await cluster.stop();
  const server = flags.etcd === undefined ? "etcd-ts" : `etcd ${flags.etcd}`;
  if (flags.json) {
    const figures = measurementsJson(measurements);
    console.log(JSON.stringify({ server, node: process.version, workers, rounds, total, figures }, null, 2));
  } else {
    const table = measurementsTable(measurements, ["faultline", `benchmark ${TOOL_RELEASE}`]);
    console.log(`Load generators against one member of ${server}, Node ${process.version}\n\n${table}`);
  }
}

const folder = temporaryFolder();
await (flags.watch ? benchWatches(folder) : benchRequests(folder));
if (flags.smoke) log("smoke run: too short for meaningful results");
