/** The bands behind a counterexample cover only the time in which a fault was in place. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { placedBands } from "../../../src/harness/report/run/time-axis.ts";

test("a band leaves out the injection and the heal, if the run has recorded them", () => {
  const events = [
    { kind: "fault-injected", fault: "cut", members: ["n1"], atNs: 10, placedNs: 30 },
    { kind: "fault-injected", fault: "old", members: [], atNs: 40 },
    { kind: "fault-healed", fault: "old", atNs: 50 },
    { kind: "fault-healed", fault: "cut", sinceNs: 60, atNs: 70 },
    { kind: "fault-injected", fault: "cut", members: ["n2"], atNs: 80, placedNs: 85 },
  ];
  assert.deepEqual(placedBands(events, 100), [
    { from: 30, to: 60, label: "cut (n1)" },
    { from: 40, to: 50, label: "old" },
    { from: 85, to: 100, label: "cut (n2)" },
  ]);
});
