/**
 * `npm run program -- client/interop`: the client shares locks, elections and service records with the packages
 * `concurrency` and `naming/endpoints` of etcd's Go client. It builds peer.go, so it is too slow for the tiers;
 * .ci/nightly runs it.
 */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { Etcd } from "../../../src/client/node.ts";
import { NEWEST_ETCD } from "../../../src/harness/model/newest-etcd.ts";
import { eventually, freePorts, isInstalled, ServerProcess } from "../../support/etcd-server.ts";
import { killOnExit, temporaryFolder } from "../../support/resources.ts";

const GO_CLIENT = `go.etcd.io/etcd/client/v3@v${NEWEST_ETCD}`;

function buildPeer(folder: string): string {
  copyFileSync("test/client/interop/peer.go", join(folder, "peer.go"));
  for (const args of ["mod init peer", `get ${GO_CLIENT}`, "build -mod=mod -o peer ."])
    execFileSync("go", args.split(" "), { cwd: folder, stdio: "pipe" });
  return join(folder, "peer");
}

const skip = isInstalled("go") ? false : "Go is not installed";

test("the client interoperates with etcd's Go client", { skip, timeout: 900_000 }, async (context) => {
  const folder = temporaryFolder(context);
  const program = buildPeer(folder);
  const [clientPort = 0, peerPort = 0] = await freePorts(context, 2);
  const server = new ServerProcess(context, { clientPort, peerPort });
  server.start();
  await server.ready();
  const peer = spawn(program, [server.endpoint], { stdio: ["pipe", "pipe", "inherit"] });
  killOnExit(peer);
  const etcd = new Etcd({ endpoints: [server.endpoint] });
  context.after(() => Promise.all([peer.kill(), etcd.close()]));
  const lines = createInterface(peer.stdout)[Symbol.asyncIterator]();
  const go = async (command: string): Promise<unknown> => {
    peer.stdin.write(`${command}\n`);
    const { done, value } = await lines.next();
    assert.ok(!done, `the Go program exited during "${command}"`);
    return JSON.parse(value);
  };
  const queued = (name: string): Promise<void> =>
    eventually(async () => (await etcd.list(`${name}/`)).length === 2, `both are in the queue ${name}`);
  const session = await etcd.session();

  await context.test("each excludes the other from a lock, and hands it over", async () => {
    const lock = await session.acquire("job");
    assert.equal(await go("try-lock"), "locked");
    const theirs = go("lock");
    await queued("job");
    await lock.release();
    await theirs;
    assert.equal(await session.tryAcquire("job"), null);
    const ours = session.acquire("job");
    await queued("job");
    await go("unlock");
    await (await ours).release();
    assert.equal(await go("try-lock"), "ok");
  });

  await context.test("each sees the other's leadership, and succeeds it with a greater token", async () => {
    const first = await session.campaign("primary", "node");
    await first.proclaim("node again");
    assert.equal(await go("leader"), "node again");
    const theirs = go("campaign go");
    await queued("primary");
    await first.resign();
    const fence = (await theirs) as number;
    const leaders = etcd.observe("primary");
    const { value: leader } = await leaders.next();
    assert.deepEqual([leader?.value, leader?.fence], ["go", fence]);
    await go("proclaim go again");
    assert.equal((await leaders.next()).value?.value, "go again");
    const ours = session.campaign("primary", "node");
    await queued("primary");
    await go("resign");
    assert.ok(first.fence < fence && fence < (await ours).fence);
  });

  await context.test("each discovers the other's service records, until their session ends", async () => {
    await session.register("web", "10.0.0.1:80", { metadata: { from: "node" } });
    assert.deepEqual(await go("list"), { "web/10.0.0.1:80": { Addr: "10.0.0.1:80", Metadata: { from: "node" } } });
    await go("register 10.0.0.2:80");
    const web = await etcd.discover("web");
    assert.deepEqual(web.get("web/10.0.0.2:80"), { address: "10.0.0.2:80", metadata: { from: "go" } });
    peer.stdin.end();
    await eventually(() => web.addresses.join() === "10.0.0.1:80", "the Go program's record is gone");
  });
});
