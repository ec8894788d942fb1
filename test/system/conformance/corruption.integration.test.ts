/**
 * Corruption of a member's database is detected, by the member at startup or by the leader's periodic check. Uses real
 * processes.
 */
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

/** Flips one bit in the last byte of the newest value in the member's database. */
async function corrupt(server: ServerProcess): Promise<void> {
  const backend = await openLmdbBackend(join(server.dataDirectory, "member", "snap", "db"));
  const { key, value } = backend.range("key", {}).at(-1) ?? assert.fail("nothing is stored");
  const changed = Uint8Array.from(value);
  changed[changed.length - 1] = (changed.at(-1) as number) ^ 1;
  assert.ok(backend.base !== null);
  await backend.commit([{ bucket: "key", key, value: changed }], backend.base).durable;
  await backend.close();
}

async function startWithCorruptMember(
  context: TestContext,
  flags: readonly string[],
): Promise<readonly ServerProcess[]> {
  const servers = await startThree(context, "etcd-ts", flags);
  const client = clientOf([servers[0]?.endpoint ?? ""]);
  context.after(() => client.close());
  for (let i = 0; i < 20; i++) await client.kv.put({ key: bytes(`k${i}`), value: bytes("value") });
  const last = servers[2] as ServerProcess;
  await last.kill("SIGTERM");
  await corrupt(last);
  last.start();
  return servers;
}

test("the initial corruption check stops a member whose data differs from its peers', with a clear error", async (context) => {
  const servers = await startWithCorruptMember(context, ["--feature-gates=InitialCorruptCheck=true"]);
  const last = servers[2] as ServerProcess;
  assert.equal(await last.exited(), 69, last.log);
  assert.match(last.log, /^etcd-ts: the data in .* is inconsistent with the other members' data$/m);
});

test("the leader's periodic check raises a CORRUPT alarm, which blocks writes", async (context) => {
  const servers = await startWithCorruptMember(context, ["--corrupt-check-time=200ms"]);
  const client = clientOf([servers[0]?.endpoint ?? ""]);
  context.after(() => client.close());
  await eventually(async () => (await client.maintenance.alarm({})).alarms.length > 0, "an alarm");
  const { alarms } = await client.maintenance.alarm({});
  const { members } = await client.cluster.memberList();
  const corruptId = members.find(({ name }) => name === "c")?.id;
  assert.deepEqual(alarms, [{ memberId: corruptId, alarm: AlarmType.CORRUPT }]);
  await assert.rejects(
    client.kv.put({ key: bytes("k") }),
    (error: GrpcError) => error.message === "etcdserver: corrupt cluster",
  );
});
