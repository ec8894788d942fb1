/** In a store that was not empty, only an anomaly that an unseen older state can explain is left undecided. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import type { Call, CallResult } from "../../../src/harness/model/calls.ts";
import type { CallRecord } from "../../../src/harness/model/history.ts";
import { HistoryBuilder, kv } from "./builder.ts";
import { checkSome, type PartialHistory } from "./check-one.ts";

/** The verdict and the leading class: of a history without a run, and of a run that found its prefix empty. */
function resultsOf(history: PartialHistory): readonly string[] {
  return ["", "a run"].map((run) => {
    const header = { run, initialRevision: 10 };
    const { verdict, checks } = checkSome(["linearizable", "watch"], { ...history, header }, { unplanned: true });
    return checks.flatMap(({ findings }) => findings)[0]?.class ?? verdict;
  });
}

function call(request: Call, response: CallResult): CallRecord {
  const outcome = { kind: "ok", response } as const;
  return { type: "call", client: 9, member: "n1", startNs: 20e6, endNs: 21e6, request, outcome };
}

function comparing(compare: Extract<Call, { kind: "txn" }>["compare"][number], revision: number): CallRecord {
  return call(
    { kind: "txn", compare: [compare], success: [{ kind: "put", key: "a", value: "3" }], failure: [] },
    { kind: "txn", revision: revision + 1, succeeded: true, responses: [{ kind: "put", revision: revision + 1 }] },
  );
}

const afterPut = (): HistoryBuilder => new HistoryBuilder().put("a", "1", 11, { at: [0, 1] });

test("an older key may explain a version, but not a value that the history wrote", () => {
  const version = comparing({ key: "a", target: "version", result: "=", operand: 5 }, 11);
  deepEqual(resultsOf({ ...afterPut(), calls: [version] }), ["unknown", "wrong comparison"]);
  const value = comparing({ key: "a", target: "value", result: "=", operand: "2" }, 11);
  deepEqual(resultsOf({ ...afterPut(), calls: [value] }), ["wrong comparison", "wrong comparison"]);
});

test("an older key explains no version once a response has shown the key", () => {
  const version = comparing({ key: "a", target: "version", result: "=", operand: 5 }, 11);
  const history = afterPut().get("a", kv("1", 11), 11, { at: [2, 3] });
  deepEqual(resultsOf({ ...history, calls: [version] }), ["wrong comparison", "wrong comparison"]);
});

test("a lost write and a stale read still fail", () => {
  deepEqual(resultsOf(afterPut().get("a", null, 11, { at: [2, 3] })), ["lost write", "lost write"]);
  deepEqual(resultsOf(afterPut().get("a", kv("0", 4), 11, { at: [2, 3] })), ["lost write", "lost write"]);
  deepEqual(resultsOf(afterPut().get("a", null, 10, { at: [2, 3] })), ["stale read", "stale read"]);
});

test("an older key may let a swap succeed, or end with its lease, unless a watch would have shown that", () => {
  const swapped = new HistoryBuilder().swap("a", "1", 4, "unknown", { at: [0, 1] }).put("b", "2", 12, { at: [2, 3] });
  deepEqual(resultsOf(swapped), ["unknown", "unexplained revision"]);
  const skipped = (): HistoryBuilder => new HistoryBuilder().put("b", "2", 12, { at: [2, 3] });
  deepEqual(resultsOf(skipped()), ["unknown", "unexplained revision"]);
  const watched = skipped().opened(0, 11, 0).event(0, "b", "2", 12, 1, 4, { createRevision: 12 });
  deepEqual(resultsOf(watched), ["unexplained revision", "unexplained revision"]);
});

test("an error that an older key may explain does not pass as unchecked", () => {
  const outcome = { kind: "failed", reason: "etcdserver: key not found" } as const;
  const request = { kind: "put", key: "a", value: "", ignoreValue: true } as const;
  const failed: CallRecord = { type: "call", client: 9, member: "n1", startNs: 1e6, endNs: 2e6, request, outcome };
  // The delete suggests an older key, but the put of unknown outcome may have created it.
  const history = new HistoryBuilder()
    .get("b", null, 10, { at: [3, 4] })
    .put("a", "1", "unknown", { at: [5, 6] })
    .delete("a", 1, 12, { at: [7, 8] });
  const [withoutRun, ofRun] = resultsOf({ ...history, calls: [failed] });
  equal(withoutRun, "unknown");
  equal(ofRun, "valid");
});
