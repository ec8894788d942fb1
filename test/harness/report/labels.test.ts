/** Short texts of the reports and the terminal that readers could misread. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { formatChange } from "../../../src/harness/model/format.ts";
import { faultEffects } from "../../../src/harness/report/run/fault-effects.ts";
import { eventText } from "../../../src/harness/report/text/event.ts";

test("a fault's polled values are labelled as observed", () => {
  const figures = ["new leader after", "longest without a write"].map(
    (name) => ({ name, value: 1e9, unit: "ns" }) as const,
  );
  assert.equal(
    eventText({ atNs: 0, kind: "fault-measured", fault: "kill", figures }),
    "fault kill: new leader observed after 1.00 s, write outage (live estimate) 1.00 s",
  );
});

test("every decrease is a percentage, and never rounds to all of it", () => {
  assert.deepEqual(
    [0.51, 0.45, 0.004, 4e-6, 3.4].map((ratio) => formatChange(ratio)),
    ["-49 %", "-55 %", "-99.6 %", "-99.9 %", "3.40 times"],
  );
});

test("members that had no revision to reach are said to have responded", () => {
  const event = { atNs: 0, kind: "converged", converged: true, revisions: { n1: 14 } } as const;
  assert.equal(eventText({ ...event, needed: 0 }), "every member has responded: revision n1 14");
  assert.equal(eventText({ ...event, needed: 9 }), "every member has reached revision 9: revision n1 14");
});

test("a fault that began while the load was idle shows its write outage from the history", () => {
  const events = [
    { atNs: 1e9, kind: "fault-injected", fault: "kill", members: ["n1"], description: "" },
    { atNs: 5e9, kind: "fault-healed", fault: "kill" },
  ];
  const samples = { overview: { faultOutages: [{ fault: "kill", startNs: 3e9, endNs: 5e9 }] }, outage: null };
  assert.match(faultEffects({ events, samples }).markup, /longest write outage <b>2\.00 s/);
});
