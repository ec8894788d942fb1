/** A run in epochs on a manual clock and a scripted store: what it announces, when it ends, and what it leaves. */
import assert from "node:assert/strict";
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync, gzipSync } from "node:zlib";
import type { Verdict } from "../../../../src/harness/model/verdict.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { readEvidence } from "../../../../src/harness/report/run/evidence.ts";
import { writeReport } from "../../../../src/harness/report/run/write.ts";
import { checkPath } from "../../../../src/harness/run/check-path.ts";
import { concludeIfKilled } from "../../../../src/harness/run/layouts.ts";
import { deleteEpoch, epochFolder, keptEpochs } from "../../../../src/harness/stored/epochs/files.ts";
import { readVerdict } from "../../../../src/harness/stored/run-files.ts";
import { slowTest } from "../../../support/effort.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { growLog, ScriptedRun } from "./scripted-run.ts";

const check = (path: string): Promise<Verdict> => checkPath(path, BUILT_IN, false);
const withoutTimes = (verdict: Verdict): unknown =>
  JSON.parse(JSON.stringify(verdict, (key, value) => (key === "tookMs" ? 0 : value)));

test("a violation is announced once during the run, and check, report and pack find it again", async (t) => {
  const run = new ScriptedRun(t, {}, { noPage: false });
  await run.play("good", "good", "good", "stale", "good", "good", "good");
  const announced = run.lines.flatMap((line) => /FAIL in epoch (\d): Consistency violation/.exec(line)?.[1] ?? []);
  assert.deepEqual([announced.length, run.ending], [1, ""]);
  assert.match(readFileSync(join(run.folder, "report.html"), "utf8"), /stale read/i);
  const verdict = await run.finish();
  assert.equal(verdict.exitCode, 2);
  assert.deepEqual(withoutTimes(await check(run.folder)), withoutTimes(verdict));
  assert.doesNotMatch(readFileSync(await writeReport(run.folder), "utf8"), /Cannot read the history/);
  assert.ok((await readEvidence(run.folder)).operations.length > 0);

  deleteEpoch(run.folder, 1);
  assert.equal((await check(epochFolder(run.folder, Number(announced[0])))).exitCode, 2);
  assert.equal((await check(epochFolder(run.folder, 2))).exitCode, 3);
  await assert.rejects(check(join(epochFolder(run.folder, 2), "history.jsonl.gz")), /only one epoch of a run/);
  const carryFile = join(epochFolder(run.folder, 2), "carry.json.gz");
  const stored = JSON.parse(gunzipSync(readFileSync(carryFile)).toString());
  stored.carry.model.horizon++;
  writeFileSync(carryFile, gzipSync(JSON.stringify(stored)));
  await assert.rejects(check(run.folder), /carry.json.gz is damaged: its content does not match its checksum$/);
  writeFileSync(carryFile, gzipSync('{"version":1,"carry":{}}'));
  await assert.rejects(check(run.folder), /carry.* is damaged/);

  rmSync(join(run.folder, "epochs"), { recursive: true });
  const { exitCode, outcome } = await check(run.folder);
  assert.equal(exitCode, 2);
  assert.match(outcome.notes.map(({ summary }) => summary).join(), /Not checked again: 8 of 8 epochs \(1 to 8\)/);
});

test("check names a missing result, and keeps the stored verdict", async (t) => {
  const run = new ScriptedRun(t);
  await run.play("good", "good", "stale", "good", "good");
  await run.finish();
  await check(run.folder);
  deleteEpoch(run.folder, 3);
  const file = join(run.folder, "epochs.jsonl.gz");
  const lines = gunzipSync(readFileSync(file)).toString().trim().split("\n");
  for (const remaining of [lines.slice(0, 3), lines.toSpliced(3, 1)]) {
    writeFileSync(file, gzipSync(`${remaining.join("\n")}\n`));
    await assert.rejects(check(run.folder), /lacks the result of epoch 3$/);
  }
  rmSync(file);
  await assert.rejects(check(run.folder), /its epochs.jsonl.gz is missing$/);
  assert.equal(readVerdict(run.folder).exitCode, 2);
});

test("check and pack say how to get past a truncated epoch", async (t) => {
  const run = new ScriptedRun(t);
  await run.play("good", "good", "stale");
  await run.finish();
  await check(run.folder);
  const file = join(epochFolder(run.folder, 3), "history.jsonl.gz");
  writeFileSync(file, readFileSync(file).subarray(0, -30));
  for (const read of [check, readEvidence]) await assert.rejects(read(run.folder), /move the epoch's folder away/);
  deleteEpoch(run.folder, 3);
  assert.equal((await check(run.folder)).exitCode, 2);
  assert.match((await readEvidence(run.folder)).headline, /^Consistency violation/);
});

slowTest("a preload is divided into epochs by its size, and not by time", async (t) => {
  const run = new ScriptedRun(t, { keys: { preload: true } });
  await run.play("good", "good");
  assert.equal(keptEpochs(run.folder).length, 0);
  run.fill();
  await run.play("good");
  assert.equal(keptEpochs(run.folder).length, 1);
  await run.finish();
});

slowTest("epochs beyond the disk budget are deleted", async (t) => {
  const run = new ScriptedRun(t, {}, { keepMegabytes: 0 });
  await run.play("good", "good");
  await run.finish();
  assert.deepEqual(keptEpochs(run.folder), []);
});

test("the layers of the base stay exactly as long as a kept epoch needs them", async (t) => {
  const run = new ScriptedRun(t, {}, { keepMegabytes: 0 });
  const quiet = Array<"good">(12).fill("good");
  await run.play(...quiet, "stale", ...quiet);
  await run.finish();
  const kept = keptEpochs(run.folder).map(({ epoch }) => epochFolder(run.folder, epoch));
  const carryOf = (path: string) => JSON.parse(gunzipSync(readFileSync(join(path, "carry.json.gz"))).toString()).carry;
  const needed = new Set(kept.flatMap((path) => carryOf(path).model.past.layers.map((name: string) => `${name}.gz`)));
  const base = join(run.folder, "epochs", "base");
  assert.ok(kept.length > 0 && kept.length < quiet.length && needed.size > 1);
  assert.deepEqual(new Set(readdirSync(base)), needed);
  const alone = await Promise.all(kept.map(check));
  assert.ok(alone.some(({ exitCode }) => exitCode === 2));

  const [first] = kept;
  const layer = join(base, `${carryOf(first).model.past.layers[0]}.gz`);
  const content = gunzipSync(readFileSync(layer));
  content[content.length - 1] ^= 1;
  writeFileSync(layer, gzipSync(content));
  await assert.rejects(check(first), /base.*gz is damaged \(its content does not match its checksum\)/);
  truncateSync(layer, 30);
  await assert.rejects(check(first), /base.*gz is damaged \(unexpected end of file\)/);
  rmSync(layer);
  await assert.rejects(check(run.folder), /base.*gz is missing; move the folders of the epochs away/);
});

slowTest("a large log is trimmed after an epoch", async (t) => {
  const run = new ScriptedRun(t);
  const log = join(run.folder, "logs", "n1.log");
  mkdirSync(join(run.folder, "logs"));
  writeFileSync(log, "");
  truncateSync(log, 73 * 2 ** 20);
  await run.play("good");
  assert.equal(Math.floor(statSync(log).size / 2 ** 20), 40);
  await run.finish();
});

slowTest("stopEarly ends the run at a violation", async (t) => {
  const run = new ScriptedRun(t, { stopEarly: ["violation"], thresholds: ["put.run.max < 1s"] });
  await run.play("slow", "good", "good", "good");
  assert.equal(run.ending, "");
  await run.play("stale", "good", "good");
  assert.match(run.ending, /^violation/);
  assert.equal((await run.finish()).exitCode, 2);
});

slowTest("stopEarly ends the run at a crash only if it lists that", async (t) => {
  for (const [cause, ending] of [
    ["crash", /^crash/],
    ["violation", /^$/],
  ]) {
    const run = new ScriptedRun(t, { stopEarly: [cause] });
    await run.play("good");
    const exit = { member: "n1", code: null, signal: "SIGABRT", planned: false, crashed: true };
    run.journal.record({ atNs: run.journal.nowNs(), kind: "member-exited", ...exit });
    await run.play("good", "good");
    assert.match(run.ending, ending);
    assert.equal((await run.finish()).outcome.reasons[0].kind, "crash");
  }
});

slowTest("stopEarly does not end the run at a logged failure", async (t) => {
  const run = new ScriptedRun(t, { stopEarly: ["crash"] });
  const race = { member: "n1", signature: "data race", lines: [] };
  run.journal.record({ atNs: run.journal.nowNs(), kind: "failure-logged", ...race });
  await run.play("good", "good", "good");
  assert.equal(run.ending, "");
  assert.equal((await run.finish()).outcome.reasons[0].kind, "crash");
});

slowTest("the logs before a violation are kept, also after a logged failure", async (t) => {
  const run = new ScriptedRun(t);
  run.journal.record({ atNs: 0, kind: "failure-logged", member: "n1", signature: "data race", lines: [] });
  const log = growLog(run.folder, 1);
  await run.play("good", "good", "good");
  growLog(run.folder, 20);
  await run.play("stale", "good", "good");
  growLog(run.folder, 100);
  await run.finish();
  assert.equal(Math.round(statSync(log).size / 2 ** 20), 20 + 32);
});

slowTest("stopEarly ends the run within minutes of a hang, also if no fault or phase follows", async (t) => {
  const run = new ScriptedRun(t, { stopEarly: ["liveness"] });
  await run.play("good", "good");
  while (run.ending === "" && run.nowMs < 200_000) await run.hang();
  assert.match(run.ending, /^liveness/);
  assert.equal((await run.finish()).outcome.reasons[0].kind, "liveness");
});

slowTest("stopEarly ends the run at a threshold that cannot recover, and not at one that can", async (t) => {
  const run = new ScriptedRun(t, {
    stopEarly: ["threshold"],
    thresholds: ["put.run.max < 1s", "put.steady.throughput > 100/s"],
  });
  await run.play("good", "good", "good", "good");
  assert.equal(run.ending, "");
  await run.play("slow", "good", "good");
  assert.match(run.ending, /^threshold/);
  const { exitCode, thresholds = [] } = await run.finish();
  assert.deepEqual([exitCode, ...thresholds.map(({ verdict }) => verdict)], [1, "missed", "inconclusive"]);
});

for (const [schedule, expected] of [
  [{}, "missed"],
  [{ every: "5m" }, "inconclusive"],
] as const)
  slowTest(
    `after an interrupt, a rate during a healed fault with ${JSON.stringify(schedule)} is ${expected}`,
    async (t) => {
      const run = new ScriptedRun(t, {
        faults: [{ name: "f", pause: { member: "n1" }, phase: "steady", at: "10s", duration: "10s", ...schedule }],
        thresholds: ["put.f.throughput > 100/s"],
      });
      await run.play("good");
      run.journal.record({ atNs: 10e9, kind: "fault-injected", fault: "f", description: "paused", members: ["n1"] });
      await run.play("good");
      run.journal.record({ atNs: 20e9, kind: "fault-healed", fault: "f" });
      await run.play("good");
      run.journal.record({ atNs: 30e9, kind: "interrupted", signal: "SIGINT" });
      assert.equal((await run.finish()).thresholds?.[0]?.verdict, expected);
    },
  );

for (const [epochs, exitCode] of [
  [[], 3],
  [["good", "good"], 3],
  [["good", "good", "stale", "good", "good"], 2],
] as const)
  test(`a run that is killed after ${epochs.length} epochs keeps their results`, async (t) => {
    const run = new ScriptedRun(t);
    await run.play(...epochs);
    await run.kill();
    appendFileSync(join(run.folder, "epochs.jsonl.gz"), gzipSync('{"checks":[]}\n').subarray(0, 16));
    await concludeIfKilled(run.folder);
    assert.equal(readVerdict(run.folder).exitCode, exitCode);
    assert.match(readVerdict(run.folder).headline, exitCode === 3 ? /^the run was killed/ : /^Consistency/);
    await writeReport(run.folder);
    assert.equal((await check(run.folder)).exitCode, exitCode);
  });

test("a checker that fails ends the run, and check gives the epochs that it left a result", async (t) => {
  const run = new ScriptedRun(t);
  await run.play("good", "good");
  run.check = () => Promise.reject(new Error("out of memory"));
  await run.play("stale");
  assert.equal(run.ending, "limit: cannot check epoch 3: out of memory");
  await assert.rejects(run.finish(), { kind: "environment" });
  await run.kill();
  assert.equal((await check(run.folder)).exitCode, 2);
});

test("a checker that falls behind ends the run", async (t) => {
  const run = new ScriptedRun(t);
  run.check = () => new Promise(() => {});
  await run.play("good");
  run.nowMs = 610_000;
  await run.live.tick();
  assert.equal(run.ending, "");
  run.nowMs = 611_000;
  await run.live.tick();
  assert.match(run.ending, /^limit: the checker fell more than 10 minutes behind/);
  await run.kill();
});

test("a host that keeps stalling ends the run", async (t) => {
  const run = new ScriptedRun(t);
  run.check = () => new Promise(() => {});
  run.stalls = 100_000;
  await run.play("good");
  assert.equal(run.ending, "");
  run.stalls++;
  await run.play("good");
  assert.equal(run.ending, "limit: the host stalled more than 100,000 times");
  await run.kill();
});

slowTest("a write error ends the run, and hides no finding", async (t) => {
  const run = new ScriptedRun(t);
  mkdirSync(join(epochFolder(run.folder, 3), "carry.json.gz"), { recursive: true });
  await run.play("good", "good", "stale");
  assert.match(run.ending, /^limit: cannot write/);
  assert.equal((await run.finish()).exitCode, 2);
  assert.equal((await check(run.folder)).exitCode, 2);
});

test("a stored run of history version 2 has its finding, from its records and from its results alone", async (t) => {
  const folder = temporaryDirectory(t);
  cpSync("test/harness/run/epochs/stored-run", folder, { recursive: true });
  const findings = async () =>
    (await check(folder)).checks.flatMap((result) => result.findings.map((finding) => [finding.class, finding.count]));
  assert.deepEqual(await findings(), [["non-monotonic read", 40]]);
  rmSync(join(folder, "epochs"), { recursive: true });
  assert.deepEqual(await findings(), [["non-monotonic read", 40]]);
});
