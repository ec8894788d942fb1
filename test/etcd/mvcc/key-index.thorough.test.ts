/** Tests the key table, the hash index and the combined key index against maps and lists. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { HashIndex } from "../../../src/etcd/mvcc/hash-index.ts";
import { KeyIndex } from "../../../src/etcd/mvcc/key-index.ts";
import { KeyTable, type KeyVersion, type Slot } from "../../../src/etcd/mvcc/key-table.ts";
import fc from "../../support/fast-check.ts";

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, "latin1"));

const FIRST: KeyVersion = { main: 1, sub: 0, created: 1, version: 1 };

test("the hash index matches a Map under adds and removes, also for keys with a common suffix", async () => {
  const names = fc.integer({ min: 0, max: 1500 }).map((n) => `${n}/same ending`);
  await fc.assert(
    fc.property(fc.array(fc.tuple(names, fc.integer({ min: 0, max: 3 })), { maxLength: 3000 }), (changes) => {
      const keys: string[] = [];
      const index = new HashIndex((slot, key) => keys[slot] === Buffer.from(key).toString("latin1"));
      const model = new Map<string, Slot>();
      for (const [name, kind] of changes) {
        const slot = model.get(name);
        if (slot === undefined) {
          const added = (keys.push(name) - 1) as Slot;
          index.add(bytes(name), added);
          model.set(name, added);
        } else if (kind === 0) {
          index.remove(bytes(name), slot);
          model.delete(name);
        }
      }
      for (let n = 0; n <= 1500; n++) {
        const name = `${n}/same ending`;
        assert.equal(index.get(bytes(name)), model.get(name) ?? null);
      }
    }),
    { numRuns: 50 },
  );
});

test("the key index supports lookup and ordered iteration under adds and removes, and reuses slots", async () => {
  // Keys of varying length make the chunk's key arena reallocate.
  const name = fc.tuple(fc.integer({ min: 0, max: 400 }), fc.integer({ min: 0, max: 6 }));
  await fc.assert(
    fc.property(fc.array(fc.tuple(name, fc.boolean()), { maxLength: 2500 }), (changes) => {
      const names = new KeyIndex();
      const model = new Map<string, Slot>();
      for (const [[n, size], remove] of changes) {
        const text = String.fromCharCode(n & 0xff) + String(n).repeat(size ** 2);
        const slot = model.get(text);
        if (slot === undefined) model.set(text, names.add(bytes(text), FIRST));
        else if (remove) {
          names.remove(slot);
          model.delete(text);
        }
      }
      const sorted = [...model.keys()].sort((a, b) => (a < b ? -1 : 1));
      const walked: string[] = [];
      names.ascend("", null, (slot) => walked.push(names.table.name(slot)) > 0);
      assert.deepEqual(walked, sorted);
      assert.equal(names.size, model.size);
      for (const [text, slot] of model) {
        assert.equal(names.get(bytes(text)), slot);
        assert.deepEqual(names.table.key(slot), bytes(text));
      }
      assert.equal(names.get(bytes("absent")), null);
      assert.ok([...model.values()].every((slot) => slot < 2500));
    }),
    { numRuns: 50 },
  );
});

interface KeyHistory {
  readonly slot: Slot;
  changes: readonly KeyVersion[];
}

/** The reference model: this and the next two functions work on a plain list of a key's changes. */
function changeIn(changes: readonly KeyVersion[], revision: number): KeyVersion | null {
  return changes.findLast(({ main }) => main <= revision) ?? null;
}

function keptIn(changes: readonly KeyVersion[], compacted: number): readonly KeyVersion[] {
  const last = changeIn(changes, compacted);
  const isNeeded = last !== null && (last.version > 0 || last.main === compacted);
  return changes.filter((change) => change.main > compacted || (isNeeded && change === last));
}

function nextIn(changes: readonly KeyVersion[], main: number, wants: "put" | "delete"): KeyVersion | null {
  const { version, created } = changes.at(-1) as KeyVersion;
  if (wants === "delete") return version === 0 ? null : { main, sub: 0, created: 0, version: 0 };
  return { main, sub: 0, created: version > 0 ? created : main, version: version + 1 };
}

test("the key table matches the reference model at every revision, before and after compaction, across chunks", async () => {
  const change = fc.tuple(fc.integer({ min: 0, max: 2200 }), fc.constantFrom("put", "put", "delete"));
  // A few hot keys, so that some keys have many changes.
  const few = fc.tuple(fc.constantFrom(0, 1, 1023, 1024, 2200), fc.constantFrom("put", "put", "delete"));
  await fc.assert(
    fc.property(fc.array(fc.oneof(change, few, few), { maxLength: 300 }), fc.nat(300), (changes, compacted) => {
      const table = new KeyTable();
      const histories: KeyHistory[] = Array.from({ length: 2201 }, (_, n) => ({
        slot: table.add(bytes(`key ${n}`), FIRST),
        changes: [FIRST],
      }));
      for (const [at, [n, wants]] of changes.entries()) {
        const history = histories[n] as KeyHistory;
        const next = nextIn(history.changes, at + 2, wants as "put" | "delete");
        if (next === null) continue;
        if (next.version === 0) table.tombstone(history.slot, next.main, 0);
        else table.put(history.slot, next.main, 0);
        history.changes = [...history.changes, next];
      }
      for (const each of histories.filter((history) => history.changes.length > 1)) {
        check(table, each, changes.length + 2);
        const kept = keptIn(each.changes, compacted);
        const obsolete = table.obsoleteAt(each.slot, compacted);
        assert.equal(obsolete, each.changes.length - kept.length);
        const removed: KeyVersion[] = [];
        table.dropOldest(each.slot, obsolete, (dropped) => removed.push(dropped));
        // The newest change stays until the key itself is removed.
        const left = kept.length === 0 ? each.changes.slice(-1) : kept;
        assert.deepEqual(removed, each.changes.slice(0, each.changes.length - left.length));
        check(table, { slot: each.slot, changes: left }, changes.length + 2);
      }
    }),
    { numRuns: 50 },
  );
});

function check(table: KeyTable, { slot, changes }: KeyHistory, end: number): void {
  assert.equal(table.changes(slot), changes.length);
  assert.deepEqual(table.newest(slot), changes.at(-1));
  for (let revision = 0; revision <= end; revision++) {
    const expected = changeIn(changes, revision);
    assert.deepEqual(table.changeAt(slot, revision), expected);
    assert.deepEqual(table.at(slot, revision), expected?.version === 0 ? null : expected);
    assert.equal(table.isAliveAt(slot, revision), expected !== null && expected.version > 0);
  }
}

test("a reused slot keeps nothing of its previous key", () => {
  const table = new KeyTable();
  const slot = table.add(bytes("a long one"), FIRST);
  table.put(slot, 2, 0);
  table.remove(slot);
  const next = table.add(bytes("b"), { main: 7, sub: 3, created: 4, version: 2 });
  assert.equal(next, slot);
  assert.deepEqual([table.name(next), table.changes(next), table.at(next, 6)], ["b", 1, null]);
  assert.deepEqual(table.newest(next), { main: 7, sub: 3, created: 4, version: 2 });
  assert.equal(table.size, 1);
});
