/** Tests how deliveries are matched with the writes that caused them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Operations } from "../../../src/harness/history/operations.ts";
import { latenciesOf } from "../../../src/harness/metrics/latest-latencies.ts";
import { HistoryBuilder } from "../checks/builder.ts";

test("a write after a restore is not matched with the lost cluster's delivery of its revision", () => {
  const { operations } = new HistoryBuilder().put("a", "1", 4, { at: [300, 301] });
  const deliveries = [5e6, 302e6].map((atNs) => ({ member: "n1", revision: 4, atNs }));
  const timed = latenciesOf(Operations.of(operations), [0], deliveries, 1e9).filter(({ isDelivery }) => isDelivery);
  assert.deepEqual(
    timed.map(({ ns }) => ns),
    [2e6],
  );
});
