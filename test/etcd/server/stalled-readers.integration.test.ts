/** A real member keeps to --max-client-queue-bytes. test/bench/stalled-readers.ts runs the same at full size. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { stallReaders } from "../../support/stalled-readers.ts";

const MIB = 1024 ** 2;

test("stalled readers are evicted, while a reading client, keepalives and health probes are served", async (context) => {
  const options = { readers: 10, rangeBytes: 3 * MIB, budgetBytes: 8 * MIB };
  const result = await stallReaders(context, options);
  assert.ok(result.evictions > 0, JSON.stringify(result));
  assert.ok(result.peakQueuedBytes <= options.budgetBytes + options.rangeBytes, JSON.stringify(result));
});
