/** The warnings about lists that did not complete. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ShapeTotal } from "../../../src/harness/model/account.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import type { Samples } from "../../../src/harness/model/samples.ts";
import { relistWarnings, unansweredListWarnings } from "../../../src/harness/run/evaluate/list-warnings.ts";

function total(shape: string, ok: number, unknown: number, workload = "kubernetes"): ShapeTotal {
  return { workload, shape, outcomes: { ok, unknown, expected: 6, failed: 0, "not-sent": 0 } };
}

function warnings(unanswered: number, ...account: readonly ShapeTotal[]): readonly string[] {
  const plan = { keys: { count: 150_000 }, clients: { deadlineMs: 2000 } } as Plan;
  const events = Array(unanswered).fill({ atNs: 0, kind: "list-unanswered", member: "n1" });
  return unansweredListWarnings(plan, { account }, events).map(({ summary }) => summary);
}

test("unpaginated lists that time out draw a warning, in which paged streams do not count", () => {
  const account = [total("range-stream", 2, 20), total("later-page", 900, 1), total("range", 50, 0, "mix")];
  assert.match(warnings(7, ...account).join(), /^7 of 9 unpaginated lists timed out.*150,000 keys.*above 2/);
  assert.deepEqual(warnings(0, ...account), []);
});

test("a relist in which no list completed draws a warning", () => {
  const summaries = (completed: number): string =>
    relistWarnings({} as Plan, { relists: { started: 12, completed } } as Samples)
      .map(({ summary }) => summary)
      .join();
  assert.match(summaries(0), /^No list of the relist completed/);
  assert.equal(summaries(1), "");
});
