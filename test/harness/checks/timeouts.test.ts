/** Small histories in which a timeout, or a key from before the run, must not change what the checks can tell. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { runChecks } from "../../../src/harness/checks/run-checks.ts";
import { addToDigest } from "../../../src/harness/model/calls.ts";
import type { ListRecord, OperationRecord } from "../../../src/harness/model/history.ts";
import { HistoryBuilder, kv, type Where } from "./builder.ts";

/** The times of the nth request of a single sequential client. */
function turn(n: number): Where {
  return { at: [10 * n, 10 * n + 5], client: 0 };
}

function verdictOf(history: HistoryBuilder, { initialRevision = 1, lists = [] as ListRecord[] } = {}): string {
  const { operations, watchEvents, watchers } = history;
  const header = { type: "history", version: 1, run: "", members: [], initialRevision, watchEventsLost: 0 } as const;
  const checks = ["linearizable", "serializable", "watch", "lists", "lease"];
  return runChecks(
    { header: { ...header, watchers: 0 }, operations, watchEvents, watchers, lists, leases: [], events: [] },
    { checks, unplanned: true, windows: [], interruptedBy: null, nowMs: () => 0 },
  ).verdict;
}

test("a create-if-absent must not succeed on an existing key, even after a delete timed out", () => {
  const history = new HistoryBuilder()
    .delete("k", 0, "unknown", turn(1))
    .put("k", "1", 2, turn(2))
    .swap("k", "2", 0, 3, turn(3))
    .get("k", kv("2", 3, 2, 2), 3, turn(4));
  equal(verdictOf(history), "invalid");
});

test("a range's digest may contain the value of any put that timed out", () => {
  for (const value of [7, 8]) {
    const history = new HistoryBuilder()
      .put("j", "1", 2, turn(1))
      .put("k", "7", "unknown", turn(2))
      .put("k", "8", "unknown", turn(3))
      .get("j", kv("1", 2), 3, turn(4));
    const { outcome } = history.operations[3] as OperationRecord;
    const digest = addToDigest(addToDigest(0, 1, 2, 2, 1), value, 3, 3, 1);
    Object.assign(outcome.kind === "ok" ? outcome.response : {}, { range: { from: "a", to: "z", count: 2, digest } });
    equal(verdictOf(history), "valid", `value ${value}`);
  }
});

test("a list must return each key's version and create revision", () => {
  const history = new HistoryBuilder().put("j", "0", 2, turn(1)).put("k", "1", 3, turn(2)).put("k", "2", 4, turn(3));
  const listOf = (version: number, createRevision: number): ListRecord => {
    const kvs = [
      { key: "j", ...kv("0", 2) },
      { key: "k", ...kv("2", 4, version, createRevision) },
    ];
    const request = { from: "a", to: "z", limit: 0, revision: 0, countOnly: false, stream: false };
    const outcome = { kind: "ok", revision: 4, count: 2, more: false, kvs } as const;
    return { type: "list", member: "n1", startNs: 40e6, endNs: 45e6, request, outcome };
  };
  equal(verdictOf(history, { lists: [listOf(2, 3)] }), "valid");
  equal(verdictOf(history, { lists: [listOf(99, 77)] }), "invalid");
});

test("a serializable get must return a key that exists at its revision, even after a delete timed out", () => {
  const history = new HistoryBuilder()
    .delete("k", 0, "unknown", turn(1))
    .put("k", "1", 2, turn(2))
    .get("k", null, 2, { ...turn(3), serializable: true })
    .get("k", kv("1", 2), 2, turn(4));
  equal(verdictOf(history), "invalid");
});

test("a compare-and-swap that timed out takes effect only if its comparison holds", () => {
  const swapFrom = (modRevision: number): HistoryBuilder =>
    new HistoryBuilder()
      .put("k", "1", 2, turn(1))
      .put("k", "2", 3, turn(2))
      .swap("k", "3", modRevision, "unknown", turn(3))
      .get("k", kv("3", 4, 3, 2), 4, turn(4));
  equal(verdictOf(swapFrom(3)), "valid");
  equal(verdictOf(swapFrom(2)), "invalid");
});

test("a put that timed out must not be lost once a watcher has received it", () => {
  const history = new HistoryBuilder()
    .opened(0, 2, 0)
    .put("k", "1", 2, turn(1))
    .event(0, "k", "1", 2, 1, 17, { createRevision: 2 })
    .put("k", "2", "unknown", turn(2))
    .event(0, "k", "2", 3, 2, 27, { createRevision: 2 })
    .put("other", "3", 4, turn(3))
    .event(0, "other", "3", 4, 1, 37, { createRevision: 4 })
    .get("k", kv("1", 2), 4, turn(4));
  equal(verdictOf(history), "invalid");
});

test("a key may exist before the history's first revision", () => {
  const history = new HistoryBuilder()
    .get("k", kv("old", 5), 7, turn(1))
    .put("k", "1", 8, turn(2))
    .get("k", kv("1", 8, 2, 5), 8, turn(3));
  equal(verdictOf(history, { initialRevision: 7 }), "valid");
});
