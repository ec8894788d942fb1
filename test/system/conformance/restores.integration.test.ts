/**
 * Backup and restore between etcd-ts and Go etcd in both directions, each with its own tools. The restored cluster must
 * have everything that the original had.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, readdirSync, renameSync, statSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { EtcdClient } from "../../../src/client/client.ts";
import { RequestOp } from "../../../src/proto/gen/etcdserverpb.ts";
import { clientOf } from "../../client/member.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { type EtcdRelease, RELEASES, runTool } from "../../support/etcd-tools.ts";
import { temporaryFolder } from "../../support/resources.ts";

const EVERYTHING = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) } as const;
const MAIN = fileURLToPath(new URL("../../../src/etcd/main.js", import.meta.url));
const AS_ROOT = { timeoutMs: 60_000, user: { username: "root", password: "pw" } };
/** Enough data to fill more than one page in each bucket that can grow. */
const LEASES = 100;
const KEYS = 150;
const TXNS = 20;
const TXN_PUTS = 50;
const LARGE_BYTES = 300_000;

interface Member {
  readonly server: ServerProcess;
  readonly client: EtcdClient;
  /** The flags that make `snapshot restore` write this member's data directory. */
  readonly flags: readonly string[];
}

/** Creates a member without starting it: Go etcd of `release`, or etcd-ts if that is null. */
async function memberOf(context: TestContext, release: EtcdRelease | null): Promise<Member> {
  const [clientPort = 0, peerPort = 0] = await freePorts(context, 2);
  const kind = release === null ? {} : ({ kind: "etcd", binary: release.server } as const);
  const server = new ServerProcess(context, { clientPort, peerPort, ...kind });
  const client = clientOf([server.endpoint], AS_ROOT);
  context.after(() => client.close());
  const url = `http://127.0.0.1:${peerPort}`;
  const flags = [`--initial-cluster=n1=${url}`, `--initial-advertise-peer-urls=${url}`];
  return { server, client, flags: ["--name=n1", `--data-dir=${server.dataDirectory}`, ...flags] };
}

async function start({ server }: Member): Promise<void> {
  server.start();
  await server.ready();
}

const bytes = (text: string): Uint8Array => Buffer.from(text);

/** Writes, overwrites, deletes, leases and compacts keys of many sizes, then creates users and enables auth. */
async function populate({ kv, lease, auth }: EtcdClient): Promise<void> {
  const ids: bigint[] = [];
  for (let i = 0; i < LEASES; i++) ids.push((await lease.grant({ ttl: 3600 + i })).id);
  const put = (key: string, size: number, lease = 0n): RequestOp => {
    const value = { key: bytes(key), value: new Uint8Array(size).fill(size), lease };
    const rest = { prevKv: false, ignoreValue: false, ignoreLease: false };
    return RequestOp.create({ request: { kind: "requestPut", value: { ...value, ...rest } } });
  };
  for (let txn = 0; txn < TXNS; txn++) {
    const keys = Array.from({ length: TXN_PUTS }, (_, i) => (7 * txn + i) % KEYS);
    await kv.txn({ success: keys.map((key, i) => put(`k/${key}`, i * txn, ids[key])) });
    if (txn === TXNS / 2) await kv.compact({ revision: txn });
  }
  await kv.put({ key: bytes("large"), value: new Uint8Array(LARGE_BYTES).fill(9) });
  await kv.deleteRange({ key: bytes("k/1"), rangeEnd: bytes("k/2") });
  await kv.put({ key: bytes("k/1"), value: bytes("again") });
  await auth.addUser({ name: "root", password: "pw" });
  await auth.grantRole("root", "root");
  await auth.addUser({ name: "certified", options: { noPassword: true } });
  await auth.addRole("reader");
  await auth.grantPermission({ name: "reader", perm: { permType: 0, key: bytes("k/"), rangeEnd: bytes("k0") } });
  await auth.grantRole("certified", "reader");
  await auth.enable();
}

/** Returns all of the store's state that clients can observe. */
async function observe({ kv, lease, maintenance, auth }: EtcdClient) {
  const { kvs, header } = await kv.range(EVERYTHING);
  const { hash, compactRevision } = await maintenance.hashKv({});
  const { kvs: past } = await kv.range({ ...EVERYTHING, revision: compactRevision });
  const older = kv.range({ ...EVERYTHING, revision: compactRevision - 1 });
  const compactedError = await older.then(() => null).catch((error: Error) => error.message);
  const { leases } = await lease.list();
  const leased = leases.map(async ({ id }) => {
    const { grantedTtl, keys } = await lease.timeToLive({ id, keys: true });
    return [id, grantedTtl, keys.map((key) => Buffer.from(key).toString()).sort()] as const;
  });
  const byId = (await Promise.all(leased)).sort(([a], [b]) => (a < b ? -1 : 1));
  const { users } = await auth.users();
  const roles = await Promise.all(users.map(async (name) => (await auth.user(name)).roles));
  const permissions = { users, roles, reader: (await auth.role("reader")).perm };
  return {
    revision: header?.revision ?? 0,
    kvs,
    hash,
    compactRevision,
    past,
    compactedError,
    leases: byId,
    permissions,
  };
}

async function save(client: EtcdClient, path: string): Promise<void> {
  const chunks: Uint8Array[] = [];
  await client.maintenance.snapshot(async (chunk) => void chunks.push(chunk.slice()));
  await writeFile(path, Buffer.concat(chunks));
}

function folderOf(context: TestContext): string {
  const folder = temporaryFolder(context);
  return folder;
}

/** Runs `snapshot status` with the given program. etcd-ts prints the same fields as etcd's tools. */
const statusOf = (command: readonly string[], path: string): object =>
  JSON.parse(runTool(command[0] as string, ...command.slice(1), "snapshot", "status", path, "--write-out=json"));
const OURS = [process.execPath, MAIN];

for (const release of RELEASES) {
  const { title, tool, skip } = release;

  test(`${title} restores a backup of etcd-ts, with the same keys, revisions and leases`, {
    skip,
  }, async (context) => {
    const [before, after] = [await memberOf(context, null), await memberOf(context, release)];
    await start(before);
    await populate(before.client);
    const path = join(folderOf(context), "snap.db");
    await save(before.client, path);
    const seen = await observe(before.client);
    const { hash } = statusOf([tool], path) as { hash: number };
    assert.equal((statusOf(OURS, path) as { hash: number }).hash, hash);
    runTool(tool, "snapshot", "restore", path, ...after.flags);
    await start(after);
    assert.deepEqual(await observe(after.client), seen);
    await after.client.kv.put({ key: bytes("new"), value: bytes("1") });
  });

  test(`etcd-ts restores both a backup and the database file of ${title}`, { skip }, async (context) => {
    const before = await memberOf(context, release);
    await start(before);
    await populate(before.client);
    const seen = await observe(before.client);
    const folder = folderOf(context);
    const [saved, copied] = [join(folder, "snap.db"), join(folder, "db")];
    await save(before.client, saved);
    await before.server.kill("SIGTERM");
    cpSync(join(before.server.dataDirectory, "member", "snap", "db"), copied);
    assert.equal((statusOf(OURS, saved) as { hash: number }).hash, (statusOf([tool], saved) as { hash: number }).hash);
    for (const [path, ...flags] of [[saved], [copied, "--skip-hash-check"]] as const) {
      const after = await memberOf(context, null);
      runTool(process.execPath, MAIN, "snapshot", "restore", path, ...flags, ...after.flags);
      await start(after);
      assert.deepEqual(await observe(after.client), seen, path);
      await after.client.kv.put({ key: bytes("new"), value: bytes("1") });
    }
  });

  test(`etcd-ts leaves the data directory of ${title} untouched and prints how to migrate it`, {
    skip,
  }, async (context) => {
    const before = await memberOf(context, release);
    await start(before);
    await populate(before.client);
    const seen = await observe(before.client);
    await before.server.kill("SIGTERM");
    const { dataDirectory } = before.server;
    const files = stateOf(dataDirectory);
    const { status, stderr } = spawnSync(process.execPath, [MAIN, ...before.flags], { encoding: "utf8" });
    const last = stderr.trimEnd().split("\n").at(-1) ?? "";
    assert.deepEqual([status, stateOf(dataDirectory)], [69, files], last);
    const [, moved = "", command = ""] = /start with --data-dir=(\S+): etcd-ts (snapshot restore .*)$/.exec(last) ?? [];
    runTool("sh", "-c", `${OURS.join(" ")} ${command}`);
    const after = await memberOf(context, null);
    renameSync(moved, after.server.dataDirectory);
    await start(after);
    assert.deepEqual(await observe(after.client), seen);
  });
}

test("members restored separately from the same backup form one cluster", async (context) => {
  const before = await memberOf(context, null);
  await start(before);
  await populate(before.client);
  const { revision } = await observe(before.client);
  const path = join(folderOf(context), "snap.db");
  await save(before.client, path);
  const names = ["a", "b", "c"];
  const ports = await freePorts(context, 6);
  const urls = names.map((_, i) => `http://127.0.0.1:${ports[i]}`);
  const cluster = names.map((name, i) => `${name}=${urls[i]}`).join(",");
  const servers = names.map((name, i) => {
    const [peerPort, clientPort] = [ports[i] as number, ports[3 + i] as number];
    const server = new ServerProcess(context, { name, cluster, clientPort, peerPort });
    const flags = [`--name=${name}`, `--initial-cluster=${cluster}`, `--initial-advertise-peer-urls=${urls[i]}`];
    const bump = ["--bump-revision=1000000", "--mark-compacted"];
    runTool(
      process.execPath,
      MAIN,
      "snapshot",
      "restore",
      path,
      `--data-dir=${server.dataDirectory}`,
      ...flags,
      ...bump,
    );
    return server;
  });
  for (const server of servers) server.start();
  await Promise.all(servers.map((server) => server.ready()));
  const clients = servers.map(({ endpoint }) => clientOf([endpoint], AS_ROOT));
  context.after(() => clients.forEach((client) => void client.close()));
  const put = await clients[0]?.kv.put({ key: bytes("new"), value: bytes("1") });
  assert.equal(put?.header?.revision, revision + 1_000_001);
  const [first, ...others] = await Promise.all(clients.map(observe));
  for (const other of others) assert.deepEqual(other, first);
  assert.deepEqual(
    [first?.compactRevision, first?.compactedError],
    [revision + 1_000_000, "etcdserver: mvcc: required revision has been compacted"],
  );
});

/** Lists every file with its size and modification time. */
function stateOf(folder: string): readonly unknown[] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => {
    const { size, mtimeMs } = statSync(join(folder, name));
    return [name, size, mtimeMs];
  });
}
