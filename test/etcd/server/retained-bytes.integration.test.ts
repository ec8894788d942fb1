/** A real member retains no slab for the small things that it keeps, whatever traffic runs between them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { growthUnder, LOADS } from "../../support/interleaved-loads.ts";

const STEPS = 200;
const BUDGET_BYTES = 8 * 1024 ** 2;
/** Compiled functions and their feedback are on the heap too. It is a quarter of the smallest slab for each step. */
const WARM_UP_BYTES = STEPS * 4096;

for (const [name, load] of Object.entries(LOADS))
  test(`${name} take at most three times what the budget counts, besides their own objects`, async (context) => {
    const growth = await growthUnder(context, load, STEPS, BUDGET_BYTES);
    assert.ok(growth.heapBytes <= growth.allowedBytes + WARM_UP_BYTES, JSON.stringify(growth));
  });
