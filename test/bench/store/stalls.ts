/**
 * Benchmark of how long one client's large request delays another client: a serializable read beside a delete of many
 * keys and beside a write transaction that reads them, and a watch event beside large reads.
 */
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import type { GrpcConnection } from "../../../src/grpc/connection.ts";
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  StatusRequest,
  TxnRequest,
  WatchCreateRequest,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { KV, Maintenance, Watch } from "../../../src/proto/gen/rpc.ts";
import { call, load, rawMethod } from "./load.ts";
import type { Measurement, Target } from "./measurements.ts";
import { fill } from "./million.ts";
import { keyAt, PREFIX, PREFIX_END } from "./requests.ts";
import { BenchCluster, type BenchMember, type BenchServer } from "./servers.ts";
import { PROBED_KEY } from "./stall-probe.ts";

export interface StallOptions {
  readonly ours: BenchServer;
  readonly theirs: BenchServer | null;
  readonly keys: number;
  /** How long the watch is measured, and how long reads continue after a large request. */
  readonly durationMs: number;
  readonly log: (text: string) => void;
}

interface Beside {
  readonly seconds: number;
  /** The longest wait of another client's read, until the store has settled. */
  readonly waitMs: number;
}

interface Result {
  readonly txn: Beside;
  readonly deletion: Beside;
  /** By how much the Raft term rose. */
  readonly elections: number;
}

const ALL = { key: PREFIX, rangeEnd: PREFIX_END };
/** The shape of etcd's TestWatchDelayForEvent. */
const WATCHED = { readers: 10, values: 100, valueBytes: 50_000, putEveryMs: 100 };

export async function measureStalls(options: StallOptions): Promise<readonly Measurement[]> {
  const measure = async (program: BenchServer) => ({
    watchMs: await watchDelayMs(program, options),
    one: await largeRequests(program, 1, options),
    three: await largeRequests(program, 3, options),
  });
  const ours = await measure(options.ours);
  const theirs = options.theirs === null ? null : await measure(options.theirs);
  const section = `One request beside another, ${options.keys.toLocaleString("en")} keys, one member`;
  const row = (name: string, unit: string, of: (result: typeof ours) => number, target: Target | null): Measurement => {
    return { section, name, unit, ours: of(ours), theirs: theirs === null ? null : of(theirs), target };
  };
  const atMost = (value: number): Target => ({ kind: "at-most", value });
  return [
    row("longest read beside a delete of all keys", "ms", ({ one }) => one.deletion.waitMs, atMost(20)),
    row("longest read beside a write txn that reads them", "ms", ({ one }) => one.txn.waitMs, atMost(20)),
    row("  elections during both, three members", "", ({ three }) => three.elections, atMost(0)),
    row("the delete", "s", ({ one }) => one.deletion.seconds, { kind: "ratio-at-most", value: 1 }),
    row("the txn", "s", ({ one }) => one.txn.seconds, null),
    row("slowest watch event beside 10 readers of 5 MB", "ms", ({ watchMs }) => watchMs, atMost(50)),
  ];
}

async function largeRequests(program: BenchServer, members: number, options: StallOptions): Promise<Result> {
  const { keys, durationMs: settleMs, log } = options;
  log(`${program.kind === "ts" ? "etcd-ts" : "Go etcd"}: filling ${members} member(s) with ${keys} keys`);
  // Go etcd has no such limit, and the default would spare etcd-ts most of the transaction's work.
  const flags = program.kind === "ts" ? [`--max-txn-read-bytes=${2 ** 31}`] : [];
  const cluster = await BenchCluster.start({ program, members, flags });
  try {
    const leader = await cluster.leader();
    await fill(leader, keys);
    const connection = await leader.connect();
    await call(connection, KV.Put, PutRequest.create({ key: PROBED_KEY }));
    await delay(settleMs / 2);
    const term = async (): Promise<number> =>
      (await call(connection, Maintenance.Status, StatusRequest.create())).raftTerm;
    const termBefore = await term();
    const txn = await beside(leader, settleMs / 5, () => readInWriteTxn(connection, keys));
    const deletion = await beside(leader, settleMs, async () => {
      const { deleted } = await call(connection, KV.DeleteRange, DeleteRangeRequest.create(ALL));
      if (deleted !== keys) throw new Error(`deleted ${deleted} of ${keys} keys`);
    });
    const elections = (await term()) - termBefore;
    connection.close();
    return { txn, deletion, elections };
  } finally {
    await cluster.stop();
  }
}

/** Sends a transaction that compares every key's value, writes one key, and returns them all. */
async function readInWriteTxn(connection: GrpcConnection, keys: number): Promise<void> {
  const request = TxnRequest.create({
    compare: [Compare.create({ ...ALL, target: CompareTarget.VALUE, result: CompareResult.NOT_EQUAL })],
    success: [
      { request: { kind: "requestPut", value: PutRequest.create({ key: PROBED_KEY }) } },
      { request: { kind: "requestRange", value: RangeRequest.create(ALL) } },
    ],
  });
  const { length } = await call(connection, rawMethod(KV.Txn), TxnRequest.encode(request));
  if (length < keys * keyAt(0).length) throw new Error(`a response of ${length} bytes cannot hold ${keys} keys`);
}

/** Runs `request` while a thread reads one key. The thread is not delayed by this one's handling of the response. */
async function beside(member: BenchMember, settleMs: number, request: () => Promise<void>): Promise<Beside> {
  const probe = new Worker(new URL("./stall-probe.js", import.meta.url), { workerData: member.port });
  const failed = new Promise<never>((_, reject) => probe.once("error", reject));
  const measure = async (): Promise<Beside> => {
    await once(probe, "message");
    const startMs = performance.now();
    await request();
    const seconds = (performance.now() - startMs) / 1000;
    // The changes reach the store's file only after the response.
    await delay(settleMs);
    probe.postMessage("report");
    const [waitMs] = (await once(probe, "message")) as [number];
    return { seconds, waitMs };
  };
  try {
    return await Promise.race([measure(), failed]);
  } finally {
    await probe.terminate();
  }
}

/** The longest time from sending a put to receiving its event. As in etcd's test, all calls share one connection. */
async function watchDelayMs(program: BenchServer, { durationMs }: StallOptions): Promise<number> {
  const cluster = await BenchCluster.start({ program, members: 1 });
  try {
    const connection = await (await cluster.leader()).connect();
    const value = new Uint8Array(WATCHED.valueBytes).fill(0x61);
    for (let i = 0; i < WATCHED.values; i++)
      await call(connection, KV.Put, PutRequest.create({ key: keyAt(i), value }));
    let waiting = { resolve: (): void => {}, reject: (_: unknown): void => {} };
    const response = () => new Promise<void>((resolve, reject) => (waiting = { resolve, reject }));
    const stream = connection.stream(
      Watch.Watch,
      {},
      {
        message: () => waiting.resolve(),
        closed: (error) => waiting.reject(error ?? new Error("the watch ended")),
      },
    );
    const created = response();
    stream.send({ requestUnion: { kind: "createRequest", value: WatchCreateRequest.create({ key: PROBED_KEY }) } });
    await created;
    const range = RangeRequest.encode(RangeRequest.create(ALL));
    const reads = load(
      [connection],
      WATCHED.readers,
      { method: rawMethod(KV.Range), next: () => range },
      { durationMs },
    );
    let longestMs = 0;
    const puts = async (): Promise<void> => {
      for (const endMs = performance.now() + durationMs; performance.now() < endMs; await delay(WATCHED.putEveryMs)) {
        const startMs = performance.now();
        const event = response().then(() => performance.now() - startMs);
        const [delayMs] = await Promise.all([event, call(connection, KV.Put, PutRequest.create({ key: PROBED_KEY }))]);
        longestMs = Math.max(longestMs, delayMs);
      }
    };
    await Promise.all([reads, puts()]);
    connection.close();
    return longestMs;
  } finally {
    await cluster.stop();
  }
}
