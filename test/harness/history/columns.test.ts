/** Round trips through the columnar storage: integers of every size, whole records, and stable row order. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { sortedBy } from "../../../src/harness/checks/rows.ts";
import { IntColumn } from "../../../src/harness/history/numbers.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import fc from "../../support/fast-check.ts";
import { simulate } from "../checks/simulated.ts";

const SHAPE = { operations: 300, keys: 5, clients: 4, members: 3, watchers: 4, unknown: 20, serializable: 40 };

test("a column stores any safe integers, however far apart", async () => {
  const number = fc.oneof(fc.nat(9), fc.integer(), fc.maxSafeInteger());
  const writes = fc.array(fc.tuple(fc.nat(10_000), number), { maxLength: 60 });
  await fc.assert(
    fc.property(writes, (written) => {
      const column = new IntColumn();
      for (const [row, value] of written) column.set(row, value);
      for (const [row, value] of new Map(written)) deepEqual(column.get(row), value);
    }),
  );
});

test("operations and watch events round-trip through the columns", () => {
  const { operations, watchEvents } = simulate(new Prng(7), { ...SHAPE, writes: 60, conditional: 40 });
  const columns = Operations.of(operations);
  deepEqual(
    operations.map((_, row) => columns.record(row)),
    operations,
  );
  const events = WatchEvents.of(watchEvents, columns.texts);
  deepEqual(
    watchEvents.map((_, row) => events.record(row)),
    watchEvents,
  );
});

test("sortedBy matches a stable sort", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(50), { maxLength: 300 }), fc.nat(300), (numbers, ordered) => {
      // Real histories are nearly sorted, so sort a prefix of the input.
      const values = [...numbers.slice(0, ordered).sort((a, b) => a - b), ...numbers.slice(ordered)];
      const rows = Int32Array.from(values, (_, row) => row);
      const expected = [...rows].sort((a, b) => (values[a] as number) - (values[b] as number));
      deepEqual([...sortedBy(rows, (row) => values[row] as number)], expected);
    }),
  );
});
