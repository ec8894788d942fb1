/** Every kind of record has a limit, at which the recorder reports once and loses nothing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Resource } from "../../../src/harness/history/limits.ts";
import { Recorder } from "../../../src/harness/history/recorder.ts";

const NAMES = { members: ["n1"], clients: [0], watchers: [0], phases: ["load"], keyText: String };
const REQUEST = { member: "n1", startNs: 1, endNs: 2, outcome: { kind: "failed", reason: "no" } } as const;
const LIST = { from: "a", to: "b", limit: 0, revision: 0, countOnly: false, stream: false };

/** Each resource with the amount of two records, and a way to add one. */
const CASES: readonly [Resource, number, (recorder: Recorder, turn: number) => void][] = [
  ["operations", 2, (recorder) => recorder.fail(recorder.begin(0, 0, 0, 0, 1, 1), 2, "failed", "no")],
  ["texts", 2, (recorder, turn) => recorder.fail(recorder.begin(0, 0, 0, 0, 1, 1), 2, "failed", `error ${turn}`)],
  ["events", 2, (recorder) => recorder.event(0, 1, { kind: "put", key: 0, value: 0, revision: 2, version: 1 })],
  ["watcherRecords", 2, (recorder) => recorder.watcher(0, 1, "progress", 2, "")],
  ["leaseRecords", 2, (recorder) => recorder.lease({ ...REQUEST, type: "lease", lease: "1", action: "grant" })],
  [
    "lockRecords",
    2,
    (recorder) => recorder.finishedRequest({ ...REQUEST, type: "lock", name: "a", lease: "1", action: "lock" }),
  ],
  ["listBytes", 800, (recorder) => recorder.finishedRequest({ ...REQUEST, type: "list", request: LIST })],
  ["callBytes", 800, (recorder) => recorder.reserve(1)({ ...REQUEST, type: "compaction", revision: 2 })],
  ["oddResponses", 2, (recorder, raftTerm) => recorder.identity("n1", { clusterId: 1n, memberId: 1n, raftTerm }, 1, 2)],
];

for (const [resource, limit, add] of CASES)
  test(`the limit on ${resource} is reported once, and later records are kept`, () => {
    let reports = 0;
    const recorder = new Recorder(NAMES, { limits: { [resource]: limit }, onLimit: () => reports++ });
    const counts = [0, 1, 2, 3].map((turn) => {
      add(recorder, turn);
      return reports;
    });
    assert.deepEqual(counts, [0, 0, 1, 1]);
    assert.equal([...recorder.records()].length, 4);
  });

test("lists count by their size, so that large ones reach the limit before they exhaust the heap", () => {
  const reached: string[] = [];
  const recorder = new Recorder(NAMES, { limits: { listBytes: 2 ** 20 }, onLimit: (limit) => reached.push(limit) });
  const kvs = Array(5000).fill({ key: "a", value: "1", createRevision: 2, modRevision: 2, version: 1 });
  const outcome = { kind: "ok", revision: 2, count: 5000, more: false, kvs } as const;
  recorder.finishedRequest({ ...REQUEST, type: "list", request: LIST, outcome });
  assert.deepEqual(reached, ["1 MiB of lists"]);
});

test("a plugin learns from recording a call whether there is room", () => {
  const recorder = new Recorder(NAMES, { limits: { leaseRecords: 1 } });
  const grant = { ...REQUEST, type: "lease", lease: "1", action: "grant" } as const;
  assert.equal(recorder.call({ ...REQUEST, type: "call", client: 0, request: { kind: "range", key: "a" } }), true);
  assert.equal(recorder.finishedRequest({ ...REQUEST, type: "list", request: LIST }), true);
  assert.deepEqual([recorder.lease(grant), recorder.lease(grant)], [true, false]);
  assert.equal(recorder.lists().calls.length, 1);
});
