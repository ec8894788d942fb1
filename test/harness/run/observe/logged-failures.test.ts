/** How a run follows its members' logs for the failures that they report. */

import assert from "node:assert/strict";
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { Budgets } from "../../../../src/harness/patterns/budgets.ts";
import type { Batch } from "../../../../src/harness/patterns/search.ts";
import { LogWatch, SIGNATURES_MAX } from "../../../../src/harness/run/observe/logged-failures.ts";
import { addSecrets } from "../../../../src/harness/secrets/known.ts";
import { LogTrimmer } from "../../../../src/harness/stored/epochs/log-trimmer.ts";
import { eventually, temporaryDirectory } from "../../cluster/support.ts";
import { searchInline, UNLIMITED } from "../../patterns/inline.ts";

const overflowIn = (file: string): string => `${file}:1:2: runtime error: signed integer overflow: 1 + 2\n`;

function watch(t: TestContext, patterns: readonly string[] = [], limit = UNLIMITED) {
  const folder = temporaryDirectory(t);
  mkdirSync(join(folder, "logs"));
  const file = join(folder, "logs", "n1.log");
  const files = new Map(Object.entries({ n1: file, spare: join(folder, "spare.log") }));
  const events: RunEvent[] = [];
  const thread = { search: async (batch: Batch) => searchInline(batch, limit) };
  const logs = new LogWatch({ files, patterns, thread, nowNs: () => 0, record: (one) => events.push(one) });
  const finish = async (): Promise<readonly string[]> => {
    await logs.finish();
    return events.map((event) => event.signature ?? event.reason);
  };
  return { file, events, finish, logs, trimmer: new LogTrimmer(folder, { headBytes: 100, tailBytes: 200 }) };
}

test("thousands of reports with one signature are one event, and a last line needs no newline", async (t) => {
  const { file, finish } = watch(t);
  writeFileSync(file, `${overflowIn("a.c").repeat(5000)}WARNING: DATA RACE`);
  assert.deepEqual(await finish(), ["UndefinedBehaviorSanitizer: signed integer overflow in a.c", "data race"]);
});

test("a pattern's signature is what it matches, without numbers and secrets", async (t) => {
  addSecrets(["open-sesame-1234"]);
  const { file, events, finish } = watch(t, ["BUG: .*", "^(?=gap)"]);
  writeFileSync(file, "12:00 BUG: entry 17 lost\r\n12:01 BUG: entry 18 lost\nBUG: login open-sesame-1234\ngap\n");
  const [lost, login, gap, ...others] = await finish();
  assert.deepEqual([lost, gap, others], ["BUG: entry N lost", "^(?=gap)", []]);
  assert.match(login, /^BUG: login /);
  assert.deepEqual(events[0].lines, ["12:00 BUG: entry 17 lost"]);
  assert.doesNotMatch(JSON.stringify(events), /sesame/);
});

test("a line is searched and quoted without its colours", async (t) => {
  const { file, events, finish } = watch(t, ["^BUG: .*"]);
  writeFileSync(file, "\x1b[31mBUG: red\x1b[0m\n\x1b[1mBUG\x1b[0m: last");
  assert.deepEqual(await finish(), ["BUG: red", "BUG: last"]);
  assert.deepEqual(events[0].lines, ["BUG: red"]);
});

test("a pattern with too many signatures is a doubt, and hides no report", async (t) => {
  const { file, finish } = watch(t, ["key-\\w+"]);
  const lines = Array.from({ length: 10 * SIGNATURES_MAX }, (_, i) => `key-x${i}\n`);
  writeFileSync(file, `${lines.join("")}WARNING: DATA RACE\n`);
  assert.deepEqual((await finish()).slice(SIGNATURES_MAX), [
    "the pattern key-\\w+ found more than 50 different failures",
    "data race",
  ]);
});

test("a pattern that backtracks for ever is given up with a doubt", async (t) => {
  const budgets = new Budgets({ cpuMs: () => performance.now(), idleMs: () => 0 }, 20);
  const { file, finish } = watch(t, ["^(a+)+b"], (id, lines, work) => budgets.spend(id, lines, 0, work));
  writeFileSync(file, `${"a".repeat(100)}\nWARNING: DATA RACE\n`);
  assert.deepEqual(await finish(), ["the pattern ^(a+)+b of failOnLog is too slow", "data race"]);
});

test("a report is recorded while the run goes on, and one is found after the log was truncated", async (t) => {
  const { file, events, finish } = watch(t);
  writeFileSync(file, `${overflowIn("a.c")}${"entry\n".repeat(100)}`);
  await eventually(() => events.length === 1);
  writeFileSync(file, `${overflowIn("a.c")}${overflowIn("b.c")}`);
  assert.deepEqual(
    (await finish()).map((signature) => signature.slice(-3)),
    ["a.c", "b.c"],
  );
});

test("a huge line hides nothing after it, and an unreadable log is a doubt", async (t) => {
  const huge = watch(t);
  writeFileSync(huge.file, "x".repeat(1_000_000));
  appendFileSync(huge.file, "\nWARNING: DATA RACE\n");
  assert.deepEqual(await huge.finish(), ["data race"]);
  const unreadable = watch(t);
  mkdirSync(join(unreadable.file, "folder"), { recursive: true });
  assert.match((await unreadable.finish()).join(), /^n1's log cannot be read \(EISDIR/);
});

test("no line is skipped if a log is trimmed and then outgrows its old size", async (t) => {
  const { file, events, finish, logs, trimmer } = watch(t, ["BUG.*"]);
  writeFileSync(file, `${"entry\n".repeat(200)}BUG one\nBU`);
  await eventually(() => events.length === 1);
  const trimmed = logs.whileTrimming(async () => {
    const cuts = trimmer.trim();
    appendFileSync(file, `G two\n${"entry\n".repeat(400)}`);
    await new Promise(setImmediate);
    return { cuts };
  });
  assert.deepEqual(await finish(), ["BUG one", "BUG two"]);
  assert.equal((await trimmed).cuts.length, 1);
});

test("lines that are trimmed before they are searched are a doubt, and hide no later ones", async (t) => {
  const { file, events, finish, logs, trimmer } = watch(t, ["BUG.*"]);
  writeFileSync(file, `${"entry\n".repeat(40)}BUG one\n`);
  await eventually(() => events.length === 1);
  appendFileSync(file, `BUG two\n${"entry\n".repeat(200)}BUG three\n${"entry\n".repeat(30)}`);
  await logs.whileTrimming(async () => ({ cuts: trimmer.trim() }));
  assert.deepEqual(await finish(), ["BUG one", "n1's log was trimmed before it had been searched", "BUG three"]);
});

test("an empty log is a doubt only if there are patterns, and its process has started", async (t) => {
  const doubtsOf = async (patterns: readonly string[], content: string) => {
    const { file, logs, finish } = watch(t, patterns);
    writeFileSync(file, content);
    logs.expectLog("n1");
    return await finish();
  };
  assert.match((await doubtsOf(["BUG"], "")).join(), /nothing to search for n1: /);
  assert.deepEqual(await doubtsOf(["BUG"], "ready"), []);
  assert.deepEqual(await doubtsOf([], ""), []);
});

test("an escape that JavaScript reads as a letter is a doubt, and no other is", async (t) => {
  for (const pattern of ["\\Aa", "a\\z", "\\p{L}", "[\\PL]", "\\x{41}", "\\Qa", "\\\\\\A"])
    assert.match((await watch(t, [pattern]).finish()).join(), /as the letter/, pattern);
  assert.deepEqual(await watch(t, ["\\\\A", "\\b\\d\\S\\t\\.\\x41\\u00e9\\cA", "(?<a>b)\\k<a>"]).finish(), []);
});

test("a path in a report of UBSan may have spaces, but a timestamp or a sentence is no path", async (t) => {
  const { file, finish } = watch(t);
  const reports = ["/home/José/My Store (2)/a.c", "./my store/b c.cpp", "INFO stored kv/d.c"].map(overflowIn).join("");
  writeFileSync(file, `${reports}2026/01/02 03:04:05: runtime error: a\nrecovered at kv/a.go:12: runtime error: b\n`);
  assert.deepEqual(
    (await finish()).map((signature) => signature.split(" in ")[1]),
    ["a.c", "b c.cpp"],
  );
});

test("a goroutine dump is searched unless faultline has asked for it, and the entries around it always are", async (t) => {
  const log = 'BUG: earlySIGQUIT: quit\nmain.BUG()\n{"level":"warn","msg":"BUG: late"}\n';
  const [asked, unasked] = [watch(t, ["BUG[: a-z]*", "SIGQUIT"]), watch(t, ["SIGQUIT"])];
  asked.logs.expectDump("n1");
  for (const { file } of [asked, unasked]) writeFileSync(file, log);
  assert.deepEqual(await asked.finish(), ["BUG: early", "BUG: late"]);
  assert.deepEqual(await unasked.finish(), ["SIGQUIT"]);
});
