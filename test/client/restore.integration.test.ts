/** Everything that is built on watches notices that a real server was restored from a backup. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { Etcd } from "../../src/client/node.ts";
import { eventually, freePorts, ServerProcess } from "../support/etcd-server.ts";

const ETCDCTL = fileURLToPath(new URL("../../src/etcdctl/main.js", import.meta.url));
const RESTORED = /the store is at revision \d+, but had reached \d+: it was restored or has lost writes/;

function start(t: TestContext, args: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const child = spawn(process.execPath, args, { env: { ...process.env, ...env } });
  t.after(() => child.kill("SIGKILL"));
  const started = { output: "", exit: once(child, "close").then(([code]) => code as number) };
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (bytes) => (started.output += bytes));
  return started;
}

test("watches end, and mirrors, observers and the example cache read their keys again", async (t) => {
  const [server, other] = (await freePorts(t, 2)).map((clientPort) => new ServerProcess(t, { clientPort }));
  for (const each of [server, other]) each.start();
  for (const each of [server, other]) await each.ready();
  const etcdctl = (...args: string[]) => start(t, [ETCDCTL, "--endpoints", server.endpoint, ...args]);
  const [etcd, copy] = [server, other].map(({ endpoint }) => new Etcd({ endpoints: [endpoint], timeoutMs: 30_000 }));
  t.after(() => Promise.all([etcd.close(), copy.close()]));
  const backup = join(dirname(server.dataDirectory), "backup.db");
  await etcd.put("orders/1", "kept");
  assert.equal(await etcdctl("snapshot", "save", backup).exit, 0);

  const watcher = etcd.watch({ prefix: "orders/" });
  await watcher.ready;
  const mirror = await etcd.mirror("orders/");
  const commands = [etcdctl("watch", "orders/1", "--rev=2"), etcdctl("make-mirror", other.endpoint)];
  const cache = start(t, ["workloads/apps/cache-fixed.mjs"], { ETCD_ENDPOINTS: server.endpoint });
  // The cache's own writes must not take the restored store past the revision that the watches have seen.
  for (let i = 0; i < 500; i++) await etcd.put("filler", "");
  await etcd.put("election/1", "leader");
  const observer = etcd.observe("election");
  assert.equal((await observer.next()).value?.value, "leader");
  await etcd.put("orders/1", "lost");
  const isLost = async () => mirror.get("orders/1") === "lost" && (await copy.get("orders/1")) === "lost";
  await eventually(
    async () => (await isLost()) && [cache, commands[0]].every(({ output }) => /lost/.test(output)),
    "the last write",
  );

  await server.kill("SIGKILL");
  rmSync(server.dataDirectory, { recursive: true });
  const restoring = etcdctl("snapshot", "restore", backup, "--name=n1", `--data-dir=${server.dataDirectory}`);
  assert.equal(await restoring.exit, 0, restoring.output);
  cache.output = "";
  server.start();

  await eventually(
    () => /"loaded".*"orders\/1":"kept"/.test(cache.output),
    () => cache.output,
  );
  const drain = async () => {
    for await (const _ of watcher);
  };
  await assert.rejects(drain, { name: "WatchError", restored: true, compactRevision: 0, message: RESTORED });
  await eventually(() => mirror.get("orders/1") === "kept", "the mirror has the restored value");
  assert.equal((await observer.next()).value, null);
  assert.deepEqual(await Promise.all(commands.map(({ exit }) => exit)), [5, 1]);
  for (const { output } of commands) assert.match(output, RESTORED);
  assert.doesNotMatch(commands[1].output, /--rev/, "the mirror cannot be continued");
});
