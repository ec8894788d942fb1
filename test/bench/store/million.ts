/**
 * Benchmark of a store with many keys: the cost of filling it, its memory use, and its restart time after SIGTERM and
 * after SIGKILL.
 */
import { setTimeout as delay } from "node:timers/promises";
import { RangeRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";
import { call, connectAll, load } from "./load.ts";
import type { Measurement, Target } from "./measurements.ts";
import { fillFrom, PREFIX, PREFIX_END, PUTS_PER_TXN } from "./requests.ts";
import { BenchCluster, type BenchMember, type BenchServer } from "./servers.ts";

export interface MillionOptions {
  readonly ours: BenchServer;
  readonly theirs: BenchServer | null;
  readonly keys: number;
  /** Time to wait before reading memory use, so that pending writes are flushed and idle garbage collection runs. */
  readonly settleMs: number;
  readonly log: (text: string) => void;
}

interface Result {
  readonly fillPerSecond: number;
  readonly fillCpuMicros: number;
  readonly filledBytes: number;
  readonly filledAnonymousBytes: number;
  readonly startSeconds: number;
  readonly startCpuSeconds: number;
  readonly killedStartSeconds: number;
  readonly startedBytes: number;
  readonly startedAnonymousBytes: number;
}

const TXNS_IN_FLIGHT = 8;
const FILL_TIMEOUT_MS = 30 * 60_000;
const MEBIBYTE = 1024 * 1024;

export async function measureMillion(options: MillionOptions): Promise<readonly Measurement[]> {
  const { keys } = options;
  const ours = await measure(options.ours, options);
  const theirs = options.theirs === null ? null : await measure(options.theirs, options);
  const section = `${keys.toLocaleString("en")} keys (32-byte keys, 256-byte values), one member`;
  const measurement = (
    name: string,
    unit: string,
    of: (result: Result) => number,
    target: Target | null,
  ): Measurement => ({
    section,
    name,
    unit,
    ours: of(ours),
    theirs: theirs === null ? null : of(theirs),
    target,
  });
  const atMostGoEtcd: Target = { kind: "ratio-at-most", value: 1 };
  const halfOfGoEtcd: Target = { kind: "ratio-at-most", value: 0.5 };
  return [
    measurement("fill, txns of 100 puts", "keys/s", ({ fillPerSecond }) => fillPerSecond, null),
    measurement("fill: server CPU per key", "us", ({ fillCpuMicros }) => fillCpuMicros, null),
    measurement("resident memory after fill", "MiB", ({ filledBytes }) => filledBytes / MEBIBYTE, atMostGoEtcd),
    measurement("  of which anonymous", "MiB", ({ filledAnonymousBytes }) => filledAnonymousBytes / MEBIBYTE, null),
    measurement("start-up", "s", ({ startSeconds }) => startSeconds, halfOfGoEtcd),
    measurement("start-up: server CPU", "s", ({ startCpuSeconds }) => startCpuSeconds, null),
    measurement("start-up after SIGKILL", "s", ({ killedStartSeconds }) => killedStartSeconds, halfOfGoEtcd),
    measurement("resident memory after start-up", "MiB", ({ startedBytes }) => startedBytes / MEBIBYTE, atMostGoEtcd),
    measurement("  of which anonymous", "MiB", ({ startedAnonymousBytes }) => startedAnonymousBytes / MEBIBYTE, null),
  ];
}

async function measure(program: BenchServer, { keys, settleMs, log }: MillionOptions): Promise<Result> {
  const kind = program.kind === "ts" ? "etcd-ts" : "Go etcd";
  const cluster = await BenchCluster.start({ program, members: 1 });
  try {
    const [member] = cluster.members as [BenchMember];
    log(`${kind}: filling ${keys} keys`);
    const before = cluster.cpuSeconds();
    const seconds = await fill(member, keys);
    const cpuSeconds = cluster.cpuSeconds() - before;
    await delay(settleMs);
    const filled = member.memory();
    log(`${kind}: restarting`);
    const startSeconds = await restart(member, "SIGTERM");
    const startCpuSeconds = member.cpuSeconds();
    await assertKeyCount(member, keys);
    await delay(settleMs);
    const started = member.memory();
    const killedStartSeconds = await restart(member, "SIGKILL");
    await assertKeyCount(member, keys);
    return {
      fillPerSecond: keys / seconds,
      fillCpuMicros: (cpuSeconds / keys) * 1e6,
      filledBytes: filled.residentBytes,
      filledAnonymousBytes: filled.anonymousBytes,
      startSeconds,
      startCpuSeconds,
      killedStartSeconds,
      startedBytes: started.residentBytes,
      startedAnonymousBytes: started.anonymousBytes,
    };
  } finally {
    await cluster.stop();
  }
}

/** Writes `keys` keys and returns the elapsed time in seconds. */
export async function fill(member: BenchMember, keys: number): Promise<number> {
  const connections = await connectAll(member, 1);
  const limit = { durationMs: FILL_TIMEOUT_MS, callsMax: keys / PUTS_PER_TXN };
  const { seconds } = await load(connections, TXNS_IN_FLIGHT, fillFrom(0), limit);
  for (const connection of connections) connection.close();
  return seconds;
}

/** Restarts the member. Returns the seconds from process start until it serves requests. */
async function restart(member: BenchMember, signal: "SIGTERM" | "SIGKILL"): Promise<number> {
  await member.kill(signal);
  const startMs = performance.now();
  member.start();
  await member.ready();
  return (performance.now() - startMs) / 1000;
}

/** Throws unless the member has exactly `keys` keys: results from a store that lost data would be meaningless. */
async function assertKeyCount(member: BenchMember, keys: number): Promise<void> {
  const connection = await member.connect();
  const request = RangeRequest.create({ key: PREFIX, rangeEnd: PREFIX_END, countOnly: true });
  const { count } = await call(connection, KV.Range, request);
  connection.close();
  if (count !== keys) throw new Error(`${member.name} has ${count} of ${keys} keys`);
}
