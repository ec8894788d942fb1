/** Leases on real members in logical time, including the log, quorum rounds, forwarding and restarts. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { isEtcdError } from "../../../src/etcd/errors.ts";
import { KNOBS } from "../../../src/etcd/knobs.ts";
import { LeaseService } from "../../../src/etcd/service/lease.ts";
import {
  DeleteRangeRequest,
  LeaseGrantRequest,
  type LeaseTimeToLiveResponse,
  PutRequest,
  RangeRequest,
  type RangeResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { type ClusterOptions, ELECTION_MS, HEARTBEAT_MS, MemberCluster, type TestNode } from "../../support/members.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

class LeaseCluster extends MemberCluster {
  readonly leases = new Map<TestNode, LeaseService>();

  constructor(size: number, options: ClusterOptions = {}) {
    super(size, options);
    for (const node of this.nodes) this.serve(node);
  }

  serve(node: TestNode): void {
    const options = { clock: this.clock, electionMs: ELECTION_MS, checkQuota: () => null };
    this.leases.set(node, new LeaseService(node.member, options));
  }

  override restart(node: TestNode): void {
    super.restart(node);
    this.serve(node);
  }

  of(node: TestNode): LeaseService {
    return this.leases.get(node) as LeaseService;
  }

  /** Advances time until the result is available. Returns an error as its message. */
  async answer<Response extends object>(
    soon: Response | Promise<Response>,
  ): Promise<Exclude<Response, { code: number }> | string> {
    let settled: Response | undefined;
    void Promise.resolve(soon).then((response) => {
      settled = response;
    });
    await this.until(() => settled !== undefined, "an answer");
    const result = settled as Response;
    return isEtcdError(result) ? result.message : (result as Exclude<Response, { code: number }>);
  }

  async grant(node: TestNode, ttl: number, id = 0n): Promise<bigint> {
    const granted = await this.answer(this.of(node).grant(LeaseGrantRequest.create({ ttl, id })));
    assert.ok(typeof granted === "object", String(granted));
    return granted.id;
  }

  async renew(node: TestNode, id: bigint): Promise<number | string> {
    const renewed = await this.answer(this.of(node).keepAlive({ id }));
    return typeof renewed === "string" ? renewed : renewed.ttl;
  }

  async timeLeft(node: TestNode, id: bigint): Promise<LeaseTimeToLiveResponse> {
    const left = await this.answer(this.of(node).timeToLive({ id, keys: true }));
    assert.ok(typeof left === "object", String(left));
    return left as LeaseTimeToLiveResponse;
  }

  async put(node: TestNode, key: string, lease: bigint): Promise<void> {
    const put = await this.answer(Promise.resolve(node.requests.put(PutRequest.create({ key: bytes(key), lease }))));
    assert.ok(typeof put === "object", String(put));
  }

  async keys(node: TestNode): Promise<readonly string[]> {
    const request = RangeRequest.create({ key: bytes("\0"), rangeEnd: bytes("\0") });
    const soon = await this.answer(Promise.resolve(node.requests.range(request)));
    const range = (typeof soon === "function" ? (soon as () => RangeResponse)() : soon) as RangeResponse;
    return range.kvs.map(({ key }) => text(key));
  }
}

test("a lease can be granted and renewed through any member, and its keys are deleted when it expires", async () => {
  const cluster = new LeaseCluster(3);
  await cluster.serving();
  const [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode];
  const id = await cluster.grant(b, 5);
  assert.ok(id > 0n);
  for (const [node, key] of [
    [a, "k2"],
    [b, "k1"],
    [c, "free"],
  ] as const)
    await cluster.put(node, key, key === "free" ? 0n : id);
  for (let i = 0; i < 6; i++) {
    await cluster.advance(3_000);
    assert.equal(await cluster.renew(cluster.nodes[i % 3] as TestNode, id), 5);
  }
  await cluster.advance(500);
  const left = await cluster.timeLeft(c, id);
  assert.deepEqual([left.ttl, left.grantedTtl, left.keys.map(text)], [4, 5, ["k1", "k2"]]);
  const { revision } = a.member.status;
  await cluster.advance(6_500);
  assert.deepEqual(await cluster.keys(b), ["free"]);
  assert.equal(a.member.status.revision, revision + 1, "all its keys in one revision");
  for (const node of cluster.nodes) {
    assert.equal(await cluster.renew(node, id), 0);
    assert.deepEqual((await cluster.timeLeft(node, id)).ttl, -1);
    const { granted, revoked, renewed, expired } = cluster.of(node).counts;
    const byLeader = node.member.status.role === "leader" ? [6, 1] : [0, 0];
    assert.deepEqual([granted, revoked, renewed, expired], [1, 1, ...byLeader]);
  }
  await cluster.stop();
});

test("a TTL is raised to the minimum, generated ids are unique, and ids in use are rejected", async () => {
  const cluster = new LeaseCluster(1);
  const node = await cluster.serving();
  const requests = cluster.of(node);
  const granted = await cluster.answer(requests.grant(LeaseGrantRequest.create({ ttl: -1 })));
  assert.ok(typeof granted === "object" && granted.ttl === 2 && granted.id > 0n);
  assert.notEqual(await cluster.grant(node, 9), granted.id);
  assert.equal(await cluster.grant(node, 9, -5n), -5n);
  const again = LeaseGrantRequest.create({ ttl: 9, id: -5n });
  assert.equal(await cluster.answer(requests.grant(again)), "etcdserver: lease already exists");
  // Take the id that the member would generate next, so that it has to retry with another.
  const chosen = await cluster.grant(node, 9);
  await cluster.grant(node, 9, chosen + 3n);
  assert.equal(await cluster.grant(node, 9), chosen + 5n);
  const long = LeaseGrantRequest.create({ ttl: 9_000_000_001 });
  assert.equal(await cluster.answer(requests.grant(long)), "etcdserver: too large lease TTL");
  assert.equal(await cluster.answer(requests.revoke({ id: 77n })), "etcdserver: requested lease not found");
  await cluster.stop();
});

test("a partitioned leader revokes no lease that the majority keeps alive", async () => {
  const cluster = new LeaseCluster(3);
  const old = await cluster.serving();
  const others = cluster.nodes.filter((node) => node !== old) as [TestNode, TestNode];
  const id = await cluster.grant(old, 4);
  await cluster.put(old, "k", id);
  cluster.isolate(old);
  const stale = cluster.of(old).keepAlive({ id });
  await cluster.until(() => cluster.leader(others) !== null, "another leader");
  for (let i = 0; i < 6; i++) {
    assert.equal(await cluster.renew(others[i % 2] as TestNode, id), 4);
    await cluster.advance(2_000);
  }
  cluster.heal();
  assert.notDeepEqual(await cluster.answer(stale), 4);
  await cluster.until(
    () => old.member.status.leader !== 0n && old.member.status.role !== "leader",
    "the old leader follows",
  );
  for (const node of cluster.nodes) assert.deepEqual(await cluster.keys(node), ["k"]);
  assert.equal(await cluster.renew(old, id), 4);
  await cluster.stop();
});

test("a leader that has not applied a revocation yet acknowledges no renewal after it (etcd's pull request 20590)", async () => {
  const cluster = new LeaseCluster(3);
  const leader = await cluster.serving();
  const other = cluster.nodes.find((node) => node !== leader) as TestNode;
  const id = await cluster.grant(leader, 60);
  // The followers commit the revocation. The leader's WAL is not synced, so it does not apply it.
  leader.log.held = true;
  const revoked = await cluster.answer(cluster.of(other).revoke({ id }));
  assert.equal(typeof revoked, "object");
  assert.notEqual(leader.member.leases.get(id), null);
  const late = [cluster.of(leader).keepAlive({ id }), cluster.of(other).keepAlive({ id })];
  await cluster.advance(300);
  leader.log.release();
  for (const answer of late) assert.equal(((await cluster.answer(answer)) as { ttl: number }).ttl, 0);
  await cluster.stop();
});

test("leases, their keys and their checkpoints survive a restart", async () => {
  const cluster = new LeaseCluster(1);
  const node = await cluster.serving();
  const id = await cluster.grant(node, 1_000);
  const brief = await cluster.grant(node, 30);
  for (const [key, lease] of [
    ["a", id],
    ["b", id],
    ["c", brief],
    ["a", brief],
  ] as const)
    await cluster.put(node, key, lease);
  for (let i = 0; i < 15; i++) {
    await cluster.advance(20_500);
    assert.equal(await cluster.renew(node, brief), 30);
  }
  assert.equal(node.member.leases.get(id)?.remainingSeconds, 700);
  cluster.restart(node);
  await cluster.serving();
  const left = await cluster.timeLeft(node, id);
  assert.ok(left.ttl >= 699 && left.ttl <= 701, `${left.ttl}: the checkpointed TTL plus one election timeout`);
  assert.deepEqual(left.keys.map(text), ["b"]);
  assert.deepEqual((await cluster.timeLeft(node, brief)).keys.map(text), ["a", "c"]);
  await cluster.advance(33_000);
  assert.deepEqual(await cluster.keys(node), ["b"]);
  await cluster.stop();
});

test("pending lease requests fail with 'server stopped' when the member stops", async () => {
  const cluster = new LeaseCluster(3);
  await cluster.serving();
  const node = cluster.nodes.find(({ member }) => member.status.role !== "leader") as TestNode;
  const id = await cluster.grant(node, 60);
  cluster.isolate(node);
  const early = cluster.of(node).keepAlive({ id });
  await cluster.settle();
  const late = cluster.of(node).keepAlive({ id });
  void node.member.stop();
  for (const waiting of [early, late, cluster.of(node).keepAlive({ id })])
    assert.equal(await cluster.answer(waiting), "etcdserver: server stopped");
  await cluster.stop();
});

/** Starts a deletion that the leader applies in slices until `finish` is called, while time passes in `run`. */
async function beginLongWrite(context: TestContext, cluster: LeaseCluster, leader: TestNode) {
  const { store } = leader.member;
  const stuck = context.mock.method(store, "deleteSlice", (...[range]: Parameters<typeof store.deleteSlice>) => {
    return { deleted: 0, keys: KNOBS.slice.keys, bytes: 0, scannedKeys: 0, next: range.from };
  });
  const run = async (ms: number): Promise<void> => {
    for (const endMs = cluster.clock.nowMs + ms; cluster.clock.nowMs < endMs; await cluster.steps(20))
      cluster.clock.advance(HEARTBEAT_MS / 2);
  };
  void leader.requests.deleteRange(DeleteRangeRequest.create({ key: bytes("x"), rangeEnd: bytes("y") }));
  await run(HEARTBEAT_MS);
  assert.ok(leader.member.isBetweenSlices);
  return { run, finish: () => stuck.mock.restore() };
}

test("keepalives through any member are acknowledged while the leader applies a write that outlasts the TTL", async (t) => {
  const cluster = new LeaseCluster(3);
  const leader = await cluster.serving();
  const follower = cluster.nodes.find((node) => node !== leader) as TestNode;
  const [own, forwarded, abandoned] = [1n, 2n, 3n];
  for (const id of [own, forwarded, abandoned]) await cluster.grant(leader, 2, id);
  const { run, finish } = await beginLongWrite(t, cluster, leader);
  for (let round = 0; round < 5; round++) {
    const ttls: unknown[] = [];
    for (const pending of [
      cluster.of(leader).keepAlive({ id: own }),
      cluster.of(follower).keepAlive({ id: forwarded }),
    ])
      void pending.then((result) => ttls.push(isEtcdError(result) ? result.message : result.ttl));
    await run(700);
    assert.deepEqual(ttls, [2, 2]);
  }
  finish();
  await cluster.settle();
  assert.deepEqual(
    [...leader.member.leases.list()].map(({ id }) => id),
    [own, forwarded],
  );
  await cluster.stop();
});

test("a lease request waits for a grant, a revocation or a key that only the followers have applied", async (t) => {
  const cluster = new LeaseCluster(3);
  const leader = await cluster.serving();
  const follower = cluster.nodes.find((node) => node !== leader) as TestNode;
  const [revoked, attached, granted] = [1n, 2n, 3n];
  for (const id of [revoked, attached]) await cluster.grant(leader, 60, id);
  const { run, finish } = await beginLongWrite(t, cluster, leader);
  const leases = cluster.of(follower);
  void leases.revoke({ id: revoked });
  void leases.grant({ id: granted, ttl: 30 });
  void follower.requests.put(PutRequest.create({ key: bytes("k"), lease: attached }));
  await run(200);
  assert.deepEqual(follower.member.leases.keysOf(attached), ["k"]);
  const renewals = [revoked, granted].map((id) => leases.keepAlive({ id }));
  const left = leases.timeToLive({ id: attached, keys: true });
  await run(500);
  finish();
  const ttls = (await cluster.answer(Promise.all(renewals))) as { ttl: number }[];
  assert.deepEqual(
    ttls.map(({ ttl }) => ttl),
    [0, 30],
  );
  assert.deepEqual(((await cluster.answer(left)) as LeaseTimeToLiveResponse).keys.map(text), ["k"]);
  await cluster.stop();
});

test("a keepalive that arrived in time behind another renews its lease, however long the leader's disk takes", async () => {
  const cluster = new LeaseCluster(3);
  const leader = await cluster.serving();
  const follower = cluster.nodes.find((node) => node !== leader) as TestNode;
  for (const node of [leader, follower]) {
    const [other, id] = [await cluster.grant(leader, 60), await cluster.grant(leader, 2)];
    await cluster.advance(1400);
    leader.log.held = true;
    await cluster.put(follower, "k", 0n);
    void cluster.of(node).keepAlive({ id: other });
    await cluster.advance(100);
    const renewal = cluster.of(node).keepAlive({ id });
    await cluster.advance(1500);
    leader.log.release();
    assert.equal(((await cluster.answer(renewal)) as { ttl: number }).ttl, 2);
  }
  await cluster.stop();
});

test("a renewal that must clear a checkpoint behind a long write does not delay the others of its batch", async (t) => {
  const cluster = new LeaseCluster(3);
  const leader = await cluster.serving();
  const follower = cluster.nodes.find((node) => node !== leader) as TestNode;
  const [long, short] = [await cluster.grant(leader, 600), await cluster.grant(leader, 5)];
  await cluster.answer(leader.member.write({ leaseCheckpoint: { checkpoints: [{ id: long, remainingTtl: 300 }] } }));
  const { run, finish } = await beginLongWrite(t, cluster, leader);
  const renewed: bigint[] = [];
  // The first goes alone, and the other two share the next batch.
  for (const id of [short, long, short])
    void cluster
      .of(follower)
      .keepAlive({ id })
      .then(() => renewed.push(id));
  await run(500);
  assert.deepEqual(renewed, [short, short]);
  finish();
  await cluster.until(() => renewed.includes(long), "the long lease is renewed");
  assert.equal(leader.member.leases.get(long)?.remainingSeconds, null);
  await cluster.stop();
});
