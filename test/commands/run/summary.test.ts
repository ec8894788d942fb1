/** Tests the summary that `faultline run` prints. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { checkDocument } from "../../../src/commands/run/verdict-document.ts";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { caveatOf } from "../../../src/harness/model/caveats.ts";
import { gate } from "../../../src/harness/run/evaluate/gate.ts";
import { readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { failedCheck, STALE_READ } from "../../harness/report/partitioned-run.ts";
import { verdictOf } from "../../harness/reproduce/failures.ts";
import { runDocument, VERDICTS, WIDTH } from "../golden/screens.ts";

/** A run of `short`, which is the quickstart with shorter phases. */
const EXAMPLE = "reports/example";
/** The last of the 30 rows holds the prompt. */
const ROWS_MAX = 29;

function verboseText(samples): string {
  return terminalText(runDocument(readVerdict(EXAMPLE), samples), { verbose: true });
}

/** Asserts that the output fits 80 by 30, and returns it. The terminal itself wraps the lines that scripts read. */
function screenOf(document): string {
  const text = stripVTControlCharacters(terminalText(document, { width: WIDTH }));
  const lines = text.split("\n");
  for (const line of lines) if (line.length > WIDTH) assert.match(line, /^(VERDICT|report|repeat) | shrink /);
  assert.ok(lines.reduce((rows, line) => rows + (Math.ceil(line.length / WIDTH) || 1), 0) <= ROWS_MAX, text);
  return text;
}

test("the quickstart's summary fits 80 by 30, with both read modes, writes, watches, the outage and staleness", () => {
  const text = screenOf(runDocument(readVerdict(EXAMPLE), readSamples(EXAMPLE)));
  const requests = " +linearizable get .*\n +serializable get .*\n +put .*\n +watch delivery .*\n";
  const side = (name: string): string => `during faults${requests.replace("\n", `\n  ${name}`)}`;
  assert.match(text, new RegExp(`^healthy${requests}${side("the others")}  hit: n\\d +serializable get `, "m"));
  assert.match(
    text.replace(/\s+/g, " "),
    /VERDICT PASS .* took 580 µs .* 242 µs .* served no linearizable reads, writes or watch events, .* 3.12 s stale.* Writes paused on all members for 940 ms/,
  );
});

test("every outcome fits 80 by 30, and the lines that scripts read stay whole", () => {
  const findings = Array.from({ length: 20 }, () => ({ ...STALE_READ, text: "a long finding ".repeat(500) }));
  const many = verdictOf({ checks: Array.from({ length: 12 }, (_, i) => failedCheck(`check-${i}`, findings)) });
  const command = `faultline run steady${" --set members=5".repeat(5)}`;
  for (const verdict of [...Object.values(VERDICTS), many]) {
    const lines = screenOf({ ...runDocument(verdict), command }).split("\n");
    const headline = verdict.headline;
    assert.ok(lines.includes(`VERDICT ${verdict.outcome.status}  ${headline}`));
    assert.deepEqual(lines.slice(-2), ["report   reports/run-1/report.html", `repeat   ${command}`]);
  }
});

test("a load of only deletes gets a column, and no empty rows", () => {
  const samples = readSamples(EXAMPLE);
  const stretches = samples.stretches.map((interval) => ({
    ...interval,
    classes: interval.classes.filter((summary) => summary.class === "delete"),
  }));
  const text = verboseText({ ...samples, stretches });
  assert.match(text, /^ +delete +watch delivery$/m);
  assert.doesNotMatch(text, /error rate$/m);
});

test("each check's line names the check, even if its summary contains a similar word", () => {
  const text = verboseText(readSamples(EXAMPLE));
  assert.match(text, /^ {2}PASS {2}watch: \d+ watchers/m);
});

test("the summary table has columns only for the operation classes that occurred", () => {
  const samples = readSamples(EXAMPLE);
  const { stretches = [] } = samples;
  const headOf = (shown: typeof stretches): string | undefined =>
    verboseText({ ...samples, stretches: shown })
      .split("\n")
      .find((line) => /^ +(\w|$)/.test(line) && !/PASS |NOTE /.test(line));
  assert.match(headOf(stretches) ?? "", /^ +linearizable get +serializable get +put +watch delivery$/);
  const nothing = { count: 0, p50Ns: null, p99Ns: null, p999Ns: null, maxNs: null };
  const written = stretches.map((interval) => ({
    ...interval,
    watchDelivery: nothing,
    classes: interval.classes.filter((summary) => summary.class === "put"),
  }));
  assert.match(headOf(written) ?? "", /^ +put$/);
});

test("an interval without requests has no rows", () => {
  const samples = readSamples(EXAMPLE);
  const { stretches = [] } = samples;
  const emptied = (one) => ({ ...one, classes: [], watchDelivery: { ...one.watchDelivery, count: 0 } });
  const idle = stretches.map((one) => ({ ...emptied(one), sides: one.sides?.map(emptied) }));
  const textOf = (shown: typeof stretches): string => verboseText({ ...samples, stretches: shown });
  assert.equal(textOf([...stretches, ...idle]), textOf(stretches));
});

test("the command that shrinks a failure takes no consent from the command that the run has stored", () => {
  const command = "faultline run p.yaml --plugin 'my check.js' --seed 7 --trust";
  const text = terminalText(runDocument(VERDICTS["a violation"], { ...readSamples(EXAMPLE), command }));
  assert.match(text, / shrink reports\/run-1$/m);
});

test("a threshold that is waived for the race detector is not shown as met", () => {
  const passed = VERDICTS["a pass"];
  const [met] = passed.thresholds;
  const [missed] = VERDICTS["a missed threshold"].thresholds;
  const textOf = (results): string => terminalText(runDocument(gate(passed, results, () => ({ isSlowed: true }))));
  assert.match(textOf([missed]), /^waived +The .* the race detector/m);
  assert.doesNotMatch(textOf([missed]), /^met /m);
  assert.match(textOf([met, met, met, met, missed]), /^met +4 of 5 thresholds\nwaived /m);
});

test("the closing block says why a fault could not be verified", () => {
  const text = terminalText(runDocument(VERDICTS["an unverified fault"]), { quiet: true });
  assert.match(text, /could not be verified\n {2}Fault partition: n1 never noticed/);
});

test("--verbose does not recommend itself", () => {
  const checks = [failedCheck("linearizable", [STALE_READ])];
  const caveats = [
    caveatOf(
      { kind: "before-faults", coveredNs: 1, phaseNs: 2, instead: "put.run.p50" },
      "put p50: it covers only the first.",
    ),
  ];
  const document = { ...checkDocument(verdictOf({ checks }), null), caveats };
  assert.match(terminalText(document), /--verbose has the details.*`--verbose` lists every finding/s);
  assert.doesNotMatch(terminalText(document, { verbose: true }), /--verbose/);
});

test("beside an application, the result says that it is the store that recovered", () => {
  const applications = [{ app: "w", intervals: [], buckets: [], periods: [] }];
  const text = terminalText(runDocument(readVerdict(EXAMPLE), { ...readSamples(EXAMPLE), applications }), {});
  assert.match(text.replace(/\s+/g, " "), /; the store recovered \S+ m?s after the last heal/);
});
