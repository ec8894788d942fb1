/** The effects of --unsafe-no-fsync and --max-client-connections on a real process, and its readiness in the log. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { StatusCode } from "../../../src/grpc/status.ts";
import { clientOf } from "../../client/member.ts";
import { assertBystandersServed } from "../../support/bystanders.ts";
import { eventually, freePorts, isInstalled, ServerProcess } from "../../support/etcd-server.ts";
import { probedPaths } from "../../system/kubernetes/consistency.ts";
import { type Manifest, readManifests } from "../../system/kubernetes/manifests.ts";

const KEY = Uint8Array.of(1);
const WARNING = /--unsafe-no-fsync: acknowledged writes are not synced/;
const skip = isInstalled("strace") ? false : "strace is not installed";
/** Prints the successful calls that sync or open a file, with its path, into the server's log. */
const STRACE = ["strace", "-D", "-f", "-y", "-z", "--seccomp-bpf", "--trace=fsync,fdatasync,openat"];

for (const isUnsafe of [false, true])
  test(`--unsafe-no-fsync=${isUnsafe} decides whether the WAL and the store are synced`, { skip }, async (context) => {
    const [clientPort = 0] = await freePorts(context, 1);
    const flags = [`--unsafe-no-fsync=${isUnsafe}`];
    const server = new ServerProcess(context, { clientPort, flags, launcher: STRACE });
    server.start();
    await server.ready();
    const client = clientOf([server.endpoint]);
    context.after(() => client.close());
    await client.kv.put({ key: KEY });
    // A member that is stopped commits its store.
    assert.equal(await server.kill("SIGTERM"), 0);

    const syncsWal = /sync\(.*member\/wal|member\/wal.*O_DSYNC/.test(server.log);
    const syncsStore = /sync\(.*member\/snap\/db>/.test(server.log);
    assert.deepEqual([syncsWal, syncsStore, WARNING.test(server.log)], [!isUnsafe, !isUnsafe, isUnsafe], server.log);
  });

test("with --unsafe-no-fsync, acknowledged writes survive SIGKILL, also after a defragmentation", async (context) => {
  const [clientPort = 0] = await freePorts(context, 1);
  const server = new ServerProcess(context, { clientPort });
  server.start(["--unsafe-no-fsync"]);
  await server.ready();
  const client = clientOf([server.endpoint]);
  context.after(() => client.close());
  await client.kv.put({ key: KEY });
  await client.maintenance.defragment();
  await client.kv.put({ key: KEY });
  await server.kill("SIGKILL");

  server.start();
  await server.ready();
  const { kvs } = await client.kv.range({ key: KEY });
  assert.equal(kvs[0]?.version, 2);
});

test("--max-client-connections closes further connections, but serves the shipped probes", async (context) => {
  const [clientPort = 0, metricsPort = 0] = await freePorts(context, 2);
  const server = new ServerProcess(context, { clientPort, metricsPort, flags: ["--max-client-connections=1"] });
  server.start();
  await server.ready();
  const client = clientOf([server.endpoint]);
  context.after(() => client.close());
  await client.kv.put({ key: KEY });

  const refused = clientOf([server.endpoint], { pinned: true });
  context.after(() => refused.close());
  await assert.rejects(refused.kv.put({ key: KEY }), { code: StatusCode.UNAVAILABLE });
  const url = `http://127.0.0.1:${clientPort}`;
  await assert.rejects(fetch(`${url}/v3/kv/range`, { method: "POST", body: '{"key":"AQ=="}' }));
  const statefulSet = readManifests().find(({ kind }) => kind === "StatefulSet") as Manifest;
  for (const path of [...probedPaths(statefulSet), "/livez", "/metrics"])
    assert.equal((await fetch(url + path)).status, 200, path);
  execFileSync(process.execPath, ["docker/server/health.js", `${url}/health`]);
  await eventually(
    () => /"limit":1,"msg":"too many connections/.test(server.log),
    () => server.log,
  );
  await assertBystandersServed(server, client);
});

test("a member is ready when it logs the status that Testcontainers waits for", async (context) => {
  const [clientPort = 0] = await freePorts(context, 1);
  const server = new ServerProcess(context, { clientPort });
  server.start();
  await eventually(
    () => server.log.includes('"status":"SERVING"'),
    () => server.log,
  );
  assert.match(server.log, /published local member.*"status":"SERVING"/s);
  assert.equal(await server.health("/readyz"), 200);
});
