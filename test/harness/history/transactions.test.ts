/** Transactions, lists, compactions and lock requests round-trip through the history format. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordError } from "../../../src/harness/history/fields.ts";
import { Recorder } from "../../../src/harness/history/recorder.ts";
import { readRecord } from "../../../src/harness/history/records.ts";
import type { HistoryRecord, LockRecord } from "../../../src/harness/model/history.ts";
import { OPERATION_CLASSES } from "../../../src/harness/model/operations.ts";

const UPDATE = OPERATION_CLASSES.indexOf("update");
const REMOVE = OPERATION_CLASSES.indexOf("remove");
const LOOK_BACK = OPERATION_CLASSES.indexOf("look-back");

function newRecorder(): Recorder {
  return new Recorder({ members: ["n1"], clients: [0], watchers: [], phases: ["load"], keyText: (key) => `k${key}` });
}

function reread(record: HistoryRecord): HistoryRecord {
  return readRecord(JSON.parse(JSON.stringify(record)));
}

test("a transaction is recorded as its put or delete, or as a get if its comparison failed", () => {
  const recorder = newRecorder();
  const begin = (kind: number): number => recorder.begin(0, 0, kind, 5, 10, 10);
  const written = begin(UPDATE);
  recorder.condition(written, "mod-revision", 7);
  recorder.completePut(written, 20, 9);
  const refused = begin(UPDATE);
  recorder.condition(refused, "version", 3);
  recorder.failComparison(refused);
  recorder.completeGet(refused, 21, 9, written, 9, 9, 1, true);
  const removed = begin(REMOVE);
  recorder.condition(removed, "mod-revision", 9);
  recorder.completeDelete(removed, 22, 10, 1);
  const lost = begin(UPDATE);
  recorder.condition(lost, "mod-revision", 0);
  recorder.fail(lost, 30, "unknown", "no answer");
  const records = [...recorder.records()];
  assert.deepEqual(records.map(reread), records);
  const [first, second, third, fourth] = records.map((record) => (record.type === "operation" ? record.request : null));
  assert.deepEqual(first, {
    kind: "put",
    key: "k5",
    value: String(written),
    condition: { target: "mod-revision", equals: 7, wanted: "put" },
  });
  assert.deepEqual(second, {
    kind: "get",
    key: "k5",
    serializable: false,
    condition: { target: "version", equals: 3, wanted: "put" },
  });
  assert.deepEqual(third, {
    kind: "delete",
    key: "k5",
    condition: { target: "mod-revision", equals: 9, wanted: "delete" },
  });
  assert.equal(fourth?.kind, "put");
});

test("a look-back is recorded as a put with its read revision, and its read result as a list", () => {
  const recorder = newRecorder();
  const [first, second] = [recorder.begin(0, 0, LOOK_BACK, 5, 10, 10), recorder.begin(0, 0, LOOK_BACK, 6, 11, 11)];
  recorder.lookBack(first, 7);
  recorder.lookBack(second, 3);
  recorder.lookBackResult(first, 20, 9, { value: "4", createRevision: 2, modRevision: 6, version: 3 });
  recorder.completePut(first, 20, 9);
  recorder.fail(second, 21, "failed", "compacted");
  const records = [...recorder.records()];
  assert.deepEqual(records.map(reread), records);
  const [put, refused, list] = records;
  assert.ok(put?.type === "operation" && refused?.type === "operation" && list?.type === "list");
  assert.deepEqual(put.request, { kind: "put", key: "k5", value: String(first), form: "look-back", at: 7 });
  assert.deepEqual(refused.request, { kind: "put", key: "k6", value: String(second), form: "look-back", at: 3 });
  assert.deepEqual([list.request.from, list.request.to, list.request.revision], ["k5", "k5\0", 7]);
  assert.equal(list.outcome.kind === "ok" && list.outcome.kvs[0]?.modRevision, 6);
});

test("lists and compactions round-trip with every outcome", () => {
  const recorder = newRecorder();
  const request = { from: "k", to: "l", limit: 2, revision: 7, countOnly: false, stream: true };
  const times = { startNs: 1, endNs: 2 };
  const kv = { key: "k1", value: "v", createRevision: 2, modRevision: 3, version: 2 };
  const records: readonly HistoryRecord[] = [
    {
      type: "list",
      member: "n1",
      request,
      ...times,
      outcome: { kind: "ok", revision: 9, count: 4, more: true, kvs: [kv] },
    },
    { type: "list", member: "n1", request, ...times, outcome: { kind: "failed", reason: "compacted" } },
    { type: "compaction", member: "n1", revision: 7, ...times, outcome: { kind: "ok" } },
    { type: "compaction", member: "n1", revision: 7, ...times, outcome: { kind: "unknown", reason: "late" } },
  ];
  for (const record of records)
    if (record.type === "list" || record.type === "compaction") recorder.finishedRequest(record);
  assert.deepEqual([...recorder.records()].map(reread), records);
});

test("lock requests round-trip with every action", () => {
  const recorder = newRecorder();
  const lock = { type: "lock", name: "locks/k/0", lease: "a1", member: "n1", startNs: 1, endNs: 2 } as const;
  const records: readonly LockRecord[] = [
    { ...lock, action: "lock", outcome: { kind: "ok", revision: 9 } },
    { ...lock, action: "line", outcome: { kind: "ok", revision: 9, line: ["b2", "a1"] } },
    { ...lock, action: "unlock", outcome: { kind: "unknown", reason: "late" } },
  ];
  for (const record of records) recorder.finishedRequest(record);
  assert.deepEqual([...recorder.records()].map(reread), records);
});

test("an invalid lock, list or compaction record is rejected, naming the field", () => {
  const lock = { type: "lock", name: "l", lease: "a1", member: "n1", startNs: 1, endNs: 2 };
  assert.throws(() => readRecord({ ...lock, action: "look" }), /action/);
  assert.throws(() => readRecord({ ...lock, action: "line", outcome: { kind: "ok", revision: 9 } }), /line/);
  const list = { type: "list", member: "n1", request: { from: "a", to: "b", limit: 0, revision: 0, countOnly: 1 } };
  assert.throws(() => readRecord(list), RecordError);
  const compaction = { type: "compaction", member: "n1", startNs: 1, endNs: 2, outcome: { kind: "ok" } };
  assert.throws(() => readRecord({ ...compaction, revision: "7" }), /revision/);
});
