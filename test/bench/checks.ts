/**
 * Benchmark of the checks (`npm run bench:checks`): their time on a history like the quickstart's, then on an hour-long
 * run.
 */
import { parseArgs } from "node:util";
import { Prng } from "../../src/base/prng.ts";
import { runChecks } from "../../src/harness/checks/run-checks.ts";
import { simulate } from "../harness/checks/simulated.ts";
import { computeSamples, recordLongRun } from "./long-run.ts";

const { values } = parseArgs({
  options: {
    smoke: { type: "boolean", default: false },
    seed: { type: "string", default: "1" },
    long: { type: "string", default: "8640000" },
  },
});
/**
 * A history like the quickstart's: 60,000 operations, 512 keys, 24 clients, 3 watchers, 350 writes of unknown outcome.
 */
const operations = values.smoke ? 3_000 : 60_000;

const records = simulate(new Prng(Number(values.seed)), {
  operations,
  keys: values.smoke ? 64 : 512,
  clients: 24,
  members: 3,
  watchers: 3,
  // Percentage of requests that do not succeed. A third each fail, take effect without a response, or are lost.
  unknown: 1.75,
  serializable: 50,
  writes: 50,
});
const unknown = records.operations.filter(
  ({ outcome, request }) => outcome.kind === "unknown" && request.kind !== "get",
);
const startedMs = performance.now();
const startedCpu = process.cpuUsage();
const verdict = runChecks(
  { ...records, leases: [] },
  {
    checks: ["linearizable", "serializable", "watch", "converged"],
    windows: [{ name: "during", startNs: 0, endNs: Number.MAX_SAFE_INTEGER }],
    interruptedBy: null,
    nowMs: () => performance.now(),
  },
);
const tookMs = performance.now() - startedMs;
const cpu = process.cpuUsage(startedCpu);

console.log(
  `${records.operations.length} operations, ${unknown.length} unknown writes, ${records.watchEvents.length} watch events`,
);
for (const { check, verdict: kind, tookMs: ms, summary } of verdict.checks) {
  console.log(`${check.padEnd(14)}${kind.padEnd(9)}${ms.toFixed(0).padStart(6)} ms  ${summary}`);
}
console.log(`serializable reads checked as linearizable: ${verdict.serializableAsLinearizable}`);
console.log(
  `all checks     ${verdict.verdict.padEnd(9)}${tookMs.toFixed(0).padStart(6)} ms  (${((cpu.user + cpu.system) / 1e3).toFixed(0)} ms CPU)`,
);

/** An hour at 2,400 requests per second. Metrics and checks read it from memory, as they do at the end of a run. */
const long = recordLongRun(new Prng(Number(values.seed)), values.smoke ? 20_000 : Number(values.long));
const recordedBytes = process.memoryUsage().rss;
const metricsStartCpu = process.cpuUsage();
computeSamples(long);
const metricsCpu = process.cpuUsage(metricsStartCpu);
const checksStartMs = performance.now();
const checksStartCpu = process.cpuUsage();
const later = runChecks(
  {
    header: { ...records.header, run: "long", watchers: 3 },
    operations: long.operations,
    watchEvents: long.watchEvents,
    watchers: long.watchers,
    leases: [],
    events: [],
  },
  {
    checks: ["linearizable", "serializable", "watch"],
    windows: [{ name: "during", startNs: 0, endNs: Number.MAX_SAFE_INTEGER }],
    interruptedBy: null,
    nowMs: () => performance.now(),
  },
);
const seconds = (performance.now() - checksStartMs) / 1e3;
const used = process.cpuUsage(checksStartCpu);
const megabytes = (bytes: number): string => `${Math.round(bytes / 2 ** 20).toLocaleString("en-US")} MB`;
console.log(`\n${long.operations.length} operations, ${long.watchEvents.length} watch events`);
for (const { check, verdict: kind, tookMs: ms, summary } of later.checks)
  console.log(`${check.padEnd(14)}${kind.padEnd(9)}${ms.toFixed(0).padStart(6)} ms  ${summary}`);
console.log(`metrics computed in ${((metricsCpu.user + metricsCpu.system) / 1e6).toFixed(1)} s CPU`);
console.log(
  `checked in ${seconds.toFixed(1)} s (${((used.user + used.system) / 1e6).toFixed(1)} s CPU); RSS ${megabytes(recordedBytes)} after recording, peak ${megabytes(process.resourceUsage().maxRSS * 1024)}`,
);
