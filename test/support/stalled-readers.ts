/** Runs one member with many clients that request a large response and never read it, beside one client that reads. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { Method } from "../../src/base/codec.ts";
import { EtcdClient } from "../../src/client/node.ts";
import { Flag, FrameType, PREFACE } from "../../src/grpc/frames.ts";
import { messagePrefix } from "../../src/grpc/output.ts";
import { RangeRequest, SortTarget, WatchCreateRequest } from "../../src/proto/gen/etcdserverpb.ts";
import { KV, Watch } from "../../src/proto/gen/rpc.ts";
import { blockOf, frameOf } from "../grpc/direct.ts";
import { assertBystandersServed } from "./bystanders.ts";
import { eventually, freePorts, ServerProcess } from "./etcd-server.ts";
import type { Owner } from "./owner.ts";

export interface StallOptions {
  readonly readers: number;
  /** The size of the range that each reader asks for. */
  readonly rangeBytes: number;
  readonly budgetBytes: number;
}

export interface StallResult {
  readonly residentBeforeBytes: number;
  /** The peaks are sampled once per round. */
  readonly peakResidentBytes: number;
  readonly peakQueuedBytes: number;
  readonly evictions: number;
  /** In each round, the reading client had a put, a read, a watch event, a keepalive and a health probe served. */
  readonly rounds: number;
}

const VALUE_BYTES = 64 * 1024;
const ROUND_PAUSE_MS = 100;
const TIMEOUT_MS = 600_000;
export const RANGE: Pick<RangeRequest, "key" | "rangeEnd"> = {
  key: Buffer.from("data/"),
  rangeEnd: Buffer.from("data0"),
};

/** The frames of one call, with its only request. */
export function callFrames<Request>(method: Method<Request, unknown>, request: Request, streamId: number): Buffer {
  const head = [":method", "POST", ":scheme", "http", ":path", method.path, "content-type", "application/grpc"];
  const message = method.request.encode(request);
  return Buffer.concat([
    frameOf(FrameType.HEADERS, Flag.END_HEADERS, streamId, blockOf(head)),
    frameOf(FrameType.DATA, Flag.END_STREAM, streamId, Buffer.concat([messagePrefix(message.length), message])),
  ]);
}

/** All that a client sends to make one call. It never opens its flow-control window. */
export function grpcCall<Request>(method: Method<Request, unknown>, request: Request): Buffer {
  return Buffer.concat([
    PREFACE,
    frameOf(FrameType.SETTINGS, Flag.NONE, 0),
    frameOf(FrameType.SETTINGS, Flag.ACK, 0),
    callFrames(method, request, 1),
  ]);
}

export function gatewayCall(path: string, request: object): Buffer {
  const body = JSON.stringify(request);
  return Buffer.from(`POST ${path} HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
}

const STALLED_REQUESTS: readonly Buffer[] = [
  grpcCall(KV.Range, RangeRequest.create(RANGE)),
  grpcCall(KV.RangeStream, RangeRequest.create(RANGE)),
  grpcCall(KV.RangeStream, RangeRequest.create({ ...RANGE, sortTarget: SortTarget.MOD })),
  grpcCall(Watch.Watch, {
    requestUnion: { kind: "createRequest", value: WatchCreateRequest.create({ ...RANGE, startRevision: 1 }) },
  }),
  gatewayCall("/v3/kv/range", { key: RANGE.key.toString("base64"), range_end: RANGE.rangeEnd.toString("base64") }),
];

/** Reads a metric that has no labels. */
export async function metricOf(server: ServerProcess, name: string): Promise<number> {
  const text = await (await fetch(`${server.clientUrl}/metrics?name[]=${name}`)).text();
  return Number(new RegExp(`^${name} (\\S+)`, "m").exec(text)?.[1]);
}

/** Rejects if a request of the reading client fails, or if anything is still counted after the readers have left. */
export async function stallReaders(owner: Owner, options: StallOptions): Promise<StallResult> {
  const [clientPort, peerPort] = (await freePorts(owner, 2)) as [number, number];
  const flags = [`--max-client-queue-bytes=${options.budgetBytes}`];
  const server = new ServerProcess(owner, { clientPort, peerPort, flags });
  server.start();
  await server.ready();
  const metric = (name: string): Promise<number> => metricOf(server, name);
  const client = new EtcdClient({ endpoints: [server.clientUrl], pinned: true, timeoutMs: TIMEOUT_MS });
  owner.after(async () => client.close());
  const keys = options.rangeBytes / VALUE_BYTES;
  for (let i = 0; i < keys; i++) await client.kv.put({ key: `data/${i}`, value: Buffer.alloc(VALUE_BYTES, i) });
  const round = await readingClient(client, server);
  const residentBeforeBytes = await metric("process_resident_memory_bytes");

  const sockets = Array.from({ length: options.readers }, () => connect(clientPort, "127.0.0.1").pause());
  const disconnect = async (): Promise<void> => {
    for (const socket of sockets) socket.destroy();
  };
  owner.after(disconnect);
  await Promise.all(sockets.map((socket) => once(socket, "connect")));
  for (const [i, socket] of sockets.entries()) {
    // The member may reset the connection.
    socket.on("error", () => {});
    socket.write(STALLED_REQUESTS[i % STALLED_REQUESTS.length] as Buffer);
  }

  const seen = { peakResidentBytes: 0, peakQueuedBytes: 0, rounds: 0 };
  let isOver = false;
  const observe = async (): Promise<void> => {
    while (!isOver) {
      await sleep(ROUND_PAUSE_MS);
      await round();
      if (seen.rounds === 0) await assertBystandersServed(server, client);
      seen.rounds++;
      seen.peakQueuedBytes = Math.max(seen.peakQueuedBytes, await metric("etcd_ts_client_queue_bytes"));
      seen.peakResidentBytes = Math.max(seen.peakResidentBytes, await metric("process_resident_memory_bytes"));
    }
  };
  // Large reads finish in order of arrival. The first may overtake readers that are not accepted yet, the second not.
  const readAll = async (): Promise<void> => {
    for (let i = 0; i < 2; i++) assert.equal((await client.kv.range(RANGE)).kvs.length, keys);
  };
  await Promise.all([observe(), readAll().finally(() => (isOver = true))]);
  await disconnect();
  await eventually(async () => (await metric("etcd_ts_client_queue_bytes")) === 0, "nothing is counted any more");
  return { ...seen, residentBeforeBytes, evictions: await metric("etcd_ts_client_queue_evictions_total") };
}

/** Returns a function that runs one round of ordinary requests. */
async function readingClient(client: EtcdClient, server: ServerProcess): Promise<() => Promise<void>> {
  const lease = await client.lease.grant({ ttl: 300 });
  let watchedRevision = 0;
  client.watch.watch(
    { key: "small", startRevision: 1 },
    { events: (events) => (watchedRevision = events.at(-1)?.kv?.modRevision ?? 0), closed() {} },
  );
  return async () => {
    const { header } = await client.kv.put({ key: "small", value: "1" });
    assert.equal((await client.kv.range({ key: "small" })).count, 1);
    assert.ok((await client.lease.keepAliveOnce(lease.id)).ttl > 0);
    assert.match(await (await fetch(`${server.clientUrl}/health`)).text(), /"health":"true"/);
    await eventually(() => watchedRevision === header?.revision, "the watch delivers the put");
  };
}
