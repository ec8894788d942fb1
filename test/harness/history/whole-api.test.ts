/** Storage of the records for the whole API: calls, identities, leases on keys, response details, and truncation. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Readable } from "node:stream";
import { test } from "node:test";
import { TXN_DEPTH_MAX } from "../../../src/harness/history/call-records.ts";
import { HistoryCursor } from "../../../src/harness/history/cursor.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { Recorder } from "../../../src/harness/history/recorder.ts";
import { readRecord } from "../../../src/harness/history/records.ts";
import { PUT_KIND, UPDATE } from "../../../src/harness/load/kv.ts";
import type { Call } from "../../../src/harness/model/calls.ts";
import type { CallRecord, HistoryRecord, OperationRecord } from "../../../src/harness/model/history.ts";
import { type ReadTables, readTables } from "../../../src/harness/run/evaluate/read-tables.ts";

const FIXTURE = readFileSync("test/harness/history/whole-api.jsonl", "utf8");
const [HEADER, ...RECORDS] = FIXTURE.trimEnd()
  .split("\n")
  .map((line) => JSON.parse(line) as HistoryRecord);
const NAMES = { members: ["n1", "n2"], clients: [0], watchers: [0], phases: ["p"], keyText: String };
const LEASE = "00000000000000a1";

const ofType = (type: string): HistoryRecord[] => RECORDS.filter((record) => record.type === type);
const read = (text: string, bytesMax?: number): Promise<ReadTables> =>
  readTables("history", [], { bytesMax, content: Readable.from([Buffer.from(text)]) });

function put(startNs: number, endNs: number, revision = 2): CallRecord {
  const [request, response] = [{ kind: "put", key: "k", value: "v" } as const, { kind: "put", revision } as const];
  return { type: "call", client: 0, member: "n1", request, startNs, endNs, outcome: { kind: "ok", response } };
}

test("every field of the fixture reaches the checks", async () => {
  const { operations, watchEvents, ...tables } = await read(FIXTURE);
  assert.deepEqual([operations.record(0), operations.record(1)], ofType("operation"));
  assert.deepEqual([watchEvents.record(0), watchEvents.record(1), watchEvents.record(2)], ofType("event"));
  assert.deepEqual(
    [tables.calls, tables.identities, tables.watchers, tables.leases],
    ["call", "identity", "watcher", "lease"].map(ofType),
  );
  assert.deepEqual([operations.lease(0), operations.lease(1), operations.details(0)], [LEASE, LEASE, undefined]);
  assert.equal(operations.details(1)?.range?.to, "b");
  assert.deepEqual([watchEvents.lease(1), watchEvents.lease(2), watchEvents.previous(1)?.lease], [LEASE, "", LEASE]);
});

test("unexpected fields survive the reader and the columns", () => {
  const response = { kind: "put", revision: 2, unexpected: [{ field: "prev_kv", got: "a", expected: "none" }] };
  const record = { ...ofType("operation")[0], outcome: { kind: "ok", response } };
  assert.deepEqual(Operations.of([readRecord(record) as OperationRecord]).record(0), record);
});

test("a malformed call is rejected with its field", () => {
  const reading = (request: unknown) => () => readRecord({ ...put(1, 2), request });
  const nested = (depth: number): Call => ({
    kind: "txn",
    compare: [],
    success: depth > 1 ? [nested(depth - 1)] : [],
    failure: [],
  });
  assert.throws(reading({ kind: "get", key: "a" }), /kind: expected "range", "put", "delete" or "txn", got "get"/);
  assert.throws(reading({ kind: "delete", key: "a" }), /response kind does not match/);
  assert.throws(reading({ kind: "txn", compare: [{ key: "a", result: "=", target: "mod", operand: "1" }] }), /operand/);
  assert.throws(reading(nested(TXN_DEPTH_MAX + 1)), /nested more than 16 deep/);
  assert.doesNotThrow(() => readRecord({ ...put(1, 2), request: nested(TXN_DEPTH_MAX), outcome: { kind: "unknown" } }));
});

test("a call's keys count towards the memory limit", async () => {
  const kvs = Array(100).fill({ key: "a", value: "v", createRevision: 2, modRevision: 2, version: 1 });
  const outcome = { kind: "ok", response: { kind: "range", revision: 2, kvs, count: 100, more: false } };
  const history = (call: object): string => `${JSON.stringify(HEADER)}\n${JSON.stringify(call)}\n`;
  await read(history(put(1, 2)), 2000);
  await assert.rejects(
    read(history({ ...put(1, 2), request: { kind: "range", key: "a" }, outcome }), 2000),
    /too many/,
  );
});

test("a history that ends anywhere has no response that a missing write could explain", async () => {
  const recorder = new Recorder(NAMES);
  const cursor = new HistoryCursor(recorder);
  const slow = recorder.reserve(10);
  recorder.completePut(recorder.begin(0, 0, PUT_KIND, 0, 20, 20), 45, 4);
  recorder.reserve(30)(put(30, 35, 3));
  recorder.watcher(0, 36, "progress", 3, "");
  const revoke = { type: "lease", lease: LEASE, action: "revoke", member: "n1", startNs: 40, endNs: 70 } as const;
  recorder.reserve(40)({ ...revoke, outcome: { kind: "ok", ttlSeconds: 0, revision: 6 } });
  recorder.reserve(50)(put(50, 55, 5));
  assert.deepEqual([...cursor.take()], []);
  slow(put(10, 60));
  const lines = [HEADER, ...cursor.take()].map((record) => `${JSON.stringify(record)}\n`);
  const outcomes = async (kept: number): Promise<string> => {
    const { operations, calls = [], leases } = await read(`${lines.slice(0, 1 + kept).join("")}{"ty`);
    const requests = [...(operations.length > 0 ? [operations.record(0)] : []), ...calls, ...leases];
    return requests.map(({ startNs, outcome }) => `${startNs} ${outcome.kind}`).join(", ");
  };
  assert.equal(await outcomes(1), "10 unknown");
  assert.equal(await outcomes(3), "20 unknown, 10 unknown, 30 unknown");
  assert.equal(await outcomes(6), "20 ok, 10 unknown, 30 ok, 50 unknown, 40 unknown");
});

test("a write that starts while the cursor is paused precedes what arrives later", () => {
  const recorder = new Recorder(NAMES);
  const cursor = new HistoryCursor(recorder);
  recorder.watcher(0, 1, "opened", 2, "");
  const taken = cursor.take();
  taken.next();
  recorder.reserve(2);
  recorder.watcher(0, 3, "progress", 2, "");
  assert.deepEqual([...taken, ...cursor.take()], []);
});

test("an identity is recorded for a member's first response and for each change", () => {
  const recorder = new Recorder(NAMES);
  const header = { clusterId: 0xc1n, memberId: 0xa1n, raftTerm: 2 };
  const changes = [{}, {}, { raftTerm: 3 }, { raftTerm: 3 }, { raftTerm: 3, clusterId: 5n }, { memberId: 7n }];
  for (const [i, change] of changes.entries()) recorder.identity("n1", { ...header, ...change }, i, i);
  recorder.identity("n2", header, 9, 9);
  assert.deepEqual(
    recorder.lists().identities.map((one) => `${one.endNs} ${one.member} ${one.clusterId} ${one.memberId} ${one.term}`),
    ["0 n1 c1 a1 2", "2 n1 c1 a1 3", "4 n1 5 a1 3", "5 n1 c1 7 2", "9 n2 c1 a1 2"],
  );
});

test("a failed comparison drops the lease of its put, and neighbouring rows have none", () => {
  const recorder = new Recorder(NAMES);
  const { operations } = recorder;
  const rows = [0, 1, 2].map((atNs) => recorder.begin(0, 0, UPDATE, 0, atNs, atNs));
  for (const row of [1, 2]) operations.setLease(row, LEASE);
  recorder.condition(2, "version", 0);
  recorder.failComparison(2);
  assert.deepEqual(
    rows.map((row) => operations.lease(row)),
    ["", LEASE, ""],
  );
});
