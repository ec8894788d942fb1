/** The limit on a run's events. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Journal } from "../../../src/harness/run/journal.ts";

test("a run ends at the limit of its events, and keeps those that follow", () => {
  const journal = new Journal({ log: () => {} });
  const event = { atNs: 0, kind: "slice-ended", phase: "p" } as const;
  for (let i = 1; i < 750_000; i++) journal.record(event);
  assert.equal(journal.endedEarly.aborted, false);
  journal.record(event);
  assert.equal(journal.endedEarly.aborted, true);
  journal.note("healed");
  assert.deepEqual(
    journal.events.slice(750_000).map(({ kind }) => kind),
    ["ended-early", "note"],
  );
});
