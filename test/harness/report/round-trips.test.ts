/** The report's table of round-trip times. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { roundTrips } from "../../../src/harness/report/run/round-trips.ts";

test("round-trip times are shown before, during and after a latency fault, and omitted without one", () => {
  const trips = (atNs: number, when: "before" | "during", n1: number, n2: number | null): RunEvent => {
    return { atNs, kind: "round-trips", fault: "far", when, membersNs: { n1, n2 } };
  };
  const injected: RunEvent = { atNs: 2, kind: "fault-injected", fault: "far", members: ["n1"], description: "longer" };
  const other: RunEvent = { atNs: 3, kind: "fault-injected", fault: "cut", members: ["n1"], description: "cut off" };
  const { markup = "" } =
    roundTrips([trips(1, "before", 1e6, 2e6), injected, other, trips(4, "during", 41e6, null)]) ?? {};
  const rows = markup.split("<tr").map((row) =>
    row
      .replace(/^[^>]*>|<[^>]*>/g, " ")
      .trim()
      .split(/\s{2,}/),
  );
  assert.deepEqual(rows.slice(-2), [
    ["n1", "1.00 ms", "41.0 ms", "–"],
    ["n2", "2.00 ms", "–", "–"],
  ]);
  assert.ok(markup.includes("far") && markup.includes("longer") && !markup.includes("cut off"));
  assert.equal(roundTrips([other]), null);
});
