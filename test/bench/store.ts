/**
 * Benchmark of etcd-ts against the newest Go etcd (`npm run bench:store`). Each measurement is printed with its target.
 * Both servers run on this machine and are measured with the same client: in turn for rates and latencies, and at the
 * same time for the CPU time of the parts steady, plans, lists, puts and hashes. CPU time is the servers' only, read
 * from /proc.
 *
 * `--smoke` verifies in under a minute that everything runs. `--only ranges,keys` selects among the `PARTS`, and
 * `--json` prints machine-readable results. `--cpus 0` confines the servers to these CPUs, except in the plans part.
 * `--against DIR` compares with another build of etcd-ts instead of Go etcd. For the shapes part, `--members 3` and
 * `--cell put --cell txn` select cases. For the shapes, ranges, lists, puts and hashes parts, `--profile DIR`
 * writes CPU profiles of the etcd-ts members.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { Bench } from "tinybench";
import { NEWEST_ETCD } from "../../src/harness/model/newest-etcd.ts";
import { findGoEtcd } from "../../src/harness/targets/go-etcd.ts";
import { cacheFolder } from "../../src/harness/targets/go-etcd-build.ts";
import { measureFanout } from "./store/fanout.ts";
import { measureHashes } from "./store/hashes.ts";
import { measureLargePuts } from "./store/large-puts.ts";
import { type Measurement, measurementsJson, measurementsTable, meetsTarget } from "./store/measurements.ts";
import { measureMillion } from "./store/million.ts";
import { measurePauses } from "./store/pauses.ts";
import { measurePlans } from "./store/plans.ts";
import { measureLists, measureRanges } from "./store/ranges.ts";
import type { BenchServer } from "./store/servers.ts";
import { measureShapes } from "./store/shapes.ts";
import { measureStalls } from "./store/stalls.ts";
import { measureStartup } from "./store/startup.ts";
import { measureSteady } from "./store/steady.ts";
import { addTasks } from "./tasks/store.ts";

const PARTS = [
  "shapes",
  "steady",
  "plans",
  "startup",
  "ranges",
  "lists",
  "puts",
  "hashes",
  "watch",
  "keys",
  "pauses",
  "stalls",
  "micro",
] as const;

const { values: flags } = parseArgs({
  options: {
    smoke: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
    only: { type: "string", default: PARTS.join() },
    /** The version of Go etcd to compare with, or "none". */
    etcd: { type: "string", default: NEWEST_ETCD },
    /** Compare with the etcd-ts of the built checkout in this folder instead. */
    against: { type: "string" },
    keys: { type: "string" },
    rounds: { type: "string" },
    /** For the pauses part: also report the functions in which each pause was spent. */
    where: { type: "boolean", default: false },
    /** Measure only the cells whose names start with one of these prefixes. */
    cell: { type: "string", multiple: true, default: [] },
    /** For the plans part: run only these shipped plans. */
    plan: { type: "string", multiple: true, default: [] },
    members: { type: "string", default: "1,3" },
    profile: { type: "string" },
    cpus: { type: "string" },
  },
});
const { smoke } = flags;
const keys = Number(flags.keys ?? (smoke ? 5_000 : 1_000_000));
const rounds = Number(flags.rounds ?? (smoke ? 1 : 5));
/** As many as a minute of the steady part has. */
const warmUpRequests = smoke ? 1_000 : 60_000;
const parts = flags.only.split(",");
const unknown = parts.filter((part) => !PARTS.some((known) => known === part));
if (unknown.length > 0) throw new Error(`--only: unknown part ${unknown.join()} (expected ${PARTS.join()})`);

const log = (text: string): void => {
  process.stderr.write(`${text}\n`);
};

/** Returns null if there is no Go etcd to compare with. A smoke run uses a cached build but never builds one. */
async function findEtcd(version: string): Promise<BenchServer | null> {
  if (version === "none") return null;
  if (smoke && !existsSync(join(cacheFolder(process.env), version, "etcd"))) {
    log(`etcd ${version} is not built on this machine: nothing to compare with`);
    return null;
  }
  const context = { environment: process.env, log, signal: new AbortController().signal };
  return { kind: "etcd", cpus: flags.cpus, ...(await findGoEtcd({ kind: "version", version }, context)) };
}

async function measureMicro(): Promise<readonly Measurement[]> {
  const bench = new Bench({ time: smoke ? 10 : 500, warmupTime: smoke ? 5 : 200 });
  addTasks(bench);
  await bench.run();
  return bench.tasks.map(({ name, result }) => {
    if (result.state !== "completed") throw new Error(`${name}: ${result.state}`);
    const ours = result.latency.p50 * 1e6;
    return { section: "In-memory microbenchmarks", name, unit: "ns", ours, theirs: null, target: null };
  });
}

async function main(): Promise<void> {
  const ours: BenchServer = { kind: "ts", cpus: flags.cpus };
  const theirs: BenchServer | null =
    flags.against === undefined
      ? await findEtcd(flags.etcd)
      : { ...ours, main: join(flags.against, "dist/src/etcd/main.js") };
  const common = { ours, theirs, rounds, log };
  const measurements: Measurement[] = [];
  if (parts.includes("micro")) measurements.push(...(await measureMicro()));
  const durationMs = smoke ? 100 : 1000;
  const profileDir = flags.profile ?? null;
  if (parts.includes("shapes")) {
    for (const members of smoke ? [3] : flags.members.split(",").map(Number))
      measurements.push(...(await measureShapes({ ...common, members, durationMs, only: flags.cell, profileDir })));
  }
  if (parts.includes("steady"))
    measurements.push(...(await measureSteady({ ...common, durationMs: 3 * durationMs, warmUpRequests, profileDir })));
  if (parts.includes("plans"))
    measurements.push(
      ...(await measurePlans({
        ...common,
        only: smoke && flags.plan.length === 0 ? ["lease-churn"] : flags.plan,
        windowMs: smoke ? 1000 : 15_000,
      })),
    );
  if (parts.includes("startup")) measurements.push(...(await measureStartup(common)));
  if (parts.includes("ranges"))
    measurements.push(...(await measureRanges({ ...common, durationMs, profileDir }, smoke ? 2 : 100)));
  if (parts.includes("lists"))
    measurements.push(
      ...(await measureLists({ ...common, durationMs: 2 * durationMs, profileDir }, smoke ? 400 : 2000)),
    );
  if (parts.includes("puts")) measurements.push(...(await measureLargePuts({ ...common, profileDir }, smoke ? 1 : 10)));
  if (parts.includes("hashes"))
    measurements.push(...(await measureHashes({ ...common, profileDir }, smoke ? 2000 : 100_000)));
  if (parts.includes("watch"))
    measurements.push(...(await measureFanout({ ...common, durationMs: smoke ? 100 : 1500 })));
  if (parts.includes("keys"))
    measurements.push(...(await measureMillion({ ...common, keys, settleMs: smoke ? 200 : 5000 })));
  if (parts.includes("pauses"))
    measurements.push(...(await measurePauses({ ...common, keys, durationMs: 5 * durationMs, where: flags.where })));
  if (parts.includes("stalls"))
    measurements.push(...(await measureStalls({ ...common, keys: keys / 2, durationMs: 5 * durationMs })));
  const label =
    theirs?.kind === "etcd"
      ? `etcd ${theirs.version} (${theirs.compiler})`
      : (flags.against ?? "no Go etcd to compare with");
  const columns = ["etcd-ts", flags.against === undefined ? "Go etcd" : "other build"] as const;
  if (flags.json)
    console.log(
      JSON.stringify(
        { etcd: label, node: process.version, keys, rounds, smoke, figures: measurementsJson(measurements) },
        null,
        2,
      ),
    );
  else console.log(`etcd-ts on Node ${process.version}, ${label}\n\n${measurementsTable(measurements, columns)}`);
  const missed = measurements.filter((measurement) => meetsTarget(measurement) === false).length;
  log(smoke ? "smoke run: too short for meaningful results" : `${missed} target(s) missed`);
}

await main();
