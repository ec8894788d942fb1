/** Lists as differences: they read back as they were, cost what changed, and a damaged line is refused. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { noRecords, packLists, unpackLists } from "../../../src/harness/checks/epochs/packed.ts";
import { ListDecoder, ListEncoder } from "../../../src/harness/history/list-differences.ts";
import type { RecordedKeyValue } from "../../../src/harness/model/calls.ts";
import type { HistoryHeader, HistoryRecord, ListRecord } from "../../../src/harness/model/history.ts";
import { readTables } from "../../../src/harness/run/evaluate/read-tables.ts";
import { openHistory } from "../../../src/harness/stored/reader.ts";
import { slowTest } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { checkOne } from "../checks/check-one.ts";
import { writeHistory } from "./write-history.ts";

const FIXTURE = readFileSync("test/harness/history/list-differences.jsonl", "utf8");
const HEADER: HistoryHeader = JSON.parse(FIXTURE.slice(0, FIXTURE.indexOf("\n")));

const folder = temporaryFolder();
const file = join(folder, "history.jsonl.gz");

function listOf(kvs: readonly RecordedKeyValue[], from = "k", endNs = 1): ListRecord {
  const request = { from, to: "l", limit: 0, revision: 0, countOnly: false, stream: false };
  const outcome = { kind: "ok", revision: 9, count: kvs.length, more: false, kvs } as const;
  return { type: "list", member: "n1", request, startNs: 0, endNs, outcome };
}

function pairs(count: number, prefix = "k"): RecordedKeyValue[] {
  return Array.from({ length: count }, (_, i) => {
    return { key: `${prefix}${i}`, value: `${i}`, createRevision: i, modRevision: i, version: 1 };
  });
}

async function readBack(isWanted?: (line: string) => boolean): Promise<HistoryRecord[]> {
  const records: HistoryRecord[] = [];
  for await (const record of (await openHistory(file, undefined, isWanted)).records) records.push(record);
  return records;
}

const storedText = (): string => gunzipSync(readFileSync(file)).toString();

test("the fixture of version 3 opens, passes, and is what the writer writes", async () => {
  writeFileSync(file, FIXTURE);
  const records = await readBack();
  const lists = records.filter((record) => record.type === "list");
  assert.deepEqual(
    lists.map(({ outcome }) => outcome.kind === "ok" && outcome.kvs.map(({ key, value }) => `${key}=${value}`)),
    [["k1=0", "k2=1", "k3=2"], ["k1=0", "k2=3"], ["k3=2"]],
  );
  const operations = records.filter((record) => record.type === "operation");
  assert.equal(checkOne("lists", { operations, lists }).verdict, "valid");
  await writeHistory(file, HEADER, records);
  assert.equal(storedText(), FIXTURE);
});

test("any lists read back as they were, also with misplaced and repeated keys", async () => {
  const small = fc.integer({ min: -1, max: 1 });
  const fields = {
    key: fc.constantFrom("", "a", "a\0", "b", "\u{1f600}"),
    value: fc.constantFrom("", "1"),
    createRevision: small,
    modRevision: small,
    version: small,
  };
  const lease = fc.constantFrom({}, { lease: "" }, { lease: "0a" });
  const pair = fc.tuple(fc.record(fields), lease).map(([kv, own]) => ({ ...kv, ...own }));
  // Lists draw on a few pairs, so that many of them repeat.
  const picks = fc.array(fc.tuple(fc.array(fc.nat(3)), fc.constantFrom("a", "a\0", "b\0")));
  await fc.assert(
    fc.property(fc.array(pair, { minLength: 4, maxLength: 4 }), picks, async (pool, picked) => {
      const lists = picked.map(([own, from]) =>
        listOf(
          own.map((at) => pool[at] as RecordedKeyValue),
          from,
        ),
      );
      await writeHistory(file, HEADER, lists);
      assert.deepEqual(await readBack(), lists);
    }),
  );
});

test("a change of any one field is stored", async () => {
  const [first] = pairs(1) as [RecordedKeyValue];
  const changes = [
    { key: "x" },
    { value: "x" },
    { createRevision: 7 },
    { modRevision: 7 },
    { version: 7 },
    { lease: "0a" },
  ];
  const lists = changes.flatMap((change) => [listOf([first]), listOf([{ ...first, ...change }])]);
  await writeHistory(file, HEADER, lists);
  assert.deepEqual(await readBack(), lists);
});

test("a later list takes the space and the memory of what changed, even if the first is skipped", async () => {
  const first = pairs(20_000);
  const later = listOf(first.toSpliced(9000, 1).with(5, { ...(first[5] as RecordedKeyValue), value: "new" }), "k", 2);
  await writeHistory(file, HEADER, [listOf(first)]);
  const firstLength = storedText().length;
  await writeHistory(file, HEADER, [listOf(first), ...Array.from({ length: 5 }, () => later)]);
  assert.ok(storedText().length - firstLength < 6000);
  assert.deepEqual((await readBack((line) => line.includes('"endNs":2'))).at(0), later);
  assert.equal((await readTables(file, [], { bytesMax: 8e6 })).lists?.length, 6);
  await assert.rejects(readTables(file, [], { bytesMax: 6e6 }), /too many records/);
});

slowTest("a list with long keys is split into lines that the reader accepts", async () => {
  const list = listOf(pairs(200, "k".repeat(100_000)));
  await writeHistory(file, HEADER, [list]);
  assert.deepEqual(await readBack(), [list]);
});

test("version 1 has each list in full", async () => {
  const list = listOf(pairs(3));
  await writeHistory(file, { ...HEADER, version: 1 }, [list, list]);
  assert.deepEqual(storedText().split("\n").slice(1, 3), [JSON.stringify(list), JSON.stringify(list)]);
});

test("a file that breaks off within a list has the lists before it", async () => {
  for (const end of [-20, FIXTURE.lastIndexOf('{"type":"list",')]) {
    writeFileSync(file, FIXTURE.slice(0, end));
    const { lists, isTruncated } = await readTables(file, []);
    assert.deepEqual([lists?.length, isTruncated], [2, true]);
  }
});

test("keys without their list record are refused", async () => {
  const lines = FIXTURE.split("\n");
  for (const damaged of [lines.with(5, ""), lines.with(7, JSON.stringify(listOf([]))).with(5, "")]) {
    writeFileSync(file, damaged.join("\n"));
    await assert.rejects(readBack(), /:8: the list-keys lines before this line lack their list record$/);
  }
});

test("pairs count as shared only when their list is returned", () => {
  const encoder = new ListEncoder();
  const decoder = new ListDecoder({ isFiltered: true });
  const lines = [1, 2, 3].flatMap(() => [...encoder.lines(listOf(pairs(3)))]);
  const counts = lines.toSpliced(3, 1).map((line) => {
    decoder.read(line);
    return decoder.sharedKeys;
  });
  assert.deepEqual(counts, [0, 0, 0, 0, 3]);
});

slowTest("a damaged difference is refused with its line", async () => {
  const cases = [
    ['"version":3', '"version":1', /:5: type: expected "operation"/],
    ['"offset":0', '"offset":1', /:5: offset: expected 0, the number of keys so far, got 1$/],
    ['["k1","0",2,2,1]', '["k1",0,2,2,1]', /:5: kvs: expected a positive count, or \[key, /],
    ['"keys":3', '"keys":4', /:6: keys: expected 3, the number of keys in the list-keys lines before it, got 4$/],
    ['"kvs":[1]', '"kvs":[0]', /:10: kvs: expected a positive count/],
    ['"kvs":[1]', '"kvs":[2]', /:10: kvs: no earlier list has a key after "k3"$/],
    ['"kvs":[1]', '"kvs":[["k2","3",3,5,2],99999999999]', /:10: kvs: a list has at most 16777216 keys$/],
    ['"kvs":[1]', '"kvs":[["k2","3",3,5,2],16777215,["k3","2",4,4,1]]', /:10: kvs: a list has at most 16777216 keys$/],
  ] as const;
  for (const [right, wrong, message] of cases) {
    writeFileSync(file, FIXTURE.replace(right, wrong));
    await assert.rejects(readBack(), message);
  }
});

test("a count is weighed before it is expanded", async () => {
  // Expanding this count would fail in another way, since no key follows k3.
  writeFileSync(file, FIXTURE.replace('"kvs":[1]', '"kvs":[16000000]'));
  await assert.rejects(readTables(file, [], { bytesMax: 4e9 }), /:10: too many records for Node's heap/);
});

test("a history and a carry weigh a list's own repetitions in full, and leave room beside shared keys", async () => {
  const repetitive = listOf(Array(1000).fill(pairs(1)[0]));
  const cases = [
    { lists: [repetitive, repetitive], enough: 610_000, tooLittle: 590_000 },
    { lists: Array(300).fill(listOf(pairs(500))), enough: 2e6, tooLittle: 1.9e6 },
  ];
  for (const { lists, enough, tooLittle } of cases) {
    await writeHistory(file, HEADER, lists);
    assert.equal((await readTables(file, [], { bytesMax: enough })).lists?.length, lists.length);
    await assert.rejects(readTables(file, [], { bytesMax: tooLittle }), /too many records/);
    const carried = packLists({ ...noRecords(), others: lists });
    assert.equal(unpackLists(carried, enough).others.length, lists.length);
    assert.throws(() => unpackLists(carried, tooLittle), /too many listed keys/);
  }
});
