/**
 * A real member with a corrupt store exits with one line that says what to do, whichever operation finds the
 * corruption.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { EtcdClient } from "../../../src/client/client.ts";
import { clientOf } from "../../client/member.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { damageAt, flipBit } from "./damage.ts";
import { unpackFixture } from "./fixtures.ts";

const KEY = Buffer.from("leased");
const LAST_LINE = /^etcd-ts: .*snap\/db: damaged: .*checksum mismatch.*replace this member .* restore a backup$/;

test("a member exits on corruption found at start-up", async (context) => {
  const { server, path } = await memberOf(context);
  damageAt(path, KEY, flipBit);
  server.start();
  await assertStopped(server);
});

const TRIGGERS: Readonly<Record<string, (client: EtcdClient, url: string) => Promise<unknown>>> = {
  "by a range": (client) => client.kv.range({ key: Buffer.from("k"), rangeEnd: Buffer.from("m") }),
  "while an entry is applied, which gets no result": (client) => client.kv.put({ key: KEY, prevKv: true }),
  "by HashKV": (client) => client.maintenance.hashKv(),
  "by a compaction": async (client) => {
    const { header } = await client.maintenance.status();
    return client.kv.compact({ revision: header?.revision ?? 0, physical: true });
  },
  "by defragmenting": (client) => client.maintenance.defragment(),
  "by a backup": (client) => client.maintenance.snapshot(async () => {}),
  "by a watcher that catches up": async (_, url) => {
    const body = JSON.stringify({ create_request: { key: KEY.toString("base64"), start_revision: 45 } });
    return (await fetch(`${url}/v3/watch`, { method: "POST", body })).text();
  },
};

for (const [when, request] of Object.entries(TRIGGERS))
  test(`a member exits on corruption found ${when}`, async (context) => {
    const { server, path } = await memberOf(context);
    const client = clientOf([server.endpoint]);
    context.after(() => client.close());
    // `damageAt` writes the whole file back, which would undo a commit that the member made meanwhile.
    server.start(["--backend-batch-interval=1h"]);
    await server.ready();
    damageAt(path, KEY, flipBit);
    const rejected = assert.rejects(request(client, server.clientUrl));
    await assertStopped(server);
    client.close();
    await rejected;
  });

async function memberOf(context: TestContext): Promise<{ server: ServerProcess; path: string }> {
  const [clientPort = 0] = await freePorts(context, 1);
  const server = new ServerProcess(context, { clientPort });
  return { server, path: unpackFixture("format-2", server.dataDirectory) };
}

async function assertStopped(server: ServerProcess): Promise<void> {
  assert.equal(await server.exited(), 69, server.log);
  assert.match(server.log.trimEnd().split("\n").at(-1) ?? "", LAST_LINE);
}
