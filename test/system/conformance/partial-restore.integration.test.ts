/** A member that was left out of a restore gets the restored data, or never serves. */
import assert from "node:assert/strict";
import { appendFileSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { clientOf } from "../../client/member.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { runTool } from "../../support/etcd-tools.ts";

const MAIN = fileURLToPath(new URL("../../../src/etcd/main.js", import.meta.url));
const AS_ROOT = { timeoutMs: 60_000, user: { username: "root", password: "pw" } };

test("a member left out of a restore exits if it started first, and gets the data if it starts later", async (context) => {
  const ports = await freePorts(context, 7);
  const source = new ServerProcess(context, { clientPort: ports[6] as number, flags: ["--bcrypt-cost=4"] });
  const names = ["a", "b", "c"];
  const urls = names.map((_, i) => `http://127.0.0.1:${ports[i]}`);
  const cluster = names.map((name, i) => `${name}=${urls[i]}`).join(",");
  const [a, b, leftOut] = names.map(
    (name, i) =>
      new ServerProcess(context, { name, cluster, peerPort: ports[i] as number, clientPort: ports[3 + i] as number }),
  ) as [ServerProcess, ServerProcess, ServerProcess];
  const [old, root, anonymous] = [
    clientOf([source.endpoint], AS_ROOT),
    clientOf([leftOut.endpoint], AS_ROOT),
    clientOf([leftOut.endpoint]),
  ];
  context.after(() => [old, root, anonymous].forEach((client) => void client.close()));
  source.start();
  leftOut.start();
  await source.ready();
  for (const value of ["1", "2", "secret"]) await old.kv.put({ key: "k", value });
  await old.auth.addUser({ name: "root", password: "pw" });
  await old.auth.grantRole("root", "root");
  await old.auth.enable();
  const backup = join(dirname(source.dataDirectory), "snap.db");
  await old.maintenance.snapshot(async (piece) => appendFileSync(backup, piece));
  await source.kill("SIGKILL");
  for (const [i, { dataDirectory }] of [a, b].entries()) {
    const flags = [`--name=${names[i]}`, `--initial-cluster=${cluster}`, `--initial-advertise-peer-urls=${urls[i]}`];
    runTool(process.execPath, MAIN, "snapshot", "restore", backup, `--data-dir=${dataDirectory}`, ...flags);
  }
  await eventually(async () => (await leftOut.health("/version")) === 200, "the empty member is up");

  a.start();
  await eventually(
    () => leftOut.unexpectedExit !== null,
    () => `the empty member exits:\n${leftOut.log}`,
  );
  assert.equal(await leftOut.exited(), 69);
  assert.match(
    leftOut.log,
    /initial state mismatch: .*a backup at revision 4, auth revision 3.*remove the data directory/,
  );
  assert.doesNotMatch(leftOut.log, /ready to serve/);

  // Kill the member before a leader exists, so that it restarts with a log but no state.
  rmSync(leftOut.dataDirectory, { recursive: true });
  await a.kill("SIGKILL");
  a.start(["--election-timeout=50000", "--heartbeat-interval=5000"]);
  await eventually(async () => (await a.health("/version")) === 200, "a restored member is up");
  leftOut.start();
  await eventually(async () => (await leftOut.health("/version")) === 200, "the member waits for its state");
  await Promise.all([leftOut.kill("SIGKILL"), a.kill("SIGKILL")]);
  assert.match(readFileSync(join(leftOut.dataDirectory, "member", "initial-state"), "utf8"), /^joining a backup/);
  for (const server of [leftOut, b]) server.start();
  await leftOut.ready();
  await assert.rejects(anonymous.kv.range({ key: "k", serializable: true }), /user name is empty/);
  const { kvs } = await root.kv.range({ key: "k" });
  assert.equal(Buffer.from(kvs[0]?.value ?? []).toString(), "secret");
});
