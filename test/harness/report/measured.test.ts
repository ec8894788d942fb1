/** The sentences under a run's verdict, for each kind of run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { resultMarkdown } from "../../../src/harness/report/document/markdown.ts";
import { firstScreen } from "../../../src/harness/report/run/first-screen.ts";
import { acceptedErrorsText } from "../../../src/harness/report/text/accepted-errors.ts";
import { measuredSentences } from "../../../src/harness/report/text/measured/sentences.ts";
import { readRun } from "../../../src/harness/stored/read-run.ts";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";
import { runDocument, VERDICTS } from "../../commands/golden/screens.ts";
import { textOf } from "./pages.ts";
import { failedCheck, STALE_READ } from "./partitioned-run.ts";

const RUN = readRun("reports/example");
const SAMPLES = RUN.samples;
const VERDICT = readVerdict("reports/example");
const CUT = SAMPLES.stretches.find(({ name }) => name === "partition-leader");
const CALM = SAMPLES.stretches.find(({ name }) => name === "steady");

function sentencesWith(changes: object, verdict = VERDICT): readonly string[] {
  return measuredSentences({ ...SAMPLES, ...changes }, verdict);
}

function sentencesOf(folder: string): readonly string[] {
  return measuredSentences(readRun(folder).samples, readVerdict(folder));
}

test("a partition gets three sentences, which the terminal, Markdown and the page share", () => {
  const sentences = sentencesWith({});
  assert.deepEqual(sentences, [
    "Outside faults and recovery, a linearizable read (must be current) took 580 µs at the median, against 242 µs for a serializable read (may be stale).",
    "During partition-leader, n1 (hit by the fault) served no linearizable reads, writes or watch events, but still served serializable reads (up to 3.12 s stale); the others served, pausing for up to 978 ms (19.6 % of writes failed).",
    "Writes paused on all members for 940 ms, starting 8.2 s into the run.",
  ]);
  const document = runDocument(VERDICT, SAMPLES);
  const page = textOf(firstScreen({ ...RUN, verdict: VERDICT }, { figure: null }).header.markup);
  for (const output of [terminalText(document), resultMarkdown(document), page])
    for (const sentence of sentences) assert.equal(output.split(sentence).length, 2, output);
});

test("a delay over the whole phase is the baseline, and the partition on top of it is the fault", () => {
  const stretches = [
    { ...CALM, name: "delay", faults: ["delay"] },
    { ...CUT, faults: ["delay", "partition-leader"] },
  ];
  const overview = { ...SAMPLES.overview, conditions: { faults: CUT } };
  const [cost, service] = sentencesWith({ stretches, overview, healthy: undefined, windows: [] });
  assert.match(cost, /^Under delay alone, a linearizable read /);
  assert.match(service, /^During partition-leader, n1 \(hit by a fault\) served no /);
});

test("of several faults, the one that stopped a service is described", () => {
  const stretches = [{ ...CALM, name: "slow", faults: ["slow"] }, ...SAMPLES.stretches];
  assert.match(sentencesWith({ stretches })[1], /^During partition-leader \(1 of 2 faults\), n1 \(hit by the fault\) /);
});

test("what a run did not measure is left out", () => {
  const classes = CALM.classes.filter((one) => one.class === "get-linearizable");
  const only = { ...CALM, classes, watchDelivery: { count: 0, p50Ns: null } };
  const overview = { ...only, loop: "open", phases: ["steady"], writeOutage: null };
  const sentences = sentencesWith({ stretches: [only], overview, outage: null }, { ...VERDICT, staleness: [] });
  assert.match(sentences.join("\n"), /^A linearizable read \(must be current\) took \d+ µs at the median\.$/);
});

test("closed loops are compared by their rates, with any doubt about the order", () => {
  const stretches = SAMPLES.stretches.filter(({ loop }) => loop === "closed");
  const closed = { stretches, overview: { ...SAMPLES.overview, loop: "closed" }, comparisons: undefined };
  assert.match(
    sentencesWith(closed)[0],
    /^In closed loops, linearizable reads .* reached .*\/s, against .*\/s for serializable reads .*; their order may/,
  );
});

test("a stale linearizable read is not presented as a service that was kept", () => {
  const finding = { ...STALE_READ, class: "stale read", byFault: { "partition-leader": 9 }, byMember: { n1: 9 } };
  const verdict = { ...VERDICT, checks: [failedCheck("linearizable", [finding])] };
  const [cost, service] = sentencesWith({ stretches: [CALM, { ...CUT, places: CALM.places }] }, verdict);
  assert.match(cost, /must be current, but some in this run were not/);
  assert.match(
    service,
    /, n1 \(hit by the fault\) .* linearizable reads \(some stale, which is a violation\)[^;]*; (?!.*violation)/,
  );
});

test("a stalled host qualifies the latencies and the pause", () => {
  const [cost, , pause] = sentencesOf("test/harness/stored/19cfc540/stalled/run");
  assert.match(cost, /; that may be too high, because the host stalled\.$/);
  assert.match(pause, / for 5\.06 s \(4\.52 s of it in a stall of the host\)/);
});

test("a late load generator qualifies only the medians that it delayed", () => {
  const costIfLate = (...names: readonly string[]): string => {
    const classes = SAMPLES.healthy.classes.map((one) =>
      names.includes(one.class) ? { ...one, latency: { ...one.latency, indicative: ["p50"] } } : one,
    );
    return sentencesWith({ healthy: { ...SAMPLES.healthy, classes } })[0];
  };
  assert.match(costIfLate("get-serializable"), /; the serializable median may be too high, because the load generator/);
  assert.match(costIfLate("get-serializable", "get-linearizable"), /; both medians may be too high, because /);
});

test("the cost of a read names the fastest and the slowest member, if one median would be true of neither", () => {
  const places = SAMPLES.healthy.places.map((place) => {
    const [linearizable, ...others] = place.classes;
    const p50Ns = { n1: 20e6, n2: 10e6, n3: 80e6 }[place.name];
    return { ...place, classes: [{ ...linearizable, latency: { ...linearizable.latency, p50Ns } }, ...others] };
  });
  const [cost] = sentencesWith({ healthy: { ...SAMPLES.healthy, places } });
  assert.match(cost, / took 10\.0 ms \(n2\) to 80\.0 ms \(n3\) at the median, against 242 µs for a serializable read /);
});

test("after a violation, the next step comes before the sentences", () => {
  const verdict = VERDICTS["a violation"];
  const document = runDocument(verdict, SAMPLES);
  const page = textOf(firstScreen({ ...RUN, verdict }, { figure: null, shrink: "faultline shrink" }).header.markup);
  for (const output of [terminalText(document), resultMarkdown(document), page])
    assert.match(output, /^(?:(?!Outside faults).)* shrink .*Outside faults.*During .*Writes paused/s);
});

test("a run without named intervals is described by its windows", () => {
  assert.match(
    sentencesOf("test/harness/report/released-run").join("\n"),
    /^Before the faults, .* 95\.2 ms .*\nDuring the faults, .* \(39\.2 % failed\), .* \(up to 1\.39 s stale\).*\nWrites paused .* 1\.42 s/,
  );
});

test("only a pass calls its errors acceptable, and it does not blame a fault for those outside faults", () => {
  assert.match(acceptedErrorsText(SAMPLES, VERDICT), /all errors came during a fault/);
  const healthy = { ...SAMPLES.healthy, classes: [{ ok: 99, failed: 1, unknown: 0 }] };
  assert.match(acceptedErrorsText({ ...SAMPLES, healthy }, VERDICT), /outside faults and recovery, 1\.00 % failed$/);
  assert.equal(acceptedErrorsText(SAMPLES, VERDICTS["a missed threshold"]), null);
});
