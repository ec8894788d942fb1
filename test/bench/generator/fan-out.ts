/**
 * Measures what a delivered watch event costs faultline, with 10,000 watchers on one member. It takes the CPU time of
 * the whole process of `faultline run`, with all its threads but without the member: receiving, decoding, recording,
 * compressing, checking, the metrics and the report.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";
import type { Measurement } from "../store/measurements.ts";

const MAIN = fileURLToPath(new URL("../../../src/main.js", import.meta.url));
const TARGET_MICROS = 4;
/** Slow enough that nearly every event comes in a response of its own, which costs most. */
const PUTS_PER_SECOND = 10;

export interface FanOutOptions {
  readonly target: string;
  readonly watchers: number;
  readonly seconds: number;
  /** An existing folder for the runs. */
  readonly folder: string;
}

interface RunCost {
  readonly events: number;
  readonly cpuMicros: number;
  readonly peakMebibytes: number;
}

/** The cost per event is the difference to a run of one second, which has the same start-up and the same watchers. */
export async function measureFanOut(options: FanOutOptions): Promise<Measurement[]> {
  const measurements: Measurement[] = [];
  for (const inEpochs of [false, true]) {
    const short = await measureRun({ ...options, seconds: 1 }, inEpochs);
    const long = await measureRun(options, inEpochs);
    const row = { section: `watch, ${inEpochs ? "in epochs" : "whole"}`, theirs: null, target: null };
    const perEvent = (long.cpuMicros - short.cpuMicros) / (long.events - short.events);
    measurements.push(
      { ...row, name: "CPU per event", unit: "µs", ours: perEvent, target: { kind: "at-most", value: TARGET_MICROS } },
      { ...row, name: "The same with start-up", unit: "µs", ours: long.cpuMicros / long.events },
      { ...row, name: "Events", unit: "", ours: long.events },
      { ...row, name: "Peak memory", unit: "MiB", ours: long.peakMebibytes },
    );
  }
  return measurements;
}

/** Rejects unless the run passes. */
async function measureRun({ target, watchers, seconds, folder }: FanOutOptions, inEpochs: boolean): Promise<RunCost> {
  const own = mkdtempSync(join(folder, "fan-out-"));
  const planFile = join(own, "plan.json");
  const usageFile = join(own, "usage.json");
  const out = join(own, "runs");
  const open = { ratePerSecond: PUTS_PER_SECOND, arrivals: "even" };
  const plan = {
    name: "fan-out",
    target,
    members: 1,
    keys: { prefix: "fan-out/", count: 10, distribution: "sequential", valueBytes: 256 },
    clients: { connectionsPerMember: 1, deadline: "10s", watchersPerMember: watchers },
    phases: [{ name: "steady", open, duration: `${seconds}s`, mix: { put: 1 } }],
    checks: ["linearizable", "watch", "converged"],
    ...(inEpochs ? { epochs: {} } : {}),
  };
  writeFileSync(planFile, JSON.stringify(plan));
  const meter = `
    import { writeFileSync } from "node:fs";
    process.on("exit", () => writeFileSync(${JSON.stringify(usageFile)}, JSON.stringify(process.resourceUsage())));`;
  const preload = `--import=data:text/javascript,${encodeURIComponent(meter)}`;
  await promisify(execFile)(process.execPath, [preload, MAIN, "run", planFile, "--seed", "1", "--out", out]);
  const run = readdirSync(out).find((name) => name.includes(plan.name));
  assert.ok(run !== undefined, "the run has a folder");
  const events = readVerdict(join(out, run)).checks.find(({ check }) => check === "watch")?.judged ?? 0;
  assert.ok(events > 0, "the run has checked events");
  const usage: NodeJS.ResourceUsage = JSON.parse(readFileSync(usageFile, "utf8"));
  return { events, cpuMicros: usage.userCPUTime + usage.systemCPUTime, peakMebibytes: usage.maxRSS / 1024 };
}
