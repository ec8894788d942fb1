/** The default memory budget follows the container's limit. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defaultQueueBytes } from "../../../src/etcd/server/queue-budget.ts";

const GIB = 1024 ** 3;

test("the default is an eighth of the container's limit, or 512 MiB for each way of reporting no limit", () => {
  assert.equal(defaultQueueBytes(GIB, 16 * GIB), GIB / 8);
  for (const none of [0, 2 ** 63, 2 ** 64]) assert.equal(defaultQueueBytes(none, 16 * GIB), GIB / 2);
});
