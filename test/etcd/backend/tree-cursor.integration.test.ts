/** `TreeCursor` reads what LMDB wrote, across the windows of a growing map, and survives any damage to a page. */
import assert from "node:assert/strict";
import { closeSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { DamageError } from "../../../src/etcd/backend/backend.ts";
import { openDatabase, statsOf } from "../../../src/etcd/backend/lmdb/database.ts";
import { FileMap } from "../../../src/etcd/backend/lmdb/file-map.ts";
import { BASE_KEY, NO_BYTES } from "../../../src/etcd/backend/lmdb/layout.ts";
import { TreeCursor } from "../../../src/etcd/backend/lmdb/tree-cursor.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { PAGE_BYTES } from "./damage.ts";

const BUCKET = 3;
/** Small enough for large values to span several windows. */
const WINDOW_BYTES = 64 * 1024;

test("lookups and walks match the written records, while the map grows and records are deleted", async (context) => {
  const { file } = opened(context);
  const prng = new Prng(1);
  const model = new Map<string, Buffer>();
  const mapSizes = new Set<number>();
  let depth = 0;
  for (let round = 0; round < 6; round++) {
    await file.database.batch(() => {
      // The first record locates the map. In odd rounds its value is on overflow pages.
      void file.database.put(BASE_KEY, Buffer.alloc(round % 2 === 0 ? 10 : 10_000));
      for (const key of [...model.keys()].filter(() => prng.below(5) === 0)) {
        model.delete(key);
        void file.database.remove([BUCKET, Buffer.from(key)]);
      }
      for (let n = 0; n < 20 * 2 ** round; n++) {
        const key = randomKey(prng);
        model.set(key, Buffer.alloc(prng.below(prng.below(40) === 0 ? 150_000 : 300), key));
        void file.database.put([BUCKET, Buffer.from(key)], model.get(key) as Buffer);
      }
    });
    const cursor = cursorAt(file);
    const keys = [...model.keys()].sort();
    assert.deepEqual(walk(cursor), new Map(keys.map((key) => [key, model.get(key)])));
    for (const key of [...keys, "", "~", ...Array.from({ length: 100 }, () => randomKey(prng))]) {
      assert.deepEqual(cursor.find(BUCKET, Buffer.from(key)) ? valueAt(cursor) : undefined, model.get(key));
      const next = cursor.seek(BUCKET, Buffer.from(key)) ? keyAt(cursor) : undefined;
      assert.equal(
        next,
        keys.find((other) => other >= key),
      );
    }
    mapSizes.add(statsOf(file.database).mapBytes);
    depth = file.lastTree(statsOf(file.database))?.depth ?? 0;
  }
  assert.ok(mapSizes.size >= 3 && depth >= 3, `${mapSizes.size} maps, depth ${depth}`);
});

test("a damaged page yields records or a DamageError, never a crash or another error", async (context) => {
  const { file, path } = opened(context);
  const prng = new Prng(2);
  const keys = Array.from({ length: 200 }, () => Buffer.from(randomKey(prng)));
  await file.database.batch(() => {
    void file.database.put(BASE_KEY, Buffer.alloc(10));
    for (const [n, key] of keys.entries()) void file.database.put([BUCKET, key], Buffer.alloc(n % 50 ? 20 : 3000));
  });
  file.database.resetReadTxn();
  const tree = file.lastTree(statsOf(file.database));
  assert.ok(tree !== null);
  const [whole, descriptor] = [readFileSync(path), openSync(path, "r+")];
  context.after(() => closeSync(descriptor));
  const errors = new Set<string>();
  for (let trial = 0; trial < 600; trial++) {
    const page = (2 + prng.below(tree.lastPage - 1)) * PAGE_BYTES;
    // Aim at the page's header and node offsets, or at its first node.
    const at = page + (trial % 2 === 0 ? 18 + prng.below(16) : 24 + whole.readUInt16LE(page + 24) + prng.below(8));
    writeSync(descriptor, Uint8Array.of(prng.below(256)), 0, 1, at);
    try {
      const cursor = new TreeCursor(file, tree, (what) => new DamageError(path, what));
      walk(cursor);
      for (const key of keys.slice(0, 20)) if (cursor.find(BUCKET, key)) valueAt(cursor);
    } catch (error) {
      assert.ok(error instanceof DamageError, String(error));
      errors.add(error.message.replace(/^.*damaged: page \d+ /, ""));
    }
    writeSync(descriptor, whole, at, 1, at);
  }
  assert.deepEqual([...errors].sort(), ["is malformed", "is out of range"]);
});

function opened(context: TestContext): { readonly file: FileMap; readonly path: string } {
  const folder = temporaryFolder();
  const path = join(folder, "db");
  const file = new FileMap(openDatabase(path), path, WINDOW_BYTES);
  context.after(() => file.close());
  return { file, path };
}

/** Keys of many lengths, some of which are prefixes of others. */
function randomKey(prng: Prng): string {
  return `${prng.below(300)}`.padEnd(prng.below(200), "x");
}

function cursorAt(file: FileMap): TreeCursor {
  file.database.resetReadTxn();
  const tree = file.lastTree(statsOf(file.database));
  assert.ok(tree !== null);
  return new TreeCursor(file, tree, (what) => new Error(what));
}

function walk(cursor: TreeCursor): Map<string | undefined, Buffer> {
  const found = new Map<string | undefined, Buffer>();
  for (let isOpen = cursor.seek(BUCKET, NO_BYTES); isOpen; isOpen = cursor.next())
    found.set(keyAt(cursor), valueAt(cursor));
  return found;
}

function keyAt(cursor: TreeCursor): string | undefined {
  const keyLength = cursor.keyLengthIn(BUCKET);
  if (keyLength === null) return undefined;
  const record = Buffer.alloc(keyLength + cursor.valueLength());
  cursor.copyRecord(record, 0, keyLength, cursor.valueLength());
  assert.ok(record.subarray(keyLength).equals(valueAt(cursor)));
  return record.toString("utf8", 0, keyLength);
}

function valueAt(cursor: TreeCursor): Buffer {
  const value = Buffer.alloc(cursor.valueLength());
  cursor.copyValue(value, 0, value.length);
  return value;
}
