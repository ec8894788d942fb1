/** The warnings about lists that did not complete. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Plan } from "../../../src/harness/model/plan.ts";
import type { Samples } from "../../../src/harness/model/samples.ts";
import { relistWarnings, unansweredListWarnings } from "../../../src/harness/run/evaluate/list-warnings.ts";

function warnings(unanswered: number): readonly string[] {
  const plan = { keys: { count: 150_000 }, clients: { deadlineMs: 2000 } } as Plan;
  const events = Array(unanswered).fill({ atNs: 0, kind: "list-unanswered", member: "n1" });
  return unansweredListWarnings(plan, events).map(({ summary }) => summary);
}

test("unpaginated lists that time out draw a warning", () => {
  assert.match(warnings(7).join(), /^7 unpaginated lists timed out.*150,000 keys.*above 2/);
  assert.deepEqual(warnings(0), []);
});

test("a relist in which no list completed draws a warning", () => {
  const summaries = (completed: number): string =>
    relistWarnings({} as Plan, { relists: { started: 12, completed } } as Samples)
      .map(({ summary }) => summary)
      .join();
  assert.match(summaries(0), /^No list of the relist completed/);
  assert.equal(summaries(1), "");
});
