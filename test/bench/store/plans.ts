/** The members' CPU time and memory under shipped plans: cold, while V8 still compiles, and once they are warm. */

import { execFile } from "node:child_process";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { ProcessSample, ServerSamples } from "../../../src/harness/model/server.ts";
import { allEnded } from "../../../src/harness/run/launch/with-cluster.ts";
import { temporaryFolder } from "../../support/resources.ts";
import type { Measurement, Target } from "./measurements.ts";
import type { BenchServer } from "./servers.ts";

export interface PlansOptions {
  readonly ours: BenchServer;
  readonly theirs: BenchServer | null;
  /** The plans to run. Empty for `PLANS`. */
  readonly only: readonly string[];
  /** A run lasts `WINDOWS` of these. Its first is cold, and its last is warm. */
  readonly windowMs: number;
  readonly log: (text: string) => void;
}

interface Usage {
  /** The CPU time of all members, in milliseconds per second. */
  readonly coldCpu: number;
  readonly warmCpu: number;
  /** The resident memory of the largest member in the warm window. In etcd-ts, most of it is Node and compiled code. */
  readonly residentMiB: number;
}

const FAULTLINE = fileURLToPath(new URL("../../../src/main.js", import.meta.url));
/** These have fixed rates, so both servers do the same work per second. */
const PLANS = ["kubernetes", "api", "lease-churn", "watch-fan-out"];
/** Requests per second, for the plans whose own rate would leave two clusters no free core on a small host. */
const RATES: ReadonlyMap<string, number> = new Map([["kubernetes", 300]]);
const WINDOWS = 5;

/**
 * Runs each plan on both servers at the same time, because a server's CPU time depends on how many cores are free.
 * Rejects if a run does not pass, because its server may then have done less work.
 */
export async function measurePlans({ ours, theirs, only, windowMs, log }: PlansOptions): Promise<Measurement[]> {
  const measurements: Measurement[] = [];
  for (const plan of only.length === 0 ? PLANS : only) {
    log(`plan ${plan}`);
    const runs = (theirs === null ? [ours] : [ours, theirs]).map((server) => runPlan(plan, server, WINDOWS * windowMs));
    const [ourUsage, theirUsage] = (await allEnded(runs)).map((samples) => usageOf(samples, windowMs)) as [
      Usage,
      Usage?,
    ];
    const row = (name: string, unit: string, key: keyof Usage, target: Target | null = null): Measurement => ({
      section: `The plan ${plan}, without faults`,
      name,
      unit,
      ours: ourUsage[key],
      theirs: theirUsage?.[key] ?? null,
      target,
    });
    measurements.push(
      row("server CPU, cold", "ms/s", "coldCpu"),
      row("server CPU, warm", "ms/s", "warmCpu", { kind: "ratio-at-most", value: 0.75 }),
      row("resident memory of the largest member", "MiB", "residentMiB"),
    );
  }
  return measurements;
}

async function runPlan(plan: string, server: BenchServer, durationMs: number): Promise<ServerSamples> {
  const out = temporaryFolder();
  // An abort sends SIGTERM, on which faultline stops its members.
  const exiting = new AbortController();
  const stop = (): void => exiting.abort();
  process.once("exit", stop);
  try {
    const options = [`--target=${targetOf(server)}`, `--duration=${durationMs}ms`, `--out=${out}`];
    if (RATES.has(plan)) options.push(`--rate=${RATES.get(plan)}`);
    const args = [FAULTLINE, "run", plan, "--set=faults=[]", "--seed=1", ...options];
    await promisify(execFile)(process.execPath, args, { signal: exiting.signal });
    const run = readdirSync(out).find((name) => name.includes(plan)) as string;
    return JSON.parse(readFileSync(join(out, run, "server.json"), "utf8"));
  } finally {
    process.off("exit", stop);
    rmSync(out, { recursive: true });
  }
}

function targetOf(server: BenchServer): string {
  if (server.kind === "etcd") return `etcd=${server.binary}`;
  return server.main === undefined ? "ts" : `ts=${resolve(server.main, "../../../..")}`;
}

function usageOf({ members }: ServerSamples, windowMs: number): Usage {
  const all = members.flatMap((member) => member.process);
  // Sampling begins with the first phase, which waits for a workload's setup, such as its leases.
  const firstNs = Math.min(...all.map(({ startNs }) => startNs));
  const samplesIn = (window: number): readonly ProcessSample[] =>
    all.filter(({ startNs, endNs }) => Math.floor(((startNs + endNs) / 2 - firstNs) / (windowMs * 1e6)) === window);
  const cpuOf = (samples: readonly ProcessSample[]): number => {
    const cpuMs = samples.reduce((total, { cpuSeconds }) => total + cpuSeconds * 1000, 0);
    const sampledSeconds = samples.reduce((total, { startNs, endNs }) => total + (endNs - startNs) / 1e9, 0);
    return (members.length * cpuMs) / sampledSeconds;
  };
  const warm = samplesIn(WINDOWS - 1);
  return {
    coldCpu: cpuOf(samplesIn(0)),
    warmCpu: cpuOf(warm),
    residentMiB: Math.max(...warm.map(({ residentBytes }) => residentBytes)) / 1024 ** 2,
  };
}
