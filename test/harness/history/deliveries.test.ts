/** `deliveries` records stand for exactly the `event` records that they replace. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { HistoryCursor } from "../../../src/harness/history/cursor.ts";
import { DELIVERIES_MAX } from "../../../src/harness/history/deliveries.ts";
import { Lines } from "../../../src/harness/history/lines.ts";
import type { IntColumn } from "../../../src/harness/history/numbers.ts";
import { Recorder } from "../../../src/harness/history/recorder.ts";
import type { HistoryHeader, HistoryRecord } from "../../../src/harness/model/history.ts";
import { readSurroundings } from "../../../src/harness/report/run/incidents/surroundings.ts";
import { readTables } from "../../../src/harness/run/evaluate/read-tables.ts";
import { openHistory } from "../../../src/harness/stored/reader.ts";
import { RUN_FILES } from "../../../src/harness/stored/run-files.ts";
import { slowTest } from "../../support/effort.ts";
import { temporaryFolder } from "../../support/resources.ts";

const FIXTURE = readFileSync("test/harness/history/deliveries.jsonl", "utf8");
const NAMES = { members: ["n1", "n2"], clients: [0], watchers: [0, 1], phases: ["load"], keyText: String };
const HEADER: HistoryHeader = { ...JSON.parse(FIXTURE.split("\n")[0] as string), watchers: 1001 };
const PUT = { kind: "put", key: 0, value: 1, revision: 2, version: 1, response: 1 } as const;

const bytesOf = (text: string): Readable => Readable.from([Buffer.from(text)]);

async function recordsIn(text: string): Promise<HistoryRecord[]> {
  const records: HistoryRecord[] = [];
  for await (const record of (await openHistory("file", bytesOf(text))).records) records.push(record);
  return records;
}

function textOf(recorder: Recorder, header: HistoryHeader = HEADER): string {
  const cursor = new HistoryCursor(recorder, header);
  const lines = new Lines();
  while (cursor.appendTo(lines));
  return `${JSON.stringify(header)}\n${lines.take()}`;
}

test("the fixture opens as three events", async () => {
  const event = { type: "event", kind: "put", key: "a", value: "0", revision: 2, version: 1 };
  assert.deepEqual((await recordsIn(FIXTURE)).slice(1), [
    { ...event, watcher: 0, member: "n1", atNs: 300, response: 1 },
    { ...event, watcher: 1, member: "n2", atNs: 305, response: 1, previous: null },
    { ...event, watcher: 2, member: "n1", atNs: 312 },
  ]);
});

test("an invalid record is rejected with its line and field", async () => {
  const cases = [
    ['"event":[0,1,0]', '"event":[0,2,0]', 'event[1]: expected a position in "events", got 2'],
    ['"event":[0,1,0]', '"event":[]', "event: expected a list that is not empty, got []"],
    ['"member":[0,1,0]', '"member":[0,1,-1]', 'member[2]: expected a position in "members", got -1'],
    ["[0,1,2]", "[0,1]", 'watcher: expected a list as long as "event", got [0,1]'],
    ["[1,1,null]", '[1,"1",null]', 'response[1]: expected a non-negative integer or null, got "1"'],
    ["[0,5,7]", "[0,-301,7]", "afterNs[1]: expected a non-negative integer, got -301"],
    ['"endNs":312', '"endNs":313', "endNs: expected 312, the time of the last delivery, got 313"],
    ['"revision":2,"version":1}', '"revision":2}', "version: expected an integer, got nothing"],
  ] as const;
  for (const [right, wrong, message] of cases)
    await assert.rejects(recordsIn(FIXTURE.replace(right, wrong)), { message: `file:3: ${message}` });
});

test("only version 3 has the record", async () => {
  for (const version of [1, 2])
    await assert.rejects(recordsIn(FIXTURE.replace('"version":3', `"version":${version}`)), /file:3: type: expected/);
});

slowTest("packing keeps every field, time and order, and starts above 1,000 watchers", async () => {
  const recorder = new Recorder(NAMES);
  const previous = { value: recorder.foreign("old"), createRevision: 1, modRevision: 1, version: 1, lease: "a" };
  for (let i = 0; i < 2 * DELIVERIES_MAX; i++) {
    const event = { ...PUT, revision: i, createRevision: 1, lease: "b", previous, anew: true } as const;
    const content = recorder.event(0, i * i, i % 3 === 0 ? event : { ...PUT, kind: "delete" });
    assert.ok(recorder.repeatEvent(1, i * i + (i % 2), i, content));
    if (i === 5000) recorder.watcher(1, i * i + 2, "progress", i, "");
  }
  const packed = textOf(recorder);
  assert.doesNotMatch(packed, /"type":"event"/);
  assert.deepEqual(await recordsIn(packed), [...recorder.records()]);
  assert.doesNotMatch(textOf(recorder, { ...HEADER, watchers: 1000 }), /"type":"deliveries"/);
});

test("a line is the JSON of its record, whatever its numbers", () => {
  const numbers = [0, 9, 10, 999_999_999, 1e9, 2 ** 32, Number.MAX_SAFE_INTEGER];
  const columns = { event: numbers, watcher: [7], member: [], response: [null, ...numbers] };
  const afterNs = Array(DELIVERIES_MAX).fill(Number.MAX_SAFE_INTEGER);
  const record = { type: "deliveries", startNs: 1, endNs: 2, events: [], members: ["é"], ...columns, afterNs } as const;
  const lines = new Lines();
  lines.record(record);
  assert.equal(lines.take().toString(), `${JSON.stringify(record)}\n`);
});

test("a file that breaks off within a response has none of its events", async () => {
  const recorder = new Recorder(NAMES);
  recorder.event(0, 1, PUT);
  recorder.watcher(0, 2, "progress", 2, "");
  for (let key = 0; key < 2 * DELIVERIES_MAX; key++) recorder.event(0, 3, { ...PUT, key, revision: 3 });
  const tables = await readTables("file", [], { content: bytesOf(textOf(recorder).slice(0, -10)) });
  assert.deepEqual([tables.isTruncated, tables.watchEvents.length], [true, 1]);
});

test("a file that breaks off keeps the responses before the last one in its last line", async () => {
  const recorder = new Recorder(NAMES);
  for (const atNs of [1, 2, 3]) recorder.event(0, atNs, { ...PUT, revision: 1 + atNs });
  for (let key = 0; key < DELIVERIES_MAX; key++) recorder.event(0, 4, { ...PUT, key, revision: 5 });
  const { watchEvents } = await readTables("file", [], { content: bytesOf(textOf(recorder).slice(0, -10)) });
  assert.deepEqual([watchEvents.length, watchEvents.contents.length, watchEvents.atNs.get(2)], [3, 3, 3]);
});

test("responses of more events than a line holds share them after reading, and count so against the heap", async () => {
  const recorder = new Recorder(NAMES);
  const contents = Array.from({ length: 1000 }, (_, at) => recorder.event(0, 1, { ...PUT, revision: 2 + at }));
  for (let atNs = 2; atNs <= 20; atNs++) for (const content of contents) recorder.repeatEvent(1, atNs, atNs, content);
  recorder.event(0, 21, { ...PUT, lease: "a" });
  const text = textOf(recorder);
  const { watchEvents } = await readTables("file", [], { content: bytesOf(text), bytesMax: 1e6 });
  assert.equal(watchEvents.contents.length, 1001);
  const records = Array.from({ length: watchEvents.length }, (_, row) => watchEvents.record(row));
  assert.deepEqual(records, [...recorder.records()]);
  await assert.rejects(readTables("file", [], { content: bytesOf(text), bytesMax: 7e5 }), /too many records/);
});

test("setting a column changes one delivery, and not those that share its event", () => {
  const recorder = new Recorder(NAMES);
  const content = recorder.event(0, 1, { ...PUT, createRevision: 2, lease: "a", previous: null });
  recorder.repeatEvent(1, 2, 1, content);
  const events = recorder.watchEvents;
  const first = events.record(0);
  const second = events.record(1);
  const changes: [IntColumn, number][] = [
    [events.key, events.texts.keys.code("other")],
    [events.value, 7],
    [events.revision, 8],
    [events.version, 9],
  ];
  for (const [column, value] of changes) column.set(0, value);
  for (const [column, value] of changes) assert.equal(column.get(0), value);
  assert.deepEqual(events.record(0), { ...first, key: "other", value: "7", revision: 8, version: 9 });
  assert.deepEqual(events.record(1), second);
});

test("an incident shows a delivery from the middle of a line that follows much later requests", async (t) => {
  const recorder = new Recorder(NAMES);
  for (const seconds of [1, 20, 26]) recorder.event(0, seconds * 1e9, { ...PUT, revision: 1 + seconds });
  const [header, deliveries] = textOf(recorder).split("\n");
  const late = { ...JSON.parse(FIXTURE.split("\n")[1] as string), intendedNs: 40e9, startNs: 40e9, endNs: 41e9 };
  const times = { startNs: 20e9 - 2, endNs: 20e9 - 1 };
  const step = { actor: "client 0", member: "n1", ...times, outcome: "ok", request: "", response: "" } as const;
  for (const lines of [[deliveries], [JSON.stringify(late), deliveries]]) {
    const folder = temporaryFolder(t);
    writeFileSync(join(folder, RUN_FILES.history), gzipSync(`${[header, ...lines].join("\n")}\n`));
    const [found] = await readSurroundings(folder, [{ steps: [step], keys: ["0"] }]);
    assert.deepEqual(found?.related.take().items, [recorder.watchEvents.record(1)]);
  }
});

test("an event is not repeated after its epoch, and a delivery that was held back keeps its content", () => {
  const recorder = new Recorder(NAMES);
  const cursor = new HistoryCursor(recorder);
  const first = recorder.event(0, 1, PUT);
  for (let i = 0; i < 10_000; i++) recorder.event(0, 2, { ...PUT, revision: 3 + i });
  cursor.endEpochAt(3);
  recorder.repeatEvent(1, 3, 1, first);
  const [earliest] = [...cursor.take()];
  recorder.release(cursor.nextEpoch());
  assert.equal(recorder.repeatEvent(1, 4, 2, first), false);
  assert.deepEqual([...cursor.take()], [{ ...earliest, watcher: 1, member: "n2", atNs: 3 }]);
});
