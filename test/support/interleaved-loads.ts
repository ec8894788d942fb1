/**
 * Measures what a member retains for small things that last, such as unread events, while other traffic uses up a slab
 * of each allocator between any two of them. So every small view that is kept shows as a whole slab.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import type { Method } from "../../src/base/codec.ts";
import { EtcdClient } from "../../src/client/node.ts";
import { Flag, FrameType, PREFACE } from "../../src/grpc/frames.ts";
import { RangeRequest, WatchCreateRequest } from "../../src/proto/gen/etcdserverpb.ts";
import { KV, Lock, Watch } from "../../src/proto/gen/rpc.ts";
import { frameOf } from "../grpc/direct.ts";
import { eventually, freePorts, ServerProcess } from "./etcd-server.ts";
import type { Owner } from "./owner.ts";
import { callFrames, gatewayCall, metricOf } from "./stalled-readers.ts";

/** Streams start with a window of zero, so their responses are queued from the first byte on. */
const ZERO_WINDOW = Buffer.from([0, 4, 0, 0, 0, 0]);
const TIMEOUT_MS = 600_000;
const WARM_UP_STEPS = 30;
const FROZEN_WATCHES = 40;
const SMALL_VALUE = "v".repeat(100);

/** The member under load, and the ways to reach it. */
class Subject {
  readonly server: ServerProcess;
  readonly client: EtcdClient;
  readonly #owner: Owner;

  constructor(owner: Owner, server: ServerProcess) {
    this.#owner = owner;
    this.server = server;
    this.client = new EtcdClient({ endpoints: [server.clientUrl], pinned: true, timeoutMs: TIMEOUT_MS });
    owner.after(async () => this.client.close());
  }

  async socket(): Promise<Socket> {
    const socket = connect({ host: "127.0.0.1", port: Number(new URL(this.server.clientUrl).port), noDelay: true });
    // The member may reset the connection.
    socket.on("error", () => {});
    this.#owner.after(async () => void socket.destroy());
    await once(socket, "connect");
    return socket;
  }

  /** Opens a connection, and returns a function that starts a call on it. A frozen one gets no response. */
  async connection(isFrozen: boolean): Promise<<Request>(method: Method<Request, unknown>, request: Request) => void> {
    const socket = await this.socket();
    const settings = frameOf(FrameType.SETTINGS, Flag.NONE, 0, isFrozen ? ZERO_WINDOW : undefined);
    socket.write(Buffer.concat([PREFACE, settings, frameOf(FrameType.SETTINGS, Flag.ACK, 0)]));
    await once(socket.resume(), "data");
    let calls = 0;
    return (method, request) => void socket.write(callFrames(method, request, 2 * calls++ + 1));
  }

  metric(name: string): Promise<number> {
    return metricOf(this.server, name);
  }

  watching(count: number): Promise<void> {
    const exist = async (): Promise<boolean> => (await this.metric("etcd_debugging_mvcc_watcher_total")) === count;
    return eventually(exist, "the watches are created");
  }

  /** The size of all objects and buffers after a full collection. */
  async heapBytes(): Promise<number> {
    const text = await (await fetch(`${this.server.clientUrl}/debug/pprof/heap?debug=1&gc=1`)).text();
    return Number(/HeapAlloc = (\d+)/.exec(text)?.[1]);
  }

  /** Reads that leave nothing behind: 64 KiB through Node's pool, 16 KiB through the encoder, and 8 KiB of requests. */
  async churn(): Promise<void> {
    const body = JSON.stringify({ key: btoa("large"), serializable: true });
    await (await fetch(`${this.server.clientUrl}/v3/kv/range`, { method: "POST", body })).text();
    const padded = { key: "k".repeat(3000), serializable: true };
    for (let i = 0; i < 3; i++) {
      const reads = [padded, ...Array(3).fill({ key: "medium", serializable: true })];
      await Promise.all(reads.map((read) => this.client.kv.range(read)));
    }
  }
}

interface Load {
  /** What one step may add to the heap, besides the responses that the budget counts. */
  readonly stepMaxBytes: number;
  /** Prepares the load, and returns its step. */
  start(subject: Subject): Promise<(step: number) => unknown>;
}

const SMALL_READ = RangeRequest.create({ key: Buffer.from("absent") });

export const LOADS: Readonly<Record<string, Load>> = {
  "events for frozen watches": {
    stepMaxBytes: 3000,
    async start(subject) {
      const value = WatchCreateRequest.create({ key: Buffer.from("watched") });
      for (let i = 0; i < FROZEN_WATCHES; i++)
        (await subject.connection(true))(Watch.Watch, { requestUnion: { kind: "createRequest", value } });
      await subject.watching(FROZEN_WATCHES);
      return () => subject.client.kv.put({ key: "watched", value: SMALL_VALUE });
    },
  },
  "events for a frozen watch of the gateway": {
    stepMaxBytes: 3000,
    async start(subject) {
      const put = (value: string): Promise<unknown> => subject.client.kv.put({ key: "watched", value });
      (await subject.socket()).pause().write(gatewayCall("/v3/watch", { create_request: { key: btoa("watched") } }));
      await subject.watching(1);
      // More than one event is queued only when the kernel's buffers are full.
      while ((await subject.metric("etcd_ts_client_queue_bytes")) < 90_000) await put("v".repeat(40_000));
      return () => put(SMALL_VALUE);
    },
  },
  "unread responses": {
    stepMaxBytes: 4000,
    async start(subject) {
      const call = await subject.connection(true);
      return () => call(KV.Range, SMALL_READ);
    },
  },
  "idle connections": {
    stepMaxBytes: 24_000,
    start: async (subject) => async () => {
      const call = await subject.connection(false);
      // Header blocks are cached from their second use on.
      for (let i = 0; i < 3; i++) call(KV.Range, SMALL_READ);
    },
  },
  watches: {
    stepMaxBytes: 4000,
    start:
      async ({ client }) =>
      (step) =>
        new Promise((created) => client.watch.watch({ key: `${step}` }, { created, events() {}, closed() {} })),
  },
  "waiters for a lock": {
    stepMaxBytes: 14_000,
    async start(subject) {
      const call = await subject.connection(false);
      return async () => {
        const { id } = await subject.client.lease.grant({ ttl: 3600 });
        call(Lock.Lock, { name: Buffer.from("lock"), lease: id });
      };
    },
  },
  "roles and permissions": {
    stepMaxBytes: 5000,
    start:
      async ({ client }) =>
      async (step) => {
        await client.auth.addRole(`${step}`);
        await client.auth.grantPermission({ name: `${step}`, perm: { key: `${step}` } });
      },
  },
};

export interface Growth {
  readonly heapBytes: number;
  readonly residentBytes: number;
  /** The growth of what the budget counts. */
  readonly queuedBytes: number;
  /** The most that the heap may have grown: three times what the budget counts, and what the steps need otherwise. */
  readonly allowedBytes: number;
}

/** Starts a member, and measures its growth over `steps` steps of the load. */
export async function growthUnder(owner: Owner, load: Load, steps: number, budgetBytes: number): Promise<Growth> {
  const [clientPort, peerPort] = (await freePorts(owner, 2)) as [number, number];
  const flags = [`--max-client-queue-bytes=${budgetBytes}`, "--enable-pprof"];
  const server = new ServerProcess(owner, { clientPort, peerPort, flags });
  server.start();
  await server.ready();
  const subject = new Subject(owner, server);
  await subject.client.kv.put({ key: "large", value: Buffer.alloc(24_000) });
  await subject.client.kv.put({ key: "medium", value: Buffer.alloc(1900) });
  const step = await load.start(subject);
  const sizesAfter = async (from: number, to: number): Promise<[number, number, number]> => {
    for (let i = from; i < to; i++) {
      await step(i);
      await subject.churn();
    }
    const heapBytes = await subject.heapBytes();
    const names = ["process_resident_memory_bytes", "etcd_ts_client_queue_bytes"];
    return [heapBytes, ...(await Promise.all(names.map((name) => subject.metric(name))))] as [number, number, number];
  };
  const before = await sizesAfter(0, WARM_UP_STEPS);
  const after = await sizesAfter(WARM_UP_STEPS, WARM_UP_STEPS + steps);
  assert.ok(after[2] <= budgetBytes, `${after[2]} bytes are queued`);
  const queuedBytes = after[2] - before[2];
  const allowedBytes = 3 * Math.max(0, queuedBytes) + steps * load.stepMaxBytes;
  return { heapBytes: after[0] - before[0], residentBytes: after[1] - before[1], queuedBytes, allowedBytes };
}
