/** A suite's folder: what a job must carry over, what a damaged or older one gives, and a disk that fills up. */

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import fs, {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { uncaughtFailure } from "../../../../src/commands/bug-text.ts";
import { EXIT } from "../../../../src/harness/model/exit.ts";
import { writeFindings } from "../../../../src/harness/reproduce/hunt/feedback/findings.ts";
import { exitCodeOfError } from "../../../../src/harness/run/error.ts";
import { addSecrets } from "../../../../src/harness/secrets/known.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { readJournals } from "../../../../src/harness/suite/folder/journal.ts";
import { mergeFolders } from "../../../../src/harness/suite/folder/merge-folders.ts";
import { pruneSuiteRuns } from "../../../../src/harness/suite/folder/retention.ts";
import { slowTest } from "../../../support/effort.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { fakeSuiteRunner, suiteOf } from "../fake-runner.ts";

const SUITE = await suiteOf("name: own\nbudget: 10m\nmustFail: null\nplans: [steady, short]\n");
const VIOLATION = { exitCode: EXIT.safety, headline: "Stale", broken: ["watch"] };
const FULL_DISK = Object.assign(new Error("ENOSPC: no space left on device, write"), {
  code: "ENOSPC",
  syscall: "write",
});

slowTest("the carry-over list has the suite's state, findings and pages, and no raw or foreign file", async (t) => {
  const fake = fakeSuiteRunner(t);
  writeFindings(join(fake.reports, "hunt-on-ts.json"), { format: 1, runs: 1, ingredients: {}, failures: {} });
  writeFileSync(join(fake.reports, "foreign.json"), "{}");
  const { night } = await fake.run(SUITE, () => VIOLATION);
  const listed = readFileSync(join(fake.reports, "carry-over.txt"), "utf8").trim().split("\n");
  // Derived from the folder, so that a new kind of state fails this test until it is listed.
  const state = readdirSync(fake.reports, { recursive: true, encoding: "utf8" }).filter(
    (path) => /\.\w+$/.test(path) && !/\/data\/|foreign/.test(path),
  );
  assert.deepEqual(listed.sort(), state.map((path) => `./${path}`).sort());
  assert.ok(listed.includes("./hunt-on-ts.json") && listed.includes(`./${night}/run-2/report.html`));
});

test("a full disk is an environment error that hides no violation, and the suite resumes afterwards", async (t) => {
  for (const [first, exitCode] of [
    [{}, EXIT.environment],
    [VIOLATION, EXIT.safety],
  ] as const) {
    const fake = fakeSuiteRunner(t);
    const stopped = await fake.run(SUITE, (_, count) => {
      if (count === 2) throw FULL_DISK;
      return first;
    });
    assert.equal(stopped.exitCode, exitCode);
    assert.ok(stopped.outcome.reasons.some(({ summary }) => summary.includes("no space left")));
    assert.equal((await fake.run(SUITE, () => ({}))).night, stopped.night);
  }
  assert.equal(exitCodeOfError(FULL_DISK), EXIT.environment);
  assert.deepEqual(uncaughtFailure(FULL_DISK, []), [EXIT.environment, FULL_DISK.message]);
  assert.equal(uncaughtFailure(new TypeError("ENOSPC"), [])[0], EXIT.bug);
});

test("a suite that starts on a full disk names the file that it cannot write", async (t) => {
  const fake = fakeSuiteRunner(t);
  const append = t.mock.method(fs, "appendFileSync", () => {
    throw Object.assign(new Error(FULL_DISK.message), FULL_DISK);
  });
  syncBuiltinESMExports();
  t.after(() => {
    append.mock.restore();
    syncBuiltinESMExports();
  });
  await assert.rejects(
    fake.run(SUITE, () => ({})),
    { message: /no space left on device, write '.+night\.jsonl'/ },
  );
});

slowTest("a resumed suite keeps the violation of a plan whose name is also a password", async (t) => {
  addSecrets(["app1"]);
  const suite = await suiteOf("name: own\nbudget: 10m\nmustFail: null\nplans: [{ plan: steady, name: app1 }, short]\n");
  const fake = fakeSuiteRunner(t);
  await fake.run(suite, (_, count) => {
    if (count === 2) throw FULL_DISK;
    return VIOLATION;
  });
  assert.equal((await fake.run(suite, () => ({}))).exitCode, EXIT.safety);
});

slowTest("a dashboard that cannot be written prevents a pass, and leaves no temporary file", async (t) => {
  const fake = fakeSuiteRunner(t);
  mkdirSync(join(fake.reports, "index.html"));
  const { exitCode, headline, night } = await fake.run(SUITE, () => ({}));
  assert.equal(exitCode, EXIT.environment);
  assert.match(headline, /rename '[^']*index\.html'/);
  assert.deepEqual(readdirSync(fake.reports).sort(), [night, "history.jsonl", "index.html"]);
});

test("a merge that cannot store its result does not pass, and hides no violation", async (t) => {
  for (const [result, exitCode] of [
    [{}, EXIT.environment],
    [VIOLATION, EXIT.safety],
  ] as const) {
    const fake = fakeSuiteRunner(t);
    await fake.run(SUITE, () => result);
    symlinkSync("missing/folder", join(fake.reports, "no-folder"));
    mkdirSync(join(fake.reports, "no-dashboard", "index.html"), { recursive: true });
    for (const out of ["no-folder", "no-dashboard"]) {
      const { outcome } = mergeFolders(
        [fake.reports],
        join(fake.reports, out),
        Number.MAX_SAFE_INTEGER,
        readSuiteHistory,
      );
      assert.equal(outcome.exitCode, exitCode, out);
      assert.ok(
        outcome.reasons.some(({ summary }) => summary.startsWith("cannot store the suite run")),
        out,
      );
    }
  }
});

test("merge does not take an earlier pass for a damaged last line, and the next suite run names the line", async (t) => {
  const fake = fakeSuiteRunner(t);
  const passed = await fake.run(SUITE, () => ({}));
  appendFileSync(join(fake.reports, "history.jsonl"), `${JSON.stringify({ ...passed, runs: [{}] })}\n`);
  const merge = () =>
    mergeFolders([fake.reports], join(fake.reports, "merged"), Number.MAX_SAFE_INTEGER, readSuiteHistory);
  assert.throws(merge, /its last suite run cannot be read.*: 2\.$/);
  await fake.run(SUITE, () => ({}));
  assert.match(fake.logged.join("\n"), /Skipped lines of history\.jsonl .*: 2\./);
  const { exitCode, runs } = merge();
  assert.equal(exitCode, EXIT.pass);
  assert.equal(readFileSync(join(fake.reports, "merged", runs[0]?.report ?? ""), "utf8"), "a page");
});

test("a merge into a shard's own folder links to its copies, although the limits delete the originals", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suite = await suiteOf("name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\nkeep: { suiteRuns: 1 }\n");
  const shard = await fake.run(suite, () => ({}));
  const { night, runs } = mergeFolders([fake.reports], fake.reports, Infinity, readSuiteHistory);
  assert.equal(existsSync(join(fake.reports, shard.night)), false);
  assert.deepEqual(
    runs.map(({ report }) => report),
    [`${night}/machine-1/run-1/report.html`],
  );
});

test("0933c4d0: a merged suite run has its limits, which apply to the runs in its journal", (t) => {
  const reportsDir = temporaryFolder(t);
  cpSync("test/harness/stored/0933c4d0", reportsDir, { recursive: true });
  const [merged] = readSuiteHistory(reportsDir).suiteRuns;
  assert.ok(merged?.keep && merged.runs[0]?.report);
  assert.deepEqual(merged.keep, { suiteRuns: 2, failuresPerKind: 1, totalBytes: 1e9 });
  const report = join(reportsDir, merged.runs[0].report);
  mkdirSync(dirname(report), { recursive: true });
  writeFileSync(report, randomBytes(10_000), { flush: true });
  const folder = { reportsDir, readHistory: readSuiteHistory, log: () => undefined };
  assert.equal(pruneSuiteRuns(merged, folder), false);
  pruneSuiteRuns({ ...merged, keep: { ...merged.keep, totalBytes: 1 } }, folder);
  assert.deepEqual(readdirSync(join(reportsDir, merged.night, "machine-1")), []);
});

slowTest("a journal of release 2d1094b, whose runs have no evidence, keeps its failures", async (t) => {
  const fake = fakeSuiteRunner(t);
  const { night } = await fake.run(SUITE, () => ({}));
  const line = {
    type: "run",
    part: "plans",
    plan: "steady",
    target: "ts",
    seed: 1,
    tookMs: 1,
    command: "faultline run steady",
    version: null,
    folder: "run-9",
    crashed: [],
    missed: [],
    figures: [],
    ...VIOLATION,
  };
  appendFileSync(join(fake.reports, night, "night.jsonl"), `\n${JSON.stringify(line)}`);
  const attempt = readJournals(fake.reports, "own")[0]?.attempts.at(-1);
  assert.deepEqual([attempt?.folder, attempt?.evidence[0]?.kind], ["run-9", "violation"]);
});

slowTest("a stored suite run keeps its build's hash and its superseded attempts", (t) => {
  const { reports } = fakeSuiteRunner(t);
  const result = { seed: 7, tookMs: 1, exitCode: 0, headline: "ok" };
  const entry = {
    ...result,
    plan: "steady",
    target: "ts",
    version: "1",
    outcome: "passed",
    command: "",
    report: null,
    broken: [],
    figures: [],
    build: { version: "1", commit: null, dirty: false, hash: "files:9f2c41d07be3a516" },
    superseded: [{ seed: 7, tookMs: 1, headline: "The host stalled", report: "first/run-1/report.html" }],
  };
  const stored = {
    ...result,
    format: 1,
    night: "first",
    suite: "own",
    startedAt: "2026-01-01T02:00:00.000Z",
    faultlineVersion: "1",
    machine: { cpu: "", cores: 2, node: "", filesystem: "", probes: [] },
    runs: [entry],
  };
  writeFileSync(join(reports, "history.jsonl"), `${JSON.stringify(stored)}\n`);
  assert.deepEqual(readSuiteHistory(reports).suiteRuns, [stored]);
});
