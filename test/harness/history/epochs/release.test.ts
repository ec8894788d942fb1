/** The recorder gives the same records in epochs as whole, and frees them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { HistoryCursor } from "../../../../src/harness/history/cursor.ts";
import { Lines } from "../../../../src/harness/history/lines.ts";
import { IntColumn } from "../../../../src/harness/history/numbers.ts";
import { Recorder } from "../../../../src/harness/history/recorder.ts";
import { Merger } from "../../../../src/harness/history/relay/merger.ts";
import { RelayedLog } from "../../../../src/harness/history/relay/relayed-log.ts";
import { LiveMeter } from "../../../../src/harness/metrics/live.ts";
import { OPERATION_CLASSES } from "../../../../src/harness/model/operations.ts";
import { lastWrites } from "../../../../src/harness/run/observe/written-keys.ts";

const NAMES = { members: ["n1"], clients: [0], watchers: [0], phases: ["load"], keyText: String };

test("a list keeps the place and the epoch of its arrival while it is decoded", async () => {
  const recorder = new Recorder(NAMES);
  const cursor = new HistoryCursor(recorder);
  const take = () => [[...cursor.take()].map(({ type }) => type), cursor.isAtEpochEnd];
  const request = { from: "a", to: "b", limit: 0, revision: 0, countOnly: false, stream: false };
  const outcome = { kind: "ok", revision: 1, count: 0, more: false, kvs: [] } as const;
  recorder.watcher(0, 4, "progress", 1, "");
  const arrived = { type: "list", member: "n1", request, startNs: 1, endNs: 5 } as const;
  const listed = recorder.list(arrived, async () => ({ outcome, sharedKeys: 0 }));
  recorder.fail(recorder.begin(0, 0, 0, 0, 6, 6), 7, "failed", "no");
  recorder.custom("later", null, 8, 8);
  cursor.endEpochAt(10);
  assert.deepEqual(take(), [["watcher"], false]);
  await listed;
  assert.deepEqual(take(), [["list", "operation", "custom"], true]);
  assert.deepEqual(recorder.lists().lists, [{ ...arrived, outcome }]);
});

test("an epoch waits for the requests that started in it, and holds back what came later", () => {
  const recorder = new Recorder(NAMES);
  const cursor = new HistoryCursor(recorder);
  const take = () => [[...cursor.take()].map(({ type }) => type), cursor.isAtEpochEnd];
  const slow = recorder.begin(0, 0, 0, 0, 1, 1);
  const compaction = recorder.reserve(2);
  recorder.watcher(0, 9, "progress", 1, "");
  cursor.endEpochAt(10);
  recorder.fail(recorder.begin(0, 0, 0, 0, 10, 10), 11, "failed", "no");
  recorder.watcher(0, 12, "progress", 1, "");
  assert.deepEqual(take(), [[], false]);
  recorder.fail(slow, 20, "unknown", "late");
  assert.deepEqual(take(), [["operation"], false]);
  compaction({ type: "compaction", member: "n1", revision: 1, startNs: 2, endNs: 21, outcome: { kind: "ok" } });
  assert.deepEqual(take(), [["compaction", "watcher"], true]);
  recorder.release(cursor.nextEpoch());
  assert.deepEqual([recorder.reserved.length, recorder.watchers.length], [0, 1]);
  assert.deepEqual(take(), [["operation", "watcher"], false]);
});

test("records in flight at the end of an epoch keep their texts, while the codes of old texts are reused", () => {
  const whole = new Recorder(NAMES);
  const inEpochs = new Recorder(NAMES);
  const cursor = new HistoryCursor(inEpochs);
  const taken = [];
  for (let ns = 1; ns <= 100; ns++) {
    cursor.endEpochAt(ns);
    for (const recorder of [whole, inEpochs]) {
      const value = recorder.foreign(`value ${ns}`);
      recorder.event(0, ns, { kind: "put", key: 0, value, revision: ns, version: 1, lease: `${ns}` });
      recorder.fail(recorder.begin(0, 0, 0, 0, ns, ns), ns, "failed", `error ${ns}`);
    }
    taken.push(...cursor.take());
    inEpochs.release(cursor.nextEpoch());
  }
  assert.deepEqual([...taken, ...cursor.take()], [...whole.records()]);
  assert.ok(inEpochs.foreign("new") > -5);
});

test("an operation whose worker read the clock before an epoch ended starts in the next", () => {
  const recorder = new Recorder(NAMES);
  const cursor = new HistoryCursor(recorder);
  const merger = new Merger({ recorder, workers: 1, ringEntries: 64, onChange: () => {} });
  merger.begin(0, 0);
  cursor.endEpochAt(10);
  recorder.release(cursor.nextEpoch());
  for (const memory of merger.memories) new RelayedLog(memory).begin(0, 0, 0, 0, 9, 9);
  merger.merge();
  assert.equal(recorder.operations.startNs.get(0), 10);
});

test("a column keeps its later rows when earlier ones are released, also beyond 2^32 rows", () => {
  const column = new IntColumn();
  for (const row of [10_000, 2 ** 31, 2 ** 32 - 10, 2 ** 32 + 20_000]) {
    column.release(row - 5000);
    for (const offset of [-5000, 0, 5000]) column.set(row + offset, offset + 1);
    column.release(row);
    assert.deepEqual([column.get(row - 5000), column.get(row), column.get(row + 5000)], [0, 1, 5001]);
  }
});

test("the progress line and the recovery probe read only the operations that are still held", () => {
  const recorder = new Recorder(NAMES);
  const { operations } = recorder;
  const cursor = new HistoryCursor(recorder);
  const put = OPERATION_CLASSES.indexOf("put");
  for (let ns = 0; ns < 110_000; ns++)
    recorder.completePut(recorder.begin(0, 0, put, Number(ns >= 10_000), ns, ns), ns, ns + 2);
  cursor.endEpochAt(110_000);
  for (const lines = new Lines(); cursor.appendTo(lines);) lines.take();
  recorder.release(cursor.nextEpoch());
  const meter = new LiveMeter();
  meter.update(operations, 0);
  assert.deepEqual([meter.requests[0]?.outcomes.ok, meter.inFlight], [100_000, 0]);
  assert.deepEqual(
    lastWrites(operations, 5, () => true),
    [{ key: "1", shape: "put", member: "n1" }],
  );
  assert.equal(recorder.begin(0, 0, put, 0, 110_000, 110_000), 110_000);
});
