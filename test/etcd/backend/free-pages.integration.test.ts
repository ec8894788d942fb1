/** Tests large commits on an LMDB file with an empty free list, as every compacted copy has. */
import assert from "node:assert/strict";
import { statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { open } from "lmdb";
import type { LogIndex, MemberId, Term } from "../../../src/base/ids.ts";
import type { Backend, Change } from "../../../src/etcd/backend/backend.ts";
import { openLmdbBackend } from "../../../src/etcd/backend/lmdb.ts";
import type { LogBase } from "../../../src/etcd/model.ts";
import { temporaryFolder } from "../../support/resources.ts";

/** The number of entries in the test database. Four entries fill a page. */
const ENTRIES = 4000;
const VALUE = new Uint8Array(1000).fill(7);

test("a defragmented store survives a commit that deletes nearly everything, and reopens", async (context) => {
  const path = join(folderOf(context), "db");
  const backend = await filled(path);
  await backend.defragment();
  await deleteNearlyAll(backend, path);
});

test("a copy of a defragmented store survives a mass delete by plain LMDB, as in an earlier release", async (context) => {
  const folder = folderOf(context);
  const backend = await filled(join(folder, "db"));
  await backend.defragment();
  await backend.copyTo("copy");
  await backend.close();
  const copy = open<Buffer, Buffer>({
    path: join(folder, "copy"),
    noSubdir: true,
    keyEncoding: "binary",
    encoding: "binary",
  });
  const names = [...copy.getKeys()];
  assert.equal(names.length, ENTRIES + 2);
  await copy.batch(() => {
    for (const name of names.slice(1)) void copy.remove(name);
  });
  assert.equal(copy.getKeysCount(), 1);
  await copy.close();
});

test("a file that an earlier release defragmented opens with all data and survives a mass delete", async (context) => {
  const folder = folderOf(context);
  const backend = await filled(join(folder, "before"));
  await backend.close();
  // Defragment as the earlier release did: use LMDB's compacted copy as it is.
  const before = open({ path: join(folder, "before"), noSubdir: true });
  await before.backup(join(folder, "db"), true);
  await before.close();
  const opened = await openLmdbBackend(join(folder, "db"));
  assert.deepEqual([opened.base, opened.range("key", {}).length], [baseOf(2), ENTRIES]);
  await deleteNearlyAll(opened, join(folder, "db"));
});

test("a file may lack trailing pages that were never written, but not pages with data", async (context) => {
  const path = join(folderOf(context), "db");
  const key = nameAt(0);
  const backend = await openLmdbBackend(path);
  const taken: Change = { bucket: "key", key: nameAt(1), value: new Uint8Array(20_000) };
  for (let index = 1; index <= 7; index++) {
    // By the fifth commit, existing free pages suffice for everything but the large value.
    const changes: readonly Change[] = index === 5 ? [taken, { ...taken, value: null }] : [];
    await backend.commit([...changes, { bucket: "key", key, value: VALUE }], baseOf(index)).durable;
  }
  const { sizeBytes } = backend;
  await backend.close();
  const { size } = statSync(path);
  assert.ok(size < sizeBytes, `${size} bytes of ${sizeBytes}`);
  const again = await openLmdbBackend(path);
  assert.deepEqual(again.range("key", {}), [{ key, value: VALUE }]);
  await again.close();
  truncateSync(path, size - 1);
  await assert.rejects(openLmdbBackend(path), /truncated: \d+ bytes of \d+$/);
});

function folderOf(context: TestContext): string {
  const folder = temporaryFolder(context);
  return folder;
}

async function filled(path: string): Promise<Backend> {
  const backend = await openLmdbBackend(path);
  await backend.commit(changesOf(0, VALUE), baseOf(1)).durable;
  await backend.commit(changesOf(0, VALUE), baseOf(2)).durable;
  return backend;
}

/**
 * Deletes all keys but one in one commit, then reopens the file. A regression crashes the process inside LMDB, which
 * fails every test in this file.
 */
async function deleteNearlyAll(backend: Backend, path: string): Promise<void> {
  await backend.commit(changesOf(1, null), baseOf(3)).durable;
  await backend.close();
  const again = await openLmdbBackend(path);
  assert.deepEqual([again.base, again.range("key", {})], [baseOf(3), [{ key: nameAt(0), value: VALUE }]]);
  await again.close();
}

function changesOf(from: number, value: Uint8Array | null): readonly Change[] {
  return Array.from({ length: ENTRIES - from }, (_, n) => ({ bucket: "key", key: nameAt(from + n), value }));
}

function nameAt(n: number): Uint8Array {
  return Uint8Array.of(n >> 8, n & 255);
}

function baseOf(index: number): LogBase {
  return { index: index as LogIndex, term: 1 as Term, configuration: { voters: [1n as MemberId], learners: [] } };
}
