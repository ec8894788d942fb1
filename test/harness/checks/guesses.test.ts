/** A search that runs out of budget keeps a guess. That may leave a correct history undecided, but never fails it. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import type { Call } from "../../../src/harness/model/calls.ts";
import type { CallRecord, LeaseRecord } from "../../../src/harness/model/history.ts";
import { HistoryBuilder } from "./builder.ts";
import { checkSome, type PartialHistory } from "./check-one.ts";

const CHECKS = ["linearizable", "watch"];
const TIMEOUT = { kind: "unknown", reason: "by hand" } as const;
const TIMES = { member: "n1", startNs: 10e6, endNs: 11e6 } as const;

function timedOut(request: Call): CallRecord {
  return { type: "call", client: 9, ...TIMES, request, outcome: TIMEOUT };
}

/** The verdicts of a search that may backtrack, and of one that must keep its first choices. */
function verdictsOf(history: PartialHistory): readonly string[] {
  return [{}, { steps: 0 }].map((options) => checkSome(CHECKS, history, options).verdict);
}

test("an event is not wrong because the guess for its revision lacks it", () => {
  // Revision 4 deleted a. If the search puts z there instead, the range delete of revision 5 would delete a too.
  const history = new HistoryBuilder()
    .put("a", "1", 2, { at: [0, 1] })
    .put("b", "2", 3, { at: [2, 3] })
    .delete("a", 1, "unknown", { at: [4, 5] })
    .put("z", "3", "unknown", { at: [12, 13] })
    .opened(0, 2, 0, { from: "b", to: "c", kinds: "all" })
    .event(0, "b", "2", 3, 1, 4)
    .event(0, "b", null, 5, 0, 20)
    .opened(1, 5, 15)
    .event(1, "b", null, 5, 0, 20);
  const calls = [timedOut({ kind: "delete", key: "a", rangeEnd: "c" })];
  deepEqual(verdictsOf({ ...history, calls }), ["valid", "unknown"]);
  equal(checkSome(CHECKS, history, { steps: 0 }).verdict, "invalid");
});

test("a delete shows the end of a lease only if no request can have made it", () => {
  const leases: LeaseRecord[] = [
    { type: "lease", lease: "7", action: "grant", ...TIMES, outcome: { kind: "ok", ttlSeconds: 60 } },
    { type: "lease", lease: "7", action: "revoke", ...TIMES, outcome: TIMEOUT },
  ];
  const puts = ["a", "b"].map((key) => timedOut({ kind: "put", key, value: "x", lease: "7" }));
  const { watchers, watchEvents } = new HistoryBuilder()
    .opened(0, 2, 0)
    .event(0, "a", "x", 2, 1, 20)
    .event(0, "a", null, 3, 0, 21)
    .event(0, "b", "x", 4, 1, 22);
  const { operations } = new HistoryBuilder().get("z", null, 4, { at: [30, 31] });
  const leased = watchEvents.map((event) => (event.kind === "put" ? { ...event, lease: "7" } : event));
  const history = { operations, leases, watchers, watchEvents: leased };
  deepEqual(verdictsOf({ ...history, calls: [...puts, timedOut({ kind: "delete", key: "a" })] }), ["valid", "unknown"]);
  deepEqual(verdictsOf({ ...history, calls: puts }), ["invalid", "invalid"]);
});
