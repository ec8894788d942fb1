/**
 * The fixture is a snapshot that etcdctl-ts 0.1.0 (commit f09421d) saved, in the LMDB format of that release. It has k1
 * to k8 (k3, k4 and k5 were then changed or deleted) and a key with a lease, and is compacted at revision 8.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { restore } from "../../../src/etcd/restore/restore.ts";
import { clientOf } from "../../client/member.ts";
import { etcdctl } from "../../etcdctl/world.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { temporaryFolder } from "../../support/resources.ts";

test("a snapshot from release 0.1.0 keeps its status and can be restored", async (context) => {
  const folder = temporaryFolder(context);
  const path = join(folder, "released.snap");
  writeFileSync(path, gunzipSync(readFileSync("test/etcd/backup/released.snap.gz")));
  const { stdout } = await etcdctl("", ["snapshot", "status", path, "-w", "json"]);
  assert.deepEqual(JSON.parse(stdout), { hash: 2913785248, revision: 13, totalKey: 7, totalSize: 32768, version: "" });
  const [clientPort = 0] = await freePorts(context, 1);
  const server = new ServerProcess(context, { clientPort });
  const flags = new Map([["data-dir", [server.dataDirectory]]]);
  const restored = await restore(path, { flags, skipHashCheck: false, bumpRevision: 0 });
  assert.deepEqual(restored, { dataDir: server.dataDirectory, revision: 13 });
  server.start();
  await server.ready();
  const client = clientOf([server.endpoint], { timeoutMs: 60_000 });
  context.after(() => client.close());
  const { kvs } = await client.kv.range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  const names = kvs.map(({ key, value, modRevision }) => `${Buffer.from(key)}=${Buffer.from(value)}@${modRevision}`);
  assert.deepEqual(names, ["k1=v1@2", "k2=v2@3", "k4=again@12", "k6=v6@7", "k7=v7@8", "k8=v8@9", "leased=x@10"]);
  const { hash, compactRevision } = await client.maintenance.hashKv({});
  assert.deepEqual([hash, compactRevision], [4176432333, 8]);
  const { keys } = await client.lease.timeToLive({ id: 0x2973a28a4ed51b02n, keys: true });
  assert.deepEqual(keys.map(String), ["108,101,97,115,101,100"]);
});

test("of two simultaneous restores into one directory, one is refused and the other is whole", async (context) => {
  const folder = temporaryFolder(context);
  const path = join(folder, "released.snap");
  writeFileSync(path, gunzipSync(readFileSync("test/etcd/backup/released.snap.gz")));
  const into = (name: string): Promise<unknown> =>
    restore(path, { flags: new Map([["data-dir", [join(folder, name)]]]), skipHashCheck: false, bumpRevision: 0 });
  const results = await Promise.allSettled([into("both"), into("both")]);
  const refused = results.filter((result) => result.status === "rejected");
  assert.equal(refused.length, 1);
  assert.match(refused[0]?.reason.message, /not empty/);
  await into("alone");
  const filesOf = (name: string): unknown => readdirSync(join(folder, name), { recursive: true }).sort();
  assert.deepEqual(filesOf("both"), filesOf("alone"));
});
