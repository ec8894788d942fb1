/** A full queue costs a reading client neither its watchers nor repeated work, and cannot pin history for ever. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { STALL_TIMEOUT_MS } from "../../../src/base/stall-timeout.ts";
import { MemoryBuckets } from "../../../src/etcd/backend/buckets.ts";
import { KNOBS } from "../../../src/etcd/knobs.ts";
import { ChangeLog } from "../../../src/etcd/mvcc/change-log.ts";
import { MvccStore } from "../../../src/etcd/mvcc/store.ts";
import { WatchHub } from "../../../src/etcd/watch/hub.ts";
import { COMPACTION_DELAY_MAX_MS } from "../../../src/etcd/watch/shields.ts";
import { WatchCreateRequest, type WatchResponse } from "../../../src/proto/gen/etcdserverpb.ts";

/** A revision with more than four changes is large. */
const knobs = { ...KNOBS, slice: { ...KNOBS.slice, keys: 4 } };
const KEYS = Array.from({ length: 80 }, (_, i) => `k${i}`);

class World {
  readonly store = new MvccStore(new MemoryBuckets(), { knobs });
  readonly hub = new WatchHub({
    view: this.store,
    makeHeader: (revision) => ({ clusterId: 1n, memberId: 2n, revision, raftTerm: 3 }),
    onWork() {},
    knobs,
  });

  /** Opens a stream with one watcher per key. Every response with events fills its queue. */
  watch(keys: readonly string[]) {
    const received: WatchResponse[] = [];
    const queue = { bytes: 1_000_000 };
    const stream = this.hub.openStream({
      send(response) {
        if (!response.created) received.push(response);
        return response.events.length === 0;
      },
      queuedBytes: () => queue.bytes,
    });
    for (const key of keys) stream.create(WatchCreateRequest.create({ key: Buffer.from(key), prevKv: true }));
    /** Reads to the end, and returns each event's revision and previous revision, or the cancellation. */
    const readAll = (): string[] => {
      for (this.work(); stream.blocked; this.work()) stream.drained();
      return received.flatMap(({ canceled, events }) =>
        canceled ? "cancelled" : events.map(({ kv, prevKv }) => `${kv?.modRevision}/${prevKv?.modRevision ?? 0}`),
      );
    };
    return { stream, queue, received, readAll };
  }

  put(keys: readonly string[]): void {
    for (const key of keys) this.store.put(Buffer.from(key), Buffer.from("value"), 0n);
    const { unheldKeys } = this.store;
    const events = this.store.commit();
    this.hub.publish(unheldKeys ?? events, this.store.revision);
    this.hub.flush();
  }

  work(): void {
    while (this.hub.work()) {}
  }

  /** Runs the compaction as far as the pins allow, and returns whether it has finished. */
  finishesCompaction(): boolean {
    let hasFinished = false;
    while (this.store.compactStep()) {}
    this.store.whenCompacted(this.store.compactedRevision, () => (hasFinished = true));
    return hasFinished;
  }
}

/** One watcher that has revision 2 in its sink and 3 in its stream, and needs 4 and 5 from compacted history. */
function behindCompaction() {
  const world = new World();
  const client = world.watch(["a"]);
  for (let i = 0; i < 4; i++) world.put(["a"]);
  world.store.compact(5);
  return { world, client };
}

test("80 watchers on one stream share one reading of a large revision, and survive a compaction", (context) => {
  const reads = context.mock.method(ChangeLog.prototype, "readRevision");
  const world = new World();
  world.put(KEYS);
  const client = world.watch(KEYS);
  world.put(KEYS);
  world.put(["other"]);
  world.put(["other"]);
  world.store.compact(5);
  assert.deepEqual(client.readAll(), Array(80).fill("3/2"));
  assert.equal(reads.mock.callCount(), 1);
  assert.deepEqual([world.hub.behindCount, world.finishesCompaction()], [0, true]);
});

test("streams that drain one after another share their readings of the next large revision", (context) => {
  const world = new World();
  const clients = KEYS.slice(0, 10).map((key) => world.watch([key]));
  world.put(KEYS);
  world.put(KEYS);
  world.work();
  const reads = context.mock.method(ChangeLog.prototype, "readRevision");
  for (const { stream } of clients) {
    stream.drained();
    world.hub.work();
  }
  for (const client of clients) assert.deepEqual(client.readAll(), ["2/0", "3/2"]);
  assert.equal(reads.mock.callCount(), 2);
});

test("a client that pauses briefly gets every event and previous value, despite a compaction", () => {
  const { world, client } = behindCompaction();
  world.hub.tick(STALL_TIMEOUT_MS - 1);
  assert.equal(world.finishesCompaction(), false);
  assert.deepEqual(client.readAll(), ["2/0", "3/2", "4/3", "5/4"]);
  assert.equal(world.finishesCompaction(), true);
});

test("a client that reads nothing is slow: the compaction proceeds, and cancels its watcher", () => {
  const { world, client } = behindCompaction();
  world.hub.tick(STALL_TIMEOUT_MS);
  assert.equal(world.finishesCompaction(), true);
  assert.deepEqual(client.readAll(), ["2/0", "3/2", "cancelled"]);
});

test("a client that reads a trickle delays compactions for a limited time", () => {
  const { world, client } = behindCompaction();
  for (let elapsedMs = 0; elapsedMs < COMPACTION_DELAY_MAX_MS; elapsedMs += 1000) {
    assert.equal(world.finishesCompaction(), false);
    world.put(["a"]);
    world.store.compact(world.store.revision);
    client.queue.bytes--;
    world.hub.tick(1000);
  }
  assert.equal(world.finishesCompaction(), true);
  assert.deepEqual(client.readAll(), ["2/0", "3/2", "cancelled"]);
});

test("a request that waits for a compaction ends the shields: the watcher is cancelled, and skips nothing", () => {
  const { world, client } = behindCompaction();
  const later = world.watch(["b"]);
  for (let i = 0; i < 4; i++) world.put(["b"]);
  world.hub.yieldToCompaction(5);
  assert.equal(world.finishesCompaction(), true);
  assert.deepEqual(client.readAll(), ["2/0", "3/2", "cancelled"]);

  // A watcher that does not delay the awaited compaction keeps its shield.
  world.store.compact(9);
  world.hub.yieldToCompaction(5);
  assert.deepEqual(later.readAll(), ["6/0", "7/6", "8/7", "9/8"]);
});

test("a closed stream delays no compaction", () => {
  const { world, client } = behindCompaction();
  client.stream.close();
  world.hub.tick(1);
  assert.equal(world.finishesCompaction(), true);
});

test("a blocked stream keeps one response per watcher, and counts it against the memory budget", () => {
  const world = new World();
  let heldBytes = 0;
  const stream = world.hub.openStream({
    send: ({ created }) => !created,
    account: { hold: ({ length }) => (heldBytes += length), release: ({ length }) => (heldBytes -= length) },
  });
  stream.create(WatchCreateRequest.create({ key: Buffer.from("a") }));
  world.put(["a"]);
  const responseBytes = heldBytes;
  assert.ok(responseBytes > 0);
  world.put(["a"]);
  world.work();
  assert.equal(heldBytes, responseBytes);
  stream.drained();
  assert.equal(heldBytes, 0);
});

test("the responses that wait in a blocked stream hold no more memory than is counted for them", () => {
  const world = new World();
  const held: Uint8Array[] = [];
  const stream = world.hub.openStream({
    send: () => false,
    account: { hold: (piece) => held.push(piece), release() {} },
  });
  for (const key of ["a", "b"]) stream.create(WatchCreateRequest.create({ key: Buffer.from(key) }));
  world.put(["a"]);
  assert.ok(held.length >= 2);
  for (const { length, buffer } of held) assert.equal(buffer.byteLength, length);
});
