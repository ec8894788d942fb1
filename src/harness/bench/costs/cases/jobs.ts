/** The heavy jobs, which run beside an open loop of small requests. */
import { GrpcError } from "../../../../grpc/status.ts";
import { KV, Lease, Maintenance } from "../../../../proto/gen/rpc.ts";
import type { CostJob } from "../../../model/costs.ts";
import { isCompacted } from "../../../model/etcd-errors.ts";
import {
  CONCURRENT_CLIENTS,
  check,
  createWatches,
  grantLease,
  keyAt,
  keysUnder,
  prefixRange,
  receiveEvents,
  revisionOf,
  sendAll,
  WrongResponse,
} from "../requests.ts";
import { BATCHES, LEASES, putAll, SMALL_VALUE } from "../store.ts";
import { logIn } from "./auth.ts";
import { read } from "./kv.ts";
import { openStream } from "./watch.ts";
import type { Round, Send, Work } from "./work.ts";

/** How often a short job repeats its request. A single login or list would overlap too few of the small requests. */
const SERIES_LENGTH = 5;
/** Go etcd 3.6 shortens its Raft log after this many entries, so the log is as long after the writes as before. */
const SINGLE_WRITES = 10_000;

function series(send: (round: Round) => Promise<unknown>): (round: Round) => Send {
  return (round) => async () => {
    for (let sent = 0; sent < SERIES_LENGTH; sent++) await send(round);
  };
}

function watchHistory(round: Round): Send {
  const { keys, firstRevision, settings } = round.store;
  const stream = openStream(round);
  return async () => {
    await createWatches(stream, [{ ...keys, startRevision: firstRevision }]);
    await receiveEvents(stream, settings.keys * settings.versions);
  };
}

async function revokeLarge({ store, connection, prefix, afterwards }: Round): Promise<Send> {
  const id = await grantLease(connection);
  await putAll(connection, keysUnder(prefix, store.settings.leaseKeys), SMALL_VALUE, id);
  afterwards(async () => {
    const { count } = await connection.call(KV.Range, { ...prefixRange(prefix), limit: 1 });
    check("the number of keys that remained", count, 0);
  });
  return () => connection.call(Lease.LeaseRevoke, { id });
}

function snapshot({ connection }: Round): Send {
  return async () => {
    let remaining: number | undefined;
    for await (const { remainingBytes } of connection.stream(Maintenance.Snapshot).responsesTo({}))
      remaining = Number(remainingBytes);
    check("remaining_bytes, in the last response,", remaining, 0);
  };
}

async function compact({ store, connection, afterwards }: Round): Promise<Send> {
  const key = store.key(0);
  const revision = revisionOf(await connection.call(KV.Range, { key }));
  afterwards(async () => {
    try {
      await connection.call(KV.Range, { key, revision: store.oldRevision });
    } catch (error) {
      if (error instanceof GrpcError && isCompacted(error.message)) return;
      throw error;
    }
    throw new WrongResponse("a compacted revision could still be read");
  });
  return () => connection.call(KV.Compact, { revision, physical: true });
}

function readAll(round: Round): Promise<void> {
  return read(round, round.store.keys, round.store.settings.keys);
}

/** Decoding these responses would hold up the small requests, so only one more list after the job is decoded. */
function listAll(round: Round): Send {
  const { keys, settings } = round.store;
  const sizeOnly = {
    ...KV.Range,
    response: { encode: () => new Uint8Array(), decode: ({ length }: Uint8Array) => length },
  };
  const list = async (): Promise<void> => {
    const bytes = await round.connection.call(sizeOnly, keys);
    if (bytes < settings.keys * settings.valueBytes) throw new WrongResponse("the response was too short for all keys");
  };
  round.afterwards(() => readAll(round));
  return series(list)(round);
}

function defragment(round: Round): Send {
  round.afterwards(() => readAll(round));
  return () => round.connection.call(Maintenance.Defragment, {});
}

/**
 * Each client overwrites one key, so the heap grows by what the store keeps for each write, and not by an index of new
 * keys. The same writes come first as the set-up. They push the large entries of the fill out of the Raft log in
 * memory, which would otherwise free tens of megabytes during the job, and so hide a leak.
 */
async function writeSingly({ store, connection, prefix }: Round): Promise<Send> {
  const put = async (_: number, client: number): Promise<number> =>
    revisionOf(await connection.call(KV.Put, { key: keyAt(prefix, client), value: store.value }));
  const putAllOnce = (): Promise<unknown> => sendAll(SINGLE_WRITES, put, CONCURRENT_CLIENTS);
  await putAllOnce();
  return putAllOnce;
}

/** As many new keys as the store has, in large transactions, so that the members fall behind in applying them. */
function writeHeavily({ store, connection, prefix, afterwards }: Round): Send {
  const keys = keysUnder(prefix, store.settings.keys);
  afterwards(async () => {
    const { count } = await connection.call(KV.Range, { ...prefixRange(prefix), countOnly: true });
    check("the number of keys that were written", count, keys.length);
  });
  return () => putAll(connection, keys, store.value, 0n, CONCURRENT_CLIENTS);
}

export const JOB_WORK: Readonly<Record<CostJob, Work>> = {
  logins: { requires: [], prepare: series(logIn) },
  "large-lists": { requires: ["range.prefix"], prepare: listAll },
  "watch-history": { requires: ["watch.prefix", "watch.history"], prepare: watchHistory },
  "large-revoke": { requires: [...LEASES, "lease.revoke"], prepare: revokeLarge },
  hash: {
    requires: ["etcd-api", "maintenance.hash-kv"],
    prepare: series(async ({ connection }) => revisionOf(await connection.call(Maintenance.HashKV, {}))),
  },
  snapshot: { requires: ["etcd-api", "maintenance.snapshot"], prepare: snapshot },
  // Even a compaction without pauses lets a few puts through between batches, so a backlog needs a high put rate.
  compaction: { requires: ["etcd-api", "compact.physical", "compact.range"], putsPerSecond: 500, prepare: compact },
  defragment: { requires: ["etcd-api", "maintenance.defragment"], prepare: defragment },
  "many-writes": { requires: [], isForHeap: true, prepare: writeSingly },
  "heavy-writes": { requires: [...BATCHES, "range.count-only"], prepare: writeHeavily },
};
