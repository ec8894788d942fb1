/** Checks the expiry queue against a reference model: a map that is sorted on every query. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ExpiryQueue } from "../../../src/etcd/lease/expiry-queue.ts";
import fc from "../../support/fast-check.ts";

type Step =
  | { readonly kind: "set"; readonly id: bigint; readonly atMs: number }
  | { readonly kind: "delete"; readonly id: bigint }
  | { readonly kind: "take"; readonly nowMs: number; readonly limit: number };

const id = fc.bigInt({ min: -8n, max: 8n });
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 5, arbitrary: fc.record({ kind: fc.constant("set" as const), id, atMs: fc.integer({ min: 0, max: 20 }) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("delete" as const), id }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant("take" as const),
      nowMs: fc.integer({ min: 0, max: 20 }),
      limit: fc.integer({ min: -1, max: 6 }),
    }),
  },
);

test("ids are returned when due, earliest first, however often their time was updated", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const queue = new ExpiryQueue();
      const model = new Map<bigint, number>();
      for (const each of steps) {
        if (each.kind === "set") {
          queue.set(each.id, each.atMs);
          model.set(each.id, each.atMs);
        } else if (each.kind === "delete") {
          queue.delete(each.id);
          model.delete(each.id);
        } else {
          const taken = queue.take(each.nowMs, each.limit);
          const due = [...model.values()].filter((atMs) => atMs <= each.nowMs).sort((a, b) => a - b);
          // The order of ids with equal due times is unspecified, so compare the times.
          assert.deepEqual(
            taken.map((one) => model.get(one)),
            due.slice(0, Math.max(0, each.limit)),
          );
          for (const one of taken) model.delete(one);
        }
        assert.equal(queue.size, model.size);
      }
    }),
    { numRuns: 500 },
  );
});
