/** The facts that are recovered from the sentences of release 0.5.0. Never reword those. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { mergeTolerated } from "../../../../src/harness/checks/tolerated.ts";
import { ETCD_DEVIATIONS } from "../../../../src/harness/policy/etcd-deviations.ts";
import { typedEvent, typedEvidence, typedSuiteRun } from "../../../../src/harness/stored/upgrade/causes.ts";
import { withToleratedFacts } from "../../../../src/harness/stored/upgrade/facts.ts";

function factsOf(what: string, text: string) {
  const [outage] = typedEvidence({
    subject: "liveness",
    kind: "liveness",
    summary: text,
    outages: [{ what, text }],
  }).outages;
  return [outage.members, outage.errorClass];
}

test("an outage gets the members that failed, and never one that a fault had taken out", () => {
  const failed = "failed in kill-n1 (15.0 s to 34.0 s) on the quorum that remained without n3 (380 of 380, limit 5 %)";
  const error = "most frequent error: no answer by the deadline";
  assert.deepEqual(factsOf("put", `100 % of put requests ${failed}; ${error}`), [undefined, "timeout"]);
  assert.deepEqual(factsOf("put", `100 % of put requests to n2 ${failed}; ${error}`), [["n2"], "timeout"]);
  const probed = "put did not recover on n1, n2 in 10.0 s of probing after the load";
  assert.deepEqual(factsOf("put", `${probed}; last error: etcdserver: corrupt cluster`), [["n1", "n2"], "corrupt"]);
  const both = "n1 served no reads, and n2, n3 served no writes within 20.0 s after the load";
  assert.deepEqual(factsOf("reads", both), [["n1"], undefined]);
  assert.deepEqual(factsOf("writes", both), [["n2", "n3"], undefined]);
  assert.deepEqual(factsOf("reads", "n4 served no reads after the load"), [["n4"], undefined]);
});

test("a doubt gets its fault, and an error the missing program", () => {
  const typed = (kind: string, summary: string) => typedEvidence({ subject: "run", kind, summary });
  const stalled = "Inconclusive: fault grow 2 could not be verified. The host starved the run (frozen for 3.0 s)";
  assert.equal(typed("inconclusive", stalled).fault, "grow 2");
  assert.equal(typed("environment", "restoring a backup needs etcdutl 3.6.4 beside etcd").missing, "restore-program");
  assert.equal(typed("environment", "n1 did not start").missing, undefined);
});

test("a fault's description tells of a power loss only if its event does not", () => {
  const lossOf = (description: string, powerLoss?: string) =>
    typedEvent({ kind: "fault-injected", description, powerLoss }).powerLoss;
  assert.equal(lossOf("follower n2 lost power"), "at-once");
  assert.equal(lossOf("n1 lost power at visit 1 of a random site"), "at-site");
  assert.equal(lossOf("follower n2 killed"), undefined);
  assert.equal(lossOf("a switch lost power", "never"), "never");
});

test("a suite run gets its entries' issues, the entry of each failure against its history, and replaced targets", () => {
  const headline = "n1 crashed on etcd 3.5.4 (known, issue 15220)";
  const runs = ["ts", "etcd"].map((target) => ({ plan: "api", target, outcome: "known", headline, figures: [] }));
  const reasons = [
    { kind: "regression", subject: "put.run.p50 of api on etcd", summary: "" },
    { kind: "threshold", subject: "api on ts: put.run.p50 < baseline", summary: "" },
  ];
  const summary = "ts=b continues the series of ts=a, which it replaced";
  const notes = [{ kind: "warning", subject: "series of ts=b", isRemark: true, summary }];
  const typed = typedSuiteRun({ headline, runs, outcome: { reasons, notes } });
  assert.deepEqual(typed.runs[0].issues, ["15220"]);
  assert.deepEqual(
    typed.outcome.reasons.map(({ entry }) => entry.target),
    ["etcd", "ts"],
  );
  assert.deepEqual(typed.outcome.notes[0].replacedTargets, ["ts=a"]);
});

test("a doubt is shown without its status, and its example without the count of runs", () => {
  const summary = "api on ts: In 2 of 9 runs, for example: Inconclusive (watch): no event";
  const typed = typedEvidence({ subject: "api on ts", kind: "inconclusive", summary });
  assert.equal(typed.summary, "api on ts: In 2 of 9 runs, for example: watch: no event");
  assert.equal(typed.example, "api on ts: watch: no event");
});

test("the deviations of stored epochs add up", () => {
  const seen = (count: number, example: string) =>
    `a defect of Go etcd, seen in ${count} ${ETCD_DEVIATIONS["endless-ttl"].unit}s: ${example}`;
  const stored = ["n1: 292 years", "n2"].map((example) => ({
    deviation: "endless-ttl",
    count: 2,
    summary: seen(2, example),
  }));
  const { tolerated } = mergeTolerated(withToleratedFacts({ tolerated: stored }).tolerated);
  assert.equal(tolerated[0].summary, seen(4, "n1: 292 years"));
});
