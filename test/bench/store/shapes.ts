/**
 * Compares CPU per request, throughput and p99 latency with Go etcd's. A shape is a number of connections and of
 * requests in flight on each; a cell is one kind of request in one shape.
 */

import { median } from "../../../src/harness/stats/median.ts";
import { type Calls, connectAll, load } from "./load.ts";
import type { Measurement, Target } from "./measurements.ts";
import { compareAndPut, fillFrom, PUTS_PER_TXN, putIn, readOne } from "./requests.ts";
import { BenchCluster, type BenchServer } from "./servers.ts";

export interface ShapesOptions {
  readonly ours: BenchServer;
  /** Go etcd, or null to measure etcd-ts alone. */
  readonly theirs: BenchServer | null;
  readonly members: number;
  readonly rounds: number;
  /** Duration of one measurement round. */
  readonly durationMs: number;
  /** Measure only the cells whose names start with one of these prefixes. An empty list selects all. */
  readonly only: readonly string[];
  /** If set, the etcd-ts members write CPU profiles of their whole lifetime into this folder. */
  readonly profileDir: string | null;
  readonly log: (text: string) => void;
}

interface Cell {
  readonly name: string;
  /** Number of warm-up rounds, which are discarded. */
  readonly warmRounds: number;
  readonly connections: number;
  readonly inFlight: number;
  readonly calls: Calls;
  readonly cpu: Target | null;
  readonly throughput: Target | null;
  readonly p99: Target | null;
}

/** The result of one round of one cell (a kind of request at one concurrency). */
interface Sample {
  readonly cpuMicros: number;
  readonly perSecond: number;
  readonly p99Ms: number;
}

const SHAPES = [
  { connections: 1, inFlight: 100 },
  { connections: 10, inFlight: 10 },
  { connections: 100, inFlight: 1 },
] as const;
const STORED_KEYS = 1000;
const WARM_ROUNDS = 1;
const PUT_WARM_ROUNDS = 3;
/**
 * Length of the initial put load, in rounds. Followers need seconds of replication traffic to finish JIT compilation.
 */
const FIRST_WARM_ROUNDS = 8;

/** Lists the benchmark's cells (a kind of request at one concurrency) with their performance targets. */
function cellsOf(members: number): readonly Cell[] {
  const cells = SHAPES.flatMap(({ connections, inFlight }): readonly Cell[] => {
    const shape = `${connections} x ${inFlight}`;
    const wide = connections === 100;
    const none = { connections, inFlight, warmRounds: WARM_ROUNDS, cpu: null, throughput: null, p99: null };
    return [
      {
        ...none,
        name: `serializable read, ${shape}`,
        calls: readOne(true),
        cpu: { kind: "ratio-at-most", value: wide ? 0.7 : 0.2 },
      },
      {
        ...none,
        name: `linearizable read, ${shape}`,
        calls: readOne(false),
        throughput: wide ? null : { kind: "ratio-at-least", value: 3 },
      },
      {
        ...none,
        name: `put, ${shape}`,
        warmRounds: PUT_WARM_ROUNDS,
        calls: putIn(1),
        throughput: members === 3 ? { kind: "ratio-at-least", value: 3 } : null,
        p99: members === 3 ? { kind: "ratio-at-most", value: 1 } : null,
      },
    ];
  });
  const none = { connections: 10, warmRounds: WARM_ROUNDS, cpu: null, throughput: null, p99: null };
  return [...cells, { ...none, name: "txn (compare, put), 10 x 10", inFlight: 10, calls: compareAndPut() }];
}

/**
 * Both clusters stay up throughout. After warm-up rounds, each cell is measured on both, alternating which goes first.
 */
export async function measureShapes(options: ShapesOptions): Promise<readonly Measurement[]> {
  const { members, rounds, durationMs, only, profileDir, log } = options;
  const cells = cellsOf(members).filter(({ name }) => only.length === 0 || only.some((part) => name.startsWith(part)));
  const programs = [options.ours, ...(options.theirs === null ? [] : [options.theirs])];
  const clusters: BenchCluster[] = [];
  try {
    for (const program of programs) clusters.push(await BenchCluster.start({ program, members, profileDir }));
    for (const cluster of clusters) await warmUp(cluster, FIRST_WARM_ROUNDS * durationMs);
    const measurements: Measurement[] = [];
    for (const cell of cells) {
      log(`${members} member(s): ${cell.name}`);
      const samples: Sample[][] = clusters.map(() => []);
      for (let round = 0; round < rounds + cell.warmRounds; round++) {
        const order = clusters.map((_, i) => (round % 2 === 0 ? i : clusters.length - 1 - i));
        for (const i of order) {
          const sample = await measure(clusters[i] as BenchCluster, cell, durationMs);
          if (round >= cell.warmRounds) samples[i]?.push(sample);
        }
      }
      measurements.push(...summarize(cell, members, samples[0] as Sample[], samples[1] ?? null));
    }
    return measurements;
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

/** Writes `STORED_KEYS` keys, then runs puts for `durationMs`. */
async function warmUp(cluster: BenchCluster, durationMs: number): Promise<void> {
  const connections = await connectAll(await cluster.leader(), 10);
  await load(connections, 1, fillFrom(0), { durationMs: 60_000, callsMax: STORED_KEYS / PUTS_PER_TXN });
  await load(connections, 10, putIn(1), { durationMs });
  for (const connection of connections) connection.close();
}

async function measure(cluster: BenchCluster, cell: Cell, durationMs: number): Promise<Sample> {
  const connections = await connectAll(await cluster.leader(), cell.connections);
  try {
    await load(connections, cell.inFlight, cell.calls, { durationMs: durationMs / 5 });
    const before = cluster.cpuSeconds();
    const { calls, seconds, latency } = await load(connections, cell.inFlight, cell.calls, { durationMs });
    const cpuSeconds = cluster.cpuSeconds() - before;
    return { cpuMicros: (cpuSeconds / calls) * 1e6, perSecond: calls / seconds, p99Ms: latency.quantile(0.99) / 1e6 };
  } finally {
    for (const connection of connections) connection.close();
  }
}

function summarize(cell: Cell, members: number, ours: Sample[], theirs: Sample[] | null): readonly Measurement[] {
  const measurement = (
    name: string,
    unit: string,
    of: (sample: Sample) => number,
    target: Target | null,
  ): Measurement => ({
    section: `${members === 1 ? "One member" : `${members} members`}, load on the leader`,
    name: `${cell.name}: ${name}`,
    unit,
    ours: median(ours.map(of)),
    theirs: theirs === null ? null : median(theirs.map(of)),
    target,
  });
  return [
    measurement("server CPU", "us", ({ cpuMicros }) => cpuMicros, cell.cpu),
    measurement("throughput", "/s", ({ perSecond }) => perSecond, cell.throughput),
    measurement("p99", "ms", ({ p99Ms }) => p99Ms, cell.p99),
  ];
}
