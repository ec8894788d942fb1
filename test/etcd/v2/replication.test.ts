/** The v2 store in a cluster: read modes, expiry, restarts, snapshots, older releases and authentication. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { hex } from "../../../src/base/ids.ts";
import { ROOT } from "../../../src/etcd/model.ts";
import { AuthUserAddRequest, InternalRaftRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { V2Command } from "../../../src/proto/gen/v2pb.ts";
import type { TestNode } from "../../support/members.ts";
import { started, type V2Cluster } from "./support.ts";

const SHORT_LOG = { member: { snapshotCount: 5, catchUpEntries: 1 } };

function v2Records({ log }: TestNode): number {
  return log.buffer.range("meta", { from: Buffer.from("v2/"), to: Buffer.from("v20") }).length;
}

function v2Entries({ sent }: V2Cluster): number {
  const entries = sent.flatMap((message) => (message.kind === "append" ? message.entries : []));
  const commands = entries.filter(({ kind, data }) => kind === "normal" && InternalRaftRequest.decode(data).v2);
  return new Set(commands.map(({ index }) => index)).size;
}

/** Writes v3 entries until the leader's log no longer reaches back to what an isolated member has. */
async function compactLog(cluster: V2Cluster, leader: TestNode): Promise<void> {
  for (let round = 0; round < 2; round++) {
    await cluster.advance(200);
    const writes = Array.from({ length: 6 }, () => leader.member.write({ leaseCheckpoint: { checkpoints: [] } }));
    await cluster.responseTo(Promise.all(writes));
  }
}

async function enableAuth(cluster: V2Cluster, { member }: TestNode): Promise<void> {
  const authUserAdd = AuthUserAddRequest.create({ name: ROOT, options: { noPassword: true } });
  for (const command of [{ authUserAdd }, { authUserGrantRole: { user: ROOT, role: ROOT } }, { authEnable: {} }])
    assert.equal((await cluster.responseTo(member.write(command))).kind, "auth");
}

test("in a partition, a plain read is stale, while a quorum read and a write fail", async () => {
  const { cluster, leader, follower } = await started(3);
  await cluster.send(follower, "PUT /v2/keys/a?value=old");
  cluster.isolate(follower);
  await cluster.send(leader, "PUT /v2/keys/a?value=new");
  assert.equal((await cluster.send(follower, "GET /v2/keys/a")).json.node.value, "old");
  const failing = ["GET /v2/keys/a?quorum=true", "PUT /v2/keys/a?value=lost"].map((line) =>
    cluster.begin(follower, line),
  );
  for (const { status, json } of await cluster.responseTo(Promise.all(failing)))
    assert.deepEqual([status, json.errorCode], [500, 300]);
  cluster.heal();
  assert.equal((await cluster.send(follower, "GET /v2/keys/a?quorum=true")).json.node.value, "new");
});

test("reads and waits leave no v2 entry and no v2 record", async () => {
  const { cluster, leader } = await started(3);
  for (const path of ["keys?quorum=true", "keys/a?wait=true", "members", "stats/store"])
    assert.equal((await cluster.send(leader, `GET /v2/${path}`)).status, 200);
  await cluster.advance(1100);
  assert.deepEqual([v2Entries(cluster), v2Records(leader)], [0, 0]);
  await cluster.send(leader, "PUT /v2/keys/a");
  assert.deepEqual([v2Entries(cluster), v2Records(leader)], [1, 3]);
});

test("only the leader's entry expires a node: not before it is due, not after a refresh, and under a new leader", async () => {
  const { cluster, leader, follower } = await started(3);
  await cluster.send(follower, "PUT /v2/keys/d?dir=true&ttl=2");
  await cluster.send(follower, "PUT /v2/keys/d/inner?ttl=100");
  const wait = await cluster.send(follower, "GET /v2/keys/d/inner?wait=true");
  await cluster.advance(1900);
  await cluster.send(follower, "PUT /v2/keys/d?prevExist=true&refresh=true&ttl=2");
  await cluster.advance(1900);
  assert.deepEqual([wait.events, v2Entries(cluster)], [[], 3]);
  cluster.isolate(leader);
  await cluster.until(() => wait.isEnded, "the expiry");
  assert.deepEqual(wait.events, ["expire /d"]);
  assert.equal((await cluster.send(leader, "GET /v2/keys/d/inner")).status, 200);
  cluster.heal();
  assert.deepEqual(await cluster.stateOf(leader), await cluster.stateOf(follower));
  assert.equal(leader.member.v2.tree.bytes, 0);
});

test("a restarted member and one that got a snapshot have the leader's state, and expire ties in its order", async () => {
  const { cluster, leader, follower, other } = await started(3, SHORT_LOG);
  await cluster.send(leader, "PUT /v2/keys/gone/x/y");
  const stream = await cluster.send(follower, "GET /v2/keys/w?wait=true&recursive=true&stream=true");
  cluster.isolate(follower);
  await cluster.sendMany(leader, 20, (i) => `PUT /v2/keys/t/${i}?value=%FF${i}`);
  // The TTLs are set in another order than the one in which the nodes are stored and loaded.
  await cluster.sendMany(leader, 20, (i) => `PUT /v2/keys/t/${(7 * i) % 20}?prevExist=true&refresh=true&ttl=4`);
  for (const line of ["PUT /w/1", "PUT /w/_hidden", "DELETE /gone?recursive=true", "PUT /w/1?dir=true"])
    await cluster.send(leader, line.replace(" ", " /v2/keys"));
  await compactLog(cluster, leader);
  cluster.restart(other);
  cluster.heal();
  for (const node of [follower, other]) assert.deepEqual(await cluster.stateOf(node), await cluster.stateOf(leader));
  assert.equal(cluster.snapshotsDelivered, 1);
  assert.deepEqual(stream.events, ["set /w/1", "set /w/1"]);
  assert.ok(follower.member.v2.tree.hasChildren("/t"));
  await cluster.until(() => !leader.member.v2.tree.hasChildren("/t"), "the expiries");
  for (const node of [follower, other]) assert.deepEqual(await cluster.stateOf(node), await cluster.stateOf(leader));
});

test("writes and expiries wait until every member is known to apply them", async () => {
  const { cluster, leader, follower, other } = await started(3);
  const refusal = async (): Promise<string> => (await cluster.send(follower, "PUT /v2/keys/a?ttl=1")).json.cause;
  cluster.support.set(other.id, "no");
  assert.equal(await refusal(), `etcdserver: not capable: member ${hex(other.id)} runs a release without the v2 API`);
  cluster.support.set(other.id, "unknown");
  assert.match(await refusal(), /is not connected, and may run a release without the v2 API$/);
  const held = refusal();
  cluster.clock.after(4000, () => {
    assert.equal(v2Entries(cluster), 0);
    cluster.support.set(other.id, "yes");
  });
  assert.equal(await held, undefined, "a write waits for a member that is starting");
  // The member is now recorded, which outlasts a restart, and holds until the member says otherwise.
  cluster.support.set(other.id, "unknown");
  cluster.restart(follower);
  assert.equal(await refusal(), undefined);
  cluster.support.set(other.id, "no");
  assert.match(await refusal(), /runs a release without/);
  await cluster.advance(2000);
  assert.equal(v2Entries(cluster), 2);
  cluster.support.set(other.id, "yes");
  await cluster.until(() => leader.member.v2.tree.bytes === 0, "the expiry");
});

test("a new member blocks writes until it has connected once, even if no write happens while it is", async () => {
  const { cluster, leader, follower } = await started(3);
  await cluster.send(leader, "PUT /v2/keys/a");
  const added = await cluster.send(leader, "POST /v2/members", '{"peerURLs":["http://n4:2380"]}');
  const id = [...leader.peers.keys()].find((peer) => hex(peer) === added.json.id);
  assert.ok(id !== undefined);
  cluster.support.set(id, "unknown");
  assert.equal((await cluster.send(follower, "PUT /v2/keys/a")).status, 500);
  cluster.support.set(id, "yes");
  await cluster.until(() => follower.member.v2.members.length === 4, "the new member is recorded");
  cluster.support.set(id, "unknown");
  assert.equal((await cluster.send(follower, "PUT /v2/keys/a")).status, 200);
});

test("with v3 authentication enabled, nothing is served, waits end, and TTLs still expire", async () => {
  const { cluster, leader, follower } = await started(3);
  await cluster.send(follower, "PUT /v2/keys/secret?ttl=3");
  const waits = [leader, follower].map((node) => cluster.begin(node, "GET /v2/keys/secret?wait=true"));
  cluster.isolate(follower);
  await enableAuth(cluster, leader);
  const paths = ["keys/secret", "keys/secret?wait=true", "members", "machines", "stats/self", "stats/store"];
  for (const line of [...paths.map((path) => `GET /v2/${path}`), "PUT /v2/keys/a", "DELETE /v2/members/1"]) {
    const { status, json } = await cluster.send(leader, line);
    assert.deepEqual([status, json.errorCode], [401, 110], line);
  }
  // A write that was proposed just before authentication was enabled.
  const late = await cluster.responseTo(leader.member.write({ v2: V2Command.create({ key: Buffer.from("/a") }) }));
  assert.equal(late.kind === "v2" && late.result !== null && "error" in late.result, true);
  const removal = cluster.begin(follower, `DELETE /v2/members/${hex(leader.id)}`);
  await cluster.until(() => leader.member.v2.tree.bytes === 0, "the expiry");
  assert.equal(follower.member.users.isEnabled, false);
  cluster.heal();
  assert.equal((await cluster.responseTo(removal)).status, 401);
  await cluster.until(() => follower.member.v2.tree.bytes === 0, "the follower applies the expiry");
  for (const { isEnded, text } of await Promise.all(waits)) assert.deepEqual([isEnded, text], [true, ""]);
});
