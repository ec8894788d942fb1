/**
 * Server CPU per request and latency at a moderate rate, where wake-ups and system calls cost more than the requests'
 * own work. The load is that of workloads/steady.yaml, without the proxies: three members, two connections and a
 * watcher on each, and 1,000 mixed requests per second with Poisson arrivals.
 */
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
import { type Calls, connectAll, load, rawMethod } from "./load.ts";
import type { Measurement } from "./measurements.ts";
import { keyAt, PREFIX, PREFIX_END, putIn } from "./requests.ts";
import { BenchCluster, type BenchServer } from "./servers.ts";

export interface SteadyOptions {
  readonly ours: BenchServer;
  readonly theirs: BenchServer | null;
  readonly rounds: number;
  /** Duration of one round. The warm-up takes about four. */
  readonly durationMs: number;
  readonly profileDir: string | null;
  readonly log: (text: string) => void;
}

interface Sample {
  readonly cpuMicros: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

const RATE_PER_SECOND = 1000;
const KEYS = 512;
const CONNECTIONS_PER_MEMBER = 2;
const WARM_UP_IN_FLIGHT = 10;

/** Both clusters stay up throughout, and take turns. */
export async function measureSteady(options: SteadyOptions): Promise<readonly Measurement[]> {
  const { rounds, durationMs, profileDir, log } = options;
  log("three members at a steady rate");
  const clusters: BenchCluster[] = [];
  const clients: SteadyClient[] = [];
  try {
    for (const program of [options.ours, ...(options.theirs === null ? [] : [options.theirs])]) {
      const cluster = await BenchCluster.start({ program, members: 3, profileDir });
      clusters.push(cluster);
      clients.push(await SteadyClient.connect(cluster));
    }
    for (const client of clients) await client.warmUp(durationMs);
    const samples: Sample[][] = clients.map(() => []);
    for (let round = -1; round < rounds; round++)
      for (const [i, client] of round % 2 === 0 ? clients.entries() : [...clients.entries()].reverse()) {
        const sample = await client.measure(durationMs);
        if (round >= 0) samples[i]?.push(sample);
      }
    const row = (name: string, unit: string, key: keyof Sample, ratioMax: number | null): Measurement => {
      const [ours = Number.NaN, theirs = null] = samples.map((each) => median(each.map((sample) => sample[key])));
      const target = ratioMax === null ? null : ({ kind: "ratio-at-most", value: ratioMax } as const);
      return { section: "3 members, 1,000 mixed requests per second", name, unit, ours, theirs, target };
    };
    return [
      row("server CPU per request", "us", "cpuMicros", 0.4),
      row("p50", "ms", "p50Ms", null),
      row("p99", "ms", "p99Ms", 1),
    ];
  } finally {
    for (const client of clients) client.close();
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

export class SteadyClient {
  readonly #cluster: BenchCluster;
  readonly #connections: readonly GrpcConnection[];
  readonly #prng = new Prng(1);
  /** Each kind of request as often as its percentage. */
  readonly #mix: readonly Calls[];
  #watchFailure: Error | null = null;

  static async connect(cluster: BenchCluster): Promise<SteadyClient> {
    const connections = await Promise.all(cluster.members.map((member) => connectAll(member, CONNECTIONS_PER_MEMBER)));
    return new SteadyClient(cluster, connections.flat());
  }

  private constructor(cluster: BenchCluster, connections: readonly GrpcConnection[]) {
    this.#cluster = cluster;
    this.#connections = connections;
    const key = (): Uint8Array => keyAt(this.#prng.below(KEYS));
    const get = (serializable: boolean): Calls => ({
      method: rawMethod(KV.Range),
      next: () => RangeRequest.encode(RangeRequest.create({ key: key(), serializable })),
    });
    const remove: Calls = {
      method: rawMethod(KV.DeleteRange),
      next: () => DeleteRangeRequest.encode(DeleteRangeRequest.create({ key: key() })),
    };
    this.#mix = [...Array(45).fill(get(false)), ...Array(45).fill(get(true)), ...Array(9).fill(putIn(KEYS)), remove];
    for (const connection of connections.filter((_, i) => i % CONNECTIONS_PER_MEMBER === 0)) this.#watch(connection);
  }

  /** The plan's closed-loop phases, which also fill the store. */
  async warmUp(durationMs: number): Promise<void> {
    for (const calls of new Set(this.#mix))
      await load(this.#connections, WARM_UP_IN_FLIGHT, calls, { durationMs: durationMs / 2 });
    await load(this.#connections, WARM_UP_IN_FLIGHT, putIn(KEYS), { durationMs: 60_000, callsMax: KEYS });
  }

  /** Latency counts from each request's scheduled start. Rejects if a request or a watch fails. */
  async measure(durationMs: number): Promise<Sample> {
    const latency = new Histogram();
    const results: Promise<Error | null>[] = [];
    const cpuBefore = this.#cluster.cpuSeconds();
    const startMs = performance.now();
    for (let dueMs = startMs; dueMs < startMs + durationMs; dueMs += this.#prng.exponential(1000 / RATE_PER_SECOND)) {
      while (performance.now() < dueMs) await delay(dueMs - performance.now());
      results.push(this.#send(dueMs, latency));
    }
    const failure = (await Promise.all(results)).find((error) => error !== null) ?? this.#watchFailure;
    if (failure !== null) throw failure;
    const cpuMicros = ((this.#cluster.cpuSeconds() - cpuBefore) * 1e6) / results.length;
    return { cpuMicros, p50Ms: latency.quantile(0.5) / 1e6, p99Ms: latency.quantile(0.99) / 1e6 };
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }

  #send(dueMs: number, latency: Histogram): Promise<Error | null> {
    const { method, next } = this.#mix[this.#prng.below(this.#mix.length)] as Calls;
    const connection = this.#connections[this.#prng.below(this.#connections.length)] as GrpcConnection;
    return new Promise((resolve) => {
      connection.unary(method, next(), {}, (error) => {
        latency.record((performance.now() - dueMs) * 1e6);
        resolve(error);
      });
    });
  }

  #watch(connection: GrpcConnection): void {
    const closed = (error: Error | null): void => {
      this.#watchFailure = error ?? new Error("a watch ended");
    };
    const value = WatchCreateRequest.create({ key: PREFIX, rangeEnd: PREFIX_END });
    connection
      .stream(rawMethod(Watch.Watch), {}, { message: () => {}, closed })
      .send(WatchRequest.encode(WatchRequest.create({ requestUnion: { kind: "createRequest", value } })));
  }
}
