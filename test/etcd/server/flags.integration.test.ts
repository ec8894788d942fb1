/** The effects of --unsafe-no-fsync and --max-client-connections on a real process. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { clientOf } from "../../client/member.ts";
import { eventually, freePorts, isInstalled, ServerProcess } from "../../support/etcd-server.ts";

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

test("--max-client-connections closes further connections, but not those of the metrics listener", async (context) => {
  const [clientPort = 0, metricsPort = 0] = await freePorts(context, 2);
  const server = new ServerProcess(context, { clientPort, metricsPort, flags: ["--max-client-connections=1"] });
  server.start();
  await server.ready();
  const client = clientOf([server.endpoint]);
  context.after(() => client.close());
  await client.kv.put({ key: KEY });

  await once(connect(clientPort, "127.0.0.1").resume(), "close");
  await eventually(
    () => /"limit":1,"msg":"too many connections/.test(server.log),
    () => server.log,
  );
  await client.kv.put({ key: KEY });
  assert.deepEqual(await Promise.all(["/livez", "/readyz"].map((path) => server.health(path))), [200, 200]);
});
