/** `faultline suite --against` fails a slower build on its first night, and records the change. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { DIAGNOSIS_TITLES } from "../../../src/harness/report/text/paired-steps.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { assertShows } from "../../support/shown.ts";

const place = new Workspace();
after(() => place.remove());

const SUITE = `
name: own
budget: 20m
mustFail: null
compare:
  - { plan: paired, skipWithoutAgainst: true, set: { members: 1 }, limits: [list.steady.p50 3x] }
`;

test("the shipped nightly suite has its comparison only with a previous build", async () => {
  const listWith = async (...options: string[]) => {
    const { code, stdout, stderr } = await faultline("suite", "nightly", "--target", "ts", "--list", ...options);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  assert.match(await listWith("--against", "ts"), /^compare paired /m);
  const alone = await listWith();
  assert.doesNotMatch(alone, /^compare paired /m);
  assert.match(alone, /^.*--against .*compare paired/m);
});

nightlyTest(
  "slow lists fail a suite without a history, which says how to accept them",
  { timeout: 900_000 },
  async () => {
    const suite = join(place.folder, "suite.yaml");
    const markdown = join(place.folder, "summary.md");
    writeFileSync(suite, SUITE);
    const builds = ["--target", "mutant:slow-txn-range", "--against", "ts"];
    const outputs = ["--out", place.reports, "--markdown", markdown];
    const { code, stdout, stderr } = await faultline("suite", suite, ...builds, "--seed", "1", ...outputs);
    assert.equal(code, 1, stderr + stdout);
    for (const text of [stdout, readFileSync(markdown, "utf8")])
      assert.match(text.replace(/\s+/g, " "), new RegExp(`${RegExp.escape(DIAGNOSIS_TITLES.server)}.* \`--against`));
    const { pinned, changes } = readSuiteHistory(place.reports).suiteRuns[0].runs[0].comparison;
    assert.equal(pinned.target, "ts");
    assert.equal(changes.find(({ metric }) => metric === "list.steady.p50").status, "FAIL");
  },
);

nightlyTest("a costly keepalive fails a suite, until its printed lines accept it", { timeout: 900_000 }, async () => {
  const suite = join(place.folder, "costs.yaml");
  const out = join(place.folder, "costs-reports");
  const costs = { keys: 100, leases: 1, leaseKeys: 10, watches: 1, users: 1, cases: ["get", "keepalive"] };
  const compare = [{ plan: "costs", set: { costs } }];
  writeFileSync(suite, JSON.stringify({ name: "own", budget: "20m", mustFail: null, compare }));
  const builds = ["--target", "mutant:costly-keepalive", "--against", "ts"];
  const { code, stdout, stderr } = await faultline("suite", suite, ...builds, "--seed", "1", "--out", out);
  assert.equal(code, 1, stderr + stdout);
  const [{ command, comparison, report }] = readSuiteHistory(out).suiteRuns[0].runs;
  assert.match(command, / --set 'costs.cases=\[keepalive\]'$/);
  assert.ok(comparison.changes.some(({ metric, status }) => metric.startsWith("cost.keepalive.") && status === "FAIL"));
  const { headline } = JSON.parse(readFileSync(join(out, report, "../comparison.json"), "utf8"));
  const pages = ["index.html", report].map((page) => readFileSync(join(out, page), "utf8"));
  // The dashboard calls the builds by their roles, from where the headline first names one.
  const finding = headline.slice(0, headline.indexOf("mutant:costly-keepalive"));
  for (const [output, sentence] of [
    [stdout, headline],
    [pages[0], finding],
    [pages[1], headline],
  ])
    assertShows(output, sentence, DIAGNOSIS_TITLES.profile);
  assert.ok(comparison.costs.get.ratios.syncs > 0);

  const known = join(place.folder, "known-costs.yaml");
  writeFileSync(known, stdout.match(/- \{ target: .* \}/g).join("\n"));
  const accepted = await faultline("suite", suite, ...builds, "--known", known, "--seed", "1", "--out", out);
  assert.equal(accepted.code, 0, accepted.stderr + accepted.stdout);
  assert.equal(readSuiteHistory(out).suiteRuns[1].runs[0].outcome, "known");
});
