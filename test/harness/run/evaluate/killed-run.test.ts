/** The verdict, report and pack of a run that was killed. The fixture is what SIGKILL left of one during a fault. */
import assert from "node:assert/strict";
import { appendFileSync, cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { constants, gunzipSync, gzipSync } from "node:zlib";
import { thisProcess } from "../../../../src/harness/host/owner.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { readEvidence } from "../../../../src/harness/report/run/evidence.ts";
import { writeReport } from "../../../../src/harness/report/run/write.ts";
import { checkHistory } from "../../../../src/harness/run/evaluate/evaluate.ts";
import { readTables } from "../../../../src/harness/run/evaluate/read-tables.ts";
import { checkRunFolder, concludeIfKilled } from "../../../../src/harness/run/layouts.ts";
import {
  historyOf,
  jsonLines,
  readEvents,
  readSamples,
  readVerdict,
  writeAccount,
  writeSamples,
} from "../../../../src/harness/stored/run-files.ts";
import { markFinished, markUnfinished, readUnfinished } from "../../../../src/harness/stored/unfinished.ts";
import { slowTest } from "../../../support/effort.ts";
import { leaseRecord } from "../../checks/simulated-leases.ts";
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

/** The path of a history with these records, compressed with these options. */
function historyWith(t: TestContext, records: readonly object[], options: object): string {
  const folder = killedRun(t);
  editHistory(folder, (text) => gzipSync(`${text.split("\n")[0]}\n${jsonLines(records)}`, options));
  return historyOf(folder);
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
    assert.match(readFileSync(await writeReport(folder), "utf8"), /<b>[Tt]he run was killed/);
    assert.match((await readEvidence(folder)).headline, /^the run was killed/);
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

slowTest("a lock may have passed on while its release was in flight at the kill", async (t) => {
  const request = (action: string, lease: string, seconds: number): object => {
    const times = { startNs: seconds * 1e9, endNs: seconds * 1e9 + 1000 };
    return { type: "lock", name: "l", lease, action, member: "n1", ...times, outcome: { kind: "ok", revision: 7 } };
  };
  const handover = [
    ...["a1", "b2"].map((lease) => leaseRecord("grant", 0, 0.5, 60, lease)),
    request("lock", "a1", 1),
    request("lock", "b2", 2),
  ];
  const violations = async (records: readonly object[], options: object): Promise<number> => {
    const { checks } = await checkHistory(historyWith(t, records, options), BUILT_IN);
    return checks.find(({ check }) => check === "lock")?.findingsTotal ?? 0;
  };
  assert.equal(await violations(handover, UNTERMINATED), 0);
  assert.equal(await violations(handover, {}), 1, "a whole history has every release");
  assert.equal(await violations([...handover, request("unlock", "a1", 3)], UNTERMINATED), 1, "the release was later");
});

slowTest("a watch response at which the history breaks off is dropped, because it may be incomplete", async (t) => {
  const event = { type: "event", watcher: 0, member: "n1", kind: "put", value: "1", version: 1 };
  const events = [2, 3, 3].map((revision, i) => ({ ...event, key: `k${i}`, atNs: revision, revision }));
  const eventsRead = async (options: object): Promise<number> =>
    (await readTables(historyWith(t, events, options), [])).watchEvents.length;
  assert.equal(await eventsRead(UNTERMINATED), 1);
  assert.equal(await eventsRead({}), 3);
});

slowTest(
  "a crash before the kill fails the run, whose logs are not quoted because they may hold unknown secrets",
  async (t) => {
    const folder = killedRun(t);
    const append = markUnfinished(folder, readUnfinished(folder));
    append({ atNs: 1e9, kind: "member-exited", member: "n1", code: 2, signal: null, planned: false, crashed: true });
    await concludeIfKilled(folder);
    assert.equal(readVerdict(folder).headline, "n1 crashed");
    mkdirSync(join(folder, "logs"));
    const line = { level: "fatal", ts: readSamples(folder).startedAt, msg: "passed-by-name" };
    writeFileSync(join(folder, "logs", "n1.log"), jsonLines([line]));
    const quotes = async (): Promise<readonly boolean[]> => {
      const outputs = [readFileSync(await writeReport(folder), "utf8"), JSON.stringify(await readEvidence(folder))];
      return outputs.map((text) => text.includes(line.msg));
    };
    assert.deepEqual(await quotes(), [false, false]);
    editHistory(folder, (text) => gzipSync(text));
    markFinished(folder);
    assert.deepEqual(await quotes(), [true, true]);
  },
);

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
