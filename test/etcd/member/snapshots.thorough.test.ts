/** Log compaction and catching up by snapshot, on members in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { encodeBase } from "../../../src/etcd/backend/base-codec.ts";
import { isEtcdError } from "../../../src/etcd/errors.ts";
import {
  PutRequest,
  RangeRequest,
  WatchCreateRequest,
  type WatchResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { holdInstall, MemberCluster, type TestNode } from "../../support/members.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (value: Uint8Array): string => new TextDecoder().decode(value);

/** Options that compact the log often. */
const COMPACT_OFTEN = { member: { snapshotCount: 10, catchUpEntries: 3 } };
/** A wait that is longer than the store's commit interval. */
const COMMIT_MS = 150;

async function put(cluster: MemberCluster, node: TestNode, key: string, value: string): Promise<void> {
  let answer: object | null = null;
  void Promise.resolve(node.requests.put(PutRequest.create({ key: bytes(key), value: bytes(value) }))).then((found) => {
    answer = found;
  });
  await cluster.until(() => answer !== null, `${key} is written`);
  assert.ok(answer !== null && !isEtcdError(answer), inspect(answer));
}

/** Writes `count` keys, slowly enough for the store to commit and the log to be compacted. */
async function putMany(cluster: MemberCluster, node: TestNode, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    await put(cluster, node, `k${i % 7}`, String(i));
    await cluster.advance(COMMIT_MS / 5);
  }
  await cluster.advance(COMMIT_MS);
}

function follower(cluster: MemberCluster, leader: TestNode): TestNode {
  const found = cluster.nodes.find((node) => node !== leader);
  assert.ok(found !== undefined);
  return found;
}

/** Returns a counter of the store copies that the member makes from now on. */
function countCopies({ log }: TestNode): () => number {
  let copies = 0;
  const copyStore = log.copyStore.bind(log);
  log.copyStore = () => {
    copies++;
    return copyStore();
  };
  return () => copies;
}

/** The member's keys, each with its latest value and revision. */
function contents(node: TestNode): readonly string[] {
  const answer = node.requests.range(
    RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), serializable: true }),
  );
  assert.ok(!(answer instanceof Promise) && !isEtcdError(answer), "the member serves");
  return answer.kvs.map(({ key, value, modRevision }) => `${text(key)}=${text(value)}@${modRevision}`);
}

async function agree(cluster: MemberCluster): Promise<void> {
  await cluster.serving();
  const same = (): boolean => {
    const revisions = cluster.nodes.map(({ member }) => `${member.status.revision} ${member.status.appliedIndex}`);
    return cluster.nodes.every((node) => node.member.isServing) && new Set(revisions).size === 1;
  };
  await cluster.until(same, "all have applied the same");
  const [first, ...rest] = cluster.nodes.map(contents);
  for (const each of rest) assert.deepEqual(each, first);
}

test("a follower needs one snapshot, although the log is compacted several times while it is copied", async () => {
  const cluster = new MemberCluster(3, COMPACT_OFTEN);
  const leader = await cluster.serving();
  cluster.isolate(follower(cluster, leader));
  await putMany(cluster, leader, 40);
  const copyStore = leader.log.copyStore.bind(leader.log);
  const resume = Promise.withResolvers<void>();
  let copiedAt: number | null = null;
  leader.log.copyStore = async () => {
    const copy = await copyStore();
    copiedAt ??= copy.base.index;
    await resume.promise;
    return copy;
  };
  cluster.heal();
  await cluster.until(() => copiedAt !== null, "the store is copied");
  await putMany(cluster, leader, 40);
  resume.resolve();
  await agree(cluster);
  assert.equal(cluster.snapshotsDelivered, 1);
});

test("a follower that needs compacted entries gets a snapshot, and its watchers see each event exactly once", async () => {
  const cluster = new MemberCluster(3, COMPACT_OFTEN);
  const leader = await cluster.serving();
  const lagging = follower(cluster, leader);
  await put(cluster, leader, "k0", "first");
  const seen: string[] = [];
  const collect = ({ events }: WatchResponse): void => {
    for (const { kv } of events) seen.push(`${text(kv?.key ?? bytes(""))}@${kv?.modRevision}`);
  };
  const stream = lagging.member.watches.openStream({
    send: (response) => {
      collect(response as WatchResponse);
      return true;
    },
  });
  stream.create(WatchCreateRequest.create({ key: bytes("k"), rangeEnd: bytes("l"), startRevision: 2 as never }));
  cluster.isolate(lagging);
  await putMany(cluster, leader, 40);
  const before = lagging.member.status.revision;
  cluster.heal();
  let lowest = Number.POSITIVE_INFINITY;
  await cluster.until(() => {
    lowest = Math.min(lowest, lagging.member.status.revision);
    return lagging.member.status.revision === leader.member.status.revision;
  }, "the follower has caught up");
  assert.equal(lowest, before, "the revision never decreased");
  assert.equal(cluster.snapshotsDelivered, 1);
  await agree(cluster);
  await cluster.settle();
  assert.deepEqual(
    seen.map((event) => Number(event.split("@")[1])),
    Array.from({ length: 41 }, (_, i) => i + 2),
  );
  await put(cluster, leader, "k0", "last");
  await agree(cluster);
  await cluster.settle();
  assert.equal(seen.at(-1), "k0@43");
  await cluster.stop();
});

test("the byte limit also triggers log compaction, and caps the entries kept for lagging followers", async () => {
  const cluster = new MemberCluster(3, { member: { logBytes: 8_000 } });
  const leader = await cluster.serving();
  const lagging = follower(cluster, leader);
  for (const [count, snapshots] of [
    [4, 0],
    [30, 1],
  ] as const) {
    cluster.isolate(lagging);
    for (let i = 0; i < count; i++) {
      await put(cluster, leader, `k${i}`, "x".repeat(1_000));
      await cluster.advance(COMMIT_MS / 5);
    }
    await cluster.advance(COMMIT_MS);
    cluster.heal();
    await agree(cluster);
    assert.equal(cluster.snapshotsDelivered, snapshots, `after ${count} entries`);
  }
  cluster.restart(leader);
  assert.ok(leader.log.entries.length < 20, `${leader.log.entries.length} entries are left on the disk`);
  await agree(cluster);
  await cluster.stop();
});

test("a failed snapshot transfer is retried until one succeeds", async () => {
  const cluster = new MemberCluster(3, COMPACT_OFTEN);
  const leader = await cluster.serving();
  const lagging = follower(cluster, leader);
  cluster.isolate(lagging);
  await putMany(cluster, leader, 40);
  const copies = countCopies(leader);
  cluster.failsSnapshots = true;
  cluster.heal();
  await cluster.advance(5000);
  assert.equal(cluster.snapshotsDelivered, 0);
  assert.notEqual(lagging.member.status.revision, leader.member.status.revision);
  assert.deepEqual([copies(), leader.log.openCopies], [1, 1], "all attempts share a copy");
  cluster.failsSnapshots = false;
  await agree(cluster);
  assert.equal(cluster.snapshotsDelivered, 1);
  await cluster.advance(5000);
  assert.equal(leader.log.openCopies, 0);
  await cluster.stop();
});

test("a store copy is deleted when its follower disappears or the leader stops", async () => {
  for (const end of ["follower", "leader"] as const) {
    const cluster = new MemberCluster(3, COMPACT_OFTEN);
    const leader = await cluster.serving();
    const lagging = follower(cluster, leader);
    cluster.isolate(lagging);
    await putMany(cluster, leader, 40);
    cluster.failsSnapshots = true;
    cluster.heal();
    await cluster.until(() => leader.log.openCopies === 1, "a snapshot is sent");
    if (end === "follower") {
      cluster.isolate(lagging);
      await cluster.advance(5000);
      assert.equal(leader.log.openCopies, 0);
    }
    await cluster.stop();
    assert.equal(leader.log.openCopies, 0, `the ${end} has ended`);
  }
});

test("a snapshot with nothing new is declined, and the follower reports its commit index", async () => {
  const cluster = new MemberCluster(3, COMPACT_OFTEN);
  const leader = await cluster.serving();
  await putMany(cluster, leader, 12);
  const other = follower(cluster, leader);
  await agree(cluster);
  const base = other.log.buffer.durableBase;
  assert.ok(base !== null);
  const before = cluster.sent.length;
  assert.equal(await other.handler?.snapshot(leader.id, encodeBase(base), 100), null);
  await cluster.settle();
  const answer = cluster.sent.slice(before).find(({ kind, from }) => kind === "append-response" && from === other.id);
  assert.ok(answer?.kind === "append-response" && answer.rejected === null);
  assert.equal(answer.index, other.member.status.commitIndex);
  await cluster.stop();
});

test("several lagging followers share one store copy", async () => {
  const cluster = new MemberCluster(5, COMPACT_OFTEN);
  const leader = await cluster.serving();
  const lagging = cluster.nodes.filter((node) => node !== leader).slice(0, 2);
  for (const node of lagging) cluster.isolate(node);
  await putMany(cluster, leader, 40);
  const copies = countCopies(leader);
  cluster.heal();
  await agree(cluster);
  assert.equal(cluster.snapshotsDelivered, 2);
  assert.deepEqual([copies(), leader.log.openCopies], [1, 0]);
  await cluster.stop();
});

test("a crash at any step of catching up by a snapshot loses nothing, and the follower catches up after it", async () => {
  for (let steps = 0; steps < 60; steps += 3) {
    const cluster = new MemberCluster(3, COMPACT_OFTEN);
    const leader = await cluster.serving();
    const lagging = follower(cluster, leader);
    cluster.isolate(lagging);
    await putMany(cluster, leader, 25);
    cluster.heal();
    await cluster.until(() => lagging.member.status.leader === leader.id, "the follower hears the leader");
    await cluster.steps(steps);
    cluster.restart(lagging);
    await agree(cluster);
    await cluster.stop();
  }
});

test("a member with a compacted log restarts from its store, with nothing lost or applied twice", async () => {
  const cluster = new MemberCluster(3, COMPACT_OFTEN);
  const leader = await cluster.serving();
  await putMany(cluster, leader, 33);
  const expected = contents(leader);
  const { revision } = leader.member.status;
  for (const node of cluster.nodes) cluster.restart(node);
  for (const node of cluster.nodes) {
    assert.ok((node.log.base?.index ?? 0) > 10, "the log was compacted");
    assert.ok(node.log.entries.length < 30, `${node.log.entries.length} entries`);
  }
  const next = await cluster.serving();
  assert.deepEqual(contents(next), expected);
  assert.equal(next.member.status.revision, revision);
  await put(cluster, next, "k0", "more");
  assert.equal(next.member.status.revision, revision + 1);
  await agree(cluster);
  await cluster.stop();
});

test("entries that arrive during a snapshot's installation are applied and published after it", async () => {
  const cluster = new MemberCluster(3, COMPACT_OFTEN);
  const leader = await cluster.serving();
  const lagging = follower(cluster, leader);
  const seen: number[] = [];
  const stream = lagging.member.watches.openStream({
    send: (response) => {
      for (const { kv } of (response as WatchResponse).events) seen.push(kv?.modRevision as number);
      return true;
    },
  });
  stream.create(WatchCreateRequest.create({ key: bytes("k"), rangeEnd: bytes("l") }));
  cluster.isolate(lagging);
  await putMany(cluster, leader, 40);
  cluster.heal();
  const release = holdInstall(lagging);
  await cluster.until(() => !lagging.member.isServing, "the snapshot is about to be installed");
  for (const value of ["a", "b"]) await put(cluster, leader, "k0", value);
  const { commitIndex } = leader.member.status;
  await cluster.until(() => lagging.member.status.commitIndex === commitIndex, "the follower has the entries");
  await cluster.advance(COMMIT_MS);
  assert.ok(lagging.member.status.appliedIndex < commitIndex, "and has not applied them");
  release();
  await agree(cluster);
  await cluster.settle();
  assert.equal(lagging.failure, null);
  assert.deepEqual(
    seen,
    Array.from({ length: 42 }, (_, i) => i + 2),
  );
  await cluster.stop();
});

test("reads wait during a snapshot's installation, and then see the new state", async () => {
  const cluster = new MemberCluster(3, COMPACT_OFTEN);
  const leader = await cluster.serving();
  const lagging = follower(cluster, leader);
  cluster.isolate(lagging);
  await putMany(cluster, leader, 40);
  cluster.heal();
  const release = holdInstall(lagging);
  await cluster.until(() => !lagging.member.isServing, "the snapshot is about to be installed");
  let answer: object | null = null;
  void Promise.resolve(lagging.requests.range(RangeRequest.create({ key: bytes("k4"), serializable: true }))).then(
    (read) => {
      answer = typeof read === "function" ? read() : read;
    },
  );
  await cluster.advance(500);
  assert.equal(answer, null);
  release();
  await cluster.until(() => answer !== null, "the read is answered");
  assert.ok(answer !== null && "kvs" in answer);
  const [kv] = (answer as { kvs: readonly { value: Uint8Array }[] }).kvs;
  assert.equal(text(kv?.value ?? bytes("")), "39");
  await agree(cluster);
  await cluster.stop();
});
