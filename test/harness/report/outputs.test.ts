/** The machine-readable outputs of an outcome (JUnit XML, Markdown, GitHub annotations), including hostile text. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { combine, type VerdictInput } from "../../../src/harness/checks/verdict.ts";
import { decideOutcome, EVIDENCE_KINDS, type Evidence } from "../../../src/harness/model/outcome.ts";
import type { ThresholdResult } from "../../../src/harness/model/threshold.ts";
import type { CheckResult, VerdictKind } from "../../../src/harness/model/verdict.ts";
import { annotationsOf } from "../../../src/harness/report/ci/github.ts";
import { junitOf } from "../../../src/harness/report/ci/junit.ts";
import { detailedOutcome } from "../../../src/harness/report/ci/run-result.ts";
import { codeBlock, plain, resultMarkdown } from "../../../src/harness/report/document/markdown.ts";
import { gate } from "../../../src/harness/run/evaluate/gate.ts";
import { readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import fc from "../../support/fast-check.ts";

const FOLDER = "test/harness/report/released-run";
const HOSTILE = "</failure> & <b>]]>\u0000\ud800 | ::error::x\n::warning::y";

function threshold(verdict: ThresholdResult["verdict"], figure = "put.steady.p99"): ThresholdResult {
  const measured = verdict === "inconclusive" ? { value: null, unit: null } : { value: 61.2e6, unit: "ns" as const };
  return { text: `${figure} < 50ms`, figure, comparison: "<", limit: 50e6, verdict, samples: 1200, ...measured };
}

function check(verdict: VerdictKind): CheckResult {
  const findings = verdict === "invalid" ? [{ text: HOSTILE, operations: [], atNs: null }] : [];
  return { check: "linearizable", verdict, summary: "50% of <all>, gone", findings, findingsTotal: 1, tookMs: 1500 };
}

function verdictOf(kind: VerdictKind, more: Partial<VerdictInput> = {}) {
  const base = { ...readVerdict(FOLDER), planned: [], silentPhases: [], interruptedBy: null, crashed: [], doubts: [] };
  return combine({ ...base, checks: [check(kind)], ...more });
}

const broken = detailedOutcome(
  gate(verdictOf("invalid"), [threshold("missed"), threshold("inconclusive", "put.steady.p99.9")]),
  readSamples(FOLDER),
);

const markdownOf = (headline, outcome) => resultMarkdown({ name: "own", headline, outcome, json: {}, sections: [] });

test("thresholds fail a consistent run, and never hide a violation, a crash or a signal", () => {
  const after = (verdict: ReturnType<typeof verdictOf>, ...results: ThresholdResult["verdict"][]) =>
    gate(
      verdict,
      results.map((one) => threshold(one)),
    ).exitCode;
  const [passed, inconclusive] = [verdictOf("valid"), verdictOf("unknown")];
  assert.deepEqual([after(passed), after(passed, "met"), after(passed, "met", "missed", "inconclusive")], [0, 0, 1]);
  assert.deepEqual(
    [after(passed, "inconclusive"), after(inconclusive, "missed"), after(inconclusive, "met")],
    [3, 1, 3],
  );
  assert.equal(after(verdictOf("invalid"), "missed"), 2);
  assert.equal(after(verdictOf("valid", { interruptedBy: "SIGINT" }), "missed"), 130);
  assert.equal(after(verdictOf("valid", { crashed: ["n1"] }), "met"), 1);
  const { headline } = gate(passed, [threshold("met", "put.run.outage"), threshold("missed")]);
  assert.match(headline, /^Threshold missed: put\.steady\.p99 < 50ms, measured: 61\.2 ms/);
  assert.match(
    gate(verdictOf("invalid"), [threshold("missed")]).headline,
    /^Consistency violation: linearizable\. Thr/,
  );
});

test("JUnit has a test for the run and for each check and threshold; an inconclusive one is an error", () => {
  const xml = junitOf("x", broken);
  assert.match(xml, /^<\?xml [^\n]+\n<testsuites>\n<testsuite name="faultline x" tests="4" failures="2" errors="1" /);
  assert.match(
    xml,
    /classname="faultline.checks" name="linearizable" time="1.500"><failure message="[^"]+ &lt;all&gt;, gone">&lt;\/failure&gt; &amp; &lt;b&gt;/,
  );
  assert.match(xml, /classname="faultline.thresholds" name="put.steady.p99.9 &lt; 50ms" time="0.000"><error /);
  assert.match(xml, /name="run" time="[1-9]\d*\.\d+"><\/testcase>/);
  assert.ok(!/\p{Cs}|\0/u.test(xml));
});

test("a crash and a fault without effect reach JUnit and the annotations, although every check passed", () => {
  const crashed = verdictOf("valid", { crashed: ["n2"], crashReasons: ["disk full"] }).outcome;
  const doubtful = verdictOf("valid", {
    doubts: [{ cause: "fault-unverified", text: "fault kill could not be verified" } as const],
  }).outcome;
  assert.match(junitOf("x", crashed), /name="run" time="0.000"><failure message="n2 crashed \(disk full\)">/);
  assert.match(junitOf("x", doubtful), /name="run" time="0.000"><error message="fault kill/);
  assert.deepEqual(annotationsOf(crashed), ["::error title=faultline run::n2 crashed (disk full)"]);
  assert.match(annotationsOf(doubtful).join(), /^::error title=faultline run::Inconclusive/);
  assert.deepEqual(annotationsOf(verdictOf("valid").outcome), []);
});

test("every output agrees with the exit code, whatever the evidence", async () => {
  const subjects = Array.from({ length: 14 }, (_, i) => `subject ${i}`);
  const anyEvidence = fc.record({
    subject: fc.constantFrom(...subjects),
    kind: fc.oneof(fc.constantFrom("pass", "warning", "known"), fc.constantFrom(...EVIDENCE_KINDS)),
    summary: fc.constantFrom("fine", HOSTILE),
  }) as fc.Arbitrary<Evidence>;
  const fewOrMany = fc.oneof(fc.array(anyEvidence, { maxLength: 3 }), fc.array(anyEvidence, { maxLength: 40 }));
  await fc.assert(
    fc.property(fewOrMany, (evidence) => {
      const outcome = decideOutcome(
        evidence.map(({ subject }) => subject),
        evidence,
      );
      const failed = outcome.exitCode !== 0;
      const xml = junitOf("x", outcome);
      assert.equal(/<(failure|error) /.test(xml), failed);
      const names = xml.match(/<testcase [^>]*? time=/g) ?? [];
      assert.equal(new Set(names).size, names.length);
      assert.equal(markdownOf("headline", outcome).startsWith("### ✅ PASS"), !failed);
      const levels = annotationsOf(outcome).map((line) => /^::(error|warning) [^\n]*$/.exec(line)?.[1]);
      assert.equal(levels[0] === "error", failed);
      assert.ok(!levels.includes(undefined));
      assert.deepEqual(levels, levels.toSorted());
    }),
  );
});

test("Markdown escapes a store's text", () => {
  const markdown = markdownOf("<b>x</b>", broken);
  assert.match(markdown, /^### ❌ FAIL: \\<b\\>x/);
  assert.match(markdown, /\| ❌ \| threshold put\.steady\.p99 \\< 50ms \| .*61\.2 ms/);
  assert.equal(plain("@team, _@a &#64;b\netcd@3.7.3"), "@\u200bteam, \\_@\u200ba \\&\\#64;b etcd@3.7.3");
  assert.equal(codeBlock("a\n```\n@team"), "````\na\n```\n@team\n````");
});

test("no text ends an annotation or starts another", () => {
  const lines = annotationsOf(broken);
  assert.equal(lines.length, 3);
  assert.match(
    lines[0] ?? "",
    /^::error title=faultline check linearizable::.*50%25 of <all>, gone%0A.*%0A::warning::y$/,
  );
  assert.ok(lines.every((line) => !/\p{Cc}/u.test(line)));
});
