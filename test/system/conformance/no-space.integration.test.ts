/** Real member processes that run out of space: a full disk, and a store that reaches its quota. */
import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { GrpcError } from "../../../src/grpc/status.ts";
import { AlarmAction, AlarmType } from "../../../src/proto/gen/etcdserverpb.ts";
import { freePorts, type ServerKind, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { smallDisk, whyNoSmallDisk } from "../../support/small-disk.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const FAST_TIMING = ["--heartbeat-interval=20", "--election-timeout=200"];

function clientOf(context: TestContext, server: ServerProcess): EtcdClient {
  const options = { network: nodeStreams, clock: nodeClock, prng: new Prng(1), timeoutMs: 60_000 };
  const client = new EtcdClient({ ...options, endpoints: [server.endpoint], pinned: true });
  context.after(() => client.close());
  return client;
}

async function checkFullDisk(
  context: TestContext,
  valueBytes: number,
  fill: (folder: string) => Promise<void>,
): Promise<void> {
  const [clientPort = 0] = await freePorts(context, 1);
  const disk = smallDisk(4);
  const server = new ServerProcess(context, { clientPort, folder: disk.folder, flags: FAST_TIMING });
  context.after(() => disk.end());
  server.start();
  await server.ready();
  const client = clientOf(context, server);
  const textOf = (index: number): string => `${index} `.padEnd(valueBytes, "x");
  const put = (index: number): Promise<unknown> =>
    client.kv.put({ key: bytes(`k${index}`), value: bytes(textOf(index)) });
  await put(0);
  await fill(disk.folder);
  let acknowledged = 1;
  await assert.rejects(async () => {
    for (;;) {
      await put(acknowledged);
      acknowledged++;
    }
  }, GrpcError);
  assert.equal(await server.exited(), 69, server.log);
  assert.match(
    server.log,
    /\netcd-ts: no space left on the disk of \S*\/data: free some space and restart; no acknowledged write .*\n$/,
  );
  disk.resize(16);
  server.start();
  await server.ready();
  const again = clientOf(context, server);
  for (let i = 0; i < acknowledged; i++) {
    const { kvs } = await again.kv.range({ key: bytes(`k${i}`) });
    assert.equal(
      new TextDecoder().decode(kvs[0]?.value),
      textOf(i),
      `acknowledged write exists: ${i} of ${acknowledged}`,
    );
  }
  await again.kv.put({ key: bytes("after"), value: bytes("space was freed") });
}

test(
  "disk full on a WAL write: the member exits with the cause, and recovers all acknowledged writes once there is space",
  {
    skip: whyNoSmallDisk,
  },
  (context) => checkFullDisk(context, 64 * 1024, async () => {}),
);

test("disk full on a store commit: the member exits and recovers likewise", { skip: whyNoSmallDisk }, (context) =>
  checkFullDisk(context, 500, async (folder) => {
    const { bavail, bsize } = await statfs(folder);
    // The WAL has already preallocated its next megabyte, so only the store runs out: it gets 16 KiB.
    writeFileSync(join(folder, "filler"), new Uint8Array(bavail * bsize - 16 * 1024));
  }),
);

test("defragmentation without space for a copy of the store fails with the reason, and the member keeps serving", {
  skip: whyNoSmallDisk,
}, async (context) => {
  const [clientPort = 0] = await freePorts(context, 1);
  const disk = smallDisk(4);
  const server = new ServerProcess(context, { clientPort, folder: disk.folder, flags: FAST_TIMING });
  context.after(() => disk.end());
  server.start();
  await server.ready();
  const { kv, maintenance } = clientOf(context, server);
  await kv.put({ key: bytes("k"), value: new Uint8Array(500_000) });
  await assert.rejects(maintenance.defragment(), (error: GrpcError) => {
    assert.equal(error.code, 2);
    assert.match(
      error.message,
      /^no space left on device: a copy of the store needs 17 MiB, but only \d MiB are free$/,
    );
    return true;
  });
  const left = readdirSync(disk.folder, { recursive: true }).filter((name) => String(name).includes("db.tmp"));
  assert.deepEqual(left, []);
  await kv.put({ key: bytes("k"), value: bytes("more") });
  disk.resize(32);
  await maintenance.defragment();
});

const QUOTA_BYTES = 2 * 1024 * 1024;
const NO_SPACE = "etcdserver: mvcc: database space exceeded";

for (const kind of ["etcd-ts", ...nightlyCases("etcd")] as const satisfies readonly ServerKind[]) {
  test(`${kind}: at the quota, puts are rejected until the alarm is disarmed, but freeing space is allowed`, {
    skip: whyUnavailable(kind) ?? false,
  }, async (context) => {
    const [clientPort = 0, peerPort = 0] = await freePorts(context, 2);
    const flags = [...FAST_TIMING, `--quota-backend-bytes=${QUOTA_BYTES}`];
    const server = new ServerProcess(context, { kind, clientPort, peerPort, flags });
    server.start();
    await server.ready();
    const { kv, lease, maintenance } = clientOf(context, server);
    const value = new Uint8Array(100 * 1024);
    const put = (key: string): Promise<unknown> => kv.put({ key: bytes(key), value });
    const rejected = (call: Promise<unknown>): Promise<void> =>
      assert.rejects(call, (error: GrpcError) => error.code === 8 && error.message === NO_SPACE);
    let count = 0;
    await rejected(
      (async () => {
        for (; count < 100; count++) await put("key");
      })(),
    );
    assert.ok(count > 5, `${count} puts succeeded first`);
    const { alarms } = await maintenance.alarm({});
    const { header, errors } = await maintenance.status();
    const memberId = header?.memberId as bigint;
    assert.deepEqual(alarms, [{ memberId, alarm: AlarmType.NOSPACE }]);
    assert.ok(errors.some((text) => /NOSPACE/.test(text)));
    await rejected(kv.put({ key: bytes("a"), value: bytes("small") }));
    await rejected(lease.grant({ ttl: 60 }));
    // The operations that free space are still allowed.
    const { kvs } = await kv.range({ key: bytes("key") });
    await kv.deleteRange({ key: bytes("key") });
    await kv.compact({ revision: (kvs[0]?.modRevision as number) + 1, physical: true });
    const before = await maintenance.status();
    await maintenance.defragment();
    const after = await maintenance.status();
    assert.ok(after.dbSize < before.dbSize / 2, `${before.dbSize} bytes before, ${after.dbSize} after`);
    await rejected(put("still rejected"));
    await maintenance.alarm({ action: AlarmAction.DEACTIVATE, memberId, alarm: AlarmType.NOSPACE });
    await put("key");
    await lease.grant({ ttl: 60 });
    assert.deepEqual((await maintenance.alarm({})).alarms, []);
  });
}
