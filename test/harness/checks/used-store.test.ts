/** In a store that was not empty, only an anomaly that an unseen older state can explain is left undecided. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import type { Call, CallResult } from "../../../src/harness/model/calls.ts";
import type { CallRecord, LeaseRecord } from "../../../src/harness/model/history.ts";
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

const ALL_KEYS = { kind: "range", key: "\0", rangeEnd: "\0" } as const;
const FIRST_READ = {
  ...call(ALL_KEYS, { kind: "range", revision: 10, kvs: [], count: 0, more: false }),
  startNs: 0,
  endNs: 1,
};

test("a first read of all keys leaves no older state to guess", () => {
  const skipped = new HistoryBuilder().put("b", "2", 12, { at: [2, 3] });
  deepEqual(resultsOf({ ...skipped, calls: [FIRST_READ] }), ["unexplained revision", "unexplained revision"]);
  const version = comparing({ key: "a", target: "version", result: "=", operand: 5 }, 11);
  deepEqual(resultsOf({ ...afterPut(), calls: [FIRST_READ, version] }), ["wrong comparison", "wrong comparison"]);
});

test("a violation stands if it remains in both branches of a comparison of older keys", () => {
  const compare = [{ key: "a", rangeEnd: "z", target: "create", result: "!=", operand: 0 }] as const;
  const request: Call = { kind: "txn", compare, success: [{ kind: "put", key: "b", value: "1" }], failure: [] };
  const outcome = { kind: "unknown", reason: "timeout" } as const;
  const calls: CallRecord[] = [{ type: "call", client: 9, member: "n1", startNs: 0, endNs: 1, request, outcome }];
  const reading = (version: number): HistoryBuilder =>
    new HistoryBuilder().get("b", kv("1", 11, version), 11, { at: [2, 3] });
  equal(resultsOf({ ...reading(1), calls })[0], "unknown");
  equal(resultsOf({ ...reading(2), calls })[0], "duplicate write");
});

test("a put before its lease's grant may be on an older lease, but one after the revocation may not", () => {
  const leaseAt = (action: "grant" | "revoke", ms: number): LeaseRecord => {
    const outcome = { kind: "ok", ttlSeconds: action === "grant" ? 60 : 0, revision: 10 } as const;
    return { type: "lease", lease: "7", action, member: "n1", startNs: ms * 1e6, endNs: ms * 1e6 + 1, outcome };
  };
  const calls = [call({ kind: "put", key: "a", value: "1", lease: "7" }, { kind: "put", revision: 11 })];
  const late = { ...leaseAt("grant", 30), outcome: { kind: "ok", ttlSeconds: 60 } } as const;
  deepEqual(resultsOf({ calls, leases: [late] }), ["unknown", "put on a dead lease"]);
  const ended = [leaseAt("grant", 1), leaseAt("revoke", 2)];
  deepEqual(resultsOf({ calls, leases: ended }), ["put on a dead lease", "put on a dead lease"]);
});

test("a run guesses nothing about its other keys because a response shows one older key", () => {
  const history = new HistoryBuilder().get("a", kv("1", 4), 10, { at: [0, 1] }).put("b", "2", 12, { at: [2, 3] });
  deepEqual(resultsOf(history), ["unknown", "unexplained revision"]);
});

test("the time does not grow with the number of revisions that other clients have made", () => {
  const revision = 1e15;
  const count = call({ ...ALL_KEYS, countOnly: true }, { kind: "range", revision, kvs: [], count: 0, more: false });
  const outcome = { kind: "failed", reason: "etcdserver: key not found" } as const;
  const request = { kind: "put", key: "a", value: "", ignoreValue: true } as const;
  const failed: CallRecord = { type: "call", client: 9, member: "n1", startNs: 40e6, endNs: 41e6, request, outcome };
  const history = new HistoryBuilder().put("a", "1", revision + 1, { at: [30, 31] });
  const header = { run: "", exclusive: false };
  equal(checkSome(["linearizable"], { ...history, calls: [count, failed], header }).verdict, "unknown");
});

function unanswered(request: Call, kind: "failed" | "unknown", reason: string, atMs: number): CallRecord {
  const times = { startNs: atMs * 1e6, endNs: (atMs + 1) * 1e6 };
  return { type: "call", client: 9, member: "n1", ...times, request, outcome: { kind, reason } };
}

const IF_X_EXISTS = [{ key: "x", target: "version", result: ">", operand: 0 }] as const;

test("an older key may have let a last write of unknown outcome delete the key that an error misses", () => {
  const keeping = (key: string) => ({ kind: "put", key, value: "", ignoreValue: true }) as const;
  const resultsAfter = (write: Call) => {
    const calls = [
      unanswered(write, "unknown", "timeout", 10),
      unanswered(keeping("a"), "failed", "etcdserver: key not found", 20),
    ];
    return resultsOf({ ...afterPut().get("a", kv("1", 11), 11, { at: [2, 3] }), calls });
  };
  const deleting = (key: string) => ({ kind: "delete", key }) as const;
  const compared = { kind: "txn", compare: IF_X_EXISTS, success: [deleting("a")], failure: [] } as const;
  deepEqual(resultsAfter(compared), ["unknown", "wrong error"]);
  const kept = { kind: "txn", compare: [], success: [keeping("x"), deleting("a")], failure: [] } as const;
  deepEqual(resultsAfter(kept), ["unknown", "wrong error"]);
  deepEqual(resultsAfter({ ...compared, success: [deleting("b")] }), ["wrong error", "wrong error"]);
});

test("an older key explains no error that neither branch of a transaction can give", () => {
  const put = { kind: "put", key: "a", value: "1" } as const;
  const request = { kind: "txn", compare: IF_X_EXISTS, success: [put], failure: [] } as const;
  for (const reason of ["etcdserver: key not found", "etcdserver: mvcc: required revision has been compacted"])
    deepEqual(resultsOf({ calls: [unanswered(request, "failed", reason, 1)] }), ["wrong error", "wrong error"]);
});
