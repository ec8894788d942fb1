/** What other programs read of a run: JUnit's XML, Markdown and GitHub's lines, with texts from a store that mean harm there. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { gate } from "../../../src/harness/figures/gate.ts";
import { readSamples, readVerdict } from "../../../src/harness/history/run-files.ts";
import type { ThresholdResult } from "../../../src/harness/model/threshold.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";
import { annotationsOf } from "../../../src/harness/report/github.ts";
import { junitOf } from "../../../src/harness/report/junit.ts";
import { markdownOf } from "../../../src/harness/report/markdown.ts";

const FOLDER = "test/harness/report/released-run";
const passed = readVerdict(FOLDER);

function threshold(verdict: ThresholdResult["verdict"], figure: string): ThresholdResult {
  const measured = verdict === "inconclusive" ? { value: null, unit: null } : { value: 61.2e6, unit: "ns" as const };
  return { text: `${figure} < 50ms`, figure, comparison: "<", limit: 50e6, verdict, samples: 1200, ...measured };
}

test("thresholds decide the exit code of what kept its promises, and of nothing else", () => {
  const after = (exitCode: number, ...results: readonly ThresholdResult["verdict"][]) =>
    gate(
      { ...passed, exitCode },
      results.map((verdict) => threshold(verdict, "put.steady.p99")),
    ).exitCode;
  assert.deepEqual([after(0), after(0, "met"), after(0, "met", "missed", "inconclusive")], [0, 0, 1]);
  assert.deepEqual([after(0, "inconclusive"), after(3, "missed"), after(3, "met")], [3, 1, 3]);
  assert.deepEqual([after(2, "missed"), after(130, "missed"), after(1, "met")], [2, 130, 1]);
  const { headline } = gate(passed, [threshold("missed", "put.steady.p99"), threshold("met", "put.run.outage")]);
  assert.match(headline, /^1 of 2 thresholds missed: put\.steady\.p99; /);
});

const finding = { text: "</failure> & <b>]]>\u0000\ud800 | ::error::x\n::warning::y", operations: [], atNs: null };
const broken: Verdict = {
  ...gate(passed, [threshold("missed", "put.steady.p99"), threshold("inconclusive", "put.steady.p999")]),
  checks: [
    {
      check: "linearizable",
      verdict: "invalid",
      summary: "50% of <all>, gone",
      findings: [finding],
      findingsTotal: 1,
      tookMs: 1500,
    },
    { check: "watch", verdict: "valid", summary: "fine", findings: [], findingsTotal: 0, tookMs: 2 },
  ],
};

test("JUnit: a test for each check and threshold; what is not decided is an error", () => {
  const xml = junitOf([{ verdict: broken, command: "faultline run x --seed 1" }]);
  assert.match(
    xml,
    /^<\?xml version="1.0" encoding="UTF-8"\?>\n<testsuites>\n<testsuite name="faultline [^"]+" tests="5" failures="2" errors="1" skipped="0">/,
  );
  assert.match(
    xml,
    /name="linearizable" time="1.500"><failure message="50% of &lt;all&gt;, gone">&lt;\/failure&gt; &amp; &lt;b&gt;/,
  );
  assert.match(xml, /name="put.steady.p999 &lt; 50ms" time="0.000"><error /);
  assert.ok(!/\p{Cs}|\0/u.test(xml));
});

test("what no check or threshold tells reaches every CI, too: a crash, or a fault without effect", () => {
  const [crashed, doubtful] = [
    { ...passed, exitCode: 1, headline: "n2 crashed (no room). All well", crashed: ["n2"] },
    { ...passed, exitCode: 3, headline: "Not decided: fault kill was not proven" },
  ];
  const xmlOf = (verdict: Verdict): string => junitOf([{ verdict, command: "again" }]);
  assert.match(
    xmlOf(crashed),
    /name="run" time="0.000"><failure message="n2 crashed \(no room\). All well">repeat: again</,
  );
  assert.match(xmlOf(doubtful), /failures="0" errors="1" .*\n.*name="run" time="0.000"><error message="Not decided/);
  assert.match(xmlOf(passed), /failures="0" errors="0"/);
  assert.match(
    annotationsOf(crashed, "x").join(),
    /^::error title=faultline run::n2 crashed \(no room\). All well%0Ax$/,
  );
  assert.match(annotationsOf(doubtful, "x").join(), /^::warning title=faultline run::Not decided/);
  assert.deepEqual(annotationsOf(passed, "x"), []);
  // One that is broken says so by itself, unless somebody crashed as well.
  assert.match(xmlOf(broken), /name="run" time="0.000"><\/testcase>/);
  assert.match(xmlOf({ ...broken, crashed: ["n1"] }), /name="run" time="0.000"><failure /);
});

test("Markdown: a store's text is text, on one line", () => {
  const markdown = markdownOf(readSamples(FOLDER), broken);
  assert.match(markdown, /\| ❌ \| put\.steady\.p99 \\< 50ms \| 61\.2 ms \\?\(n = 1,200\\?\) \|/);
  assert.ok(markdown.includes("- linearizable: \\</failure\\> & \\<b\\>\\]\\]\\>"), markdown);
  assert.ok(!markdown.split("\n").some((line) => line.startsWith("::")));
});

test("GitHub: no text ends a line or begins a command", () => {
  const lines = annotationsOf(broken, "faultline run x");
  assert.equal(lines.length, 3);
  assert.equal(lines[0], "::error title=faultline linearizable::50%25 of <all>, gone%0Afaultline run x");
  assert.match(lines[2] ?? "", /^::warning title=faultline put\.steady\.p999 < 50ms::/);
});
