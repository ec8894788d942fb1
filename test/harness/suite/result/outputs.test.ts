/** A suite run's JUnit, GitHub and Markdown outputs, with text from a store that would be markup in each of them. */

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { terminalText } from "../../../../src/commands/shared/outcome-text.ts";
import { runSubject } from "../../../../src/harness/model/suite-run.ts";
import { annotationsOf } from "../../../../src/harness/report/ci/github.ts";
import { junitOf } from "../../../../src/harness/report/ci/junit.ts";
import { resultMarkdown } from "../../../../src/harness/report/document/markdown.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { suiteRunResult } from "../../../../src/harness/suite/result/outputs.ts";
import { fakeSuiteRunner, type ScriptedResult, suiteOf } from "../fake-runner.ts";

const SUITE = `name: own
budget: 10m
mustFail: null
targets: [ts, etcd]
plans: [steady, short]
known: [{ target: etcd, plan: steady, check: linearizable }]
`;
const HOSTILE = "gone: </failure> 50% | <b>\n::error::x";
const RESULTS: Readonly<Record<string, ScriptedResult>> = {
  "steady on etcd": { exitCode: 2, headline: "known harm", broken: ["linearizable"], tookMs: 1500 },
  "short on ts": { exitCode: 2, headline: HOSTILE, broken: ["watch"] },
  "short on etcd": { exitCode: 3, headline: "undecided" },
};

test("in JUnit, FAIL is a failure, INCONCLUSIVE an error and a known failure skipped; all outputs escape text", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suiteRun = await fake.run(await suiteOf(SUITE), (run) => RESULTS[run] ?? {});
  const result = suiteRunResult(suiteRun, fake.reports, fake.reports, readSuiteHistory);
  const { name, outcome } = result;
  assert.match(terminalText(result), /^FAIL {2}own, [^:]+: short on ts: gone: /m);

  const xml = junitOf(name, outcome);
  assert.match(xml, /tests="4" failures="1" errors="1" skipped="1"/);
  assert.match(xml, /name="steady on ts" time="0\.001"><\/testcase>/);
  assert.match(xml, /name="steady on etcd" time="1\.500"><skipped message="steady on etcd: known harm \(known\)">/);
  assert.ok(xml.includes('<failure message="short on ts: gone: &lt;/failure&gt; 50% | &lt;b&gt;'), xml);

  assert.deepEqual(
    annotationsOf(outcome).map((line) => line.replace(/ --seed \d+$/, "")),
    [
      "::error title=faultline short on ts::short on ts: gone: </failure> 50%25 | <b>%0A::error::x%0Arepeat: faultline run short --target ts",
      "::error title=faultline short on etcd::Inconclusive: short on etcd: undecided%0Arepeat: faultline run short --target etcd",
      "::warning title=faultline steady on etcd::steady on etcd: known harm (known)%0Arepeat: faultline run steady --target etcd",
      "::notice title=faultline waivers::Waived: a failure that is listed as known: steady on etcd: known harm (known)",
    ],
  );

  const markdown = resultMarkdown(result);
  assert.match(markdown, /^### ❌ FAIL: short on ts: gone: /);
  assert.ok(!markdown.split("\n").some((line) => line.startsWith("::")), markdown);
});

test("many warnings of one entry neither hide a failure nor repeat their command", async (t) => {
  const fake = fakeSuiteRunner(t);
  const warning = (summary: string) => ({ subject: "run", kind: "warning", summary });
  const results = {
    "steady on ts": { evidence: [warning("first doubt"), warning("second doubt")] },
    "steady on etcd": { evidence: [warning("lone doubt")] },
    "short on ts": { exitCode: 2, headline: "lost event", broken: ["watch"] },
  };
  const suiteRun = await fake.run(await suiteOf(SUITE), (run) => results[run] ?? {});

  const text = terminalText(suiteRunResult(suiteRun, fake.reports, fake.reports, readSuiteHistory), { verbose: true });
  assert.match(text, /first doubt\n.*second doubt\n +repeat: faultline run steady --target ts /);
  assert.match(text, /lone doubt\n +repeat: faultline run steady --target etcd /);

  const [header] = readFileSync(join(fake.reports, "index.html"), "utf8").match(/<header>.*<\/header>/s);
  assert.deepEqual(header.match(/lost event|\w+ doubt|Warnings of [^<]+|<\/details>/g), [
    "lost event",
    "Warnings of steady on ts: 2",
    "first doubt",
    "second doubt",
    "</details>",
    "lone doubt",
  ]);
});

test("in CI, the advice names the pack of a run and those of a hunt, unless a threshold has failed", async (t) => {
  process.env["CI"] = "true";
  const fake = fakeSuiteRunner(t);
  const suiteRun = await fake.run(await suiteOf(SUITE), (run) => RESULTS[run] ?? {});
  mkdirSync(join(fake.reports, "out/run"), { recursive: true });
  writeFileSync(join(fake.reports, "out/run/pack.yaml"), "");
  const adviceFor = (entry: object, reason: object): string => {
    const runs = suiteRun.runs.filter((run) => run.outcome === "failed").map((run) => ({ ...run, ...entry }));
    const reasons = [{ subject: runSubject(runs[0]), summary: "failed", ...reason }];
    const { next } = suiteRunResult(
      { ...suiteRun, runs, outcome: { ...suiteRun.outcome, reasons } },
      fake.reports,
      fake.reports,
      readSuiteHistory,
    );
    return next.map(({ text }) => text).join("\n");
  };
  const crash = { kind: "crash", failures: [{ kind: "crash", site: "a" }] };
  assert.match(adviceFor({ report: "out/run/report.html" }, crash), /out\/run\/pack\.yaml/);
  assert.match(adviceFor({ report: "out/hunt/report.html", part: "hunts" }, crash), /out\/\*\/pack\.yaml/);
  assert.doesNotMatch(adviceFor({ report: "out/run/report.html" }, { kind: "threshold" }), /pack\.yaml/);
});

test("a required entry that did not run gets the advice of a larger budget only if the time ran out", async (t) => {
  const fake = fakeSuiteRunner(t);
  fake.spendsBudget = true;
  const suite = await suiteOf(SUITE);
  const late = await fake.run(suite, () => ({ tookMs: 3_600_000 }));
  assert.match(suiteRunResult(late, fake.reports, fake.reports, readSuiteHistory).next[0].text, /Raise `--budget`/);
  const interrupted = await fake.run(suite, (_run, _count, stop) => {
    stop("SIGINT");
    return {};
  });
  assert.ok(interrupted.runs.some(({ outcome }) => outcome === "skipped"));
  assert.doesNotMatch(JSON.stringify(interrupted), /--budget/);
});
