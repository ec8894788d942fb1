/** Tests `faultline init` on the metrics of real servers, and what it sends. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { Exposition } from "../../src/base/exposition.ts";
import { EtcdClient } from "../../src/client/node.ts";
import { op } from "../../src/client/txn.ts";
import { parsePlan } from "../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { COMMITTED } from "../../src/harness/starter/member-rates.ts";
import { eventually, freePorts, ServerProcess } from "../support/etcd-server.ts";
import { RELEASES } from "../support/etcd-tools.ts";
import { faultline, Workspace } from "../support/faultline.ts";

const SERVERS = [
  { title: "etcd-ts", options: {}, skip: false },
  ...RELEASES.map(({ title, server, skip }) => ({ title, options: { kind: "etcd", binary: server } as const, skip })),
];

for (const { title, options, skip } of SERVERS)
  test(`two scrapes of ${title} give the requests that were sent between them`, { skip }, async (t) => {
    const workspace = new Workspace();
    t.after(() => workspace.remove());
    const [clientPort = 0, peerPort = 0] = await freePorts(t, 2);
    const server = new ServerProcess(t, { ...options, clientPort, peerPort });
    server.start();
    await server.ready();
    const client = new EtcdClient({ endpoints: [server.endpoint] });
    t.after(() => client.close());
    const get = async (path: string): Promise<string> => (await fetch(server.clientUrl + path)).text();
    const scrape = async (name: string): Promise<string> => {
      // Go etcd may respond to a request before it has counted the request's log entry.
      const { raftIndex } = await client.maintenance.status();
      const committed = async (): Promise<number> => new Exposition(await get("/metrics")).sum(COMMITTED);
      await eventually(async () => (await committed()) >= raftIndex, "the metrics count every committed entry");
      writeFileSync(join(workspace.folder, name), await get("/metrics"));
      return join(workspace.folder, name);
    };
    // The cluster version takes a log entry too, which must not fall between the scrapes.
    await eventually(async () => !(await get("/version")).includes("not_decided"), "the cluster has a version");
    const before = await scrape("before");
    const keys = Array.from({ length: 100 }, (_, i) => `faultline/${String(i).padStart(2, "0")}`);
    await Promise.all(keys.map((key) => client.kv.put({ key, value: "v".repeat(1000) })));
    await Promise.all([...keys, ...keys].map((key) => client.kv.range({ key })));
    await Promise.all(keys.slice(90).map((key) => client.kv.deleteRange({ key })));
    for (const key of keys.slice(0, 30)) {
      await client.kv.txn({ success: [op.range({ key })] });
      // Without comparisons the failure branch never runs, but it makes the transaction take a log entry.
      await client.kv.txn({ failure: [op.put({ key, value: "v".repeat(1000) })] });
    }
    const scrapes = `${before},${await scrape("after")}`;

    const { code, stdout, stderr } = await faultline("init", "-", "--scrapes", scrapes, "--interval", "10s");
    assert.equal(code, 0, stderr);
    const plan = parsePlan(stdout, "p", () => 1, BUILT_IN);
    assert.deepEqual(plan.phases[1]?.mix, { "get-linearizable": 23, put: 10, delete: 1, update: 3 });
    assert.match(stdout, title === "etcd-ts" ? /^target: ts /m : /^target: etcd@3\./m);
    assert.deepEqual([plan.members, plan.keys.count], [1, 90]);
    assert.ok(Math.abs(Number(plan.keys.valueBytes) - 1000) < 50, stdout);
  });

test("--from reads only /metrics, follows no redirect, and never overwrites a plan", async (t) => {
  const workspace = new Workspace();
  const requests: string[] = [];
  const server = createServer(({ method, url }, response) => {
    const count = requests.push(`${method} ${url}`);
    response.writeHead(count > 2 ? 302 : 200, { location: "/elsewhere" });
    response.end(`etcd_server_has_leader 1\ngrpc_server_started_total{grpc_method="Put"} ${count * 100}\n`);
  });
  t.after(() => {
    server.close();
    workspace.remove();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const from = ["--from", `127.0.0.1:${(server.address() as AddressInfo).port}`, "--interval", "1s"];
  const file = join(workspace.folder, "My Load.yaml");
  assert.equal((await faultline("init", file, ...from)).code, 0);
  const text = readFileSync(file, "utf8");
  assert.equal(parsePlan(text, "p", () => 1, BUILT_IN).name, "my-load");
  assert.equal((await faultline("init", file, ...from)).code, 64);
  assert.equal(readFileSync(file, "utf8"), text);
  assert.equal((await faultline("init", "-", ...from)).code, 69);
  assert.deepEqual(requests, Array(3).fill("GET /metrics"));
});
