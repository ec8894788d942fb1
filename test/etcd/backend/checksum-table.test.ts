/** Tests the checksum table against a Map as reference model. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ChecksumTable } from "../../../src/etcd/backend/checksum-table.ts";
import fc from "../../support/fast-check.ts";

/**
 * Generates runs of adjacent keys, which make the table split and merge its chunks. Zero bytes and tails of varying
 * length exercise the key padding.
 */
const run = fc.record({
  first: fc.nat(600),
  count: fc.oneof(fc.nat(3), fc.nat(200)),
  stride: fc.constantFrom(1, 2, -1),
  tail: fc.oneof(
    fc.constant([]),
    fc.array(fc.constantFrom(0, 0, 1, 255), { maxLength: 9 }),
    fc.constant(Array(90).fill(0)),
  ),
  checksum: fc.option(fc.integer({ min: 0, max: 2 ** 32 - 1 }), { freq: 2 }),
  forks: fc.boolean(),
  /**
   * Number of leading zero bytes in the key. The table sorts by the first 8 bytes first, so this puts the key's counter
   * at their start, at their end, or after them.
   */
  indent: fc.constantFrom(0, 6, 6, 9),
});

test("the table matches a Map in byte order, and changes to a fork do not affect the original", async () => {
  await fc.assert(
    fc.property(fc.array(run, { maxLength: 25 }), fc.uint8Array({ maxLength: 3 }), (runs, from) => {
      let [table, model] = [new ChecksumTable(), new Map<string, number>()];
      const earlier: (readonly [ChecksumTable, Map<string, number>])[] = [];
      for (const { first, count, stride, tail, checksum, forks, indent } of runs) {
        if (forks) {
          earlier.push([table, model]);
          [table, model] = [table.fork(), new Map(model)];
        }
        for (let n = 0; n < count; n++) {
          const number = first + n * stride;
          const key = Buffer.from([...Array(indent).fill(0), number >> 8, number, ...tail]);
          const name = key.toString("hex");
          assert.equal(checksum === null ? table.delete(key) : table.set(key, checksum), model.get(name) ?? null);
          if (checksum === null) model.delete(name);
          else model.set(name, checksum);
          assert.equal(table.get(key), checksum);
        }
      }
      for (const [each, held] of [...earlier, [table, model] as const])
        for (const start of [new Uint8Array(0), from]) assertHolds(each, held, start);
    }),
  );
});

function assertHolds(table: ChecksumTable, model: ReadonlyMap<string, number>, from: Uint8Array): void {
  const cursor = table.seek(from);
  const first = Buffer.from(from).toString("hex");
  for (const name of [...model.keys()].filter((each) => each >= first).sort()) {
    const [key, after] = [Buffer.from(name, "hex"), Buffer.from(`${name}00`, "hex")];
    assert.ok(!cursor.hasMore(key) && cursor.hasMore(after) && cursor.take(after) === null, name);
    assert.equal(cursor.take(key), model.get(name));
  }
  assert.equal(cursor.hasMore(undefined), false);
}
