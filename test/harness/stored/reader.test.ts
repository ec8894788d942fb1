/** Reading history files: accepted encodings, optional fields, and errors for malformed or truncated input. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import type { HistoryRecord } from "../../../src/harness/model/history.ts";
import { HistoryError, openHistory } from "../../../src/harness/stored/reader.ts";
import { temporaryFolder } from "../../support/resources.ts";

const directory = temporaryFolder();
const file = join(directory, "h.jsonl");

const HEADER =
  '{"type":"history","version":1,"run":"r","members":["n1"],"initialRevision":1,"watchers":0,"watchEventsLost":0}';
const OPERATION = {
  type: "operation",
  id: 0,
  client: 0,
  member: "n1",
  phase: "steady",
  request: { kind: "put", key: "a", value: "0" },
  intendedNs: 1,
  startNs: 2,
  endNs: 3,
  outcome: { kind: "ok", response: { kind: "put", revision: 2 } },
};

async function readAll(content: string | Uint8Array): Promise<{ records: HistoryRecord[]; error: unknown }> {
  writeFileSync(file, content);
  const records: HistoryRecord[] = [];
  try {
    for await (const record of (await openHistory(file)).records) records.push(record);
  } catch (error) {
    return { records, error };
  }
  return { records, error: null };
}

async function errorOf(...lines: readonly string[]): Promise<string> {
  const { error } = await readAll(lines.map((line) => `${line}\n`).join(""));
  assert.ok(error instanceof HistoryError, String(error));
  return error.message.replace(file, "FILE");
}

test("a plain file is read like a compressed one", async () => {
  const text = `${HEADER}\n${JSON.stringify(OPERATION)}\n`;
  assert.deepEqual(await readAll(text), { records: [OPERATION], error: null });
  assert.deepEqual(await readAll(gzipSync(text)), { records: [OPERATION], error: null });
});

test("byte-order marks, CRLF, UTF-16, blank lines and a missing final newline are accepted", async () => {
  const line = JSON.stringify(OPERATION);
  const text = `${HEADER}\n${line}\n`;
  const forms: Readonly<Record<string, string | Uint8Array>> = {
    "a byte-order mark": `\ufeff${text}`,
    "CRLF line endings": text.replaceAll("\n", "\r\n"),
    "UTF-16": Buffer.from(`\ufeff${text}`, "utf16le"),
    "UTF-16, gzip": gzipSync(Buffer.from(`\ufeff${text}`, "utf16le")),
    "no last newline": text.trimEnd(),
    "no last newline, gzip": gzipSync(text.trimEnd()),
    "blank lines": `\n${HEADER}\n\n \t\n${line}\n\n\n`,
  };
  for (const [form, content] of Object.entries(forms))
    assert.deepEqual(await readAll(content), { records: [OPERATION], error: null }, form);
});

test("optional fields of a history get defaults", async () => {
  const header = '{"type":"history","initialRevision":1}';
  writeFileSync(file, `${header}\n`);
  assert.deepEqual((await openHistory(file)).header, {
    type: "history",
    version: 1,
    run: "",
    members: [],
    initialRevision: 1,
    watchers: 0,
    watchEventsLost: 0,
  });
  const { id: _, phase: __, intendedNs: ___, ...operation } = OPERATION;
  const get = { ...operation, request: { kind: "get", key: "a" }, outcome: { kind: "unknown" } };
  const { records, error } = await readAll([header, "", JSON.stringify(operation), JSON.stringify(get)].join("\n"));
  assert.equal(error, null);
  assert.deepEqual(records, [
    { ...OPERATION, id: 3, phase: "", intendedNs: OPERATION.startNs },
    {
      ...OPERATION,
      id: 4,
      phase: "",
      intendedNs: OPERATION.startNs,
      request: { kind: "get", key: "a", serializable: false },
      outcome: { kind: "unknown", reason: "" },
    },
  ]);
  assert.match(await errorOf('{"type":"history"}'), /^FILE:1: initialRevision: required \(the store's revision before/);
});

test("an invalid record is reported with its file, line and field", async () => {
  const broken = (change: object): string => JSON.stringify({ ...OPERATION, ...change });
  const good = JSON.stringify(OPERATION);
  assert.match(await errorOf(HEADER, good, "{nonsense"), /^FILE:3: not JSON: /);
  assert.equal(
    await errorOf(HEADER, broken({ type: "oops" })),
    'FILE:2: type: expected "operation", "call", "identity", "event", "watcher", "lease", "list", "compaction", "lock" or "custom", got "oops"',
  );
  assert.equal(await errorOf(HEADER, broken({ startNs: 1.5 })), "FILE:2: startNs: expected an integer, got 1.5");
  assert.equal(
    await errorOf(HEADER, broken({ startNs: 1_766_000_000_000_000_000 })),
    "FILE:2: startNs: 1766000000000000000 is too large to represent exactly; times must be relative to the start of the run",
  );
  assert.equal(await errorOf(HEADER, broken({ endNs: 1 })), "FILE:2: endNs: must not be before startNs");
  assert.equal(await errorOf(HEADER, broken({ member: 7 })), "FILE:2: member: expected a string, got 7");
  assert.equal(
    await errorOf(HEADER, broken({ outcome: { kind: "ok", response: { kind: "delete", revision: 2, deleted: 1 } } })),
    "FILE:2: outcome: the response kind does not match the request kind",
  );
  assert.equal(
    await errorOf(...JSON.stringify(JSON.parse(HEADER), null, 2).split("\n")),
    "FILE:1: not JSON: expected one object per line, as `jq -c` writes",
  );
  const { error } = await readAll(Buffer.from(`${HEADER}\n\n${broken({ member: "mün" })}\n`, "latin1"));
  assert.match(String(error), /: not UTF-8 text: save it as UTF-8$/);
  assert.equal(await errorOf(HEADER, good, "[]"), "FILE:3: a record: expected an object, got []");
});

test("a file that is not a history is rejected at its first line", async () => {
  assert.equal(await errorOf(), "FILE: empty file, expected a history");
  assert.match(await errorOf('{"hello":1}'), /^FILE:1: the first line must be a history header/);
  assert.match(
    await errorOf(HEADER.replace('version":1', 'version":4')),
    /^FILE:1: unsupported history format version 4/,
  );
});

test("a truncated file yields its complete records, then reports the truncation", async () => {
  const lines = Array.from({ length: 2000 }, (_, id) => JSON.stringify({ ...OPERATION, id }));
  const whole = gzipSync(`${[HEADER, ...lines].join("\n")}\n`);
  const { records, error } = await readAll(whole.subarray(0, Math.floor(whole.length * 0.7)));
  assert.ok(error instanceof HistoryError && error.truncated, String(error));
  assert.ok(records.length > 0 && records.length < 2000);
  assert.match(error.message, new RegExp(`after line ${records.length + 1}`));

  const plain = await readAll(`${HEADER}\n${lines[0]}\n${lines[1]?.slice(0, 40)}`);
  assert.equal(plain.records.length, 1);
  assert.ok(plain.error instanceof HistoryError && plain.error.truncated);
  const inCharacter = await readAll(Buffer.from(`${HEADER}\n{"type":"ü`).subarray(0, -1));
  assert.ok(inCharacter.error instanceof HistoryError && inCharacter.error.truncated);
});

test("a corrupt gzip file is an error, not an early end", async () => {
  const bytes = gzipSync(`${HEADER}\n${JSON.stringify(OPERATION)}\n`);
  bytes[bytes.length - 6] = (bytes[bytes.length - 6] as number) ^ 0xff;
  const { error } = await readAll(bytes);
  assert.ok(error instanceof HistoryError && !error.truncated, String(error));
  assert.match(error.message, /corrupt/);
});

test("a missing file rejects with ENOENT", async () => {
  await assert.rejects(openHistory(join(directory, "absent")), { code: "ENOENT" });
});
