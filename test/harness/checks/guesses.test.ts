/** A search that runs out of budget keeps a guess. That may leave a correct history undecided, but never fails it. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import type { Call } from "../../../src/harness/model/calls.ts";
import type { CallRecord, LeaseRecord } from "../../../src/harness/model/history.ts";
import { HistoryBuilder, kv } from "./builder.ts";
import { checkSome, type PartialHistory } from "./check-one.ts";

const CHECKS = ["linearizable", "watch"];
const TIMEOUT = { kind: "unknown", reason: "by hand" } as const;
const TIMES = { member: "n1", startNs: 10e6, endNs: 11e6 } as const;

function timedOut(request: Call): CallRecord {
  return { type: "call", client: 9, ...TIMES, request, outcome: TIMEOUT };
}

/** The verdicts of a search that may backtrack, and of one that must keep its first choices. */
function verdictsOf(history: PartialHistory): readonly string[] {
  return [{}, { steps: 0 }].map((options) => checkSome(CHECKS, history, { ...options, unplanned: true }).verdict);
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

test("a put that is pinned beside a delete does not show the end of a lease", () => {
  // Revision 3 put y, which lets the transaction delete a. If the search puts z there, it guesses the lease's end.
  const leases: LeaseRecord[] = [
    { type: "lease", lease: "7", action: "grant", ...TIMES, outcome: { kind: "ok", ttlSeconds: 60 } },
    { type: "lease", lease: "7", action: "revoke", ...TIMES, outcome: TIMEOUT },
  ];
  const compare = [{ key: "y", target: "version", result: "=", operand: 1 } as const];
  const put: Call = { kind: "put", key: "c", value: "x" };
  const txn: Call = { kind: "txn", compare, success: [{ kind: "delete", key: "a" }, put], failure: [] };
  const puts = ["a", "b"].map((key): Call => ({ kind: "put", key, value: "x", lease: "7" }));
  const { operations, watchers, watchEvents } = new HistoryBuilder()
    .put("y", "1", "unknown", { at: [12, 13] })
    .put("z", "2", "unknown", { at: [14, 15] })
    .opened(0, 2, 0, { from: "a", to: "d", kinds: "all" })
    .event(0, "a", "x", 2, 1, 20)
    .event(0, "a", null, 4, 0, 21)
    .event(0, "c", "x", 4, 1, 21)
    .event(0, "b", "x", 5, 1, 22)
    .get("d", null, 5, { at: [30, 31] });
  const leased = watchEvents.map((one) => (one.kind === "put" && one.key !== "c" ? { ...one, lease: "7" } : one));
  const calls = [...puts, txn, put].map(timedOut);
  deepEqual(verdictsOf({ operations, leases, watchers, watchEvents: leased, calls }), ["valid", "unknown"]);
});

test("a write is no duplicate because a guess took it for an earlier gap", () => {
  // Revision 2 put y, which lets the first transaction create a. The search tries the later put of z first.
  const put = (key: string, value: string): Call => ({ kind: "put", key, value });
  const compare = [{ key: "y", target: "version", result: "=", operand: 1 } as const];
  const calls = [
    timedOut({ kind: "txn", compare, success: [put("a", "1")], failure: [] }),
    timedOut({ kind: "txn", compare: [], success: [put("a", "2"), put("b", "2")], failure: [] }),
  ];
  const history = new HistoryBuilder()
    .put("y", "3", "unknown", { at: [12, 13] })
    .put("z", "4", "unknown", { at: [14, 15] })
    .get("a", kv("2", 4, 2, 3), 4, { at: [20, 21] });
  deepEqual(verdictsOf({ ...history, calls }), ["valid", "unknown"]);
});

test("a watch of deletes does not tell a delete from a rewrite", () => {
  for (const read of [null, kv("2", 3)])
    for (const [deleteMs, rewriteMs] of [
      [2, 4],
      [4, 2],
    ] as const) {
      const history = new HistoryBuilder()
        .opened(0, 2, 0, { from: "a", to: null, kinds: "deletes" })
        .put("a", "1", 2, { at: [0, 1] })
        .delete("a", 1, "unknown", { at: [deleteMs, 5] })
        .rewrite("a", "2", "unknown", { at: [rewriteMs, 5] })
        .event(0, "a", null, 3, 0, 6)
        .get("a", read, 3, { at: [7, 8] });
      equal(checkSome(CHECKS, history).verdict, "valid");
    }
});

test("a needed write comes first if a watch covers its later gaps", () => {
  const history = new HistoryBuilder()
    .put("a", "1", 2, { at: [0, 1] })
    .put("b", "2", 3, { at: [2, 3] })
    .delete("a", 1, "unknown", { at: [4, 5] })
    .delete("b", 1, "unknown", { at: [4, 5] })
    .opened(0, 5, 6, { from: "a", to: "b", kinds: "all" })
    .get("b", null, 5, { at: [7, 8] })
    .put("c", "3", 6, { at: [9, 10] })
    .get("a", null, 6, { at: [11, 12] })
    .put("a", "4", 7, { at: [13, 14] })
    .event(0, "a", "4", 7, 1, 15);
  deepEqual(verdictsOf(history), ["valid", "valid"]);
});
