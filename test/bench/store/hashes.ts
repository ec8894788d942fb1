/**
 * Compares the CPU time of the requests that hash the whole store with Go etcd's: HashKV, and a compaction that has
 * little to remove. Both servers get each request at the same time, and must respond with the same hashes.
 */
import { setTimeout as delay } from "node:timers/promises";
import { Prng } from "../../../src/base/prng.ts";
import type { GrpcConnection } from "../../../src/grpc/connection.ts";
import {
  CompactionRequest,
  HashKVRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { KV, Maintenance } from "../../../src/proto/gen/rpc.ts";
import { call } from "./load.ts";
import type { Measurement } from "./measurements.ts";
import { cpuMicrosPerRequest, mediansOf, type PairOptions, withMembers } from "./pair.ts";
import { keyAt, PUTS_PER_TXN, VALUE } from "./requests.ts";
import type { BenchMember } from "./servers.ts";

/** The order in which the keys are first written, and so lie in the file: each is `step` keys after the one before. */
interface Order {
  readonly name: string;
  readonly step: number;
}

const ORDERS: readonly Order[] = [
  { name: "written in order", step: 1 },
  { name: "scattered", step: 7919 },
];
/** The share of the keys that is updated before each compaction, and again before the HashKV requests. */
const UPDATED_SHARE = 0.01;
const HASHES_PER_ROUND = 5;
const WARM_ROUNDS = 2;
/** Both servers commit their write buffer within 100 ms. */
const COMMIT_WAIT_MS = 200;

/** Each order has new members. */
export async function measureHashes(options: PairOptions, keys: number): Promise<readonly Measurement[]> {
  const measurements: Measurement[] = [];
  for (const order of ORDERS) {
    options.log(`hashes: ${order.name}`);
    measurements.push(
      ...(await withMembers(options, async (sides) => {
        const connections = await Promise.all(sides.map((member) => member.connect()));
        try {
          return await measure(sides, connections, { keys, order, rounds: options.rounds });
        } finally {
          for (const connection of connections) connection.close();
        }
      })),
    );
  }
  return measurements;
}

async function measure(
  sides: readonly BenchMember[],
  connections: readonly GrpcConnection[],
  { keys, order, rounds }: { readonly keys: number; readonly order: Order; readonly rounds: number },
): Promise<readonly Measurement[]> {
  const prng = new Prng(1);
  const update = (): Promise<number> => write(connections, keys * UPDATED_SHARE, () => prng.below(keys));
  await write(connections, keys, (put) => (put * order.step) % keys);
  const compactions: (readonly number[])[] = [];
  const hashes: (readonly number[])[] = [];
  for (let round = 0; round < WARM_ROUNDS + rounds; round++) {
    const revision = await update();
    compactions.push(await cpuMicrosPerRequest(sides, 1, () => compact(connections, revision)));
    await assertSameHash(connections, revision);
    await update();
    hashes.push(
      await cpuMicrosPerRequest(sides, HASHES_PER_ROUND, async () => {
        for (let hash = 0; hash < HASHES_PER_ROUND; hash++) await assertSameHash(connections, 0);
      }),
    );
  }
  const row = (name: string, samples: readonly (readonly number[])[], ratio: number): Measurement => ({
    section: `${keys.toLocaleString("en")} live keys, ${order.name}`,
    name,
    unit: "ms",
    ...mediansOf(samples.slice(WARM_ROUNDS).map((sample) => sample.map((micros) => micros / 1000))),
    target: { kind: "ratio-at-most", value: ratio },
  });
  return [row("server CPU per compaction", compactions, 1.2), row("server CPU per HashKV", hashes, 2)];
}

/** Sends the same transactions to each server, one at a time so that their revisions agree. Returns the last one. */
async function write(
  connections: readonly GrpcConnection[],
  puts: number,
  keyOf: (put: number) => number,
): Promise<number> {
  let revision = 0;
  for (let first = 0; first < puts; first += PUTS_PER_TXN) {
    // A transaction may put a key only once.
    const keys = new Set(Array.from({ length: Math.min(PUTS_PER_TXN, puts - first) }, (_, i) => keyOf(first + i)));
    const success = [...keys].map((key) =>
      RequestOp.create({
        request: { kind: "requestPut", value: PutRequest.create({ key: keyAt(key), value: VALUE }) },
      }),
    );
    const request = TxnRequest.create({ success });
    const [response] = await Promise.all(connections.map((connection) => call(connection, KV.Txn, request)));
    revision = response?.header?.revision ?? 0;
  }
  await delay(COMMIT_WAIT_MS);
  return revision;
}

async function compact(connections: readonly GrpcConnection[], revision: number): Promise<void> {
  const request = CompactionRequest.create({ revision, physical: true });
  await Promise.all(connections.map((connection) => call(connection, KV.Compact, request)));
  await delay(COMMIT_WAIT_MS);
}

/** At the revision of a compaction, the servers respond with that compaction's hash. */
async function assertSameHash(connections: readonly GrpcConnection[], revision: number): Promise<void> {
  const request = HashKVRequest.create({ revision });
  const responses = await Promise.all(connections.map((connection) => call(connection, Maintenance.HashKV, request)));
  const hashes = responses.map(({ hash }) => hash);
  if (new Set(hashes).size > 1) throw new Error(`the hashes at revision ${revision} differ: ${hashes.join(" and ")}`);
}
