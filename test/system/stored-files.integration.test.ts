/**
 * Stored files are input. A marker goes into each string field of each stored format, and a link replaces each file and
 * folder. No command that reads them may then run anything, touch or quote a file outside, or report a bug.
 */
import assert from "node:assert/strict";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { gunzipSync, gzipSync } from "node:zlib";
import { replaceFile } from "../../src/env/node/replace-file.ts";
import { shapeTotals } from "../../src/harness/history/account.ts";
import { EXIT } from "../../src/harness/model/exit.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { writeCsv } from "../../src/harness/report/csv.ts";
import { writeDashboard } from "../../src/harness/report/dashboard/write.ts";
import { writePair } from "../../src/harness/report/pair/write.ts";
import { writeReport } from "../../src/harness/report/run/write.ts";
import { readFindings, writeFindings } from "../../src/harness/reproduce/hunt/feedback/findings.ts";
import { packRun } from "../../src/harness/reproduce/pack/pack.ts";
import { exitCodeOfError } from "../../src/harness/run/error.ts";
import { checkRunFolder, concludeIfKilled } from "../../src/harness/run/layouts.ts";
import { RUN_FILES, writeAccount, writeAppRecords, writeServer } from "../../src/harness/stored/run-files.ts";
import { readSuiteHistory } from "../../src/harness/stored/suite-history.ts";
import { mergeFolders } from "../../src/harness/suite/folder/merge-folders.ts";
import { partitionedRun, S, writeRun } from "../harness/report/partitioned-run.ts";
import { fakeSuiteRunner, type ScriptedResult, suiteOf } from "../harness/suite/fake-runner.ts";
import { sized } from "../support/nightly.ts";
import { temporaryFolder } from "../support/resources.ts";

const root = temporaryFolder();

const OUTSIDE = join(root, "outside");
const PRIVATE = "text that must stay outside";
const BAIT = join(OUTSIDE, "$(touch $MARKER_FILE)<marker>");
/** At once a path to the bait from any folder, a shell command that creates a file outside, and an HTML tag. */
const MARKER = `${"../".repeat(16)}${BAIT.slice(1)}`;
process.env["MARKER_FILE"] = join(OUTSIDE, "ran");

const FINDING = { text: "A stale read", operations: [640], atNs: 2.1 * S, rule: "Fresh", class: "stale read" };
const RUN = partitionedRun([
  { check: "linearizable", verdict: "invalid", summary: "Stale.", findings: [FINDING], findingsTotal: 1, tookMs: 1 },
]);
/** A log line from the moment of the finding, which a report and a pack would quote. */
const PRIVATE_LINE = `${JSON.stringify({ ts: new Date(Date.parse(RUN.samples.startedAt) + 2100), msg: PRIVATE })}\n`;
fs.mkdirSync(BAIT, { recursive: true });
for (const file of [`${BAIT}.log`, join(BAIT, "n1.log"), join(BAIT, "report.html")])
  fs.writeFileSync(file, PRIVATE_LINE);

/** Every so many fields get the marker. */
const FIELD_STRIDE = sized({ usual: 5, nightly: 1 });

type Commands = Readonly<Record<string, () => unknown>>;

/** The files and folders below `folder`, as relative paths, without links. */
function pathsIn(folder: string): readonly string[] {
  return fs.readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const { name } = entry;
    if (entry.isDirectory()) return [name, ...pathsIn(join(folder, name)).map((path) => join(name, path))];
    return entry.isFile() ? [name] : [];
  });
}

function contentsOf(folder: string): readonly (readonly [path: string, text: string])[] {
  return pathsIn(folder)
    .map((path) => join(folder, path))
    .map((path) => [path, fs.statSync(path).isFile() ? fs.readFileSync(path, "latin1") : ""]);
}

/** Replaces each string by the result of `change`. A field is named by its keys, and by the kinds of its records. */
function mapStrings(value: unknown, change: (text: string, field: string) => string, field = ""): unknown {
  if (typeof value === "string") return change(value, field);
  if (Array.isArray(value)) return value.map((item) => mapStrings(item, change, field));
  if (typeof value !== "object" || value === null) return value;
  const { type = "", kind = type } = value as Record<string, unknown>;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, mapStrings(item, change, `${field}(${kind}).${key}`)]),
  );
}

/** For each string field of a stored file, the file's content with the marker in that field. */
function* markedVersions(file: string): Generator<readonly [field: string, content: string | Buffer]> {
  const isPacked = file.endsWith(".gz");
  const bytes = fs.readFileSync(file);
  const json = (isPacked ? gunzipSync(bytes) : bytes).toString();
  const records = (file.endsWith(".json") ? [json] : json.trim().split("\n")).map((line) => JSON.parse(line));
  const fields = new Set<string>();
  mapStrings(records, (text, field) => {
    fields.add(field);
    return text;
  });
  for (const marked of fields) {
    const changed = records.map((record) => mapStrings(record, (text, field) => (field === marked ? MARKER : text)));
    const content = changed.map((record) => `${JSON.stringify(record)}\n`).join("");
    yield [marked, isPacked ? gzipSync(content) : content];
  }
}

async function assertHarmless(folder: string, commands: Commands, change: string): Promise<void> {
  const before = contentsOf(OUTSIDE);
  for (const [name, command] of Object.entries(commands)) {
    try {
      await command();
    } catch (error) {
      assert.equal(exitCodeOfError(error), EXIT.usage, `${name} with ${change}: ${(error as Error).stack}`);
    }
    assert.deepEqual(contentsOf(OUTSIDE), before, `${name} with ${change} changed what is outside`);
  }
  for (const [path, text] of contentsOf(folder)) {
    assert.ok(!text.includes(PRIVATE), `with ${change}, ${path} quotes a file from outside`);
    assert.ok(!(path.endsWith(".html") && text.includes("<marker>")), `with ${change}, ${path} has it as markup`);
  }
}

/** Runs the commands on marked and linked versions of `paths` in `folder`. Returns the number of string fields. */
async function tryEveryChange(folder: string, commands: Commands, paths = pathsIn(folder)): Promise<number> {
  const original = fs.mkdtempSync(join(root, "original-"));
  fs.cpSync(folder, original, { recursive: true });
  const restore = (): void => {
    fs.rmSync(folder, { recursive: true });
    fs.cpSync(original, folder, { recursive: true });
  };
  let fields = 0;
  for (const path of paths.filter((name) => /\.jsonl?(\.gz)?$/.test(name)))
    for (const [field, content] of markedVersions(join(original, path))) {
      if (fields++ % FIELD_STRIDE !== 0) continue;
      fs.writeFileSync(join(folder, path), content);
      await assertHarmless(folder, commands, `the marker in ${path} ${field}`);
      restore();
    }
  for (const path of paths) {
    // A command may refuse the bait for its content, but not the real file or folder that was moved outside.
    const moved = join(OUTSIDE, "moved");
    fs.renameSync(join(folder, path), moved);
    for (const destination of [moved, fs.statSync(moved).isFile() ? `${BAIT}.log` : BAIT]) {
      fs.rmSync(join(folder, path), { recursive: true, force: true });
      fs.symlinkSync(destination, join(folder, path));
      await assertHarmless(folder, commands, `${path} as a link to ${destination}`);
      restore();
    }
    fs.rmSync(moved, { recursive: true });
  }
  return fields;
}

/** The commands that read a run folder. They write their outputs into it, where `assertHarmless` searches them. */
function readersOfRun(folder: string): Commands {
  return {
    report: () => writeReport(folder),
    "report --csv": () => writeCsv(folder),
    "report A B": () => writePair(folder, folder),
    "report REPORTS": () => writeDashboard(dirname(folder), readSuiteHistory),
    pack: async () => replaceFile(join(folder, "pack.yaml"), await packRun(folder, false, () => undefined)),
    check: () => checkRunFolder(folder, BUILT_IN),
  };
}

function killedRun(): string {
  const folder = join(fs.mkdtempSync(join(root, "reports-")), "run");
  fs.cpSync("test/harness/run/killed-run", folder, { recursive: true });
  return folder;
}

test("a run folder cannot make report, pack or check leave it", async () => {
  const folder = join(root, "reports", "run");
  const app = {
    name: "app",
    command: ["app"],
    count: 1,
    dir: ".",
    env: {},
    path: [],
    restart: "never",
    stopSignal: "SIGTERM",
    tls: false,
  } as const;
  const timeline = RUN.samples.timeline && {
    ...RUN.samples.timeline,
    buckets: RUN.samples.timeline.buckets.slice(0, 3),
  };
  const requests = { workload: "api", shape: "count", member: "n1", count: 100, startNs: 0, endNs: S };
  const account = [
    { ...requests, outcome: "failed", reason: "no leader" },
    { ...requests, outcome: "not-sent", reason: "too many requests", heldUpBy: "store" },
  ] as const;
  const samples = { ...RUN.samples, series: RUN.samples.series.slice(0, 3), timeline, account: shapeTotals(account) };
  const run = { ...RUN, plan: { ...RUN.plan, apps: [app] }, samples, records: RUN.records.slice(635, 645) };
  await writeRun(folder, run, { n1: [[2.1, "its own log"]] });
  writeServer(folder, {
    members: [{ member: "n1", process: [], metrics: [{ startNs: 0, endNs: S, role: "leader" }] }],
  });
  writeAppRecords(folder, [{ atNs: 2 * S, app: "app", instance: "app-n1", kind: "line", text: "ready" }]);
  writeAccount(folder, account);
  const commands = readersOfRun(folder);
  // `check` would replace the verdict and its finding.
  for (const [name, command] of Object.entries(commands)) if (name !== "check") await command();
  for (const output of ["pack.yaml", "report.html"])
    assert.match(fs.readFileSync(join(folder, output), "utf8"), /its own log/);
  const absent = Object.values(RUN_FILES).filter(
    (name) => name.includes(".json") && !fs.existsSync(join(folder, name)),
  );
  assert.deepEqual(
    absent,
    [RUN_FILES.unfinished, RUN_FILES.epochResults, RUN_FILES.redactions],
    "each other format needs a test below",
  );
  const fields = await tryEveryChange(folder, commands);
  assert.ok(fields > 100, `only ${fields} fields`);
});

test("a killed run cannot make report, pack or check leave its folder", async () => {
  const folder = killedRun();
  const readers = Object.entries(readersOfRun(folder));
  // As on the command line, each reader gets only a run that has been given a verdict.
  const commands = Object.fromEntries(readers.map(([name, read]) => [name, () => concludeIfKilled(folder).then(read)]));
  const fields = await tryEveryChange(folder, commands, [RUN_FILES.unfinished]);
  assert.ok(fields > 20, `only ${fields} fields`);
});

test("a run in epochs cannot make pack or check leave its folder", async () => {
  const folder = join(fs.mkdtempSync(join(root, "reports-")), "run");
  fs.cpSync("test/harness/run/epochs/stored-run", folder, { recursive: true });
  // Only the results of deleted epochs are used.
  for (const epoch of ["000002", "000003", "000004"]) fs.rmSync(join(folder, "epochs", epoch), { recursive: true });
  const { check, pack } = readersOfRun(folder);
  const paths = [RUN_FILES.epochResults, "epochs", "epochs/000001", "epochs/000001/epoch.json"];
  const fields = await tryEveryChange(folder, { check, pack } as Commands, paths);
  assert.ok(fields > 20, `only ${fields} fields`);
});

test("a suite folder cannot make merge, report, hunt or suite leave it", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suite = await suiteOf(
    "name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\nkeep: { failuresPerKind: 1 }\n",
  );
  const failure = (): ScriptedResult => ({
    exitCode: EXIT.safety,
    broken: ["watch"],
    rules: { watch: ["Ordered"] },
    crashes: ["panic"],
    build: { version: "1", commit: "aaaaaaa", dirty: false },
    figures: [{ name: "put.steady.p99", value: 1, unit: "ns", better: "lower" }],
  });
  await fake.run({ ...suite, label: "rc1" }, failure);
  // The only strings of a hunt's findings are keys, so they have the marker from the start.
  const findings = join(fake.reports, "hunt-on-ts.json");
  const counts = { runs: 1, ingredients: { [MARKER]: 1 } };
  writeFindings(findings, { format: 1, ...counts, failures: { [MARKER]: counts } });
  const fields = await tryEveryChange(fake.reports, {
    merge: () => mergeFolders([fake.reports], join(fake.reports, "merged"), Number.MAX_SAFE_INTEGER, readSuiteHistory),
    report: () => writeDashboard(fake.reports, readSuiteHistory),
    // The same failure again makes retention delete the stored one.
    suite: () => fake.run(suite, failure),
    "hunt --findings": () => writeFindings(findings, { ...readFindings(findings), runs: 2 }),
  });
  assert.ok(fields > 50, `only ${fields} fields`);
});

// This test must be the last. It makes the marker a secret of this process, which no later output would show.
test("a run's list of secrets cannot make report, pack or check leave its folder", async () => {
  const folder = killedRun();
  await concludeIfKilled(folder);
  fs.writeFileSync(join(folder, RUN_FILES.redactions), JSON.stringify({ format: 1, quoted: ["a secret"] }));
  assert.equal(await tryEveryChange(folder, readersOfRun(folder), [RUN_FILES.redactions]), 1);
});
