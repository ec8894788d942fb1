/** Watches and streamed ranges on a running member: progress notifications, and the effect of installing a snapshot. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { Prng } from "../../../src/base/prng.ts";
import { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import type { RangeChunks } from "../../../src/etcd/apply/range-stream.ts";
import { ETCD_ERRORS, isEtcdError } from "../../../src/etcd/errors.ts";
import {
  CompactionRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  SortTarget,
  WatchCreateRequest,
  type WatchResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { holdInstall, MemberCluster, type TestNode } from "../../support/members.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (value: Uint8Array): string => new TextDecoder().decode(value);

/** Options that compact the log often. */
const COMPACT_OFTEN = { member: { snapshotCount: 10, catchUpEntries: 3 } };
/** A wait that is longer than the store's commit interval. */
const COMMIT_MS = 150;

/** Writes a key and returns the new revision. */
async function put(cluster: MemberCluster, node: TestNode, key: string, value: string): Promise<number> {
  const answer = await cluster.responseTo(
    node.requests.put(PutRequest.create({ key: bytes(key), value: bytes(value) })),
  );
  assert.ok(typeof answer === "object" && "header" in answer, inspect(answer));
  return answer.header?.revision ?? 0;
}

function followerOf(cluster: MemberCluster, leader: TestNode): TestNode {
  const found = cluster.nodes.find((node) => node !== leader);
  assert.ok(found !== undefined);
  return found;
}

/** Watches the keys from "k" up to "l", and records one line per event, progress notification or cancellation. */
class Recorder {
  readonly received: string[] = [];

  constructor(node: TestNode, request: Partial<WatchCreateRequest>) {
    const stream = node.member.watches.openStream({
      send: (response) => {
        this.#record(response as WatchResponse);
        return true;
      },
    });
    stream.create(WatchCreateRequest.create({ key: bytes("k"), rangeEnd: bytes("l"), ...request }));
  }

  #record({ header, events, created, canceled, compactRevision }: WatchResponse): void {
    if (created) return;
    if (canceled) this.received.push(`compacted ${compactRevision}`);
    else if (events.length === 0) this.received.push(`progress ${header?.revision}`);
    for (const { kv } of events) this.received.push(`event ${kv?.modRevision}`);
  }
}

const eventsOf = (from: number, to: number): readonly string[] =>
  Array.from({ length: to - from + 1 }, (_, i) => `event ${from + i}`);

test("a watcher with progressNotify gets one notification per idle interval, and none after an event", async () => {
  const cluster = new MemberCluster(1, { member: { watchProgressMs: 1000 } });
  const leader = await cluster.serving();
  const other = new Recorder(leader, {});
  const { received } = new Recorder(leader, { progressNotify: true });
  const next = async (): Promise<number> => {
    const { length } = received;
    await cluster.until(() => received.length > length, "the watcher receives a response");
    return cluster.clock.nowMs;
  };
  const first = await next();
  assert.equal((await next()) - first, 1000);
  assert.deepEqual(received, ["progress 1", "progress 1"]);
  assert.equal(await put(cluster, leader, "k", "1"), 2);
  const third = await next();
  assert.equal(third - first, 3000, "the interval with an event has no notification");
  assert.deepEqual(received.slice(2), ["event 2", "progress 2"]);
  assert.deepEqual(other.received, ["event 2"], "a watcher without progressNotify gets no notifications");
  await cluster.stop();
});

test("etcd-ts notifies idle watchers at the --watch-progress-notify-interval", async (context) => {
  const [clientPort = 0] = await freePorts(context, 1);
  const server = new ServerProcess(context, { clientPort, flags: ["--watch-progress-notify-interval=100ms"] });
  server.start();
  await server.ready();
  const options = { network: nodeStreams, clock: nodeClock, prng: new Prng(1), timeoutMs: 20_000 };
  const client = new EtcdClient({ ...options, endpoints: [server.endpoint], pinned: true });
  context.after(() => client.close());
  const received: number[] = [];
  const handler = { events: () => {}, closed: () => {}, progress: (revision: number) => void received.push(revision) };
  client.watch.watch({ key: bytes("k"), progressNotify: true }, handler);
  // With the default progress notification interval, the first notification would take ten minutes.
  await eventually(() => received.length >= 3, "three progress notifications arrive");
  assert.deepEqual(new Set(received), new Set([1]));
});

/** Isolates the follower and writes `count` keys, so that the leader compacts the entries that it misses. */
async function leaveBehind(cluster: MemberCluster, leader: TestNode, lagging: TestNode, count: number): Promise<void> {
  cluster.isolate(lagging);
  for (let i = 0; i < count; i++) {
    await put(cluster, leader, `k${10 + (i % 40)}`, "new");
    await cluster.advance(COMMIT_MS / 5);
  }
  await cluster.advance(COMMIT_MS);
}

function caughtUp(cluster: MemberCluster, one: TestNode, other: TestNode): Promise<void> {
  return cluster.until(() => one.member.status.revision === other.member.status.revision, "it has caught up");
}

test("after a snapshot, old and new watchers get the events they missed, or are cancelled as compacted", async () => {
  const cluster = new MemberCluster(3, COMPACT_OFTEN);
  const leader = await cluster.serving();
  const lagging = followerOf(cluster, leader);
  for (const value of ["1", "2", "3"]) await put(cluster, leader, "k10", value);
  await caughtUp(cluster, lagging, leader);
  const live = new Recorder(lagging, {});
  const later = new Recorder(lagging, { startRevision: 30 });
  const elsewhere = new Recorder(lagging, { key: bytes("z"), rangeEnd: bytes("") });
  await leaveBehind(cluster, leader, lagging, 40);
  assert.equal(leader.member.status.revision, 44);
  const compacted = await cluster.responseTo(leader.requests.compact(CompactionRequest.create({ revision: 20 })));
  assert.ok(!isEtcdError(compacted), inspect(compacted));
  await leaveBehind(cluster, leader, lagging, 10);
  const release = holdInstall(lagging);
  cluster.heal();
  await cluster.until(() => !lagging.member.isServing, "the snapshot is about to be installed");
  await cluster.settle();
  const fresh = new Recorder(lagging, { startRevision: 25 });
  const old = new Recorder(lagging, { startRevision: 3 });
  await cluster.settle();
  assert.deepEqual(
    [live, later, elsewhere, fresh, old].flatMap(({ received }) => received),
    [],
  );
  release();
  await caughtUp(cluster, lagging, leader);
  await put(cluster, leader, "k10", "last");
  await caughtUp(cluster, lagging, leader);
  await cluster.settle();
  assert.deepEqual(live.received, ["compacted 20"]);
  assert.deepEqual(elsewhere.received, ["compacted 20"], "the member cannot know that this watcher missed nothing");
  assert.deepEqual(later.received, eventsOf(30, 55));
  assert.deepEqual(fresh.received, eventsOf(25, 55));
  assert.deepEqual(old.received, ["compacted 20"]);
  assert.equal(lagging.failure, null);
  assert.equal(cluster.snapshotsDelivered, 1);
  await cluster.stop();
});

/** Reads the rest of the stream as `key=value` strings. */
function rest(stream: RangeChunks): readonly string[] {
  const found: string[] = [];
  for (;;) {
    const chunk = stream.next();
    assert.ok(chunk !== null && !isEtcdError(chunk), inspect(chunk));
    for (const { key, value } of chunk.response.kvs) found.push(`${text(key)}=${text(value)}`);
    if (chunk.isLast) return found;
  }
}

test("a streamed range fails during a snapshot's installation, and continues at its revision after it", async () => {
  const cluster = new MemberCluster(3, COMPACT_OFTEN);
  const leader = await cluster.serving();
  const lagging = followerOf(cluster, leader);
  const keys = Array.from({ length: 40 }, (_, i) => `k${10 + i}`);
  for (const key of keys) await put(cluster, leader, key, "old");
  await caughtUp(cluster, lagging, leader);
  const request = RangeRequest.create({ key: bytes("k"), rangeEnd: bytes("l"), serializable: true });
  const open = async (): Promise<RangeChunks> => {
    const stream = await cluster.responseTo(lagging.requests.rangeStream(request));
    assert.ok(!isEtcdError(stream), inspect(stream));
    return stream;
  };
  const refused = await open();
  const resumed = await open();
  const begun = resumed.next();
  assert.ok(begun !== null && "response" in begun && !begun.isLast && begun.response.kvs.length < keys.length);
  await leaveBehind(cluster, leader, lagging, keys.length);
  const release = holdInstall(lagging);
  cluster.heal();
  await cluster.until(() => !lagging.member.isServing, "the snapshot is about to be installed");
  await cluster.settle();
  assert.equal(refused.next(), ETCD_ERRORS.timeout);
  release();
  await caughtUp(cluster, lagging, leader);
  assert.equal(cluster.snapshotsDelivered, 1);
  const left = keys.slice(begun.response.kvs.length);
  assert.deepEqual(
    rest(resumed),
    left.map((key) => `${key}=old`),
  );
  assert.deepEqual(
    rest(await open()),
    keys.map((key) => `${key}=new`),
  );
  assert.equal(lagging.failure, null);
  await cluster.stop();
});

test("a streamed range with a custom sort order equals the plain range, including its limit", async () => {
  const cluster = new MemberCluster(1);
  const leader = await cluster.serving();
  const keys = 600;
  for (let i = 0; i < keys; i++) await put(cluster, leader, `k${(i * 7) % keys}`, `${i % 50}`);
  for (const limit of [0, 1, 10, 300, keys, keys + 1]) {
    for (const sortTarget of [SortTarget.VERSION, SortTarget.MOD, SortTarget.VALUE]) {
      const request = RangeRequest.create({
        key: bytes("k"),
        rangeEnd: bytes("l"),
        serializable: true,
        sortTarget,
        limit,
      });
      const whole = await leader.requests.range(request);
      const stream = await cluster.responseTo(leader.requests.rangeStream(request));
      assert.ok("kvs" in whole && "next" in stream);
      const chunks: RangeResponse[] = [];
      for (let isLast = false; !isLast;) {
        const chunk = stream.next();
        assert.ok(chunk !== null && "response" in chunk);
        isLast = chunk.isLast;
        chunks.push(RangeResponse.decode(Buffer.concat(chunk.response.pieces)));
      }
      assert.ok(
        chunks.every(({ kvs }) => kvs.length <= 250),
        "a chunk is bounded",
      );
      assert.deepEqual(
        RangeResponse.create({ ...chunks.at(-1), kvs: chunks.flatMap(({ kvs }) => kvs) }),
        RangeResponse.decode(RangeResponse.encode(whole)),
      );
    }
  }
  await cluster.stop();
});
