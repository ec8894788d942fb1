/** When a failure first showed in a run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { unavailable } from "../../../../src/harness/model/failure.ts";
import { momentOf } from "../../../../src/harness/reproduce/shrink/sighting.ts";
import { failedCheck } from "../../report/partitioned-run.ts";
import { outageOf, verdictOf } from "../failures.ts";

const CRASH = { kind: "member-exited", member: "n1", code: 2, signal: null, planned: false, crashed: true } as const;
const EVENTS: readonly RunEvent[] = [
  { atNs: 1e9, kind: "phase-started", phase: "one" },
  { atNs: 2e9, kind: "fault-injected", fault: "early", members: [], description: "" },
  { atNs: 3e9, kind: "phase-started", phase: "two" },
  { atNs: 4e9, ...CRASH, reason: "one bug" },
  { atNs: 5e9, kind: "fault-injected", fault: "late", members: [], description: "" },
  { atNs: 6e9, ...CRASH, reason: "another bug" },
];
const finding = (rule: string, atNs: number | null) => ({ text: "", operations: [], rule, atNs });
const FINDINGS = [
  finding("Ordered", 1.5e9),
  finding("Reliable", 7e9),
  finding("Reliable", 3.5e9),
  finding("Unique", null),
];
const VERDICT = { checks: [failedCheck("watch", FINDINGS, { rules: ["Ordered", "Reliable", "Unique"] })] };

test("the moment is that of the earliest finding or crash of this failure, not of any other", () => {
  const ofRule = (rule: string) => momentOf({ kind: "violation", check: "watch", rule }, VERDICT, EVENTS);
  assert.deepEqual(ofRule("Reliable"), { phase: "two", afterMs: 500, faults: ["early"] });
  assert.equal(ofRule("Unique"), null);
  const crash = momentOf({ kind: "crash", site: "another bug" }, VERDICT, EVENTS);
  assert.deepEqual(crash, { phase: "two", afterMs: 3000, faults: ["early", "late"] });
});

test("the moment of an outage is the end of the period that proves it", () => {
  const verdict = verdictOf({ liveness: [outageOf("Defragment", "", 1), outageOf("all writes", "", 2)] });
  assert.deepEqual(momentOf(unavailable("all writes"), verdict, EVENTS), {
    phase: "two",
    afterMs: 9000,
    faults: ["early", "late"],
  });
});
