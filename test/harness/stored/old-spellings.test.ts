/** What release 0.9.0 stored with every old spelling opens in the standard ones, and its series and hashes continue. */
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readLimits } from "../../../src/harness/bench/compare/limits.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { shippedFile } from "../../../src/harness/plan/shipped.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { questionHashes } from "../../../src/harness/reproduce/bisect/bisect.ts";
import { resumeRecord } from "../../../src/harness/reproduce/bisect/record.ts";
import { loadPlanFile, readThresholdFile } from "../../../src/harness/run/plan-file.ts";
import { readPlan, readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { markUnfinished, readUnfinished } from "../../../src/harness/stored/unfinished.ts";
import { standardCommand, standardVerdict } from "../../../src/harness/stored/upgrade/spellings.ts";
import { fingerprintOf } from "../../../src/harness/suite/file/fingerprint.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { possibleDigests } from "../../../src/harness/suite/run/digest.ts";
import { temporaryDirectory } from "../cluster/support.ts";
import { fakeSuiteRunner } from "../suite/fake-runner.ts";

const FOLDER = "test/harness/stored/19cfc540/spellings";
const SUITE_RUN = "20270105-171613-old";
const HASHES = JSON.parse(readFileSync(`${FOLDER}/hashes.json`, "utf8"));
const THRESHOLDS = ["put.rest.max < 10s", "put.rest.errors < 50%", "put.rest.throughput > 1/s"];

const planIn = async (name: string) => (await loadPlanFile(join(FOLDER, name))).plan;
const oldSuite = () => loadSuite(`${FOLDER}/suite.yaml`, { registry: BUILT_IN });

test("a plan file, its run and its pack give one plan, with the stored names of its faults", async () => {
  const plan = await planIn("old.yaml");
  for (const name of ["run", "run/plan.yaml", "pack.yaml"]) assert.deepEqual(await planIn(name), plan, name);
  assert.deepEqual(readPlan(`${FOLDER}/run`), JSON.parse(JSON.stringify(plan)));
  assert.deepEqual(plan.thresholds, THRESHOLDS);
});

test("a verdict names its thresholds as the plan does", () => {
  const { thresholds, outcome } = readVerdict(`${FOLDER}/run`);
  assert.deepEqual(
    thresholds.map(({ text, figure }) => [text, figure]),
    THRESHOLDS.map((text) => [text, text.split(" ")[0]]),
  );
  const sources = [...outcome.reasons, ...outcome.notes].filter(({ source }) => source?.type === "threshold");
  assert.deepEqual(sources.map(({ source }) => source.name).sort(), THRESHOLDS.toSorted());
});

test("a quoted error keeps a word that only looks like an old metric", () => {
  const summary = "TypeError: this.limiter.rate is not a function";
  const reasons = ["crash", "bug"].map((kind) => ({ kind, subject: "run", source: { type: "run" }, summary }));
  const stored = readVerdict(`${FOLDER}/run`);
  const verdict = { ...stored, headline: summary, outcome: { ...stored.outcome, reasons } };
  assert.deepEqual(standardVerdict(verdict), verdict);
});

test("a file of thresholds is read in the standard spelling", async (t) => {
  const file = join(temporaryDirectory(t), "thresholds.yaml");
  writeFileSync(file, "- put@n1.steady.p999<5ms\n- put.steady.rate > baseline - 5%\n");
  assert.deepEqual(await readThresholdFile(file), ["put@n1.steady.p99.9<5ms", "put.steady.throughput > baseline - 5%"]);
});

/**
 * The shipped plans and suites that have been changed on purpose since the release that wrote hashes.json. Such a plan
 * starts new series, and an unfinished run of such a suite starts again.
 */
const CHANGED: Readonly<Record<string, string>> = {
  failpoints: "it has the points of a non-blocking defragmentation",
  nightly: "its limit on the outage fell from 15 s to 10 s, and `locks` no longer tracks its CPU time",
  "pull-request": "its leases have keys, and `short soak` kills the deposed leader",
  release: "its plans have more checks",
};

/** The plans that keep the hashes of their settings, but start new series because their delays got precise timers. */
const RETIMED = [
  "faults",
  "latency",
  "regions",
  "bugs/etcd-14027",
  "bugs/etcd-20418",
  "bugs/etcd-20793",
  "bugs/etcd-empty-hash",
  "old.yaml",
];

/** `accepted` are the hashes by which today's release recognizes the plan or suite. */
function assertKept(name: string, accepted: readonly string[], released: string): void {
  assert.equal(accepted.includes(released), !(name in CHANGED), `${name}: ${CHANGED[name] ?? "it has not changed"}`);
}

test("the shipped plans keep their fingerprints", () => {
  for (const [name, id] of Object.entries(HASHES.fingerprints)) {
    const file = shippedFile(name) ?? join(FOLDER, name);
    const plan = parsePlan(readFileSync(file, "utf8"), file, () => 0, BUILT_IN);
    const fingerprint = fingerprintOf(plan, BUILT_IN);
    if (!RETIMED.includes(name)) {
      assertKept(name, [fingerprint.id], id);
      continue;
    }
    assert.notEqual(fingerprint.id, id, name);
    const settings = JSON.stringify(fingerprint.keys, Object.keys(fingerprint.keys).sort());
    assert.equal(hash("sha256", settings).slice(0, id.length), id, name);
  }
});

test("the shipped suites keep their digests", async () => {
  for (const [name, digest] of Object.entries(HASHES.digests)) {
    const suite = await loadSuite(name, {
      registry: BUILT_IN,
      target: ["ts"],
      ...(name === "release" && { against: "ts" }),
    });
    assertKept(name, possibleDigests(suite), digest);
  }
});

test("a suite's entries keep their names and fingerprints, and track the stored values", async () => {
  const suite = await oldSuite();
  const [stored] = readSuiteHistory(`${FOLDER}/suites`).suiteRuns;
  assert.deepEqual(
    stored.runs.map(({ plan, figures }) => [plan, ...figures.map(({ name }) => name)]),
    [
      ["safety"],
      ["calm.yaml", "put.steady.throughput", "put.steady.max", "put.run.errors"],
      ["promises", "put.steady.throughput", "put.run.errors"],
    ],
  );
  assert.deepEqual(
    suite.entries.map(({ name, argument, metrics }) => [name, argument, ...metrics]),
    [
      ["safety", "safety"],
      ["calm.yaml", `${FOLDER}/calm.yaml`, "put.steady.max", "put.steady.throughput", "put.run.errors"],
      ["promises", "safety", "put.run.errors"],
    ],
  );
  const fingerprints = (entries) => entries.slice(1).map(({ fingerprint }) => fingerprint);
  assert.deepEqual(fingerprints(suite.entries), fingerprints(stored.runs));
  assert.deepEqual([suite.accepted[0].metric, stored.gate.accepted[0].metric], ["put.steady.max", "put.steady.max"]);
  assert.deepEqual(suite.keep, { suiteRuns: 5, failuresPerKind: 2, totalBytes: 1e10 });
});

test("the commands in a history can be pasted", () => {
  assert.deepEqual(
    readSuiteHistory(`${FOLDER}/suites`).suiteRuns[0].runs.map(({ command }) => command.replace(/ --seed.*/, "")),
    [
      "faultline run safety --target mutant:read-locally",
      "faultline run calm.yaml --target ts --set clients.rewatchEvery=4s --set phases.steady.via=any --threshold 'put.run.errors < 50%'",
      "faultline run safety --target ts --rate 20 --duration 8s --threshold 'put.run.errors < 50%'",
    ],
  );
});

test("a stored command has the standard spellings inside the values of --set too", () => {
  for (const [stored, standard = stored] of [
    [
      "'faults.+={ nemesis: { each: 200ms, rest: 1s } }'",
      "'faults.+={ nemesis: { faultDuration: 200ms, quietPeriod: 1s } }'",
    ],
    ["'phases=[ { name: ask, ask: leader } ]'", "'phases=[ { name: ask, via: leader } ]'"],
    [`'faults.0.ring.as="break"'`, "faults.0.ring.as=truncate"],
    [String.raw`'faults.0={ring: {as: '\''break'\''}}'`, "'faults.0={ ring: { as: truncate } }'"],
    ["'phases.my phase.ask=leader'", "'phases.my phase.via=leader'"],
    ["'phases=[{name: 1.10, via: leader}]'"],
    ["'env={ask: [redacted]x}'"],
  ])
    assert.equal(
      standardCommand(`faultline run p --set ${stored} --seed 1`),
      `faultline run p --set ${standard} --seed 1`,
    );
});

test("the command of a killed run can be pasted", (t) => {
  const folder = temporaryDirectory(t);
  const { run, startedAt, environment } = readSamples(`${FOLDER}/run`);
  const header = {
    format: 1,
    harness: { pid: 1, start: "0" },
    run,
    startedAt,
    environment,
    command: "faultline run promises --set phases.0.ask=any",
  };
  markUnfinished(folder, { header, events: [] });
  assert.equal(readUnfinished(folder).header.command, "faultline run safety --set phases.0.via=any");
});

test("an interrupted suite run resumes, with the values that it had measured", async (t) => {
  const fake = fakeSuiteRunner(t);
  cpSync(join(FOLDER, "suites", SUITE_RUN), join(fake.reports, SUITE_RUN), { recursive: true });
  const journal = join(fake.reports, SUITE_RUN, "night.jsonl");
  const lines = readFileSync(journal, "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  // The last run is missing. So are the builds, because `ts` is no longer the build that ran.
  const before = lines.slice(
    0,
    lines.findLastIndex(({ type }) => type === "run"),
  );
  const interrupted = [...before.map((line) => ({ ...line, build: undefined })), { type: "left" }];
  writeFileSync(journal, interrupted.map((line) => JSON.stringify(line)).join("\n"));
  const { night, runs } = await fake.run(await oldSuite(), () => ({}), { version: "0.9.0" });
  assert.deepEqual([night, fake.ran], [SUITE_RUN, ["promises on ts 29767"]]);
  assert.ok(runs[1].figures.some(({ name }) => name === "put.run.errors"));
});

test("a bisection resumes, although its command now has the standard names", async () => {
  const plan = await planIn("old.yaml");
  const [phase] = plan.phases;
  const [limit] = readLimits(["put.rest.p99.9 +10%"], plan, phase).limits;
  const resume = (folder: string, question: object) =>
    resumeRecord(join(FOLDER, folder), questionHashes("a", "b", { question, plan, good: { kind: "ts" } }));
  assert.deepEqual(Object.keys(resume("bisect-failure", { failure: null, check: "put.rest.max" }).builds), ["a"]);
  assert.deepEqual(Object.keys(resume("bisect-limit", { limit, phase }).builds), ["a"]);
  assert.throws(() => resume("bisect-failure", { failure: null, check: "put.rest.errors" }), /with other ends/);
});
