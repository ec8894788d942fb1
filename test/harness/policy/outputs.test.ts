/** Every output counts an outcome's waivers by name, and those for people name the causes of its doubts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { repeatResult } from "../../../src/commands/run/repeat.ts";
import { checkDocument } from "../../../src/commands/run/verdict-document.ts";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { DOUBTS } from "../../../src/harness/model/doubts.ts";
import { decideOutcome } from "../../../src/harness/model/outcome.ts";
import { waive } from "../../../src/harness/policy/waivers.ts";
import { annotationsOf } from "../../../src/harness/report/ci/github.ts";
import { junitOf } from "../../../src/harness/report/ci/junit.ts";
import { detailedOutcome } from "../../../src/harness/report/ci/run-result.ts";
import { dashboardPage } from "../../../src/harness/report/dashboard/page.ts";
import { resultMarkdown } from "../../../src/harness/report/document/markdown.ts";
import { resultPage } from "../../../src/harness/report/document/page.ts";
import { firstScreen } from "../../../src/harness/report/run/first-screen.ts";
import { policyLines } from "../../../src/harness/report/text/policy.ts";
import { gate } from "../../../src/harness/run/evaluate/gate.ts";
import { parseStored } from "../../../src/harness/stored/formats/format.ts";
import { OUTCOME } from "../../../src/harness/stored/formats/shared.ts";
import { generatedHistory } from "../report/dashboard/generated.ts";
import { exampleRun } from "../report/example.ts";
import { OUTAGE, THREW, VALID, verdictOf } from "../reproduce/failures.ts";

/** More rows than Markdown and annotations show. */
const tolerated = Array.from({ length: 70 }, () => ({ deviation: "own", count: 2, summary: "a late expiry" }));
const verdict = verdictOf({
  checks: [{ ...VALID, tolerated, tookMs: 1000 }, THREW],
  liveness: [waive("stalled-host", OUTAGE)],
});
const { outcome } = verdict;
const WAIVED = [
  "Waived: a known defect of Go etcd: Deviation own: a late expiry (140 in all)",
  "Undecided: unavailability while the host stalled: liveness",
];

test("the terminal, the pages and Markdown name the causes and count the waivers", async () => {
  const document = { name: "own", headline: "", outcome, json: {}, sections: [] };
  const history = generatedHistory({ length: 1, plans: 1, metrics: 1, seed: 1, failures: 0 }).map((suiteRun) => ({
    ...suiteRun,
    outcome,
  }));
  const outputs = {
    terminal: terminalText(document),
    run: terminalText(checkDocument(verdict, null)),
    repeat: terminalText(repeatResult("own", 1, { outcome, runs: [], violations: {} })),
    markdown: resultMarkdown(document),
    page: await resultPage(document),
    report: firstScreen({ ...exampleRun(), verdict }, { figure: null }).header.markup,
    dashboard: dashboardPage({ folder: "", suiteRuns: history, history, missing: [], others: null }, new Set()),
  };
  for (const [name, text] of Object.entries(outputs))
    for (const line of [...WAIVED, DOUBTS["check-threw"].meaning]) assert.ok(text.includes(line), `${name}: ${line}`);
});

test("JSON, JUnit and annotations count the waivers", () => {
  assert.deepEqual(parseStored(JSON.stringify(outcome), OUTCOME, "outcome").waived, [
    { by: "deviation", count: 140 },
    { by: "stalled-host", count: 1 },
  ]);
  const xml = junitOf("own", detailedOutcome(verdict, exampleRun().samples));
  assert.match(xml, /<properties><property name="waived.deviation" value="140"\/><property name="waived.stalled-host"/);
  assert.match(xml, /name="watch" time="1.000"><system-out>Deviation own/);
  assert.equal(annotationsOf(outcome).at(-1), `::notice title=faultline waivers::${WAIVED.join("%0A")}`);
});

test("neither line is shown for a plain pass, or for a doubt beside a failure", () => {
  for (const facts of [{}, { checks: [THREW], crashed: ["n1"] }])
    assert.deepEqual(policyLines(verdictOf(facts).outcome), []);
});

test("the note on what faults explain does not turn a skipped test case into a passed one", () => {
  const warning = { subject: "plan", kind: "warning", summary: "undecided" } as const;
  const note = waive("explained-by-fault", { ...warning, kind: "liveness" });
  const junitWith = (...evidence) => junitOf("own", decideOutcome([], evidence));
  assert.match(junitWith(warning, note), /<skipped/);
  assert.doesNotMatch(junitWith(warning, note, { ...warning, kind: "pass" }), /<skipped/);
});

test("thresholds that a stall left undecided are not called waived, and name the stall once", () => {
  const missed = {
    comparison: "<",
    limit: 1e6,
    verdict: "missed",
    value: 9e6,
    unit: "ns",
    samples: 99,
    onlyInStalls: true,
  };
  const liveness = ["puts", "reads"].map((what) =>
    waive("stalled-host", { ...OUTAGE, summary: `The host stalled, and ${what} hung` }),
  );
  const results = ["put.run.max", "put.run.p50"].map((figure) => ({ ...missed, figure, text: `${figure} < 1ms` }));
  for (const facts of [{}, { crashed: ["n1"] }, { checks: [THREW] }, { liveness }])
    for (const some of [results.slice(1), results]) {
      const text = terminalText(checkDocument(gate(verdictOf(facts), some), null));
      assert.equal(text.match(/host\s+stalled/g)?.length, 1, text);
      assert.doesNotMatch(text, /Waived/);
    }
});
