/**
 * Compares large ranges with Go etcd's, on one member: an API server's lists of 1,000 keys, and pages of 1 to 20 MB.
 * The requests are linearizable, and cycle through disjoint ranges that together are far larger than the value cache of
 * etcd-ts, so every value is read from the store's file and verified.
 */
import { setTimeout as delay } from "node:timers/promises";
import { Prng } from "../../../src/base/prng.ts";
import { median } from "../../../src/harness/stats/median.ts";
import { PutRequest, RangeRequest, RequestOp, TxnRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";
import { DiscardingConnection } from "./discarding-connection.ts";
import { call, connectAll, load, rawMethod } from "./load.ts";
import type { Measurement, Target } from "./measurements.ts";
import { type PairOptions, withMembers } from "./pair.ts";
import { keyAt, PUTS_PER_TXN } from "./requests.ts";
import type { BenchMember } from "./servers.ts";

export interface RangesOptions extends PairOptions {
  /** Duration of one measurement round. */
  readonly durationMs: number;
}

interface Case {
  readonly name: string;
  /** The index of the case's first key. */
  readonly first: number;
  readonly keysPerRange: number;
  readonly valueBytes: number;
  /** Each has one request in flight. */
  readonly connections: number;
  /** The file is in write order, so keys that were written in random order are scattered over it, as after updates. */
  readonly isScattered: boolean;
  readonly rate: Target | null;
  readonly cpu: Target | null;
  readonly bandwidth: Target | null;
}

interface Sample {
  readonly perSecond: number;
  readonly cpuMicros: number;
  readonly clientCpuMicros: number;
}

const LIST = {
  keysPerRange: 1000,
  valueBytes: 256,
  connections: 10,
  rate: { kind: "ratio-at-least", value: 3 },
  cpu: { kind: "ratio-at-most", value: 0.35 },
  bandwidth: null,
} as const;
const CASES: readonly Case[] = [
  { ...LIST, name: "1,000 keys, written in order", first: 0, isScattered: false },
  { ...LIST, name: "1,000 keys, written in random order", first: 1e9, isScattered: true },
  {
    name: "100 values of 10 KB",
    first: 2e9,
    keysPerRange: 100,
    valueBytes: 10_000,
    connections: 10,
    isScattered: true,
    rate: null,
    cpu: null,
    bandwidth: { kind: "ratio-at-least", value: 1.5 },
  },
];
/** Lists of 1, 5 and 20 MB, over the same keys. */
const LARGE_LISTS: readonly Case[] = [20, 100, 400].map((keysPerRange) => ({
  name: `${keysPerRange} values of 50 kB`,
  first: 0,
  keysPerRange,
  valueBytes: 50_000,
  connections: 5,
  isScattered: true,
  rate: null,
  cpu: { kind: "ratio-at-most", value: 1 },
  bandwidth: null,
}));
/** V8 optimizes the code that runs once per request only after thousands of requests. */
const FIRST_WARM_ROUNDS = 6;
/** Large lists are few per second, and the sliced ones run other code than the shortest. */
const LIST_WARM_ROUNDS = 3;
const TXNS_IN_FLIGHT = 8;
/** The values of one transaction, well within the limit on a request's size. */
const TXN_MAX_BYTES = 1_000_000;
const FILL_TIMEOUT_MS = 10 * 60_000;
/** Both servers commit their write buffer within 100 ms. */
const COMMIT_WAIT_MS = 300;

/** Compares rates, so the servers take turns, alternating which goes first. Each case has `ranges` disjoint ranges. */
export function measureRanges(options: RangesOptions, ranges: number): Promise<readonly Measurement[]> {
  const { rounds, durationMs, log } = options;
  return withMembers(options, async (sides) => {
    for (const member of sides) for (const each of CASES) await fill(member, each, ranges);
    await delay(COMMIT_WAIT_MS);
    const measurements: Measurement[] = [];
    for (const each of CASES) {
      log(`ranges: ${each.name}`);
      const requests = Array.from({ length: ranges }, (_, range) => requestFor(each, range));
      for (const member of sides) await assertContents(member, each, requests);
      const samples = new Map(sides.map((member) => [member, [] as Sample[]]));
      for (let round = each === CASES[0] ? -FIRST_WARM_ROUNDS : -1; round < rounds; round++)
        for (const member of round % 2 === 0 ? sides : sides.toReversed()) {
          const sample = await measure(member, each, requests, durationMs);
          if (round >= 0) samples.get(member)?.push(sample);
        }
      const [ours = [], theirs = null] = samples.values();
      measurements.push(...summarize(each, ranges, ours, theirs));
    }
    return measurements;
  });
}

/**
 * Compares the CPU time of large lists. The servers run at the same time, so that both see the same free cores. The
 * store has `keys` keys, a multiple of the longest list's.
 */
export function measureLists(options: RangesOptions, keys: number): Promise<readonly Measurement[]> {
  const { rounds, durationMs, log } = options;
  return withMembers(options, async (sides) => {
    const shortest = LARGE_LISTS[0] as Case;
    for (const member of sides) await fill(member, shortest, keys / shortest.keysPerRange);
    await delay(COMMIT_WAIT_MS);
    const measurements: Measurement[] = [];
    for (const each of LARGE_LISTS) {
      log(`lists: ${each.name}`);
      const ranges = keys / each.keysPerRange;
      const requests = Array.from({ length: ranges }, (_, range) => requestFor(each, range));
      const pairs: Sample[][] = [];
      for (let round = -LIST_WARM_ROUNDS; round < rounds; round++) {
        const pair = await Promise.all(sides.map((member) => measure(member, each, requests, durationMs)));
        if (round >= 0) pairs.push(pair);
      }
      for (const member of sides) await assertContents(member, each, requests);
      const [ours = [], theirs = null] = sides.map((_, side) => pairs.map((pair) => pair[side] as Sample));
      // The servers share the cores and the client, so only the CPU time, which has the target, is a server's own.
      measurements.push(...summarize(each, ranges, ours, theirs).filter(({ target }) => target !== null));
    }
    return measurements;
  });
}

function requestFor({ first, keysPerRange }: Case, range: number): RangeRequest {
  const start = first + range * keysPerRange;
  return RangeRequest.create({ key: keyAt(start), rangeEnd: keyAt(start + keysPerRange) });
}

/** A value that starts with its key, so that `assertContents` can tell values apart. */
function valueFor(key: Uint8Array, { valueBytes }: Case): Uint8Array {
  const value = Buffer.alloc(valueBytes, "a");
  value.set(key);
  return value;
}

async function fill(member: BenchMember, each: Case, ranges: number): Promise<void> {
  const left = Array.from({ length: ranges * each.keysPerRange }, (_, i) => each.first + i).reverse();
  const prng = new Prng(1);
  const nextPut = (): RequestOp => {
    const at = each.isScattered ? prng.below(left.length) : left.length - 1;
    const key = keyAt(left[at] as number);
    left[at] = left.at(-1) as number;
    left.pop();
    const value = PutRequest.create({ key, value: valueFor(key, each) });
    return RequestOp.create({ request: { kind: "requestPut", value } });
  };
  const putsPerTxn = Math.min(PUTS_PER_TXN, Math.floor(TXN_MAX_BYTES / each.valueBytes));
  const next = (): Uint8Array =>
    TxnRequest.encode(TxnRequest.create({ success: Array.from({ length: putsPerTxn }, nextPut) }));
  const connections = await connectAll(member, 1);
  const until = { durationMs: FILL_TIMEOUT_MS, callsMax: left.length / putsPerTxn };
  await load(connections, TXNS_IN_FLIGHT, { method: rawMethod(KV.Txn), next }, until);
  for (const connection of connections) connection.close();
}

/** Decodes and checks every range once. The measured calls check only each response's status and size. */
async function assertContents(member: BenchMember, each: Case, requests: readonly RangeRequest[]): Promise<void> {
  const connection = await member.connect();
  try {
    for (const [range, request] of requests.entries()) {
      const { kvs } = await call(connection, KV.Range, request);
      const isRight = kvs.every(({ key, value }, i) => {
        const expected = keyAt(each.first + range * each.keysPerRange + i);
        return Buffer.compare(key, expected) === 0 && Buffer.compare(value, valueFor(expected, each)) === 0;
      });
      if (!isRight || kvs.length !== each.keysPerRange) throw new Error(`${each.name}: range ${range} is wrong`);
    }
  } finally {
    connection.close();
  }
}

async function measure(
  member: BenchMember,
  each: Case,
  requests: readonly RangeRequest[],
  durationMs: number,
): Promise<Sample> {
  const encoded = requests.map((request) => RangeRequest.encode(request));
  let sent = 0;
  const ranges = { method: rawMethod(KV.Range), next: () => encoded[sent++ % encoded.length] as Uint8Array };
  const minBytes = each.keysPerRange * each.valueBytes;
  const connections = Array.from({ length: each.connections }, () => new DiscardingConnection(member.port, minBytes));
  try {
    await load(connections, 1, ranges, { durationMs: durationMs / 5 });
    const [before, clientBefore] = [member.cpuSeconds(), process.cpuUsage()];
    const { calls, seconds } = await load(connections, 1, ranges, { durationMs });
    const { user, system } = process.cpuUsage(clientBefore);
    const cpuMicros = ((member.cpuSeconds() - before) / calls) * 1e6;
    return { perSecond: calls / seconds, cpuMicros, clientCpuMicros: (user + system) / calls };
  } finally {
    for (const connection of connections) connection.close();
  }
}

function summarize(each: Case, ranges: number, ours: Sample[], theirs: Sample[] | null): readonly Measurement[] {
  const rangeMegabytes = (each.keysPerRange * each.valueBytes) / 1e6;
  const row = (name: string, unit: string, of: (sample: Sample) => number, target: Target | null): Measurement => ({
    section: `Ranges of ${each.name} (${Math.round(ranges * rangeMegabytes)} MB in all), ${each.connections} x 1`,
    name,
    unit,
    ours: median(ours.map(of)),
    theirs: theirs === null ? null : median(theirs.map(of)),
    target,
  });
  return [
    row("throughput", "/s", ({ perSecond }) => perSecond, each.rate),
    row("values", "MB/s", ({ perSecond }) => perSecond * rangeMegabytes, each.bandwidth),
    row("server CPU", "us", ({ cpuMicros }) => cpuMicros, each.cpu),
    row("client CPU", "us", ({ clientCpuMicros }) => clientCpuMicros, null),
  ];
}
