/** Watch fan-out benchmark: every put is delivered to 1,000 watchers. Measures events per second of server CPU. */

import { assert } from "../../../src/base/assert.ts";
import type { GrpcConnection } from "../../../src/grpc/connection.ts";
import { median } from "../../../src/harness/stats/median.ts";
import { WatchCreateRequest, WatchRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { Watch } from "../../../src/proto/gen/rpc.ts";
import { connectAll, load, rawMethod } from "./load.ts";
import type { Measurement } from "./measurements.ts";
import { PREFIX, PREFIX_END, putIn } from "./requests.ts";
import type { BenchServer } from "./servers.ts";
import { BenchCluster } from "./servers.ts";

export interface FanoutOptions {
  readonly ours: BenchServer;
  readonly theirs: BenchServer | null;
  readonly rounds: number;
  readonly durationMs: number;
  readonly log: (text: string) => void;
}

interface Shape {
  readonly name: string;
  readonly connections: number;
  readonly streams: number;
  readonly watchers: number;
}

/**
 * Both shapes have 1,000 watchers. Kubernetes' API server opens one stream per watcher; other clients share a stream.
 */
const SHAPES: readonly Shape[] = [
  { name: "10 connections x 100 streams x 1 watcher", connections: 10, streams: 100, watchers: 1 },
  { name: "10 connections x 1 stream x 100 watchers", connections: 10, streams: 1, watchers: 100 },
];
const PUTS_IN_FLIGHT = 4;
/** Rounds that are discarded, because JIT compilation dominates a server's first seconds. */
const WARM_UP_ROUNDS = 3;
const EVENTS_TAG = (11 << 3) | 2;
const CREATED_TAG = (3 << 3) | 0;

interface Sample {
  readonly perCpuSecond: number;
  readonly perSecond: number;
  /** CPU cores used by this process. Near 1, the client limits events per second (but not events per CPU second). */
  readonly clientCores: number;
}

export async function measureFanout(options: FanoutOptions): Promise<readonly Measurement[]> {
  const measurements: Measurement[] = [];
  const programs = [options.ours, ...(options.theirs === null ? [] : [options.theirs])];
  for (const shape of SHAPES) {
    options.log(`watch fan-out: ${shape.name}`);
    const clusters: BenchCluster[] = [];
    try {
      for (const program of programs) clusters.push(await BenchCluster.start({ program, members: 1 }));
      const samples: Sample[][] = clusters.map(() => []);
      for (let round = -WARM_UP_ROUNDS; round < options.rounds; round++)
        for (const [i, cluster] of round % 2 === 0 ? [...clusters.entries()] : [...clusters.entries()].reverse()) {
          const sample = await measure(cluster, shape, options.durationMs);
          if (round >= 0) samples[i]?.push(sample);
        }
      measurements.push(...summarize(shape, samples[0] as Sample[], samples[1] ?? null));
    } finally {
      await Promise.all(clusters.map((cluster) => cluster.stop()));
    }
  }
  return measurements;
}

async function measure(cluster: BenchCluster, shape: Shape, durationMs: number): Promise<Sample> {
  const member = await cluster.leader();
  const watching = await connectAll(member, shape.connections);
  const writing = await connectAll(member, 1);
  try {
    const watchers = new Watchers(watching, shape);
    await watchers.created();
    const startMs = performance.now();
    const before = cluster.cpuSeconds();
    const clientBefore = process.cpuUsage();
    const { calls } = await load(writing, PUTS_IN_FLIGHT, putIn(1), { durationMs });
    const expected = calls * shape.connections * shape.streams * shape.watchers;
    await watchers.received(expected);
    assert(watchers.events === expected, "every watcher receives every put exactly once", {
      expected,
      received: watchers.events,
    });
    const cpuSeconds = cluster.cpuSeconds() - before;
    const seconds = (performance.now() - startMs) / 1000;
    const { user, system } = process.cpuUsage(clientBefore);
    return {
      perCpuSecond: watchers.events / cpuSeconds,
      perSecond: watchers.events / seconds,
      clientCores: (user + system) / 1e6 / seconds,
    };
  } finally {
    for (const connection of [...watching, ...writing]) connection.close();
  }
}

/** Opens all the watchers and counts their events, without decoding the responses into objects. */
class Watchers {
  events = 0;
  #created = 0;
  readonly #watchers: number;
  #waiter: { readonly count: () => number; readonly minimum: number; readonly reached: () => void } | null = null;

  constructor(connections: readonly GrpcConnection[], { streams, watchers }: Shape) {
    this.#watchers = connections.length * streams * watchers;
    const method = rawMethod(Watch.Watch);
    const value = WatchCreateRequest.create({ key: PREFIX, rangeEnd: PREFIX_END });
    const request = WatchRequest.encode(WatchRequest.create({ requestUnion: { kind: "createRequest", value } }));
    for (const connection of connections)
      for (let stream = 0; stream < streams; stream++) {
        const opened = connection.stream(
          method,
          {},
          { message: (bytes) => this.#onMessage(bytes), closed: () => undefined },
        );
        for (let watcher = 0; watcher < watchers; watcher++) opened.send(request);
      }
  }

  created(): Promise<void> {
    return this.#wait(() => this.#created, this.#watchers);
  }

  received(minimum: number): Promise<void> {
    return this.#wait(() => this.events, minimum);
  }

  #wait(count: () => number, minimum: number): Promise<void> {
    return new Promise((reached) => {
      this.#waiter = { count, minimum, reached };
      this.#resolveIfReached();
    });
  }

  #resolveIfReached(): void {
    if (this.#waiter === null || this.#waiter.count() < this.#waiter.minimum) return;
    this.#waiter.reached();
    this.#waiter = null;
  }

  #onMessage(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      const tag = bytes[at++] as number;
      if (tag === EVENTS_TAG) this.events++;
      else if (tag === CREATED_TAG) this.#created++;
      let value = 0;
      let byte = 0x80;
      for (let shift = 0; byte >= 0x80; shift += 7) {
        byte = bytes[at++] as number;
        // Lengths fit in 28 bits. Larger varints only need to be skipped.
        if (shift < 28) value |= (byte & 0x7f) << shift;
      }
      if ((tag & 7) === 2) at += value;
    }
    this.#resolveIfReached();
  }
}

function summarize(shape: Shape, ours: Sample[], theirs: Sample[] | null): readonly Measurement[] {
  const section = "Watch: every put delivered to 1,000 watchers";
  const measurement = (
    name: string,
    unit: string,
    of: (sample: Sample) => number,
    target: Measurement["target"],
  ): Measurement => ({
    section,
    name: `${shape.name}: ${name}`,
    unit,
    ours: median(ours.map(of)),
    theirs: theirs === null ? null : median(theirs.map(of)),
    target,
  });
  return [
    measurement("events per CPU second", "/s", ({ perCpuSecond }) => perCpuSecond, {
      kind: "ratio-at-least",
      value: 5,
    }),
    measurement("events", "/s", ({ perSecond }) => perSecond, null),
    measurement("client CPU", "cores", ({ clientCores }) => clientCores, null),
  ];
}
