/** The simulator's terminal output uses display labels, while `--json` keeps its released names. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { countersText, SimSummary } from "../../../src/commands/sim/summary.ts";
import { failureLabel } from "../../../src/sim/model.ts";

test("counters are relabelled in the terminal and keep their names in the totals", () => {
  const faults = { "cut: ring": 2 };
  const coverage = { "logs cut by a fault on a leader": 3, restarts: 4 };
  const summary = new SimSummary();
  summary.add({
    seed: 1,
    failure: null,
    undecided: [],
    causes: [],
    simulatedMs: 60_000,
    events: 10,
    operations: { ok: 5, failed: 0, unknown: 0 },
    faults,
    coverage,
    digest: 0,
  });
  const text = countersText(summary.totals());
  assert.match(text, /^ +partition: ring +2$/m);
  assert.match(text, /^ +log compactions by a fault on a leader +3$/m);
  assert.match(text, /^ +restarts +4$/m);
  assert.deepEqual([summary.totals().faults, summary.totals().coverage], [faults, coverage]);
});

test("a failure kind without a label is displayed as it is", () => {
  assert.equal(failureLabel("not live"), "liveness failure");
  assert.equal(failureLabel("stale read"), "stale read");
});
