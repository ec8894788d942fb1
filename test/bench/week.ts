/**
 * Takes the metrics and the report through a simulated week of the plan `soak`, and fails unless they stay within their
 * bounds. Usage: npm run program -- bench/week FOLDER [REQUESTS_PER_SECOND]
 */

import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { SamplesAccumulator } from "../../src/harness/metrics/samples.ts";
import { formatBytes, formatCount } from "../../src/harness/model/format.ts";
import { writeReport } from "../../src/harness/report/run/write.ts";
import { samplesSettingsOf } from "../../src/harness/run/evaluate/samples.ts";
import { writeServer } from "../../src/harness/stored/run-files.ts";
import { SimulatedSoak } from "../harness/metrics/simulated-soak.ts";
import { partitionedRun, writeRun } from "../harness/report/partitioned-run.ts";

setFlagsFromString("--expose-gc");
const gc = runInNewContext("gc") as () => void;

const HOUR_NS = 3600e9;
const DAY_NS = 24 * HOUR_NS;

function retainedBytes(): number {
  // The second collection waits for the buffers that the first one released.
  gc();
  gc();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

function print(text: string): void {
  const { user, system } = process.cpuUsage();
  console.log(`${((user + system) / 1e6).toFixed(1).padStart(6)} s of CPU  ${text}`);
}

const [folder, perSecond = "10"] = process.argv.slice(2);
assert.ok(folder !== undefined, "name a folder for the report");
const week = new SimulatedSoak("168h");
const { samples: example, verdict } = partitionedRun([]);
const facts = { ...example, ...week.facts() };
const accumulator = new SamplesAccumulator(samplesSettingsOf(week.plan));
const dailyBytes: number[] = [];
for (const segment of week.segments(Number(perSecond), HOUR_NS)) {
  accumulator.add(segment);
  if (segment.untilNs % DAY_NS !== 0) continue;
  dailyBytes.push(retainedBytes());
  print(`day ${dailyBytes.length}: ${formatBytes(dailyBytes.at(-1))} retained`);
}
const samples = accumulator.samples(facts);
print(`summarized ${formatCount(samples.total.requests.ok)} successes`);
await writeRun(folder, { plan: week.plan, events: week.events, samples, verdict });
writeServer(folder, facts.server);
const { size } = statSync(await writeReport(folder));
print(`wrote a report of ${formatBytes(size)}`);
assert.ok(Math.max(...dailyBytes) < 1.5 * dailyBytes[0], "memory is flat");
assert.ok(size < 5e6, "the report is under 5 MB");
