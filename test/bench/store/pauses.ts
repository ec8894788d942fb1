/**
 * Measures the longest event loop pause of etcd-ts during operations on the whole store, and whether they cause a
 * leader change. The cluster has three members, and a client writes at a steady rate throughout.
 */

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:http2";
import { setTimeout as delay } from "node:timers/promises";
import type { GrpcConnection } from "../../../src/grpc/connection.ts";
import { messagePrefix } from "../../../src/grpc/output.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import {
  CompactionRequest,
  DefragmentRequest,
  DeleteRangeRequest,
  HashKVRequest,
  RangeRequest,
  RequestOp,
  SnapshotRequest,
  TxnRequest,
  WatchCreateRequest,
  WatchRequest,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { KV, Maintenance, Watch } from "../../../src/proto/gen/rpc.ts";
import { call, connectAll, load, rawMethod } from "./load.ts";
import type { Measurement } from "./measurements.ts";
import { fill } from "./million.ts";
import type { Pauses } from "./pause-meter.ts";
import { fillFrom, PREFIX, PREFIX_END, putIn } from "./requests.ts";
import type { BenchServer } from "./servers.ts";
import { BenchCluster, type BenchMember } from "./servers.ts";

export interface PausesOptions {
  readonly ours: BenchServer;
  readonly keys: number;
  /** Duration of the scenarios that would otherwise run forever. */
  readonly durationMs: number;
  /** Whether to report the functions in which each pause was spent. Profiling makes the pauses longer. */
  readonly where: boolean;
  readonly log: (text: string) => void;
}

interface Context {
  readonly cluster: BenchCluster;
  readonly leader: BenchMember;
  readonly follower: BenchMember;
  readonly options: PausesOptions;
}

interface Scenario {
  readonly name: string;
  /** The members whose pauses count. Default: all. */
  readonly watched?: (context: Context) => readonly BenchMember[];
  /** If false, the pause is printed but not compared with `PAUSE_MAX_MS`. Default: true. */
  readonly hasTarget?: boolean;
  readonly run: (context: Context) => Promise<unknown>;
}

const PAUSE_MAX_MS = 20;
const COLLECTIONS_SHOWN = 5;
const PAGE_KEYS = 10_000;
const WRITE_EVERY_MS = 5;
const ABORTED_READS = 5;
const LOAD_AFTER_ABORT_MS = 1000;
const FIRST_BYTES_TIMEOUT_MS = 60_000;
/** More entries than a leader retains for a lagging follower, so that the follower needs a snapshot. */
const MISSED_PUTS = 20_000;
const CATCH_UP_TIMEOUT_MS = 300_000;

const SCENARIOS: readonly Scenario[] = [
  {
    name: "puts, 1 x 100 (buffer commits)",
    run: async ({ leader, options }) => {
      const connections = await connectAll(leader, 1);
      await load(connections, 100, putIn(1000), { durationMs: options.durationMs });
      for (const connection of connections) connection.close();
    },
  },
  { name: "count of the whole store", run: ({ leader }) => reads(leader, { countOnly: true }) },
  { name: "keys of the whole store", run: ({ leader }) => reads(leader, { keysOnly: true }) },
  { name: "whole store in one range", run: ({ leader }) => reads(leader, {}) },
  { name: "whole store in one range, aborted by the client", run: ({ leader }) => abortedReads(leader) },
  {
    name: "whole store sorted by value, the first 10",
    run: ({ leader }) => reads(leader, { sortTarget: 4, sortOrder: 1, limit: 10 }),
  },
  { name: "whole store in pages of 10,000", run: ({ leader }) => pages(leader) },
  { name: "whole store as a stream", run: ({ leader }) => rangeStream(leader) },
  { name: "HashKV on every member", run: hashEverywhere },
  { name: "watch replay of all revisions", run: ({ leader }) => replay(leader) },
  // Creates old revisions for the compaction to remove.
  { name: "overwrite a tenth of the keys, txns of 100 puts", hasTarget: false, run: rewrite },
  { name: "compaction to the newest revision", run: ({ leader }) => compact(leader) },
  {
    name: "defragment of a follower (pauses of the other members)",
    watched: ({ cluster, follower }) => cluster.members.filter((member) => member !== follower),
    run: ({ follower }) =>
      withConnection(follower, (connection) => call(connection, Maintenance.Defragment, DefragmentRequest.create({}))),
  },
  { name: "taking a snapshot (Snapshot)", run: ({ leader }) => takeSnapshot(leader) },
  { name: "sending a snapshot to a follower", watched: ({ leader }) => [leader], run: catchUp },
  { name: "whole store in one range of a txn", run: ({ leader }) => readInTxn(leader) },
  { name: "delete of the whole store", run: ({ leader }) => deleteAll(leader) },
];

export async function measurePauses(options: PausesOptions): Promise<readonly Measurement[]> {
  const { ours: program, keys, where } = options;
  // One scenario reads the whole store in a transaction, which the default limit rejects.
  const flags = [`--max-txn-read-bytes=${2 ** 31}`];
  const cluster = await BenchCluster.start({ program, members: 3, flags, pauses: where ? "where" : "how-long" });
  try {
    const leader = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader) as BenchMember;
    const context = { cluster, leader, follower, options };
    const before = await leaderChanges(cluster);
    const measurements: Measurement[] = [];
    const filling = { name: "filling, txns of 100 puts", hasTarget: false, run: () => fill(leader, keys) };
    for (const scenario of [filling, ...SCENARIOS]) measurements.push(...(await measureScenario(scenario, context)));
    const changes = (await leaderChanges(cluster)) - before;
    const target = { kind: "at-most", value: 0 } as const;
    measurements.push({ section: SECTION, name: "leader changes", unit: "", ours: changes, theirs: null, target });
    return measurements;
  } finally {
    await cluster.stop();
  }
}

const SECTION = "Longest pause of etcd-ts's event loop, worst of three members";

async function measureScenario(scenario: Scenario, context: Context): Promise<readonly Measurement[]> {
  context.options.log(`pauses: ${scenario.name}`);
  const watched = scenario.watched?.(context) ?? context.cluster.members;
  await worstOf(watched);
  const before = machineTicks();
  const writer = new SteadyWriter(context.leader);
  try {
    await scenario.run(context);
  } catch (error) {
    if (!(error instanceof GrpcError) || error.code !== StatusCode.UNIMPLEMENTED) throw error;
    context.options.log(`pauses: ${scenario.name}: not implemented by the server`);
    return [];
  } finally {
    await writer.end();
  }
  const worst = await worstOf(watched);
  logPauses(worst, stealShareSince(before), context.options.log);
  return [toMeasurement(scenario.name, worst, scenario.hasTarget !== false)];
}

function logPauses(
  { ownMs, onCoreMs, collections, longestCollection, longestCollectionMs, longCount, where }: Pauses,
  stealShare: number,
  log: PausesOptions["log"],
): void {
  const longest = `longest GC ${longestCollection} ${longestCollectionMs.toFixed(1)}`;
  log(
    `  ${ownMs.toFixed(1)} ms, ${onCoreMs.toFixed(1)} on CPU, GCs during it [${listCollections(collections)}]; ${longest}; ${longCount} pauses over ${PAUSE_MAX_MS} ms; CPU steal ${(100 * stealShare).toFixed(1)} %`,
  );
  for (const line of where) log(`    ${line}`);
}

function listCollections(collections: readonly string[]): string {
  const more = collections.length - COLLECTIONS_SHOWN;
  return collections.slice(0, COLLECTIONS_SHOWN).join() + (more > 0 ? ` and ${more} more` : "");
}

/** The target applies to `ownMs`, which excludes delays caused by a busy machine. */
function toMeasurement(
  name: string,
  { wallMs, ownMs, onCoreMs, collectionMs }: Pauses,
  hasTarget: boolean,
): Measurement {
  const rest = `on CPU ${onCoreMs.toFixed(0)}, GC ${collectionMs.toFixed(0)}, wall clock ${wallMs.toFixed(0)}`;
  const target = hasTarget ? ({ kind: "at-most", value: PAUSE_MAX_MS } as const) : null;
  return { section: SECTION, name: `${name} (${rest})`, unit: "ms", ours: ownMs, theirs: null, target };
}

interface Ticks {
  readonly all: number;
  /** Steal time: a virtual CPU was runnable but had no physical CPU. It prolongs garbage collection and disk waits. */
  readonly steal: number;
}

/** Returns the CPU ticks of all cores since boot. */
function machineTicks(): Ticks {
  const [, ...fields] = readFileSync("/proc/stat", "latin1").split("\n", 1).join().split(/\s+/);
  // The eighth field is steal time. The later ones (guest time) are already included in the first two.
  const ticks = fields.slice(0, 8).map(Number);
  return { all: ticks.reduce((sum, each) => sum + each, 0), steal: ticks[7] as number };
}

function stealShareSince(before: Ticks): number {
  const now = machineTicks();
  return (now.steal - before.steal) / Math.max(1, now.all - before.all);
}

/** Resets the members' pause meters and returns the report with the longest pause. */
async function worstOf(members: readonly BenchMember[]): Promise<Pauses> {
  const all = await Promise.all(members.map((member) => member.pauses()));
  return all.reduce((worst, each) => (each.ownMs > worst.ownMs ? each : worst));
}

async function leaderChanges(cluster: BenchCluster): Promise<number> {
  let sum = 0;
  for (const member of cluster.members)
    sum += (await member.metrics())("etcd_server_leader_changes_seen_total") ?? Number.NaN;
  return sum;
}

/** Sends one put at a time, `WRITE_EVERY_MS` apart, in the background until `end` is called. */
class SteadyWriter {
  #over = false;
  readonly #done: Promise<void>;

  constructor(member: BenchMember) {
    this.#done = this.#run(member);
  }

  async end(): Promise<void> {
    this.#over = true;
    await this.#done;
  }

  async #run(member: BenchMember): Promise<void> {
    const calls = putIn(1000);
    await withConnection(member, async (connection) => {
      while (!this.#over) {
        await load([connection], 1, calls, { durationMs: 60_000, callsMax: 1 });
        await delay(WRITE_EVERY_MS);
      }
    });
  }
}

async function withConnection<Result>(
  member: BenchMember,
  run: (connection: GrpcConnection) => Promise<Result>,
): Promise<Result> {
  const connection = await member.connect();
  try {
    return await run(connection);
  } finally {
    connection.close();
  }
}

async function currentRevision(connection: GrpcConnection): Promise<number> {
  const { header } = await call(connection, KV.Range, RangeRequest.create({ key: PREFIX }));
  return header?.revision ?? 0;
}

async function reads(member: BenchMember, request: Partial<RangeRequest>): Promise<void> {
  const bytes = RangeRequest.encode(RangeRequest.create({ key: PREFIX, rangeEnd: PREFIX_END, ...request }));
  await withConnection(member, (connection) => call(connection, rawMethod(KV.Range), bytes));
}

/**
 * Repeatedly requests the whole store and disconnects at the first bytes, so that the server must free the unsent
 * response.
 */
async function abortedReads(member: BenchMember): Promise<void> {
  for (let turn = 0; turn < ABORTED_READS; turn++) {
    const session = connect(member.clientUrl);
    const stream = session.request({
      ":method": "POST",
      ":path": KV.Range.path,
      "content-type": "application/grpc",
      te: "trailers",
    });
    const request = RangeRequest.encode(RangeRequest.create({ key: PREFIX, rangeEnd: PREFIX_END }));
    stream.end(Buffer.concat([messagePrefix(request.length), request]));
    await once(stream, "data", { signal: AbortSignal.timeout(FIRST_BYTES_TIMEOUT_MS) });
    session.destroy();
    // Keep the server busy while it garbage-collects the abandoned response.
    await withConnection(member, (connection) =>
      load([connection], 10, putIn(1000), { durationMs: LOAD_AFTER_ABORT_MS }),
    );
  }
}

async function pages(member: BenchMember): Promise<void> {
  await withConnection(member, async (connection) => {
    let key = PREFIX;
    let revision = 0;
    for (;;) {
      const request = RangeRequest.create({ key, rangeEnd: PREFIX_END, limit: PAGE_KEYS, revision });
      const { header, kvs, more } = await call(connection, KV.Range, request);
      revision ||= header?.revision ?? 0;
      const last = kvs.at(-1);
      if (!more || last === undefined) return;
      key = new Uint8Array([...last.key, 0]);
    }
  });
}

function rangeStream(member: BenchMember): Promise<void> {
  const request = RangeRequest.encode(RangeRequest.create({ key: PREFIX, rangeEnd: PREFIX_END }));
  return withConnection(
    member,
    (connection) =>
      new Promise((resolve, reject) => {
        const stream = connection.stream(
          rawMethod(KV.RangeStream),
          {},
          { message: () => undefined, closed: (error) => (error === null ? resolve() : reject(error)) },
        );
        stream.send(request);
        stream.end();
      }),
  );
}

async function hashEverywhere({ cluster }: Context): Promise<void> {
  for (const member of cluster.members)
    await withConnection(member, (connection) => call(connection, Maintenance.HashKV, HashKVRequest.create({})));
}

/**
 * Opens a watch at the first revision and reads its events until it reaches the store's revision at the time of the
 * call.
 */
async function replay(member: BenchMember): Promise<void> {
  const revision = await withConnection(member, currentRevision);
  await withConnection(
    member,
    (connection) =>
      new Promise<void>((resolve, reject) => {
        const stream = connection.stream(
          Watch.Watch,
          {},
          {
            message: ({ events }) => {
              if ((events.at(-1)?.kv?.modRevision ?? 0) >= revision) resolve();
            },
            closed: (error) => reject(error ?? new Error("the watch ended")),
          },
        );
        const value = WatchCreateRequest.create({ key: PREFIX, rangeEnd: PREFIX_END, startRevision: 2 });
        stream.send(WatchRequest.create({ requestUnion: { kind: "createRequest", value } }));
      }),
  );
}

async function rewrite({ leader, options }: Context): Promise<void> {
  await withConnection(leader, (connection) =>
    load([connection], 8, fillFrom(0), { durationMs: 600_000, callsMax: options.keys / 1000 }),
  );
}

async function compact(leader: BenchMember): Promise<void> {
  await withConnection(leader, async (connection) => {
    const revision = await currentRevision(connection);
    await call(connection, KV.Compact, CompactionRequest.create({ revision, physical: true }));
  });
}

function takeSnapshot(member: BenchMember): Promise<void> {
  return withConnection(
    member,
    (connection) =>
      new Promise((resolve, reject) => {
        const stream = connection.stream(
          rawMethod(Maintenance.Snapshot),
          {},
          { message: () => undefined, closed: (error) => (error === null ? resolve() : reject(error)) },
        );
        stream.send(SnapshotRequest.encode(SnapshotRequest.create({})));
        stream.end();
      }),
  );
}

function readInTxn(member: BenchMember): Promise<Uint8Array> {
  const value = RangeRequest.create({ key: PREFIX, rangeEnd: PREFIX_END });
  const request = TxnRequest.create({ success: [RequestOp.create({ request: { kind: "requestRange", value } })] });
  return withConnection(member, (connection) => call(connection, rawMethod(KV.Txn), TxnRequest.encode(request)));
}

async function deleteAll(member: BenchMember): Promise<void> {
  const request = DeleteRangeRequest.create({ key: PREFIX, rangeEnd: PREFIX_END });
  await withConnection(member, (connection) => call(connection, KV.DeleteRange, request));
}

/**
 * Stops the follower until it needs a snapshot, then lets it catch up. The leader's metric confirms that a snapshot was
 * sent.
 */
async function catchUp({ cluster, leader, follower }: Context): Promise<void> {
  const before = await snapshotsSent(leader);
  await follower.kill("SIGTERM");
  await withConnection(leader, (connection) =>
    load([connection], 100, putIn(1000), { durationMs: 600_000, callsMax: MISSED_PUTS }),
  );
  follower.start();
  await follower.ready();
  const untilMs = performance.now() + CATCH_UP_TIMEOUT_MS;
  for (;;) {
    const revisions = Object.values(await cluster.revisions());
    if (revisions.every((revision) => revision !== null && revision >= (revisions[0] as number) - 100)) break;
    if (performance.now() > untilMs) throw new Error("the follower did not catch up");
    await delay(WRITE_EVERY_MS);
  }
  if ((await snapshotsSent(leader)) <= before)
    throw new Error("the follower caught up without a snapshot: nothing was measured");
}

async function snapshotsSent(leader: BenchMember): Promise<number> {
  return (await leader.metrics())("etcd_network_snapshot_send_success") ?? 0;
}
