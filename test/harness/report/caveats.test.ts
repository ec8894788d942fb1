/** Tests that a result says its caveats once, on one line, and keeps their details. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { capacityDocument } from "../../../src/harness/bench/capacity/report/document.ts";
import { amendVerdict } from "../../../src/harness/checks/verdict.ts";
import { storageEnvironment } from "../../../src/harness/host/environment.ts";
import { decideOutcome, evidenceOfPart, headlineOf, withPrefix } from "../../../src/harness/model/outcome.ts";
import { rowOf } from "../../../src/harness/model/qualifier-kinds.ts";
import { evaluateSeries } from "../../../src/harness/policy/series.ts";
import { waive } from "../../../src/harness/policy/waivers.ts";
import { junitOf } from "../../../src/harness/report/ci/junit.ts";
import { leadOf, suiteHead } from "../../../src/harness/report/dashboard/head.ts";
import { headOf } from "../../../src/harness/report/document/head.ts";
import { resultMarkdown } from "../../../src/harness/report/document/markdown.ts";
import { resultPage } from "../../../src/harness/report/document/page.ts";
import { firstScreen } from "../../../src/harness/report/run/first-screen.ts";
import { caveatLine, valueCaveats } from "../../../src/harness/report/text/caveats.ts";
import { waivedLines } from "../../../src/harness/report/text/policy.ts";
import { suiteCaveats } from "../../../src/harness/report/text/suite-caveats.ts";
import { summarizeSeries } from "../../../src/harness/reproduce/trials/tally.ts";
import { gate } from "../../../src/harness/run/evaluate/gate.ts";
import { decideSuiteRun } from "../../../src/harness/suite/result/outcome.ts";
import { runDocument, VERDICTS } from "../../commands/golden/screens.ts";
import { queue, simulate } from "../bench/capacity/simulated.ts";
import { verdictOf } from "../reproduce/failures.ts";
import { generatedHistory } from "./dashboard/generated.ts";
import { partitionedRun } from "./partitioned-run.ts";

const STALLED = { kind: "host-stall", isMostOfInterval: false };
const LATE = { kind: "generator-late" };
const stalled = rowOf(STALLED).text;
const PASSED = verdictOf({ checks: VERDICTS["a pass"].checks });
const [MISSED] = VERDICTS["a missed threshold"].thresholds;
const HEADLINE = "Threshold missed: put.steady.p50 < 5ms, measured: 6.01 ms (n = 480)";
const SLOWED = "The store may be faster than measured";
const QUALIFIED = gate(PASSED, [MISSED], () => ({ qualifiers: [LATE, STALLED] }));

test("the line says each cause once, however many values have it", () => {
  const caveats = valueCaveats([
    { name: "a", qualifiers: [STALLED, { ...STALLED, isMostOfInterval: true }] },
    { name: "b", qualifiers: [LATE, STALLED, STALLED] },
  ]);
  assert.equal(caveatLine(caveats), `Caveat: ${SLOWED}, because the host stalled and the load generator was late.`);
  assert.equal(caveats[0].detail, `a, b: ${stalled}.`);
  assert.equal(caveatLine([]), null);
});

test("a missed threshold has a short headline, and every output keeps the details", async () => {
  assert.equal(QUALIFIED.headline, HEADLINE);
  assert.ok(junitOf("run", QUALIFIED.outcome).includes(`; ${stalled}; it covers only the first 3.00 s`));
  const document = runDocument(QUALIFIED);
  assert.equal(headOf(document).sentence, HEADLINE);
  assert.equal(terminalText(document).match(/stall/g)?.length, 1);
  const outputs = [terminalText(document, { verbose: true }), resultMarkdown(document), await resultPage(document)];
  for (const output of outputs) {
    assert.equal(output.match(/Caveat:/g)?.length, 1);
    assert.ok(output.includes(`${stalled}.`) && output.includes("for more, use put.run.p50."));
  }
});

test("a run's page has the line in its header, and the details apart from it", () => {
  const run = partitionedRun([]);
  const environment = { ...run.samples.environment, ...storageEnvironment("tmpfs", null) };
  const samples = { ...run.samples, environment };
  const { header, caveats } = firstScreen({ ...run, samples, verdict: QUALIFIED }, { figure: null });
  assert.match(header.markup, /Caveat: A disk would be slower.*the host stalled/);
  assert.doesNotMatch(header.markup, /tmpfs|need not be the cause/);
  assert.match(caveats.markup, /tmpfs.*need not be the cause/s);
});

test("a series moves the caveats of its runs' thresholds to its own line", () => {
  const runs = ["run 1", "run 2"];
  const evidence = runs.flatMap((subject) => evidenceOfPart({ subject, summary: "" }, QUALIFIED.outcome));
  const outcome = decideOutcome(runs, evidence);
  const { sentence, reasons, caveatDetails } = headOf({ outcome, headline: headlineOf(outcome, "") });
  assert.equal(sentence, `run 1: ${HEADLINE} (and 1 more)`);
  assert.deepEqual(
    reasons.map(({ text }) => text),
    [null, `run 2: ${HEADLINE}`],
  );
  assert.ok(caveatDetails.includes(`run 1, run 2: ${stalled}.`));
});

test("a stall that leaves a threshold undecided is the reason, and no caveat", () => {
  const verdict = gate(PASSED, [{ ...MISSED, qualifiers: [{ kind: "only-in-stalls" }, ...MISSED.qualifiers] }]);
  const head = headOf({ ...runDocument(verdict), caveats: valueCaveats([{ name: "a", qualifiers: [STALLED] }]) });
  assert.equal(head.sentence, `${HEADLINE}, but the host stalled`);
  assert.match(head.proof.join(), /too few samples missed the limit outside the host's stalls/);
  assert.doesNotMatch(head.caveat, /stall/);
});

test("a warning about the store keeps its own line, and one about the measurement joins the caveats", () => {
  const { samples } = partitionedRun([]);
  const environment = { ...samples.environment, ...storageEnvironment("tmpfs", null) };
  const summary = "2 elections without a fault";
  const verdict = amendVerdict(PASSED, [{ subject: "elections", kind: "warning", summary }]);
  const head = headOf(runDocument(verdict, { ...samples, environment }));
  assert.deepEqual(head.warnings, [summary]);
  assert.equal(head.caveat, "Caveat: A disk would be slower, because the data was in memory.");
  assert.deepEqual(
    head.caveatDetails,
    environment.qualifiers.map((one) => rowOf(one).text),
  );
});

test("a capacity that was measured in memory says so as a caveat, also in the terminal", async () => {
  const result = await simulate(queue(5000));
  const [search] = result.searches;
  const environment = {
    ...search.environment,
    qualifiers: [
      { kind: "in-memory", filesystem: "tmpfs" },
      { kind: "legacy", text: "the disk is slow" },
    ],
  };
  const document = capacityDocument({ ...result, searches: [{ ...search, environment }] }, ".");
  assert.match(terminalText(document), /Caveat: A disk would be slower, because the data was in memory\./);
  assert.deepEqual(
    document.page.proof.filter((block) => block?.style === "warning").map(({ text }) => text),
    ["the disk is slow"],
  );
});

test("a capacity under a CPU limit blames the CPU, and names the limit", async () => {
  const under = (usableCores: number) => simulate((rate) => ({ ...queue(5000)(rate), usableCores }));
  const [tight, ample] = [await under(0.75), await under(4)];
  assert.equal(tight.searches[0].bottleneck.likely, "server CPU");
  assert.match(terminalText(capacityDocument(tight, ".")), /because the run reached the host's CPU limit/);
  assert.match(terminalText(capacityDocument(tight, "."), { verbose: true }), /CPU limit of 0.75 cores/);
  assert.doesNotMatch(terminalText(capacityDocument(ample, ".")), /Caveat/);
});

test("a suite tells a change of speed, a shared node and a stall apart", () => {
  const entry = { plan: "steady", target: "ts", outcome: "passed", headline: "", noisyFigures: [] };
  const { outcome } = decideSuiteRun({ runs: [entry] }, [], []);
  const caveats = suiteCaveats({
    outcome,
    machine: { probes: [{ name: "cpu", ratio: 1.5, beforeNs: 1, afterNs: 1 }] },
    runs: [{ part: "plans", plan: "steady", target: "ts", figures: [{ name: "put.run.p50", qualifiers: [STALLED] }] }],
  });
  const head = headOf({ outcome, headline: "", caveats });
  assert.match(head.caveat, /the host's speed changed\..*other work shared their node\.$/);
  assert.match(head.caveatDetails[2], /^put\.run\.p50 of steady on ts: .*stall/);
  assert.deepEqual(head.warnings, []);
  assert.match(head.caveatDetails[1], /^Timed on a shared node, .*: steady on ts$/);
});

test("the dashboard takes the caveats out of a long headline before it cuts that", () => {
  const [suiteRun] = generatedHistory({ length: 1, plans: 1, metrics: 1, seed: 7, failures: 0 });
  const standing = { latest: { ...suiteRun, outcome: QUALIFIED.outcome }, open: [] };
  const paired = { lead: null, limits: [] };
  const lead = leadOf({ suiteRuns: [], rows: [] }, standing, paired, new Set());
  assert.match(suiteHead(lead, standing, paired, null).markup, /\(n = 480\)<\/h1>.*Caveat: .*the host stalled/s);
});

test("a waiver names the first results that it waived, and counts the others", () => {
  const evidence = [..."abcde"].map((subject) =>
    waive("ungated-metric", { subject, kind: "inconclusive", cause: "too-few-samples", summary: "" }),
  );
  assert.deepEqual(waivedLines(decideOutcome([], evidence)), [
    "Waived: a worse or undecided metric that is not a gate: a; b; c; and 2 more (too few samples)",
  ]);
});

test("several waivers of a series keep to the first clauses of what they name", () => {
  const errors = "198 of 201 put requests failed in steady, where the plan provokes or allows that";
  const evidence = [
    waive("planned-errors", { subject: "liveness", kind: "liveness", summary: errors }),
    waive("partial-run", {
      subject: "run",
      kind: "inconclusive",
      cause: "fault-unverified",
      summary: "kill had no effect",
    }),
  ];
  const series = summarizeSeries(evaluateSeries("generated-plans", [{ evidence }, { evidence }]));
  assert.deepEqual(waivedLines(decideOutcome([], series)), [
    "Waived: a fault or a check that a run did not exercise: kill had no effect (2 in all)",
    "Waived: errors that the plan provokes or allows: 198 of 201 put requests failed in steady (2 in all)",
  ]);
  const inSuite = series.map((one) => withPrefix("hunt", one));
  assert.match(waivedLines(decideOutcome([], inSuite))[1], /allows: hunt: 198 of 201 put requests failed/);
});

test("only the caveats of the metric that has failed a suite are in its head", () => {
  const headAfter = (kind, subject, entry = {}) => {
    const outcome = decideOutcome([], [{ subject, kind, summary: "failed" }]);
    const figures = [
      { name: "put.run.p50", qualifiers: [STALLED] },
      { name: "put.run.p99", qualifiers: [LATE] },
    ];
    const runs = [{ part: "plans", plan: "steady", target: "ts", outcome: "failed", figures, ...entry }];
    const gate = { thresholds: [{ metric: "put.run.p50", text: "put.run.p50 < baseline" }] };
    const caveats = suiteCaveats({ outcome, runs, gate, machine: { probes: [] } });
    return headOf({ outcome, headline: "", caveats });
  };
  for (const { caveat } of [
    headAfter("threshold", "steady on ts: put.run.p50 < baseline"),
    headAfter("regression", "put.run.p50 of steady on ts"),
  ])
    assert.match(caveat, /because the host stalled\.$/);
  for (const { caveat, caveatDetails } of [
    headAfter("violation", "steady on ts"),
    headAfter("regression", "steady on ts", { comparison: {} }),
  ]) {
    assert.equal(caveat, null);
    assert.match(caveatDetails[0], /put\.run\.p50/);
  }
});
