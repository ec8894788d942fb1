/** The invariants of the key table. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { KeyTable } from "../../../src/etcd/mvcc/key-table.ts";

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, "latin1"));

test("the key table rejects non-ascending revisions, deleting a deleted key, and removing a key twice", () => {
  const table = new KeyTable();
  const slot = table.add(bytes("a"), { main: 5, sub: 1, created: 5, version: 1 });
  assert.throws(() => table.put(slot, 5, 1), /revisions of a key ascend/);
  assert.throws(() => table.put(slot, 4, 9), /revisions of a key ascend/);
  table.tombstone(slot, 5, 2);
  assert.throws(() => table.tombstone(slot, 6, 0), /only a live key/);
  table.remove(slot);
  assert.throws(() => table.remove(slot), /a deleted key is present/);
});
