/** The head of a result, in the terminal, in Markdown and on a page. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { DETAIL_OPTIONS } from "../../../src/commands/shared/outputs.ts";
import { DOUBTS } from "../../../src/harness/model/doubts.ts";
import { decideOutcome, type Evidence } from "../../../src/harness/model/outcome.ts";
import { headOf, nextStepsOf } from "../../../src/harness/report/document/head.ts";
import { resultMarkdown } from "../../../src/harness/report/document/markdown.ts";
import { headHtml, resultPage } from "../../../src/harness/report/document/page.ts";
import type { ResultDocument } from "../../../src/harness/report/document/result.ts";
import { thresholdEvidence } from "../../../src/harness/run/evaluate/gate.ts";
import { faultlineInProcess } from "../../support/in-process.ts";
import { doubt, OUTAGE } from "../reproduce/failures.ts";

function documentOf(evidence: readonly Evidence[], more: Partial<ResultDocument> = {}): ResultDocument {
  const outcome = decideOutcome([], evidence);
  return { name: "own", outcome, headline: "SENTENCE", json: {}, sections: [], ...more };
}

test("the terminal ends on the head, and Markdown and the page begin with it", async () => {
  const sections = [{ blocks: ["TABLE"] }, { verbose: true, blocks: ["DETAIL"] }];
  const document = documentOf([OUTAGE], { proof: ["PROOF"], next: [{ text: "STEP", command: "COMMAND" }], sections });
  const order = (text: string) => text.match(/SENTENCE|PROOF|STEP|COMMAND|TABLE|DETAIL/g)?.join(" ");
  const head = "SENTENCE PROOF STEP COMMAND";
  assert.equal(order(terminalText(document, { quiet: true })), head);
  assert.equal(order(terminalText(document)), `TABLE ${head}`);
  assert.equal(order(terminalText(document, { verbose: true })), `TABLE DETAIL ${head}`);
  assert.equal(order(resultMarkdown(document)), `${head} TABLE DETAIL`);
  assert.equal(order(await resultPage(document)), `${head} TABLE DETAIL`);
});

test("a doubt's advice is the next step, unless there is a failure", () => {
  const advice = [{ text: DOUBTS["host-stall"].advice }];
  assert.deepEqual(nextStepsOf(decideOutcome([], [doubt("host-stall"), doubt("host-stall")])), advice);
  assert.match(nextStepsOf(decideOutcome([], [doubt("host-stall"), OUTAGE]))[0].text, /members' logs/);
});

test("the lower bounds of an outage and of a latency do not repeat each other's advice", () => {
  const reasons = ["unended-outage", "lower-bound"].map((kind) =>
    thresholdEvidence({ text: kind, verdict: "inconclusive", value: null, qualifiers: [{ kind }] }),
  );
  const texts = nextStepsOf(decideOutcome([], reasons)).map(({ text }) => text);
  assert.deepEqual(
    texts.map((text) => /last longer than the threshold's limit/.test(text)),
    [true, false],
  );
});

test("the head is bounded, and what it leaves out is shown once outside it", async () => {
  const numbered = (kind) => Array.from({ length: 40 }, (_, i) => ({ subject: kind, kind, summary: `${kind} ${i}.` }));
  const document = documentOf([...numbered("crash"), ...numbered("warning"), ...numbered("warning")]);
  const head = terminalText(document, { quiet: true });
  assert.equal(head.split("\n").length, 10);
  assert.match(head, /37 more reasons and 37 more warnings/);
  for (const text of [terminalText(document), await resultPage(document)])
    assert.equal(text.match(/(crash|warning) \d+\./g)?.length, 80);
});

test("a proof does not hide an error that came later", () => {
  const error = { subject: "output", kind: "environment", summary: "disk full" } as const;
  const { reasons } = headOf(documentOf([OUTAGE, error], { proof: ["PROOF"] }));
  assert.deepEqual(reasons, [{ status: "INCONCLUSIVE", text: "output: disk full", details: [] }]);
});

test("a user's text stays text in the head", () => {
  const text = "<img> `<img>` ``<img>`";
  const document = documentOf([OUTAGE], { proof: [text], warnings: [text], next: [{ text }] });
  assert.doesNotMatch(headHtml(document).markup, /<img/);
  assert.ok(resultMarkdown(document).includes("**Next:** \\<img\\> `<img>` \\`\\`\\<img\\>\\`\n"));
});

test("--verbose and --quiet exclude each other", async () => {
  const flags = Object.keys(DETAIL_OPTIONS).map((name) => `--${name}`);
  const { code, stderr } = await faultlineInProcess("run", "no-such-plan", ...flags);
  assert.equal(code, 64);
  assert.match(stderr, /--verbose cannot be used with --quiet/);
});
