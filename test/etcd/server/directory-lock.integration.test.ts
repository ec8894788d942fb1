/** Only one program at a time uses a data directory, whichever PID namespace it runs in. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually, freePorts, type ServerOptions, ServerProcess } from "../../support/etcd-server.ts";

const ETCDCTL = fileURLToPath(new URL("../../../src/etcdctl/main.js", import.meta.url));
/** As in a container, the server is process 1. It is killed with `unshare`. */
const CONTAINER = ["unshare", "--map-root-user", "--pid", "--fork", "--mount-proc", "--kill-child"];
const NO_CONTAINERS =
  spawnSync("unshare", [...CONTAINER.slice(1), "true"]).status !== 0 && "PID namespaces are unavailable";
const WARNING = /the data directory is not locked against servers in other containers/g;

async function server(t: TestContext, options: Partial<ServerOptions> = {}): Promise<ServerProcess> {
  const [clientPort] = (await freePorts(t, 1)) as [number];
  return new ServerProcess(t, { clientPort, ...options });
}

function etcdctl({ endpoint }: ServerProcess, ...args: readonly string[]) {
  return spawnSync(process.execPath, [ETCDCTL, "--endpoints", endpoint, ...args], { encoding: "utf8" });
}

async function assertRefused(second: ServerProcess, flags: readonly string[], message: RegExp): Promise<void> {
  second.start(flags);
  await eventually(async () => second.unexpectedExit !== null || (await second.health("/health")) === 200, "its start");
  assert.equal(second.unexpectedExit, "exit code 69", second.log);
  await second.exited();
  assert.match(second.log, message);
}

test("a server is refused the WAL inside the data directory of another one", async (t) => {
  const [first, second] = [await server(t), await server(t)];
  first.start();
  await first.ready();
  await assertRefused(second, [`--wal-dir=${first.dataDirectory}/member`], /is in use by .* another --wal-dir\n$/);
});

test("a server in another container is refused, and starts once the first has been killed", {
  skip: NO_CONTAINERS,
}, async (t) => {
  const [old, next] = [await server(t, { launcher: CONTAINER }), await server(t, { launcher: CONTAINER })];
  const [data, wal] = [`--data-dir=${old.dataDirectory}`, `--wal-dir=${old.dataDirectory}-wal`];
  old.start([wal]);
  await old.ready();
  await assertRefused(next, [data, wal], /is in use by .*: stop it, or choose another --data-dir\n$/);
  await assertRefused(next, [wal], /is in use by .*: stop it, or choose another --wal-dir\n$/);
  assert.equal(etcdctl(old, "put", "order", "paid").stdout, "OK\n");
  await old.kill("SIGKILL");
  next.start([data, wal]);
  await next.ready();
  assert.equal(etcdctl(next, "get", "order").stdout, "order\npaid\n");
  assert.doesNotMatch(old.log + next.log, WARNING);
});

test("the files of a running server are neither read as a backup nor replaced by one", async (t) => {
  const [first, second] = [await server(t), await server(t)];
  const { dataDirectory } = first;
  const [backup, copy] = ["backup.db", "copy"].map((name) => join(dirname(dataDirectory), name)) as [string, string];
  first.start();
  await first.ready();
  assert.equal(etcdctl(first, "snapshot", "save", backup).status, 0);
  const database = join(dataDirectory, "member/snap/db");
  for (const args of [["status"], ["restore", "--skip-hash-check", `--data-dir=${copy}`]]) {
    const { status, stderr } = etcdctl(first, "snapshot", ...args, database);
    assert.match(stderr, /is in use by process \d+: stop it, or use snapshot save\n$/);
    assert.equal(status, 1);
  }
  for (const name of readdirSync(dataDirectory)) rmSync(join(dataDirectory, name), { recursive: true });
  const restore = () => etcdctl(first, "snapshot", "restore", backup, `--data-dir=${dataDirectory}`);
  assert.match(restore().stderr, /is in use by another process.*: stop it first\n$/);
  await assertRefused(second, [`--data-dir=${dataDirectory}`], /is in use by another process/);
  assert.deepEqual(readdirSync(dataDirectory), []);
  await first.kill("SIGKILL");
  assert.equal(restore().status, 0);
  assert.equal(etcdctl(first, "snapshot", "status", database).status, 0);
});

/** A server without `flock` takes only the PID lock, as releases up to 0.9.0 do. */
const WITHOUT_FLOCK = {
  "without koffi": `load("koffi-is-not-installed", ...rest)`,
  "on a file system without flock": `{ load: () => ({ func: () => () => -1 }), errno: () => os.constants.errno.ENOLCK }`,
};

for (const [name, koffi] of Object.entries(WITHOUT_FLOCK))
  test(`${name}, a server starts with one warning, and a second one in its namespace is refused`, async (t) => {
    const second = await server(t);
    const preload = join(dirname(second.dataDirectory), "preload.cjs");
    writeFileSync(
      preload,
      `const [Module, os] = [require("node:module"), require("node:os")];
       const load = Module._load;
       Module._load = (name, ...rest) => (name === "koffi" ? ${koffi} : load(name, ...rest));`,
    );
    const first = await server(t, { nodeArgs: ["--require", preload] });
    const flags = [`--data-dir=${first.dataDirectory}`, `--wal-dir=${first.dataDirectory}-wal`];
    first.start(flags);
    await first.ready();
    assert.equal(first.log.match(WARNING)?.length, 1, first.log);
    const [pid] = readFileSync(join(first.dataDirectory, "lock.1"), "utf8").split(" ");
    await assertRefused(second, flags, new RegExp(`is in use by process ${pid}: stop it`));
  });
