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
  const { header, rest } = firstScreen({ ...exampleRun(), verdict }, { figure: null });
  const outputs = {
    terminal: terminalText(document, { verbose: true }),
    run: terminalText(checkDocument(verdict, null), { verbose: true }),
    repeat: terminalText(repeatResult("own", 1, { outcome, runs: [], violations: {} }), { verbose: true }),
    markdown: resultMarkdown(document),
    page: await resultPage(document),
    report: header.markup + rest.markup,
    dashboard: dashboardPage({ folder: "", suiteRuns: history, history, missing: [], others: null }, new Set()),
  };
  for (const [name, text] of Object.entries(outputs))
    for (const line of [...WAIVED, "Causes: check-threw, host-stall.", DOUBTS["check-threw"].meaning])
      assert.ok(text.includes(line), `${name}: ${line}`);
});

const PASSED = { subject: "plan", kind: "pass", summary: "fine" };
const UNDECIDED = { subject: "p99", kind: "inconclusive", cause: "too-few-samples", summary: "undecided" };
const WORSE = { subject: "p50", kind: "regression", summary: "worse" };

function documentOf(...evidence) {
  return { name: "own", headline: "", outcome: decideOutcome(["plan"], [PASSED, ...evidence]), json: {}, sections: [] };
}

const closingBlock = (document) => terminalText(document, { quiet: true });

test("every cause is named once, even if the result explains its doubts itself", () => {
  const causes = ["too-few-samples", "no-result", "unsettled"];
  const document = documentOf(...causes.map((cause) => ({ ...UNDECIDED, subject: cause.toUpperCase(), cause })));
  const texts = [
    closingBlock(document),
    closingBlock({ ...document, explainsDoubts: true }),
    junitOf("own", document.outcome),
  ];
  for (const text of texts) for (const cause of causes) assert.equal(text.split(cause).length, 2, text);
  assert.doesNotMatch(closingBlock(documentOf(UNDECIDED, WORSE)), /Cause/);
});

test("a routine waiver is only counted in the closing block, and listed in the details", async () => {
  const document = documentOf(waive("ungated-metric", UNDECIDED), waive("retried-run", UNDECIDED));
  assert.doesNotMatch(closingBlock(document), /Waived/);
  assert.match(terminalText(document), /^details +--verbose lists 2 waivers$/m);
  assert.match(terminalText({ ...document, terminal: { lacksVerbose: true } }), /Waived: a run that was retried/);
  for (const [head, details] of [
    resultMarkdown(document).split("<details>"),
    (await resultPage(document)).split("</header>"),
  ]) {
    assert.doesNotMatch(head, /Waived/);
    assert.match(details, /Waived: a run that was retried/);
  }
});

test("a forgiven failure qualifies a pass, whatever its waiver, and gives way to the reasons of any other result", () => {
  for (const name of ["ungated-metric", "known-failure"]) {
    assert.match(closingBlock(documentOf(waive(name, WORSE))), /Waived/);
    assert.doesNotMatch(closingBlock(documentOf(waive(name, WORSE), OUTAGE)), /Waived/);
  }
  assert.match(closingBlock(documentOf(waive("stalled-host", OUTAGE), WORSE)), /Undecided/);
});

test("the head speaks of availability only in a pass that is about faults, or whose faults excused every error", () => {
  const coverage = { runs: 2, requests: 10, checkedRequests: 5, runsWithFailover: 1, runsWithLoadAfterFaults: 2 };
  const note = (changes = {}) => ({ ...PASSED, coverage: { ...coverage, ...changes } });
  const aboutFaults = (document) => ({ ...document, isAboutFaults: true });
  const qualified = [
    aboutFaults(documentOf(note())),
    documentOf(note({ checkedRequests: 0 })),
    documentOf(note({ lacksPromise: true })),
  ];
  for (const document of qualified) assert.match(closingBlock(document), /Availability was/);
  assert.match(
    closingBlock(qualified[2]).replace(/\s+/g, " "),
    /because the target file has no `availability\.mayLose`/,
  );
  for (const document of [documentOf(note()), aboutFaults(documentOf(note(), WORSE))]) {
    assert.doesNotMatch(terminalText(document), /Availability was/);
    assert.match(terminalText(document, { verbose: true }), /Availability was/);
  }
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
    assert.deepEqual(policyLines(verdictOf(facts).outcome), { head: [], details: [], waiversInDetails: 0 });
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
    qualifiers: [{ kind: "only-in-stalls" }],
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
