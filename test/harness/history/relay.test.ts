/** The relay from worker threads to the recorder, with all its ends on one thread so that tests choose the order. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { HistoryCursor } from "../../../src/harness/history/cursor.ts";
import type { LimitOptions } from "../../../src/harness/history/limits.ts";
import { type OperationLog, Recorder } from "../../../src/harness/history/recorder.ts";
import { Merger } from "../../../src/harness/history/relay/merger.ts";
import { RelayedLog } from "../../../src/harness/history/relay/relayed-log.ts";
import type { OperationRecord } from "../../../src/harness/model/history.ts";
import { OPERATION_CLASSES, type OperationClass } from "../../../src/harness/model/operations.ts";
import fc from "../../support/fast-check.ts";

const NAMES = {
  members: ["n1", "n2"],
  clients: [0, 1],
  watchers: [0],
  phases: ["p"],
  keyText: (key: number) => `k/${key}`,
};
const HEADER = { clusterId: 2n ** 64n - 1n, memberId: 0x7ff8_0000_0000_0001n, raftTerm: 2 };
const kindOf = (name: OperationClass): number => OPERATION_CLASSES.indexOf(name);
const [GET, PUT] = [kindOf("get-linearizable"), kindOf("put")];

function relay(options?: LimitOptions) {
  const recorder = new Recorder(NAMES, options);
  const changes: unknown[] = [];
  const merger = new Merger({ recorder, workers: 2, ringEntries: 64, onChange: (...change) => changes.push(change) });
  const [a, b] = merger.memories.map((memory) => new RelayedLog(memory)) as [RelayedLog, RelayedLog];
  merger.begin(0, 0);
  return { recorder, merger, a, b, changes };
}

function acknowledge(log: OperationLog, id: number, endNs: number): void {
  log.completePut(id, endNs, id + 2);
  log.operationIdentity(id, HEADER, endNs);
}

function operationsOf(recorder: Recorder): OperationRecord[] {
  return [...recorder.records()].filter((record) => record.type === "operation");
}

const number = fc.maxSafeNat();
const text = fc.string({ unit: "binary", maxLength: 30 });
const operation = fc.record({
  worker: fc.nat(1),
  name: fc.constantFrom(...OPERATION_CLASSES),
  outcome: fc.constantFrom("ok" as const, "ok" as const, "failed" as const, "unknown" as const),
  numbers: fc.tuple(number, number, number, number),
  value: fc.oneof(fc.nat(1000), text),
  text,
  flag: fc.boolean(),
});
type Operation = typeof operation extends fc.Arbitrary<infer Value> ? Value : never;

/** Makes every call that the load generator can make for an operation. */
function play(log: OperationLog, { name, outcome, numbers: [a, b, c, d], value, text, flag }: Operation, atNs: number) {
  const id = log.begin(0, Number(flag), kindOf(name), a % 10, atNs - 1, atNs);
  const isConditional = name === "update" || name === "remove";
  if (isConditional) log.condition(id, flag ? "version" : "mod-revision", b % 3);
  assert.equal(log.expectsNoKey(id), isConditional && b % 3 === 0);
  if (name === "look-back") log.lookBack(id, b);
  const endNs = atNs + 1;
  if (outcome !== "ok") return log.fail(id, endNs, outcome, text);
  const code = typeof value === "number" ? value : log.foreign(value);
  const kv = { value: log.valueText(code), createRevision: b, modRevision: c, version: d };
  if (name === "look-back") log.lookBackResult(id, endNs, a, flag ? kv : null);
  if (name === "range") log.range(id, 1, flag ? 5 : log.foreign("k0"), b, c | 0);
  if (name === "range") log.setKey(id, 3);
  if (isConditional && flag) log.failComparison(id);
  if ((isConditional && flag) || /^(get|range|connect)/.test(name)) {
    log.completeGet(id, endNs, a, code, b, c, d, c % 4 > 0);
    if (c % 4 === 1) log.setLease(id, "1f");
  } else if (name === "delete" || name === "remove") log.completeDelete(id, endNs, a, b);
  else log.completePut(id, endNs, a);
  if (d % 3 === 0) log.unexpected(id, [{ field: "kvs", got: text, expected: "none" }]);
  log.operationIdentity(id, { ...HEADER, raftTerm: d % 2 }, endNs);
}

test("operations relayed by two workers give the history that recording them directly gives", async () => {
  await fc.assert(
    fc.property(fc.array(operation, { minLength: 30, maxLength: 60 }), (operations) => {
      const direct = new Recorder(NAMES);
      const { recorder, merger, a, b } = relay();
      for (const [i, one] of operations.entries()) {
        play(direct, one, 10 * (i + 1));
        play(one.worker === 0 ? a : b, one, 10 * (i + 1));
        merger.merge();
      }
      merger.end();
      assert.deepEqual([...recorder.records()], [...direct.records()]);
      const count = (kind: string): number => operations.filter(({ outcome }) => outcome === kind).length;
      const expected = { ok: count("ok"), failed: count("failed"), unknown: count("unknown"), inFlight: 0 };
      assert.deepEqual(merger.tally, expected);
    }),
    { numRuns: 20 },
  );
});

test("ids and start times ascend, although workers read the clock in another order", () => {
  const { recorder, merger, a, b, changes } = relay();
  acknowledge(b, b.begin(0, 0, PUT, 0, 20, 20), 30);
  a.fail(a.begin(0, 0, PUT, 0, 10, 10), 10, "failed", "not connected");
  const late = b.begin(0, 0, PUT, 0, 5, 15);
  b.change(7, 4, true);
  acknowledge(b, late, 40);
  merger.end();
  assert.deepEqual(
    operationsOf(recorder).map(({ id, request, intendedNs, startNs, endNs }) => [
      id,
      request.kind === "put" && request.value,
      [intendedNs, startNs, endNs],
    ]),
    [
      [0, "0", [20, 20, 30]],
      [1, "1", [20, 20, 20]],
      [2, "2", [5, 20, 40]],
    ],
  );
  assert.deepEqual(changes, [[7, 4, true]]);
});

test("the file gets no event before the put that it shows, and no part of a response", () => {
  const { recorder, merger, a } = relay();
  const cursor = new HistoryCursor(recorder);
  const taken = (): string[] => [...cursor.take()].map(({ type }) => type);
  const id = a.begin(0, 0, PUT, 0, 10, 10);
  recorder.event(0, 20, { kind: "put", key: 0, value: id, revision: 2, version: 1 });
  assert.deepEqual(taken(), [], "the put has not reached the recorder");
  a.completePut(id, 30, 2);
  merger.merge();
  assert.deepEqual(taken(), [], "its response may have more fields");
  a.operationIdentity(id, HEADER, 30);
  merger.merge();
  assert.deepEqual(taken(), ["operation", "event", "identity"]);
});

test("after a crash, requests in flight are unknown, and an id that was never published does not block later ones", () => {
  const { recorder, merger, a, b } = relay();
  a.begin(0, 0, PUT, 0, 10, 10);
  Atomics.add(merger.memories[0]?.nextId as Int32Array, 0, 1);
  acknowledge(b, b.begin(0, 1, PUT, 1, 20, 20), 30);
  b.completeGet(b.begin(0, 1, GET, 1, 40, 40), 45, 4, 0, 0, 0, 0, false);
  merger.merge();
  assert.equal(recorder.operations.length, 1);
  merger.abandon(50, "crashed");
  assert.deepEqual(
    operationsOf(recorder).map(({ request, outcome, startNs, endNs }) => [request.kind, outcome.kind, startNs, endNs]),
    [
      ["put", "unknown", 10, 50],
      ["get", "failed", 10, 10],
      ["put", "ok", 20, 30],
      ["get", "unknown", 40, 50],
    ],
  );
});

test("the operations of all workers count towards the recorder's limit", () => {
  const reached: string[] = [];
  const { recorder, merger, a, b } = relay({ limits: { operations: 2 }, onLimit: (limit) => reached.push(limit) });
  for (const log of [a, b, a]) acknowledge(log, log.begin(0, 0, PUT, 0, 3, 3), 4);
  merger.end();
  assert.deepEqual([recorder.operations.length, reached], [3, ["2 operations"]]);
});

test("the main thread may begin operations only between phases, and workers continue after its ids", () => {
  const { recorder, merger, a } = relay();
  assert.throws(() => recorder.begin(0, 0, PUT, 0, 1, 1), /with several workers/);
  merger.end();
  acknowledge(recorder, recorder.begin(0, 0, PUT, 0, 1, 1), 2);
  merger.begin(0, 3);
  assert.equal(a.begin(0, 0, PUT, 0, 3, 3), 1);
});
