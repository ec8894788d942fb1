/** The LMDB backend detects corruption that leaves the file well-formed, both when it opens the file and afterwards. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { crc32c } from "../../../src/base/crc32c.ts";
import type { LogIndex, MemberId, Term } from "../../../src/base/ids.ts";
import { type Backend, BUCKETS, type Change, DamageError } from "../../../src/etcd/backend/backend.ts";
import { encodeBase } from "../../../src/etcd/backend/base-codec.ts";
import { openLmdbBackend } from "../../../src/etcd/backend/lmdb.ts";
import type { LogBase } from "../../../src/etcd/model.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { copiedValues } from "./copied-values.ts";
import { damageAt, flipBit, PAGE_BYTES } from "./damage.ts";

const RECORDS = 100;
/** Offset of `lower` in a page header, which is twice the page's record count. */
const LOWER = 20;

for (const bucket of BUCKETS)
  test(`a flipped bit in a key or value of bucket ${bucket} is rejected, and the file is not modified`, async (context) => {
    const { path, backend } = await filled(context);
    await backend.close();
    const whole = readFileSync(path);
    for (const marker of [`${bucket}-value-50`, `${bucket}-key-050.`]) {
      writeFileSync(path, whole);
      damageAt(path, marker, (file, at) => flipBit(file, at + marker.length - 1));
      const damaged = readFileSync(path);
      await assert.rejects(openLmdbBackend(path), new RegExp(`damaged: checksum mismatch in bucket ${bucket}$`));
      assert.ok(readFileSync(path).equals(damaged));
    }
  });

test("a corrupt applied index or manifest is rejected, not mistaken for a write by an earlier release", async (context) => {
  const { path, backend } = await filled(context);
  await backend.close();
  const whole = readFileSync(path);
  for (const [marker, offset, message] of [
    [encodeBase(baseOf(1)), 7, /checksum mismatch in the applied index$/],
    ["\0\0manifest", 0, /checksum mismatch in the manifest$/],
    ["\0\0manifest", 5, /unknown bucket 0$/],
    ["\0\0manifest", 21, /checksum mismatch in the manifest$/],
  ] as const) {
    writeFileSync(path, whole);
    damageAt(path, marker, (file, at) => flipBit(file, at + offset, 1));
    await assert.rejects(openLmdbBackend(path), message);
  }
});

for (const [pageBytes, lostBytes] of [
  [PAGE_BYTES, PAGE_BYTES],
  [PAGE_BYTES, 512],
  [16_384, 16_384],
  [16_384, 4096],
] as const)
  test(`a lost write of any ${lostBytes} bytes of ${pageBytes}-byte pages is rejected, or leaves exactly one commit's state`, async (context) => {
    const { path, backend } = await filled(context, pageBytes);
    const states = new Map<number, unknown>();
    let before = Buffer.alloc(0);
    // Pages are reused after a few commits, so a lost write then leaves a well-formed page of an earlier commit.
    for (let index = 2; index <= 8; index++) {
      before = readFileSync(path);
      await backend.commit([changeOf("auth", 50, `round ${index}`)], baseOf(index)).durable;
      states.set(index, contentsOf(backend));
    }
    await backend.close();
    const after = readFileSync(path);
    const outcomes = new Set<string>();
    for (let at = 0; at < before.length; at += lostBytes) {
      const stale = before.subarray(at, at + lostBytes);
      if (stale.equals(after.subarray(at, at + lostBytes))) continue;
      writeFileSync(path, Buffer.concat([after.subarray(0, at), stale, after.subarray(at + lostBytes)]));
      const opened = await openLmdbBackend(path).catch((error: unknown) => assert.ok(error instanceof DamageError));
      outcomes.add(opened === undefined ? "rejected" : `commit ${opened.base?.index}`);
      if (opened !== undefined) assert.deepEqual(contentsOf(opened), states.get(opened.base?.index ?? 0));
      await opened?.close();
    }
    assert.ok(outcomes.has("rejected") && outcomes.has("commit 7"), [...outcomes].join());
  });

test("a store of a later format is rejected as too new, not as corrupt", async (context) => {
  const { path, backend } = await filled(context);
  await backend.close();
  damageAt(path, "\0\0manifest", (file, at) => {
    const manifest = file.subarray(at + 10, at + 10 + file.readUInt32LE(at - 8));
    manifest.writeUInt32BE(3, 0);
    manifest.writeUInt32BE(crc32c(manifest.subarray(0, -4)), manifest.length - 4);
  });
  await assert.rejects(openLmdbBackend(path), /db: format version 3 needs a later etcd-ts; this one reads up to 2$/);
});

const DAMAGES: Readonly<Record<string, (path: string) => void>> = {
  "a flipped bit in a value": (path) => damageAt(path, "key-value-50", flipBit),
  "a key that sorts elsewhere": (path) => damageAt(path, "key-key-050", (file, at) => flipBit(file, at, 7)),
  "a page that has lost its last records": (path) =>
    damageAt(path, "key-value-50", (file, at) => file.writeUInt16LE(2, at - (at % PAGE_BYTES) + LOWER)),
};
const READS: Readonly<Record<string, (backend: Backend) => unknown>> = {
  get: (backend) => backend.get("key", changeOf("key", 50).key),
  peek: (backend) => backend.peek("key", changeOf("key", 50).key),
  copyValues: (backend) =>
    copiedValues(
      backend,
      "key",
      [49, 50, 51].map((n) => changeOf("key", n).key),
    ),
  range: (backend) => backend.range("key", { to: changeOf("key", 51).key }),
  scan: (backend) => backend.scan("key", { from: changeOf("key", 50).key, limit: 1 }, () => assert.fail("visited")),
  view: (backend) => backend.view().range("key", {}),
  batches: (backend) => backend.view().scanBatches?.("key", {}, () => {}),
  copy: (backend) => backend.copyTo("copy"),
  defragment: (backend) => backend.defragment(),
};

for (const [damage, inflict] of Object.entries(DAMAGES))
  test(`${damage} in an open store fails every kind of read and is reported once`, async (context) => {
    for (const [name, read] of Object.entries(READS)) {
      const { path, backend, reported } = await filled(context);
      inflict(path);
      await assert.rejects(async () => read(backend), DamageError, name);
      assert.throws(() => backend.get("meta", changeOf("meta", 1).key), DamageError, name);
      assert.throws(() => backend.commit([], baseOf(2)), DamageError, name);
      assert.deepEqual([reported.length, existsSync(`${path}.tmp`)], [1, false], name);
      await backend.close();
    }
  });

test("a commit that rewrites a corrupt page does not hide the corruption", async (context) => {
  const { path, backend } = await filled(context);
  damageAt(path, "key-value-50", flipBit);
  await backend.commit([changeOf("key", 49, "new"), changeOf("key", 51, "new")], baseOf(2)).durable;
  await backend.close();
  await assert.rejects(openLmdbBackend(path), /checksum mismatch in bucket key$/);
});

test("reads and views see the previous commit until the new one is visible", async (context) => {
  const { backend, reported } = await filled(context);
  for (let index = 2; index < 12; index++) {
    const before = contentsOf(backend);
    const { visible } = backend.commit(
      [changeOf("key", 1, `${index}`), { ...changeOf("key", index), value: null }],
      baseOf(index),
    );
    const view = backend.view();
    for (; backend.base?.index !== index; await new Promise(setImmediate))
      assert.deepEqual(contentsOf(backend), before);
    await visible;
    assert.deepEqual([view.base.index, contentsOf(view)], [index - 1, before]);
    view.close();
  }
  assert.deepEqual(reported, []);
  await backend.close();
});

async function filled(
  context: TestContext,
  pageBytes = PAGE_BYTES,
): Promise<{ path: string; backend: Backend; reported: Error[] }> {
  const folder = temporaryFolder(context);
  const [path, reported] = [join(folder, "db"), [] as Error[]];
  const backend = await openLmdbBackend(path, { pageBytes, damaged: (error) => reported.push(error) });
  const changes = BUCKETS.flatMap((bucket) => Array.from({ length: RECORDS }, (_, n) => changeOf(bucket, n)));
  await backend.commit(changes, baseOf(1)).durable;
  return { path, backend, reported };
}

function changeOf(bucket: Change["bucket"], n: number, value = `${bucket}-value-${n}`): Change {
  const key = Buffer.from(`${bucket}-key-${String(n).padStart(3, "0")}.`);
  return { bucket, key, value: Buffer.from(value.padEnd(100)) };
}

function contentsOf(reader: Pick<Backend, "range">): string {
  const records = BUCKETS.flatMap((bucket) => reader.range(bucket, {}));
  return Buffer.concat(records.flatMap(({ key, value }) => [key, value])).toString();
}

function baseOf(index: number): LogBase {
  return { index: index as LogIndex, term: 9 as Term, configuration: { voters: [1n as MemberId], learners: [] } };
}
