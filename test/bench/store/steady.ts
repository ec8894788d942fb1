/**
 * The cost of a request at a moderate rate, where wake-ups and system calls cost more than the requests' own work. The
 * load is that of workloads/steady.yaml, without the proxies: three members, two connections and a watcher on each, and
 * 1,000 mixed requests per second with Poisson arrivals. The profile is flat, so events are counted as well, beside
 * those of the floor (floor.ts).
 */
import type { ChildProcess } from "node:child_process";
import { setTimeout as delay } from "node:timers/promises";
import { Histogram } from "../../../src/base/histogram.ts";
import { Prng } from "../../../src/base/prng.ts";
import type { GrpcConnection } from "../../../src/grpc/connection.ts";
import { median } from "../../../src/harness/stats/median.ts";
import {
  DeleteRangeRequest,
  RangeRequest,
  WatchCreateRequest,
  WatchRequest,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { KV, Watch } from "../../../src/proto/gen/rpc.ts";
import { Cleanups, type Owner } from "../../support/owner.ts";
import type { EventCount } from "./event-meter.ts";
import { Floor } from "./floor.ts";
import { type Calls, connectAll, rawMethod } from "./load.ts";
import type { Measurement, Target } from "./measurements.ts";
import { countEvents, type KernelCounts, kernelCounts } from "./metered-process.ts";
import { keyAt, PREFIX, PREFIX_END, putIn } from "./requests.ts";
import { BenchCluster, type BenchServer } from "./servers.ts";

export interface SteadyOptions {
  readonly ours: BenchServer;
  readonly theirs: BenchServer | null;
  readonly rounds: number;
  /** Duration of one round. */
  readonly durationMs: number;
  /** Requests in a closed loop before the first round. */
  readonly warmUpRequests: number;
  readonly profileDir: string | null;
  readonly log: (text: string) => void;
}

type Kind = "serializable" | "linearizable" | "put" | "delete";
type Figure = keyof KernelCounts | EventCount | "duetCpuMicros" | "p50Ms" | "p99Ms";
type Sample = Partial<Record<Figure, number>>;

/** Three processes under load. */
interface Subject {
  readonly processes: readonly ChildProcess[];
  readonly hasEventMeter: boolean;
  /** Resolves with null on success. */
  send(kind: Kind, connection: number): Promise<Error | null>;
}

const RATE_PER_SECOND = 1000;
const KEYS = 512;
const CONNECTIONS_PER_MEMBER = 2;
const CONNECTIONS = 3 * CONNECTIONS_PER_MEMBER;
const WARM_UP_IN_FLIGHT = 12;
/** Each kind of request as often as its percentage. */
const MIX: readonly Kind[] = [
  ...Array(45).fill("linearizable"),
  ...Array(45).fill("serializable"),
  ...Array(9).fill("put"),
  "delete",
];
const ROWS: readonly (readonly [Figure, name: string, unit: string, target?: Target])[] = [
  ["duetCpuMicros", "server CPU per request", "us", { kind: "ratio-at-most", value: 0.5 }],
  ["cpuMicros", "server CPU per request, alone", "us"],
  ["p50Ms", "p50", "ms"],
  ["p99Ms", "p99", "ms", { kind: "ratio-at-most", value: 1 }],
  ["wakeUps", "wake-ups of a thread", "/request"],
  ["readsAndWrites", "system calls that read or write", "/request"],
  ["loopPasses", "passes of the event loop", "/request"],
  ["timers", "timers", "/request"],
  ["immediates", "immediates", "/request"],
  ["ticks", "next-tick callbacks", "/request"],
  ["promiseJobs", "promise jobs", "/request"],
  ["allocatedBytes", "allocated on the heap", "B/request"],
];

/**
 * All subjects stay up throughout. The servers' CPU time is compared while both are under load, because it depends on
 * how many cores are free. For the other figures the subjects take turns, so that none adds to another's latency.
 */
export async function measureSteady(options: SteadyOptions): Promise<readonly Measurement[]> {
  const { rounds, durationMs, warmUpRequests, profileDir, log } = options;
  log("three members at a steady rate");
  const owner = new Cleanups();
  try {
    const subjects = [await startFloor(owner), await startCluster(owner, options.ours, profileDir)];
    if (options.theirs !== null) subjects.push(await startCluster(owner, options.theirs, null));
    const prng = new Prng(1);
    for (const subject of subjects) await warmUp(subject, prng, warmUpRequests);
    const samples = new Map(subjects.map((subject) => [subject, [] as Sample[]]));
    for (let round = -1; round < rounds; round++)
      for (const subject of round % 2 === 0 ? subjects : subjects.toReversed()) {
        const sample = await measure(subject, prng, durationMs);
        if (round >= 0) samples.get(subject)?.push(sample);
      }
    const servers = subjects.slice(1);
    for (let round = 0; round < rounds; round++)
      await Promise.all(
        servers.map(async (server, side) => {
          // Each has its own arrivals, or the servers would always wake at the same moment.
          const { cpuMicros } = await measure(server, new Prng(round * servers.length + side), durationMs);
          samples.get(server)?.push({ duetCpuMicros: cpuMicros as number });
        }),
      );
    // Last, because V8 discards optimized code when promise hooks are installed.
    for (const subject of subjects.filter(({ hasEventMeter }) => hasEventMeter))
      samples.get(subject)?.push(...(await measureEvents(subject, prng, durationMs)));
    const [floor = [], ours = [], theirs = []] = samples.values();
    const section = "3 members, 1,000 mixed requests per second";
    return [...rowsOf(section, ours, theirs, true), ...rowsOf("The floor under that load", floor, [], false)];
  } finally {
    await owner.run();
  }
}

function rowsOf(section: string, ours: Sample[], theirs: Sample[], hasTargets: boolean): readonly Measurement[] {
  const measured = ROWS.filter(([figure]) => ours.some((sample) => figure in sample));
  return measured.map(([figure, name, unit, target]) => {
    const [own, other] = [ours, theirs].map((samples) => samples.flatMap((sample) => sample[figure] ?? [])) as [
      number[],
      number[],
    ];
    const compared = other.length === 0 ? null : median(other);
    return { section, name, unit, ours: median(own), theirs: compared, target: hasTargets ? (target ?? null) : null };
  });
}

async function startFloor(owner: Owner): Promise<Subject> {
  const floor = await Floor.start(owner);
  return {
    processes: floor.processes,
    hasEventMeter: true,
    send: (kind, connection) => floor.send(kind === "put" || kind === "delete" ? "write" : kind, connection % 3),
  };
}

async function startCluster(owner: Owner, program: BenchServer, profileDir: string | null): Promise<Subject> {
  const cluster = await BenchCluster.start({ program, members: 3, profileDir, countsEvents: true });
  const connections: GrpcConnection[] = [];
  owner.after(() => {
    for (const connection of connections) connection.close();
    return cluster.stop();
  });
  for (const member of cluster.members) connections.push(...(await connectAll(member, CONNECTIONS_PER_MEMBER)));
  let watchFailure: Error | null = null;
  const closed = (error: Error | null): void => {
    watchFailure = error ?? new Error("a watch ended");
  };
  const value = WatchCreateRequest.create({ key: PREFIX, rangeEnd: PREFIX_END });
  for (const connection of connections.filter((_, i) => i % CONNECTIONS_PER_MEMBER === 0))
    connection
      .stream(rawMethod(Watch.Watch), {}, { message: () => {}, closed })
      .send(WatchRequest.encode(WatchRequest.create({ requestUnion: { kind: "createRequest", value } })));
  const calls = makeCalls();
  return {
    processes: cluster.members.map((member) => member.process),
    hasEventMeter: program.kind === "ts",
    send: (kind, connection) =>
      new Promise((resolve) => {
        const { method, next } = calls[kind];
        connections[connection]?.unary(method, next(), {}, (error) => resolve(error ?? watchFailure));
      }),
  };
}

function makeCalls(): Readonly<Record<Kind, Calls>> {
  const prng = new Prng(1);
  const key = (): Uint8Array => keyAt(prng.below(KEYS));
  const get = (serializable: boolean): Calls => ({
    method: rawMethod(KV.Range),
    next: () => RangeRequest.encode(RangeRequest.create({ key: key(), serializable })),
  });
  const remove: Calls = {
    method: rawMethod(KV.DeleteRange),
    next: () => DeleteRangeRequest.encode(DeleteRangeRequest.create({ key: key() })),
  };
  return { linearizable: get(false), serializable: get(true), put: putIn(KEYS), delete: remove };
}

function sendAny(subject: Subject, prng: Prng): Promise<Error | null> {
  return subject.send(prng.pick(MIX), prng.below(CONNECTIONS));
}

/** Fills the store, and gives V8 time to optimize. */
async function warmUp(subject: Subject, prng: Prng, requests: number): Promise<void> {
  let sent = 0;
  const lane = async (): Promise<void> => {
    while (sent++ < requests) {
      const failure = await sendAny(subject, prng);
      if (failure !== null) throw failure;
    }
  };
  await Promise.all(Array.from({ length: WARM_UP_IN_FLIGHT }, lane));
}

/** Returns the latencies, which count from each request's scheduled start. Rejects if a request or a watch fails. */
async function offerLoad(subject: Subject, prng: Prng, durationMs: number): Promise<Histogram> {
  const latency = new Histogram();
  const results: Promise<Error | null>[] = [];
  const startMs = performance.now();
  for (let dueMs = startMs; dueMs < startMs + durationMs; dueMs += prng.exponential(1000 / RATE_PER_SECOND)) {
    while (performance.now() < dueMs) await delay(Math.max(0, dueMs - performance.now()));
    results.push(sendAny(subject, prng).finally(() => latency.record((performance.now() - dueMs) * 1e6)));
  }
  const failure = (await Promise.all(results)).find((error) => error !== null);
  if (failure !== undefined) throw failure;
  return latency;
}

async function measure(subject: Subject, prng: Prng, durationMs: number): Promise<Sample> {
  const before = subject.processes.map(kernelCounts);
  const latency = await offerLoad(subject, prng, durationMs);
  const sample: Sample = { p50Ms: latency.quantile(0.5) / 1e6, p99Ms: latency.quantile(0.99) / 1e6 };
  addUp(sample, subject.processes.map(kernelCounts), 1 / latency.count);
  return addUp(sample, before, -1 / latency.count);
}

async function measureEvents(subject: Subject, prng: Prng, durationMs: number): Promise<readonly Sample[]> {
  const samples: Sample[] = [];
  for (const counting of ["count-allocations", "count-callbacks"] as const) {
    const stops = subject.processes.map((child) => countEvents(child, counting));
    const { count } = await offerLoad(subject, prng, durationMs);
    samples.push(addUp({}, await Promise.all(stops.map((stop) => stop())), 1 / count));
  }
  return samples;
}

function addUp(total: Sample, counts: readonly Sample[], factor: number): Sample {
  for (const [figure, value] of counts.flatMap((each) => Object.entries(each) as [Figure, number][]))
    total[figure] = (total[figure] ?? 0) + factor * value;
  return total;
}
