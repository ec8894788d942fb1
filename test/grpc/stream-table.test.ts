/** Tests the table of open streams against a `Map`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../src/base/prng.ts";
import { StreamTable } from "../../src/grpc/stream-table.ts";

test("it behaves like a Map, also when ids collide and while streams are deleted during an iteration", () => {
  const prng = new Prng(1);
  const [table, model] = [new StreamTable<{ id: number }>(), new Map<number, { id: number }>()];
  const ids: number[] = [];
  for (let id = 1; ids.length < 2000; id += prng.pick([2, 2, 2, 256, 1 << 16])) {
    const stream = { id };
    table.add(stream);
    model.set(id, stream);
    ids.push(id);
    const [deleted, read] = [prng.pick(ids), prng.pick(ids)];
    table.delete(deleted);
    model.delete(deleted);
    assert.ok(table.size === model.size && table.get(read) === model.get(read) && table.get(id + 1) === undefined);
  }
  const visit = (map: typeof table | typeof model): number[] =>
    Array.from(map.values(), ({ id }) => {
      map.delete(id + 2);
      return id;
    });
  assert.deepEqual(visit(table), visit(model));
  table.clear();
  assert.deepEqual([table.size, ...table.values()], [0]);
});
