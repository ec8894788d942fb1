/** The head of every page gives the store, its build and the date. */

import assert from "node:assert/strict";
import { cpSync, globSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { costDocument } from "../../../src/harness/bench/costs/document.ts";
import { conformanceDocument } from "../../../src/harness/conformance/document.ts";
import { DEFAULT_COSTS } from "../../../src/harness/model/costs.ts";
import { writeDashboard } from "../../../src/harness/report/dashboard/write.ts";
import { provenanceText } from "../../../src/harness/report/document/provenance.ts";
import { writePair } from "../../../src/harness/report/pair/write.ts";
import { writeReport } from "../../../src/harness/report/run/write.ts";
import { saveResult } from "../../../src/harness/run/series/save-result.ts";
import { readSuiteHistory, SUITE_HISTORY_FILE } from "../../../src/harness/stored/suite-history.ts";
import { CONFORMANCE } from "../../../src/harness/suite/kinds/conformance.ts";
import { HUNTS } from "../../../src/harness/suite/kinds/hunts.ts";
import { RESULTS } from "../../commands/golden/results.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { documentOf, PASSED, pageIn, resultOf } from "../reproduce/hunt/report/pages.ts";
import { generatedHistory } from "./dashboard/generated.ts";
import { textOf } from "./pages.ts";

const BUILD = { version: "0.1.0", commit: "f09421d0123", dirty: false };
const STORE = /etcd-ts.*, build 0\.1\.0 \(f09421d\)/;
const STORED_BUILD = /^etcd-ts.*, build 0\.10\.0 \(b421cde-dirty\).* · Sat 9 Jan 2027, 17:30 UTC$/;
const DATE = / · \w{3} \d+ \w{3} 20\d\d, \d\d:\d\d UTC$/;

const root = temporaryFolder();
const newFolder = (): string => mkdtempSync(join(root, "page-"));

function copyOf(fixture = "test/harness/stored/b421cded6", folder = newFolder()): string {
  cpSync(fixture, folder, { recursive: true });
  return folder;
}

const golden = async (command: string) => await Object.values(RESULTS[command])[0]();

async function saved(document): Promise<string> {
  return (await saveResult(await document, { folder: newFolder, page: "page.html" })).report;
}

async function conformance(): Promise<string> {
  const { outcome, json } = await golden("conformance");
  return await saved(conformanceDocument({ outcome, targets: [{ ...json.targets[0], build: BUILD }] }, ""));
}

async function costs(): Promise<string> {
  const { json } = await golden("compare");
  return await saved(costDocument({ ...json, judged: [], costs: DEFAULT_COSTS }, { repeat: () => "" }));
}

async function hunt(...runs): Promise<string> {
  const result = resultOf(...runs);
  return (await pageIn("provenance").save(result, documentOf(result))).report;
}

function dashboard(): string {
  const [night] = generatedHistory({ length: 1, plans: 1, metrics: 1, seed: 7, failures: 0 });
  const entry = { ...night.runs[0], target: "ts", version: "etcd-ts", build: BUILD };
  const mutant = { ...entry, part: "mustFail", target: "mutant:read-locally", version: "a mutant" };
  const folder = newFolder();
  const runs = [{ ...entry, plan: "skipped", version: null, build: undefined }, entry, mutant];
  writeFileSync(join(folder, SUITE_HISTORY_FILE), `${JSON.stringify({ ...night, runs })}\n`);
  return writeDashboard(folder, readSuiteHistory);
}

function listOfRuns(): string {
  const folder = newFolder();
  copyOf(undefined, join(folder, "run"));
  return writeDashboard(folder, readSuiteHistory);
}

type Case = readonly [title: string, store: RegExp, write: () => string | Promise<string>];

/** By the file under src/harness that writes the page. A run's page is also that of a test, a pack or a shrunk plan. */
const PAGES: Readonly<Record<string, readonly Case[]>> = {
  "report/run/page.ts": [
    ["a run", STORED_BUILD, () => writeReport(copyOf())],
    [
      "a run of a release that recorded no build",
      /^(?!.*build)etcd-ts, 3 members.* · Fri 18 Dec 2026, 16:48 UTC$/,
      () => writeReport(copyOf("test/harness/report/released-run")),
    ],
  ],
  "report/pair/page.ts": [["two runs", STORED_BUILD, () => writePair(copyOf(), copyOf())]],
  "report/dashboard/page.ts": [
    ["a suite", /^etcd-ts, build 0\.1\.0 \(f09421d\) · suite /, dashboard],
    ["a folder of runs", STORED_BUILD, listOfRuns],
  ],
  "bench/compare/document.ts": [
    [
      "compare",
      /ts=<old>: etcd-ts, build 0\.1\.0 .* · ts: etcd-ts, build .*, label rc1/,
      () => saved(golden("compare")),
    ],
    ["compare --plan costs", STORE, costs],
  ],
  "bench/vary/vary.ts": [["--vary", STORE, () => saved(golden("run-vary"))]],
  "bench/capacity/benchmark.ts": [
    ["bench capacity", /^a simulated store, build 0\.1\.0 /, () => saved(golden("bench-capacity"))],
  ],
  "bench/read-modes/document.ts": [
    ["bench read-modes", STORE, () => saved(golden("bench-read-modes"))],
    ["bench read-modes with a violation", STORE, () => saved(RESULTS["bench-read-modes"]["a violation"]())],
  ],
  "conformance/document.ts": [["conformance", STORE, conformance]],
  "reproduce/bisect/document.ts": [
    ["bisect", /^good end: ts@git:.*1a2b3c4 · bad end: ts@git:.*9a0b1c2/, () => saved(golden("bisect"))],
  ],
  "reproduce/hunt/report/page.ts": [
    ["hunt", STORE, () => hunt({ ...PASSED, stores: [{ name: "etcd-ts", build: BUILD }] })],
    ["a hunt without any verdict", /^etcd · hunt/, () => hunt()],
  ],
};

for (const [title, store, write] of Object.values(PAGES).flat())
  test(`the head of a page gives the store, its build and the date: ${title}`, async () => {
    const [head] = readFileSync(await write(), "utf8").split("<main>");
    const lines = [...head.matchAll(/<span class="soft provenance">(.*?)<\/span>/g)].map(([, line]) => textOf(line));
    assert.equal(lines.length, title === "two runs" ? 2 : 1);
    for (const line of lines) for (const pattern of [store, DATE]) assert.match(line, pattern);
  });

test("every file that makes a page has a case above", () => {
  const frames = /^report\/document\/|^run\/series\/save-result\.ts$|^report\/dashboard\/back-links\.ts$/;
  const makers = globSync("src/**/*.ts")
    .filter((file) => /\b(saveResult|resultPage|reportPage|htmlDocument)\(|<!doctype/i.test(readFileSync(file, "utf8")))
    .map((file) => file.replace("src/harness/", ""))
    .filter((file) => !frames.test(file));
  assert.deepEqual(makers.sort(), Object.keys(PAGES).sort());
});

test("a build is not repeated, many are counted, and a stored date that is none is left out", () => {
  const release = { name: "etcd 3.7.5 (go1.26.8)", build: { ...BUILD, version: "3.7.5" } };
  assert.equal(provenanceText({ stores: [release, release], startedAt: "" }), "etcd 3.7.5 (go1.26.8), commit f09421d");
  assert.equal(provenanceText({ stores: [..."abcdef"].map((name) => ({ name })) }), "a · b · c · d · 2 more builds");
});

test("a suite records the build of a hunt and of a conformance test, which may be its only entries", async () => {
  const { outcome, json } = await golden("conformance");
  const ended = { entry: { name: "hunt", target: "ts" }, folder: root };
  const hunted = { outcome, kinds: [], groups: [], stores: [{ name: "etcd-ts", build: BUILD }] };
  assert.match(HUNTS.read(hunted, {}, ended).version, STORE);
  const tested = { outcome, report: null, targets: [{ ...json.targets[0], build: BUILD }] };
  assert.match(CONFORMANCE.read(tested, {}, ended).version, STORE);
});
