/** What the rest of a member sees and does while a large entry is applied in slices, in logical time. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { STALL_TIMEOUT_MS } from "../../../src/base/stall-timeout.ts";
import { ETCD_ERRORS, isEtcdError } from "../../../src/etcd/errors.ts";
import { KNOBS } from "../../../src/etcd/knobs.ts";
import { ANONYMOUS, type SliceGate } from "../../../src/etcd/model.ts";
import type { PendingResult } from "../../../src/etcd/service/kv.ts";
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  WatchCreateRequest,
  WatchResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { bucketsDifference } from "../../../src/sim/checkers/store-contents.ts";
import { HEARTBEAT_MS, MemberCluster, REQUEST_TIMEOUT_MS, type TestNode } from "../../support/members.ts";
import { bytes } from "../apply/arbitraries.ts";
import { EVERYTHING, putOp, txnOf } from "../apply/txns.ts";

const KEYS = 60;
const OPTIONS = {
  member: {
    knobs: { ...KNOBS, slice: { keys: 1, bytes: 1024, scannedKeys: 10 } },
    snapshotCount: 3,
    catchUpEntries: 0,
  },
};
const keyOf = (i: number): string => `k${String(i).padStart(2, "0")}`;

/** A cluster with `KEYS` keys at revision 2. */
async function filled(size: number): Promise<{ readonly cluster: MemberCluster; readonly leader: TestNode }> {
  const cluster = new MemberCluster(size, OPTIONS);
  const leader = await cluster.serving();
  await cluster.responseTo(leader.requests.txn(txnOf(Array.from({ length: KEYS }, (_, i) => putOp(keyOf(i))))));
  await cluster.advance(10);
  return { cluster, leader };
}

/** Holds the result of a request once it has succeeded. */
function track<Response extends object>(pending: PendingResult<Response>): { result: Response | null } {
  const tracked = { result: null as Response | null };
  void Promise.resolve(pending).then((resolved) => {
    const result = typeof resolved === "function" ? resolved() : resolved;
    if (!isEtcdError(result)) tracked.result = result;
  });
  return tracked;
}

async function stepUntil(cluster: MemberCluster, condition: () => boolean): Promise<void> {
  for (let steps = 0; !condition(); steps++) {
    assert.ok(steps < 1000, "the condition is reached without the clock");
    await cluster.steps(1);
  }
}

/** Starts to delete all keys, and returns once the node has deleted the first few. */
async function beginDelete(cluster: MemberCluster, node: TestNode) {
  const deletion = track(node.requests.deleteRange(DeleteRangeRequest.create(EVERYTHING)));
  await stepUntil(cluster, () => node.member.isBetweenSlices);
  await cluster.steps(5);
  return deletion;
}

const getFirst = (node: TestNode, serializable: boolean) =>
  track(node.requests.range(RangeRequest.create({ key: bytes(keyOf(0)), serializable })));

function watch(node: TestNode, fields: Partial<WatchCreateRequest>): WatchResponse[] {
  const received: WatchResponse[] = [];
  const stream = node.member.watches.openStream({
    send({ pieces }) {
      const response = WatchResponse.decode(Buffer.concat(pieces));
      if (!response.created) received.push(response);
      return true;
    },
  });
  stream.create(WatchCreateRequest.create({ ...EVERYTHING, ...fields }));
  return received;
}

const revisionsIn = (responses: readonly WatchResponse[]): string[] =>
  responses.map(({ events }) => `${events.length} at ${[...new Set(events.map(({ kv }) => kv?.modRevision))]}`);

test("a sole member serves both read modes at the previous revision, and applies later writes afterwards", async () => {
  const { cluster, leader } = await filled(1);
  const { appliedIndex } = leader.member.status;
  const deletion = await beginDelete(cluster, leader);
  const put = track(leader.requests.put(PutRequest.create({ key: bytes(keyOf(0)) })));
  const reads = [getFirst(leader, true), getFirst(leader, false)];
  await stepUntil(cluster, () => reads.every(({ result }) => result !== null));
  for (const { result } of reads) assert.deepEqual([result?.header?.revision, result?.count], [2, 1]);
  const { status, store, isBetweenSlices } = leader.member;
  assert.deepEqual([isBetweenSlices, status.appliedIndex, store.counts.keys], [true, appliedIndex, KEYS]);
  await cluster.settle();
  assert.deepEqual([deletion.result?.deleted, deletion.result?.header?.revision], [KEYS, 3]);
  assert.deepEqual([put.result?.header?.revision, store.counts.keys], [4, 1]);
});

test("a write does not time out while it is being applied, unlike one that waits for it", async () => {
  const { cluster, leader } = await filled(1);
  const deletion = await beginDelete(cluster, leader);
  const put = leader.requests.put(PutRequest.create({ key: bytes("later") }));
  const endMs = cluster.clock.nowMs + REQUEST_TIMEOUT_MS + HEARTBEAT_MS;
  while (cluster.clock.runNext(endMs));
  assert.equal(await put, ETCD_ERRORS.timeout);
  await cluster.settle();
  assert.equal(deletion.result?.deleted, KEYS);
});

test("with several members, a linearizable read waits for the entry, which another may have acknowledged", async () => {
  const { cluster, leader } = await filled(3);
  await beginDelete(cluster, leader);
  const [stale, linearizable] = [getFirst(leader, true), getFirst(leader, false)];
  await cluster.settle();
  assert.deepEqual([stale.result?.count, linearizable.result?.count], [1, 0]);
});

for (const [size, expected] of [
  [1, 0],
  [3, 3],
] as const)
  test(`Raft runs before the next slice, so a quorum round among ${size} waits for ${expected} slices`, async (t) => {
    const { cluster, leader } = await filled(size);
    await beginDelete(cluster, leader);
    const { mock } = t.mock.method(leader.member.store, "deleteSlice");
    await stepUntil(cluster, () => mock.callCount() === 1);
    let slices: number | null = null;
    void leader.member.confirmLeadership().then((term) => {
      if (term !== null) slices = mock.callCount() - 1;
    });
    await stepUntil(cluster, () => slices !== null);
    assert.deepEqual([slices, leader.member.isBetweenSlices], [expected, true]);
  });

test("commits, backups and hashes between slices hold none of the entry, and a restart applies it again", async () => {
  const { cluster, leader } = await filled(1);
  const hashes = () => [track(leader.requests.hash()), track(leader.requests.hashKv({ revision: 0 }))];
  const before = hashes();
  await cluster.settle();
  await beginDelete(cluster, leader);
  const during = hashes();
  await stepUntil(cluster, () => during.every(({ result }) => result !== null));
  assert.deepEqual(during, before);
  const view = await leader.log.buffer.view();
  await leader.log.defragment();
  assert.ok(leader.member.isBetweenSlices);
  assert.deepEqual([view.range("key", {}).length, view.base.index], [KEYS, leader.member.status.appliedIndex]);
  cluster.restart(leader);
  await cluster.serving();
  assert.deepEqual([leader.member.store.revision, leader.log.buffer.range("key", {}).length], [3, 2 * KEYS]);
});

test("a member stops between slices without storing part of the entry", async () => {
  const { cluster, leader } = await filled(1);
  const deletion = leader.requests.deleteRange(DeleteRangeRequest.create(EVERYTHING));
  await stepUntil(cluster, () => leader.member.isBetweenSlices);
  await cluster.stop();
  assert.ok(isEtcdError(await deletion));
  assert.equal([...leader.log.durableState().state.keys.keys()].filter((key) => key.startsWith("key/")).length, KEYS);
});

test("a snapshot replaces the state of a follower that is between slices", async (t) => {
  const { cluster, leader } = await filled(3);
  const follower = cluster.nodes.find((node) => node !== leader) as TestNode;
  const received = watch(follower, {});
  // The follower's store stops advancing through the range, so its entry stays unfinished.
  const { store } = follower.member;
  const stuck = t.mock.method(store, "deleteSlice", (...[range]: Parameters<typeof store.deleteSlice>) => {
    return { deleted: 0, keys: 0, bytes: 0, scannedKeys: 0, next: range.from };
  });
  stuck.mock.mockImplementationOnce(Object.getPrototypeOf(store).deleteSlice);
  const run = async (condition: () => boolean): Promise<void> => {
    for (let rounds = 0; !condition(); rounds++) {
      assert.ok(rounds < 1000, "the condition is reached");
      await cluster.steps(10);
      cluster.clock.runNext(cluster.clock.nowMs + 100);
    }
  };
  track(leader.requests.deleteRange(DeleteRangeRequest.create(EVERYTHING)));
  await run(() => follower.member.isBetweenSlices);
  cluster.isolate(follower);
  for (let i = 0; i < 12; i++) {
    const put = track(leader.requests.put(PutRequest.create({ key: bytes("later") })));
    await run(() => put.result !== null);
    await leader.log.buffer.flush();
  }
  cluster.heal();
  await run(() => !follower.member.isBetweenSlices);
  await cluster.until(() => store.revision === 15 && follower.member.watches.behindCount === 0, "it has caught up");
  assert.equal(cluster.snapshotsDelivered, 1);
  assert.equal(bucketsDifference(follower.log.buffer, leader.log.buffer), null);
  assert.equal(revisionsIn(received)[0], `${KEYS} at 3`);
});

test("watchers get a large revision whole and in order, with previous values, despite a compaction", async () => {
  const { cluster, leader } = await filled(1);
  const [all, some] = [watch(leader, { prevKv: true }), watch(leader, { key: bytes("k1"), rangeEnd: bytes("k2") })];
  const putsOnly = watch(leader, { filters: [1] });
  const deletion = await beginDelete(cluster, leader);
  const late = watch(leader, {});
  const elsewhere = watch(leader, { key: bytes("z"), rangeEnd: bytes("") });
  track(leader.requests.put(PutRequest.create({ key: bytes("z") })));
  track(leader.requests.compact({ revision: 4, physical: false }));
  await stepUntil(cluster, () => elsewhere.length > 0 && leader.member.store.compactedRevision === 4);
  assert.deepEqual([deletion.result?.deleted, all, some, late], [KEYS, [], [], []]);
  await cluster.settle();
  assert.deepEqual([all, late, some, putsOnly].map(revisionsIn), [
    [`${KEYS} at 3`, "1 at 4"],
    [`${KEYS} at 3`, "1 at 4"],
    ["10 at 3"],
    ["1 at 4"],
  ]);
  assert.ok(all[0]?.events.every(({ prevKv }) => prevKv?.modRevision === 2));
  assert.equal(leader.log.buffer.range("key", {}).length, 1, "the compaction has finished");
  assert.equal(leader.member.watches.behindCount, 0);
});

test("a large read stops at the first slice after its call is cancelled", async () => {
  const { cluster, leader } = await filled(1);
  let slices = 0;
  let ended: unknown = null;
  const throwIfCancelled = (): null => {
    if (++slices === 3) throw new Error("cancelled");
    return null;
  };
  const pending = leader.requests.range(RangeRequest.create(EVERYTHING), undefined, (read) => read(throwIfCancelled));
  void Promise.resolve(pending).then(
    () => (ended = "served"),
    (error: Error) => (ended = error.message),
  );
  await stepUntil(cluster, () => ended !== null);
  assert.deepEqual([ended, slices], ["cancelled", 3]);
});

test("no compaction cancels a watcher that was up to date until a large revision", async () => {
  const { cluster, leader } = await filled(1);
  const between = { key: bytes("k10x"), rangeEnd: bytes("") };
  const [untouched, all] = [watch(leader, between), watch(leader, { prevKv: true })];
  await beginDelete(cluster, leader);
  for (const key of ["k10x", "z", "z", "z"]) track(leader.requests.put(PutRequest.create({ key: bytes(key) })));
  for (const revision of [6, 7]) track(leader.requests.compact({ revision, physical: false }));
  await stepUntil(cluster, () => leader.member.store.compactedRevision === 7);
  assert.equal(leader.member.watches.behindCount, 2);
  const late = watch(leader, { startRevision: 4 });
  await cluster.settle();
  const changes = (responses: WatchResponse[]): string[] =>
    responses.flatMap(({ events }) => events.map(({ kv, prevKv }) => `${kv?.modRevision}/${prevKv?.modRevision ?? 0}`));
  assert.deepEqual(changes(untouched), ["4/0"]);
  assert.deepEqual(changes(all).slice(KEYS - 1), ["3/2", "4/0", "5/0", "6/5", "7/6"]);
  assert.deepEqual(
    late.map(({ compactRevision }) => compactRevision),
    [7],
  );
  assert.deepEqual([leader.member.watches.behindCount, leader.log.buffer.range("key", {}).length], [0, 2]);
});

test("a client that stops reading during a large revision holds up a compaction only until it is slow", async () => {
  const { cluster, leader } = await filled(1);
  const compactedAt: number[] = [];
  const stream = leader.member.watches.openStream({
    send({ created, canceled, compactRevision }) {
      if (canceled) compactedAt.push(compactRevision);
      return !created;
    },
  });
  stream.create(WatchCreateRequest.create(EVERYTHING));
  await beginDelete(cluster, leader);
  for (let i = 0; i < 2; i++) track(leader.requests.put(PutRequest.create({ key: bytes("z") })));
  track(leader.requests.compact({ revision: 5, physical: false }));
  await cluster.settle();
  await cluster.advance(STALL_TIMEOUT_MS);
  assert.equal(leader.log.buffer.range("key", {}).length, 1);
  stream.drained();
  await cluster.settle();
  assert.deepEqual(compactedAt, [5]);
});

test("a read that waits for memory holds up no physical compaction, and starts again on the new state", async () => {
  const { cluster, leader } = await filled(1);
  let hasRoom = false;
  const waiting: (() => void)[] = [];
  let slices = 0;
  const gate: SliceGate = () => (hasRoom || ++slices < 20 ? null : new Promise((resolve) => waiting.push(resolve)));
  const list = async (revision: number) =>
    leader.requests.range(RangeRequest.create({ ...EVERYTHING, revision }), ANONYMOUS, (read) => read(gate));
  const current = track(list(0));
  const past = list(2);
  await stepUntil(cluster, () => waiting.length === 2);
  await cluster.responseTo(leader.requests.deleteRange(DeleteRangeRequest.create({ key: bytes(keyOf(0)) })));
  await cluster.responseTo(leader.requests.compact({ revision: 3, physical: true }));

  hasRoom = true;
  for (const wake of waiting) wake();
  await stepUntil(cluster, () => current.result !== null);
  assert.deepEqual([current.result?.header?.revision, current.result?.kvs.length], [3, KEYS - 1]);
  assert.equal(await past, ETCD_ERRORS.compacted);
});
