/** The index of time ranges, against a search of all of them. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { SpanIndex } from "../../../src/harness/metrics/span-index.ts";
import { SpanSet } from "../../../src/harness/metrics/span-set.ts";
import fc from "../../support/fast-check.ts";

const spans = fc
  .array(fc.tuple(fc.nat(40), fc.nat(8)), { maxLength: 12 })
  .map((pairs) =>
    pairs.map(([startNs, length]) => ({ startNs, endNs: startNs + length })).sort((a, b) => a.startNs - b.startNs),
  );

test("the items near some spans include each one that overlaps them, once and in order", async () => {
  await fc.assert(
    fc.property(spans, spans, (items, others) => {
      const wanted = new SpanSet(others);
      const near = [...new SpanIndex(items).near(wanted.spans)];
      deepEqual(
        near.filter((item) => wanted.overlaps(item)),
        items.filter((item) => wanted.overlaps(item)),
      );
    }),
    { numRuns: 500 },
  );
});

test("items far from the spans are left out", () => {
  const items = [0, 10, 20, 30, 40].map((startNs) => ({ startNs, endNs: startNs + 10 }));
  const wanted = [12, 40].map((startNs) => ({ startNs, endNs: startNs + 1 }));
  deepEqual([...new SpanIndex(items).near(wanted)], [items[1], items[4]]);
});
