import { parseArgs } from "node:util";
import { Prng } from "../../src/base/prng.ts";
import { runChecks } from "../../src/harness/checks/run-checks.ts";
import { simulate } from "../harness/checks/simulated.ts";
import { figuresOf, recordLongRun } from "./long-run.ts";

/** How long the checks take for a run like the quickstart: 60,000 operations, 512 keys, 24 clients, 3 watchers, 350 unknown puts. */
const { values } = parseArgs({
  options: {
    smoke: { type: "boolean", default: false },
    seed: { type: "string", default: "1" },
    long: { type: "string", default: "8640000" },
  },
});
const operations = values.smoke ? 3_000 : 60_000;

const records = simulate(new Prng(Number(values.seed)), {
  operations,
  keys: values.smoke ? 64 : 512,
  clients: 24,
  members: 3,
  watchers: 3,
  // Of these a third failed, a third took effect; half of the operations are writes.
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
console.log(`serializable reads as if linearizable: ${verdict.serializableAsLinearizable}`);
console.log(
  `all checks     ${verdict.verdict.padEnd(9)}${tookMs.toFixed(0).padStart(6)} ms  (${((cpu.user + cpu.system) / 1e3).toFixed(0)} ms CPU)`,
);

/** An hour at 2,400 requests a second, as a run that has just ended counts and judges it: from memory. */
const long = recordLongRun(new Prng(Number(values.seed)), values.smoke ? 20_000 : Number(values.long));
const recordedBytes = process.memoryUsage().rss;
const countedCpu = process.cpuUsage();
figuresOf(long);
const counted = process.cpuUsage(countedCpu);
const judgedMs = performance.now();
const judgedCpu = process.cpuUsage();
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
const seconds = (performance.now() - judgedMs) / 1e3;
const used = process.cpuUsage(judgedCpu);
const megabytes = (bytes: number): string => `${Math.round(bytes / 2 ** 20).toLocaleString("en-US")} MB`;
console.log(`\n${long.operations.length} operations, ${long.watchEvents.length} watch events`);
for (const { check, verdict: kind, tookMs: ms, summary } of later.checks)
  console.log(`${check.padEnd(14)}${kind.padEnd(9)}${ms.toFixed(0).padStart(6)} ms  ${summary}`);
console.log(`figures counted in ${((counted.user + counted.system) / 1e6).toFixed(1)} s CPU`);
console.log(
  `judged in ${seconds.toFixed(1)} s (${((used.user + used.system) / 1e6).toFixed(1)} s CPU); ${megabytes(recordedBytes)} when it was recorded, at most ${megabytes(process.resourceUsage().maxRSS * 1024)}`,
);
