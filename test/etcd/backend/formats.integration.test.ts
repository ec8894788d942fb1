/**
 * Every data directory format opens with all its data. The fixtures are one directory at three times: written by
 * release 2d1094b (format-1), then by the first build of format 2 (format-2), then by 2d1094b again
 * (format-2-rolled-back). Each writer appended its format to the key `writers`. format-2-16k-pages has the records of
 * format-2, as release e8000bac stores them on Apple silicon.
 */
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { open } from "lmdb";
import type { LogIndex, Term } from "../../../src/base/ids.ts";
import type { Change } from "../../../src/etcd/backend/backend.ts";
import { openLmdbBackend } from "../../../src/etcd/backend/lmdb.ts";
import { clientOf } from "../../client/member.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { damageAt, flipBit, PAGE_BYTES } from "./damage.ts";
import { unpackFixture } from "./fixtures.ts";

for (const [fixture, writers, revision, migrations] of [
  ["format-1", "1", 46, 1],
  ["format-2", "1,2", 47, 0],
  ["format-2-16k-pages", "1,2", 47, 0],
  ["format-2-rolled-back", "1,2,1", 48, 1],
] as const) {
  test(`${fixture}: a member serves all its keys, leases and users`, async (context) => {
    const [clientPort = 0] = await freePorts(context, 1);
    const server = new ServerProcess(context, { clientPort });
    unpackFixture(fixture, server.dataDirectory);
    const client = clientOf([server.endpoint], { timeoutMs: 60_000 });
    context.after(() => client.close());
    server.start();
    await server.ready();
    const { kvs, header } = await client.kv.range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
    assert.equal(header?.revision, revision);
    assert.deepEqual(
      kvs.map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`),
      [
        ...Array.from({ length: 40 }, (_, n) => `k/${n + 10}=value-${n + 10}-${"v".repeat(200)}`),
        `large=${"L".repeat(10_000)}`,
        "leased=x",
        `writers=${writers}`,
      ],
    );
    const { leases } = await client.lease.list();
    assert.deepEqual(leases, [{ id: kvs.at(-2)?.lease }]);
    assert.deepEqual((await client.auth.user("alice")).roles, ["reader"]);
    await assert.rejects(client.kv.range({ key: Buffer.from("gone"), revision: 43 }), /has been compacted/);
    assert.equal(server.log.split("added checksums").length - 1, migrations);
  });

  test(`${fixture}: migration runs at most once, changes no record, and makes corruption detectable`, async (context) => {
    const path = unpackFixture(fixture, folderOf(context));
    const records = await recordsOf(path);
    assert.equal((await migrationsOf(path)) + (await migrationsOf(path)), migrations);
    // The records must not change, because earlier releases may receive this file as a snapshot.
    assert.deepEqual(await recordsOf(path), records);
    damageAt(path, "value-30-", flipBit);
    await assert.rejects(openLmdbBackend(path), /damaged: checksum mismatch in bucket key$/);
  });
}

test("a store with 16 KiB pages is rewritten once, and then takes commits that LMDB fails in such pages", async (context) => {
  for (const records of [0, 18]) {
    const path = join(folderOf(context), "db");
    const change = (key: number, bytes: number): Change => ({
      bucket: "auth",
      key: Uint8Array.of(key),
      value: new Uint8Array(bytes),
    });
    const base = { index: 1 as LogIndex, term: 1 as Term, configuration: { voters: [], learners: [] } };
    const large = await openLmdbBackend(path, { pageBytes: 16_384 });
    if (records > 0)
      await large.commit(
        Array.from({ length: records }, (_, n) => change(n, 1)),
        base,
      ).durable;
    await large.close();
    const rewritten: number[] = [];
    for (let n = 0; n < 20; n++) {
      const backend = await openLmdbBackend(path, { pageSizeChanged: (bytes) => rewritten.push(bytes) });
      await backend.commit([change(200 - n, 977)], base).durable;
      assert.equal(backend.range("auth", {}).length, records + n + 1);
      await backend.close();
    }
    assert.deepEqual([rewritten, existsSync(`${path}.tmp`)], [[16_384], false]);
  }
});

test("a migration that crashed before its meta page was written is repeated", async (context) => {
  const path = unpackFixture("format-1", folderOf(context));
  const [before, records] = [readFileSync(path), await recordsOf(path)];
  await migrationsOf(path);
  writeFileSync(path, Buffer.concat([before.subarray(0, 2 * PAGE_BYTES), readFileSync(path).subarray(2 * PAGE_BYTES)]));
  assert.deepEqual([await migrationsOf(path), await recordsOf(path)], [1, records]);
});

test("format 1 has no checksums, but a corrupt page is rejected and not migrated", async (context) => {
  const path = unpackFixture("format-1", folderOf(context));
  damageAt(path, "value-30-", (file, at) => file.fill(0, at - (at % PAGE_BYTES), at - (at % PAGE_BYTES) + PAGE_BYTES));
  await assert.rejects(openLmdbBackend(path), /damaged: page \d+ has a wrong header$/);
});

function folderOf(context: TestContext): string {
  const folder = temporaryFolder(context);
  return folder;
}

async function migrationsOf(path: string): Promise<number> {
  let count = 0;
  await (await openLmdbBackend(path, { migrated: () => count++ })).close();
  return count;
}

/** Returns all records except the manifest, read directly with LMDB. */
async function recordsOf(path: string): Promise<readonly string[]> {
  const database = open<Buffer, Buffer>({
    path,
    noSubdir: true,
    readOnly: true,
    keyEncoding: "binary",
    encoding: "binary",
  });
  const records = [
    ...database
      .getRange({ start: Buffer.of(0) })
      .map(({ key, value }) => `${key.toString("latin1")}=${value.toString("hex")}`),
  ];
  await database.close();
  assert.ok(records.length > 40);
  return records.filter((record) => !record.startsWith("\0\0manifest="));
}
