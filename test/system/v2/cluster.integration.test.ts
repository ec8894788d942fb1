/** The v2 store on three real members, one without --enable-v2: crashes, snapshots, defragmentation, backups. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:http2";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually } from "../../support/etcd-server.ts";
import { clusterOf, isLeader } from "./three.ts";

const ETCDCTL = fileURLToPath(new URL("../../../src/etcdctl/main.js", import.meta.url));
const TREE = "/v2/keys?recursive=true&sorted=true&quorum=true";

test("the tree and its history are the same on every member, whatever happened to it", async (t) => {
  const [a, b, c] = await clusterOf(t, ["--snapshot-count=20", "--snapshot-catchup-entries=1"]);
  const json = async (path: string, { client } = a) => JSON.parse((await client.get(path)).body);
  const stateOf = async (member: typeof a) => [
    await json(TREE, member),
    await json("/v2/keys/d?wait=true&recursive=true&waitIndex=5", member),
  ];
  const etcdctl = (...args: string[]): void =>
    assert.equal(spawnSync(process.execPath, [ETCDCTL, "--endpoints", c.server.endpoint, ...args]).status, 0);

  for (const { server } of [a, b]) server.start(["--enable-v2"]);
  c.server.start();
  await Promise.all([a, b, c].map(({ server }) => server.ready()));
  assert.equal((await a.client.put("/d/first", "")).status, 201);
  assert.equal((await c.client.get("/v2/keys")).status, 404);

  await t.test("statistics count the appends", async () => {
    await b.client.put("/d/second", "value=%FF%00");
    for (const member of [a, b]) {
      const [self, leader] = [await json("/v2/stats/self", member), await json("/v2/stats/leader", member)];
      assert.ok(self.recvAppendRequestCnt + self.sendAppendRequestCnt > 0);
      if (self.state !== "StateLeader") assert.equal(leader.message, "not current leader");
      else assert.equal(Object.keys(leader.followers).length, 2);
    }
  });

  await t.test("a wait over HTTP/2 gets its events, and is dropped when it is cancelled", async () => {
    const session = connect(a.server.clientUrl);
    t.after(() => session.destroy());
    const stream = session.request({ ":path": "/v2/keys/d/second?wait=true&stream=true&waitIndex=1" });
    assert.match(String(await once(stream, "data")), /^\{"action":"set"/);
    assert.equal((await json("/v2/stats/store")).watchers, 1);
    stream.close(8);
    await eventually(async () => (await json("/v2/stats/store")).watchers === 0, "no waiter is left");
  });

  await t.test("a member that does not serve v2 expires its keys as the leader", async () => {
    const { members } = await json("/v2/members");
    const endpoints = [a, b, c].map(({ server }) => server.endpoint).join(",");
    etcdctl("--endpoints", endpoints, "move-leader", members.find(({ name }: { name: string }) => name === "c").id);
    await eventually(() => isLeader(c), "c leads");
    const { node } = JSON.parse((await a.client.put("/d/brief", "ttl=0")).body);
    assert.equal((await json(`/v2/keys/d/brief?wait=true&waitIndex=${node.modifiedIndex + 1}`)).action, "expire");
  });

  await t.test("a member that was down gets the tree in a snapshot", async () => {
    await b.server.kill("SIGKILL");
    const missed = Number((await a.client.get(TREE)).headers["x-raft-index"]) + 5;
    const compacted = (): number => Number(c.server.log.match(/(?<="snapshot-index":)\d+/g)?.at(-1));
    await eventually(async () => {
      const writes = Array.from({ length: 10 }, () => a.client.send({ method: "POST", path: "/v2/keys/d?value=v" }));
      for (const { status, body } of await Promise.all(writes)) assert.equal(status, 201, body);
      return compacted() > missed;
    }, "the leader has compacted its log");
    b.server.start(["--enable-v2"]);
    await b.server.ready();
    assert.match(b.server.log, /applied snapshot/);
    assert.deepEqual(await stateOf(b), await stateOf(a));
  });

  await t.test("a backup leaves the tree out, with a warning", async () => {
    const file = join(c.server.dataDirectory, "backup.db");
    etcdctl("snapshot", "save", file);
    assert.ok(!readFileSync(file, "latin1").includes("/d/second"));
    await eventually(() => c.server.log.includes("the backup does not include the v2 keys"), "the warning");
  });

  await t.test("it survives defragmentation and a crash of all members", async () => {
    etcdctl("defrag");
    await a.client.put("/d/last", "");
    const expected = await stateOf(a);
    await Promise.all([a, b, c].map(({ server }) => server.kill("SIGKILL")));
    for (const { server } of [a, c]) server.start(["--enable-v2"]);
    await Promise.all([a, c].map(({ server }) => server.ready()));
    for (const member of [a, c]) assert.deepEqual(await stateOf(member), expected);
    // Neither process has heard from b, but the store has recorded it.
    assert.equal((await c.client.put("/d/after", "")).status, 201);
  });

  await t.test("a member can be removed, once", async () => {
    const { members } = await json("/v2/members");
    const path = `/v2/members/${members.find(({ name }: { name: string }) => name === "b").id}`;
    for (const status of [204, 410]) assert.equal((await a.client.send({ method: "DELETE", path })).status, status);
  });
});
