/** A member whose data were changed on its disk is found out, by itself or by the leader: processes of their own. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { openLmdbBackend } from "../../../src/etcd/backend/lmdb.ts";
import type { GrpcError } from "../../../src/grpc/status.ts";
import { AlarmType } from "../../../src/proto/gen/etcdserverpb.ts";
import { clientOf } from "../../client/member.ts";
import { eventually, type ServerProcess } from "../../support/etcd-server.ts";
import { startThree } from "../../support/three-members.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Changes the last byte of the newest value that the member has stored. */
async function spoil(server: ServerProcess): Promise<void> {
  const backend = await openLmdbBackend(join(server.dataDirectory, "member", "snap", "db"));
  const { key, value } = backend.range("key", {}).at(-1) ?? assert.fail("nothing is stored");
  const changed = Uint8Array.from(value);
  changed[changed.length - 1] = (changed.at(-1) as number) ^ 1;
  assert.ok(backend.base !== null);
  await backend.commit([{ bucket: "key", key, value: changed }], backend.base).durable;
  await backend.close();
}

async function spoilLast(context: TestContext, flags: readonly string[]): Promise<readonly ServerProcess[]> {
  const servers = await startThree(context, "etcd-ts", flags);
  const client = clientOf([servers[0]?.endpoint ?? ""]);
  context.after(() => client.close());
  for (let i = 0; i < 20; i++) await client.kv.put({ key: bytes(`k${i}`), value: bytes("value") });
  const last = servers[2] as ServerProcess;
  await last.kill("SIGTERM");
  await spoil(last);
  last.start();
  return servers;
}

test("a member that starts with other data than the others serves nobody, and says why", async (context) => {
  const servers = await spoilLast(context, ["--feature-gates=InitialCorruptCheck=true"]);
  const last = servers[2] as ServerProcess;
  assert.equal(await last.exited(), 69, last.log);
  assert.match(last.log, /^etcd-ts: the data in .* is inconsistent with the other members' data$/m);
});

test("the leader finds a member with other data, and nothing more is written until somebody has looked", async (context) => {
  const servers = await spoilLast(context, ["--corrupt-check-time=200ms"]);
  const client = clientOf([servers[0]?.endpoint ?? ""]);
  context.after(() => client.close());
  await eventually(async () => (await client.maintenance.alarm({})).alarms.length > 0, "an alarm");
  const { alarms } = await client.maintenance.alarm({});
  const { members } = await client.cluster.memberList();
  const spoiled = members.find(({ name }) => name === "c")?.id;
  assert.deepEqual(alarms, [{ memberId: spoiled, alarm: AlarmType.CORRUPT }]);
  await assert.rejects(
    client.kv.put({ key: bytes("k") }),
    (error: GrpcError) => error.message === "etcdserver: corrupt cluster",
  );
});
