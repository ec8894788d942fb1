/** The stored results of earlier releases are read with the sentences that people were shown, and only with those. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { observationsOf, resumeRecord } from "../../../../src/harness/reproduce/bisect/record.ts";
import { readEpochResults } from "../../../../src/harness/stored/epochs/files.ts";
import { readHuntSummary } from "../../../../src/harness/stored/hunt-files.ts";
import { readSamples, readVerdict } from "../../../../src/harness/stored/run-files.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { typedEvidence, typedSuiteRun, typedVerdict } from "../../../../src/harness/stored/upgrade/causes.ts";
import { typedEnvironment } from "../../../../src/harness/stored/upgrade/qualifiers.ts";
import { readJournals } from "../../../../src/harness/suite/folder/journal.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { STALLED_RUN, STALLED_SUITE } from "../released-results.ts";

const STORED = JSON.parse(readFileSync(join(STALLED_RUN, "verdict.json"), "utf8"));
const STALL = STORED.outcome.reasons.find(({ subject }) => subject === "liveness");
const FORMER =
  /"(shown|rewording|caveats|saturated)"|starved|Inconclusive:|too few samples outside its stalls miss the limit \(/;
const MISS = "Threshold missed: put.steady.p50 < 5ms, measured: 6.01 ms (n = 480)";
const IN_STALLS = "the host stalled, and too few samples outside its stalls miss the limit";

/** The only reason of a verdict of 0.5.0, the sentence to display for it, and the facts that its own sentence holds. */
const OF_0_5_0 = {
  "a stall": [
    {
      kind: "inconclusive",
      summary: "The host starved the run (short of CPU for 3.0 s), so liveness is inconclusive: n1 served no reads",
    },
    "n1 served no reads. The host stalled (short of CPU for 3.0 s), so liveness is inconclusive",
    { cause: "host-stall" },
  ],
  "a qualified value": [
    { kind: "threshold", summary: `${MISS}; a lower bound`, caveats: ["a lower bound"] },
    MISS,
    { qualifiers: [{ kind: "lower-bound" }] },
  ],
  "a miss in stalls": [
    {
      kind: "inconclusive",
      cause: "host-stall",
      summary: `${MISS}, but ${IN_STALLS}`,
      rewording: { stored: IN_STALLS, shown: "the host stalled" },
    },
    `${MISS}, but the host stalled`,
    { cause: "host-stall" },
  ],
  "an unverified fault": [
    { kind: "inconclusive", summary: "Inconclusive: fault kill could not be verified" },
    "fault kill could not be verified",
    { cause: "fault-unverified", fault: "kill" },
  ],
  "a user's words": [{ kind: "crash", summary: "n2 crashed (noisy node)" }, "n2 crashed (noisy node)", {}],
};

for (const [name, [stored, summary, facts]] of Object.entries(OF_0_5_0))
  test(`0.5.0: ${name} yields its facts, and is then reworded once`, () => {
    const outcome = { reasons: [{ subject: "any", failures: [], ...stored }], notes: [] };
    const verdict = typedVerdict({ headline: stored.summary, checks: [], outcome });
    assert.equal(verdict.headline, summary);
    assert.deepEqual(verdict.outcome.reasons, [{ subject: "any", failures: [], kind: stored.kind, summary, ...facts }]);
    assert.deepEqual(typedVerdict(verdict), verdict);
  });

test("0.5.0: a suite run is reworded in its outcome, its entries and their other runs", () => {
  const headline = "Inconclusive (watch): no event";
  const notes = [{ subject: "noisy node", kind: "warning", summary: "Timed on a noisy node, so nothing gates" }];
  const entry = { headline, figures: [], superseded: [{ headline }], previous: { runs: [{ headline }] } };
  const typed = typedSuiteRun({ headline: `a on ts: ${headline}`, outcome: { reasons: [], notes }, runs: [entry] });
  const [run] = typed.runs;
  assert.deepEqual(
    [typed, run, ...run.superseded, ...run.previous.runs].map((one) => one.headline),
    ["a on ts: watch: no event", ...Array(3).fill("watch: no event")],
  );
  assert.deepEqual(typed.outcome.notes, [
    {
      subject: "shared node",
      kind: "warning",
      summary: "Timed on a shared node, so nothing gates",
      asCaveat: "shared-node",
      qualifiers: [{ kind: "shared-node" }],
    },
  ]);
});

test("0.9.0: the facts come from the stored sentence, although `shown` replaces it", () => {
  const summary = "Inconclusive: fault kill could not be verified";
  const typed = typedEvidence({ subject: "a", kind: "inconclusive", summary, shown: { summary: "No proof" } });
  assert.deepEqual([typed.summary, typed.cause, typed.fault], ["No proof", "fault-unverified", "kill"]);
  const environment = { target: "etcd, 1 members, processes", path: "direct" };
  const shown = { target: "etcd, from the PATH, 1 member, processes" };
  assert.deepEqual(typedEnvironment({ ...environment, shown }), { ...environment, ...shown });
});

test("`shown` changes nothing but texts, and a damaged one leaves the stored sentence", () => {
  const crash = { subject: "a", kind: "crash", summary: "n2 crashed" };
  for (const shown of [{ kind: "pass" }, { summary: 7 }, "text", null])
    assert.deepEqual(typedEvidence({ ...crash, shown }), crash);
});

test("0.9.0: a run, a suite history and a journal keep no second wording", () => {
  assert.match(JSON.stringify(STORED), FORMER);
  const read = [
    readVerdict(STALLED_RUN),
    readSamples(STALLED_RUN).environment,
    readSuiteHistory(STALLED_SUITE),
    readJournals(STALLED_SUITE, "stalled"),
  ];
  for (const value of read) assert.doesNotMatch(JSON.stringify(value), FORMER);
});

test("0.9.0: nor do a hunt's summary, a bisection's record and the results of epochs", async (t) => {
  const folder = temporaryDirectory(t);
  const write = (name: string, value: object): void => writeFileSync(join(folder, name), JSON.stringify(value));
  const { shown, ...stall } = STALL;
  const expected = { ...stall, ...shown };

  const outcome = { ...STORED.outcome, reasons: [STALL] };
  write("hunt.json", { version: 1, target: "ts", startedAt: "2027-01-05T17:00:00Z", title: "", outcome });
  assert.deepEqual(readHuntSummary(folder).outcome.reasons, [expected]);

  const observations = [
    { kind: "clean", waived: [STALL] },
    { kind: "inconclusive", reason: stall.summary, shown: { reason: shown.summary } },
  ];
  write("bisect-runs.json", { version: 1, question: "q", seed: 1, builds: { a: { title: "a", observations } } });
  assert.deepEqual(observationsOf(resumeRecord(folder, "q"), "a"), [
    { kind: "clean", waived: [expected] },
    { kind: "inconclusive", reason: shown.summary },
  ]);

  const [check] = STORED.checks;
  const epoch = {
    checks: [{ ...check, shown: { summary: "As shown" } }],
    liveness: [STALL],
    ...{ silentPhases: [], staleness: [], stretchStaleness: [] },
    ...{ afterStartNs: null, hasSerializableReads: false, readsVerdict: "valid" },
  };
  writeFileSync(join(folder, "epochs.jsonl.gz"), gzipSync(`{}\n${JSON.stringify(epoch)}\n`));
  const results = [];
  for await (const result of readEpochResults(folder)) results.push(result);
  assert.deepEqual(results, [{ ...epoch, checks: [{ ...check, summary: "As shown" }], liveness: [expected] }]);
});

test("0.9.0: the sentence on availability is the one that was displayed, after the name of its run", () => {
  const folder = "test/harness/stored/19cfc540/spellings";
  const suites = join(folder, "suites");
  const history = readSuiteHistory(suites);
  for (const value of [readVerdict(join(folder, "run")), history, readJournals(suites, "old")]) {
    assert.match(JSON.stringify(value), /Availability was checked before the faults/);
    assert.doesNotMatch(JSON.stringify(value), /% of the requests/);
  }
  const { summary } = history.suiteRuns[0].outcome.notes.find(({ coverage }) => coverage !== undefined);
  assert.match(summary, /^promises on ts: Availability was checked before the faults/);
});
