/** The verdict, report and pack of a run that was killed. The fixture is what SIGKILL left of one during a fault. */
import assert from "node:assert/strict";
import { appendFileSync, cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { constants, gunzipSync, gzipSync } from "node:zlib";
import {
  readEvents,
  readSamples,
  readVerdict,
  writeAccount,
  writeSamples,
} from "../../../../src/harness/history/run-files.ts";
import { markUnfinished, readUnfinished } from "../../../../src/harness/history/unfinished.ts";
import { thisProcess } from "../../../../src/harness/host/owner.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { readEvidence } from "../../../../src/harness/report/run/evidence.ts";
import { writeReport } from "../../../../src/harness/report/run/write.ts";
import { checkRunFolder } from "../../../../src/harness/run/evaluate/evaluate.ts";
import { concludeIfKilled } from "../../../../src/harness/run/evaluate/killed-run.ts";
import { temporaryDirectory } from "../../cluster/support.ts";

const UNTERMINATED = { finishFlush: constants.Z_SYNC_FLUSH };

function killedRun(t: TestContext): string {
  const folder = temporaryDirectory(t);
  cpSync("test/harness/run/killed-run", folder, { recursive: true });
  return folder;
}

function editHistory(folder: string, edit: (text: string) => Buffer): void {
  const file = join(folder, "history.jsonl.gz");
  writeFileSync(file, edit(gunzipSync(readFileSync(file), UNTERMINATED).toString()));
}

const HISTORIES: Readonly<Record<string, (text: string) => Buffer>> = {
  "breaks off": (text) => gzipSync(text, UNTERMINATED),
  "is whole": (text) => gzipSync(text),
  "has only its header": (text) => gzipSync(`${text.split("\n")[0]}\n`),
};

for (const [what, edit] of Object.entries(HISTORIES))
  test(`a killed run whose history ${what} is inconclusive in its report, its pack and a later check`, async (t) => {
    const folder = killedRun(t);
    editHistory(folder, edit);
    appendFileSync(join(folder, "unfinished.jsonl"), '{"atNs":12');
    await concludeIfKilled(folder);
    assert.equal(readVerdict(folder).exitCode, 3);
    const events = readEvents(folder);
    assert.ok(events.some(({ kind }) => kind === "fault-injected"));
    assert.match(readFileSync(await writeReport(folder), "utf8"), /Inconclusive: the run was killed/);
    assert.match((await readEvidence(folder)).headline, /^Inconclusive: the run was killed/);
    assert.equal((await checkRunFolder(folder, BUILT_IN)).exitCode, 3);
    assert.deepEqual(readEvents(folder), events);
  });

test("a violation before the kill fails the run, and the report can read the history around it", async (t) => {
  const folder = killedRun(t);
  editHistory(folder, (text) => gzipSync(text.replace(/"kv":\{"value":"\d+"/, '"kv":{"value":"999999"'), UNTERMINATED));
  await concludeIfKilled(folder);
  assert.equal(readVerdict(folder).exitCode, 2);
  assert.doesNotMatch(readFileSync(await writeReport(folder), "utf8"), /Cannot read the history/);
});

test("a crash before the kill fails the run", async (t) => {
  const folder = killedRun(t);
  const append = markUnfinished(folder, readUnfinished(folder));
  append({ atNs: 1e9, kind: "member-exited", member: "n1", code: 2, signal: null, planned: false, crashed: true });
  await concludeIfKilled(folder);
  assert.equal(readVerdict(folder).headline, "n1 crashed");
});

test("a run that was killed during its checks keeps its own samples, and cannot pass", async (t) => {
  const folder = temporaryDirectory(t);
  cpSync("test/harness/run/released-run", folder, { recursive: true });
  const samples = { ...readSamples(folder), account: [] };
  writeSamples(folder, samples);
  writeAccount(folder, []);
  markUnfinished(folder, { header: readUnfinished(killedRun(t)).header, events: readEvents(folder) });
  await concludeIfKilled(folder);
  for (const { outcome } of [readVerdict(folder), await checkRunFolder(folder, BUILT_IN)])
    assert.ok(outcome.reasons.some(({ summary }) => summary.includes("the run was killed")));
  assert.deepEqual(readSamples(folder), samples);
});

test("a run that is still running, or whose events are damaged, gets no verdict", async (t) => {
  const folder = killedRun(t);
  const { header, events } = readUnfinished(folder);
  markUnfinished(folder, { header: { ...header, harness: thisProcess() }, events });
  await assert.rejects(concludeIfKilled(folder), /is still running, in process \d+$/);
  appendFileSync(join(folder, "unfinished.jsonl"), "{}\n");
  await assert.rejects(concludeIfKilled(folder), /unfinished\.jsonl.* is damaged/);
  assert.equal(existsSync(join(folder, "verdict.json")), false);
});
