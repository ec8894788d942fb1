/** The recorder: round trips through the history file, streaming during a run, and limits. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { HistoryCursor } from "../../../src/harness/history/cursor.ts";
import { Lines } from "../../../src/harness/history/lines.ts";
import { Recorder, type WatcherDetail } from "../../../src/harness/history/recorder.ts";
import { TextTable } from "../../../src/harness/history/texts.ts";
import type { HistoryRecord, LeaseRecord, OperationRequest } from "../../../src/harness/model/history.ts";
import { OPERATION_CLASSES } from "../../../src/harness/model/operations.ts";
import { openHistory } from "../../../src/harness/stored/reader.ts";
import { slowTest } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { writeHistory } from "./write-history.ts";

const HEADER = {
  type: "history",
  version: 1,
  run: "r1",
  members: ["n1", "n2"],
  initialRevision: 1,
  watchers: 3,
  watchEventsLost: 0,
} as const;
const NAMES = {
  members: HEADER.members,
  clients: [0, 1, 1],
  watchers: [0, 1],
  phases: ["warm-up", "steady"],
  keyText: (key: number) => `k/${key}`,
};

const ordinal = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER });
const gap = fc.integer({ min: 0, max: 1_000_000 });
/** A generated key or value (a number), or a foreign one (a string). */
const name = fc.oneof(
  fc.nat(1000),
  fc.string().map((text) => `x${text}`),
);
const kv = fc.record({ value: name, createRevision: ordinal, modRevision: ordinal, version: ordinal });

const step = fc.oneof(
  fc.record({
    type: fc.constant("operation" as const),
    gap,
    late: gap,
    took: gap,
    class: fc.nat(OPERATION_CLASSES.length - 1),
    client: fc.nat(NAMES.clients.length - 1),
    phase: fc.nat(1),
    key: name,
    // Only conditional writes and `look-back` transactions use the condition.
    condition: fc.record({ target: fc.constantFrom("mod-revision" as const, "version" as const), equals: ordinal }),
    refused: fc.boolean(),
    outcome: fc.oneof(
      fc.record({
        kind: fc.constant("ok" as const),
        revision: ordinal,
        deleted: fc.nat(1),
        kv: fc.option(kv),
      }),
      fc.record({ kind: fc.constantFrom("failed" as const, "unknown" as const), reason: fc.string() }),
    ),
  }),
  fc.record({
    type: fc.constant("event" as const),
    gap,
    watcher: fc.nat(1),
    kind: fc.constantFrom("put" as const, "delete" as const),
    key: name,
    value: name,
    revision: ordinal,
    version: ordinal,
    createRevision: ordinal,
    response: ordinal,
    previous: fc.option(fc.option(kv), { nil: undefined }),
  }),
  fc.record({
    type: fc.constant("watcher" as const),
    gap,
    watcher: fc.nat(1),
    what: fc.constantFrom("opened" as const, "progress" as const, "closed" as const),
    revision: ordinal,
    reason: fc.string(),
    detail: fc.record(
      {
        response: ordinal,
        selects: fc.record(
          {
            from: fc.string(),
            to: fc.option(fc.string()),
            kinds: fc.constantFrom("all" as const, "puts" as const, "deletes" as const),
          },
          { noNullPrototype: true },
        ),
      },
      { requiredKeys: [], noNullPrototype: true },
    ),
  }),
);
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

/** Feeds the steps to the recorder, and returns the records expected back, sorted by time. */
function play(steps: readonly Step[], recorder: Recorder): HistoryRecord[] {
  const code = (text: string | number): number => (typeof text === "number" ? text : recorder.foreign(text));
  const keyText = (key: string | number): string => (typeof key === "number" ? NAMES.keyText(key) : key);
  const expected: { atNs: number; record: HistoryRecord }[] = [];
  let now = 0;
  for (const one of steps) {
    // Timestamps are distinct, so that the expected order is unambiguous.
    now += one.gap + 1;
    if (one.type === "event") {
      const { type, gap: _, watcher, previous, ...numbers } = one;
      const coded = previous == null ? previous : { ...previous, value: code(previous.value) };
      const event = { ...numbers, key: code(one.key), value: code(one.value) };
      recorder.event(watcher, now, coded === undefined ? event : { ...event, previous: coded });
      const shown = previous == null ? previous : { ...previous, value: String(previous.value) };
      const value = one.kind === "delete" ? "" : String(one.value);
      const where = { watcher, member: NAMES.members[watcher] as string, atNs: now };
      const record = { ...numbers, type, ...where, key: keyText(one.key), value };
      expected.push({ atNs: now, record: shown === undefined ? record : { ...record, previous: shown } });
    } else if (one.type === "watcher") {
      const { type, gap: _, watcher, what, revision, reason, detail } = one;
      recorder.watcher(watcher, now, what, revision, reason, detail as WatcherDetail);
      const where = { watcher, member: NAMES.members[watcher] as string, atNs: now };
      const record = { type, ...where, what, revision, reason, ...(detail as WatcherDetail) };
      expected.push({ atNs: now, record });
    } else expected.push({ atNs: now, record: playOperation(one, recorder, now, code(one.key), keyText(one.key)) });
  }
  return expected.sort((a, b) => a.atNs - b.atNs).map(({ record }) => record);
}

function requestOf(
  one: Extract<Step, { type: "operation" }>,
  recorder: Recorder,
  id: number,
  key: string,
): OperationRequest {
  const kind = OPERATION_CLASSES[one.class] as (typeof OPERATION_CLASSES)[number];
  if (kind === "put") return { kind, key, value: String(id) };
  if (kind === "delete") return { kind, key };
  if (kind === "range" || kind === "connect") return { kind: "get", key, serializable: false, form: kind };
  if (kind === "range-serializable") return { kind: "get", key, serializable: true, form: "range" };
  if (kind === "rewrite") return { kind: "put", key, value: String(id), form: kind };
  if (kind === "look-back") {
    recorder.lookBack(id, one.condition.equals);
    return { kind: "put", key, value: String(id), form: kind, at: one.condition.equals };
  }
  if (kind !== "update" && kind !== "remove") return { kind: "get", key, serializable: kind === "get-serializable" };
  const { target, equals } = one.condition;
  recorder.condition(id, target, equals);
  const condition = { target, equals, wanted: kind === "update" ? "put" : "delete" } as const;
  if (one.refused) {
    recorder.failComparison(id);
    return { kind: "get", key, serializable: false, condition };
  }
  return kind === "update" ? { kind: "put", key, value: String(id), condition } : { kind: "delete", key, condition };
}

function playOperation(
  one: Extract<Step, { type: "operation" }>,
  recorder: Recorder,
  startNs: number,
  keyCode: number,
  key: string,
): HistoryRecord {
  const intendedNs = Math.max(0, startNs - one.late);
  const endNs = startNs + one.took;
  const id = recorder.begin(one.phase, one.client, one.class, keyCode, intendedNs, startNs);
  const request = requestOf(one, recorder, id, key);
  const { kind } = request;
  const common = {
    type: "operation",
    id,
    client: one.client,
    member: NAMES.members[NAMES.clients[one.client] as number] as string,
    phase: NAMES.phases[one.phase] as string,
    request,
    intendedNs,
    startNs,
    endNs,
  } as const;
  const { outcome } = one;
  if (outcome.kind !== "ok") {
    recorder.fail(id, endNs, outcome.kind, outcome.reason);
    return { ...common, outcome: { ...outcome } };
  }
  const { revision, deleted } = outcome;
  if (kind === "put") {
    recorder.completePut(id, endNs, revision);
    return { ...common, outcome: { kind: "ok", response: { kind, revision } } };
  }
  if (kind === "delete") {
    recorder.completeDelete(id, endNs, revision, deleted);
    return { ...common, outcome: { kind: "ok", response: { kind, revision, deleted } } };
  }
  const seen = outcome.kv;
  if (seen === null) recorder.completeGet(id, endNs, revision, 0, 0, 0, 0, false);
  else {
    const value = typeof seen.value === "number" ? seen.value : recorder.foreign(seen.value);
    recorder.completeGet(id, endNs, revision, value, seen.createRevision, seen.modRevision, seen.version, true);
  }
  const observed = seen && { ...seen, value: String(seen.value) };
  return { ...common, outcome: { kind: "ok", response: { kind: "get", revision, kv: observed } } };
}

async function inDirectory(use: (directory: string) => Promise<void>): Promise<void> {
  const directory = temporaryFolder();
  await use(directory);
}

slowTest("lines written from the columns equal the JSON of their records, byte for byte", async () => {
  const odd = fc.oneof(fc.string({ unit: "binary" }), fc.constantFrom('"', "\\", "\ud800", "\u0000".repeat(3000)));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), odd, (steps, text) => {
      const recorder = new Recorder({ ...NAMES, phases: ["warm-up", text] });
      play(steps, recorder);
      const [cursor, lines] = [new HistoryCursor(recorder), new Lines()];
      while (cursor.appendTo(lines));
      const expected = [...recorder.records()].map((record) => `${JSON.stringify(record)}\n`);
      assert.equal(lines.take().toString(), expected.join(""));
    }),
    { numRuns: 100 },
  );
});

test("a read with a lease or with unexpected fields keeps them in its line", () => {
  const recorder = new Recorder(NAMES);
  for (const id of [recorder.begin(0, 0, 0, 0, 1, 1), recorder.begin(0, 0, 0, 0, 1, 1)])
    recorder.completeGet(id, 1e9, 5, 0, 2, 3, 1, true);
  recorder.operations.setLease(0, "1f");
  recorder.unexpected(1, [{ field: "more", got: "true", expected: "false" }]);
  const [cursor, lines] = [new HistoryCursor(recorder), new Lines()];
  while (cursor.appendTo(lines));
  assert.match(lines.take().toString(), /^.*"endNs":1000000000,.*"lease":"1f".*\n.*"unexpected":.*\n$/);
});

test("a write counts as acknowledged by its own response, and not because a read shows it", () => {
  const recorder = new Recorder(NAMES);
  const begin = () => recorder.begin(0, 0, 0, 0, 1, 1);
  recorder.fail(begin(), 2, "unknown", "timeout");
  recorder.completeGet(begin(), 3, 5, 0, 5, 5, 1, true);
  assert.equal(recorder.acknowledgedWrites, 0);
  recorder.completePut(begin(), 4, 6);
  recorder.completeDelete(begin(), 5, 7, 1);
  assert.equal(recorder.acknowledgedWrites, 2);
});

test("recorded histories round-trip through the history file", async () => {
  await inDirectory(async (directory) => {
    const file = join(directory, "history.jsonl.gz");
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), async (steps) => {
        const recorder = new Recorder(NAMES);
        const expected = play(steps, recorder);
        await writeHistory(file, HEADER, recorder.records());
        const history = await openHistory(file);
        assert.deepEqual(history.header, HEADER);
        const records: HistoryRecord[] = [];
        for await (const record of history.records) records.push(record);
        assert.deepEqual(records, expected);
      }),
      { numRuns: 50 },
    );
  });
});

test("operations keep their order and responses across column chunks", () => {
  const recorder = new Recorder(NAMES);
  const total = 40_000;
  for (let i = 0; i < total; i++) assert.equal(recorder.begin(1, 0, 2, i % 10, i, i), i);
  for (let i = total - 1; i >= 0; i--) recorder.completePut(i, total + i, i * 2);
  let id = 0;
  for (const record of recorder.records()) {
    assert.equal(record.type, "operation");
    if (record.type !== "operation" || record.outcome.kind !== "ok") return assert.fail();
    assert.equal(record.id, id);
    assert.equal(record.outcome.response.revision, id * 2);
    id++;
  }
  assert.equal(id, total);
});

test("the cursor yields each record once, up to the first operation in flight", () => {
  const recorder = new Recorder(NAMES);
  const cursor = new HistoryCursor(recorder);
  const put = (atNs: number): number => recorder.begin(0, 0, OPERATION_CLASSES.indexOf("put"), 0, atNs, atNs);
  const take = (): string[] =>
    [...cursor.take()].map((record) => (record.type === "operation" ? `put ${record.id}` : record.type));
  const [first, second, third] = [put(10), put(20), put(30)];
  recorder.watcher(0, 25, "opened", 1, "");
  recorder.completePut(second, 40, 2);
  assert.deepEqual(take(), []);
  recorder.completePut(first, 50, 3);
  assert.deepEqual(take(), ["put 0", "put 1", "watcher"]);
  assert.equal(cursor.isAtEnd, false);
  recorder.fail(third, 60, "unknown", "no answer");
  assert.deepEqual(take(), ["put 2"]);
  assert.equal(cursor.isAtEnd, true);
  assert.deepEqual(take(), []);
});

test("an operation ends exactly once", () => {
  const recorder = new Recorder(NAMES);
  const id = recorder.begin(0, 0, 0, 0, 5, 5);
  assert.throws(() => [...recorder.records()], /has ended/);
  assert.throws(() => recorder.completePut(id, 4, 1), /after it starts/);
  recorder.fail(id, 6, "unknown", "deadline");
  assert.throws(() => recorder.fail(id, 7, "unknown", "deadline"), /ends once/);
});

test("a full string table maps new strings to a placeholder and keeps the old ones", () => {
  const table = new TextTable(3);
  const codes = ["a", "b", "c", "a"].map((text) => table.code(text));
  assert.deepEqual(
    codes.map((code) => table.text(code)),
    ["a", "b", "(too many distinct strings)", "a"],
  );
});

test("lease requests are ordered by response time and round-trip through the file", async () => {
  const recorder = new Recorder(NAMES);
  const lease = (startNs: number, endNs: number, outcome: LeaseRecord["outcome"]): LeaseRecord => ({
    type: "lease",
    lease: "7d27a204fe840603",
    action: "keepalive",
    member: "n1",
    startNs,
    endNs,
    outcome,
  });
  const late = lease(5, 40, { kind: "unknown", reason: "no answer by the deadline" });
  const first = lease(2, 3, { kind: "ok", ttlSeconds: 4 });
  const last = lease(50, 51, { kind: "ok", ttlSeconds: 0 });
  recorder.watcher(0, 1, "opened", 1, "");
  const id = recorder.begin(0, 0, OPERATION_CLASSES.indexOf("put"), 0, 10, 10);
  recorder.completePut(id, 12, 2);
  for (const record of [first, late, last]) recorder.lease(record);
  const records = [...recorder.records()];
  assert.deepEqual(
    records.map((record) => (record.type === "lease" ? record.startNs : record.type)),
    ["watcher", 2, "operation", 5, 50],
  );
  const folder = temporaryFolder();
  const file = join(folder, "history.jsonl.gz");
  await writeHistory(file, HEADER, recorder.records());
  const read: HistoryRecord[] = [];
  for await (const record of (await openHistory(file)).records) read.push(record);
  assert.deepEqual(read, records);
});
