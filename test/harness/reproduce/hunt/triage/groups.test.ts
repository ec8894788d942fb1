/** A hunt's groups of diagnosed runs: what they waive, what is new, and whose data is kept. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { DEADLINE_REASON } from "../../../../../src/harness/model/history.ts";
import { METADATA_CLASSES } from "../../../../../src/harness/policy/anomaly-classes.ts";
import { BUILT_IN } from "../../../../../src/harness/registry.ts";
import { HuntFeedback } from "../../../../../src/harness/reproduce/hunt/feedback/findings.ts";
import { HuntTally } from "../../../../../src/harness/reproduce/hunt/hunt.ts";
import { findingSections } from "../../../../../src/harness/reproduce/hunt/report/findings.ts";
import { outcomeOfHunt } from "../../../../../src/harness/reproduce/hunt/report/outcome.ts";
import type { DiagnosedRun } from "../../../../../src/harness/reproduce/hunt/triage/groups.ts";
import { KeptData } from "../../../../../src/harness/reproduce/hunt/triage/kept-data.ts";
import { temporaryFolder } from "../../../../support/resources.ts";
import { unrecovered } from "../../../diagnosis/checked.ts";
import { crash, diagnosedRun, event, found, logLine, pause, put, step } from "../../../diagnosis/runs.ts";

const EXPIRED = found(6, "lease/premature expiry/Expiry");
const PAUSED = [...pause(1), EXPIRED];
const KNOWN = diagnosedRun(PAUSED, "3.7.5");
const UNKNOWN = diagnosedRun([EXPIRED], "3.7.5");
const PASSED = { ...KNOWN, status: "PASS", failures: [], doubts: [], evidence: [], diagnoses: [] };

function huntOf(
  runs: readonly DiagnosedRun[],
  { includeKnownBugs = false, findings = new HuntFeedback(BUILT_IN) } = {},
) {
  const tally = new HuntTally(findings, () => undefined, includeKnownBugs);
  // A pod sends its runs as JSON.
  const kept = runs.map((run) => tally.add(JSON.parse(JSON.stringify(run)), 0));
  const outcome = outcomeOfHunt(tally.result, { interruptedBy: null, durationMs: 0, detailsOf: () => [] });
  return { ...tally.result, outcome, kept };
}

test("a frequent known bug is listed and waived by name, with its evidence", () => {
  const { status, waived, notes } = huntOf([KNOWN, KNOWN, PASSED]).outcome;
  assert.deepEqual([status, waived], ["PASS", [{ by: "known-bug", count: 2 }]]);
  assert.match(notes[0].summary, /^matches etcd 15247, not fixed in any release: in 2 of 3 runs/);
  assert.ok(notes[0].details.includes("evidence the leader n1 was paused from 1.000 s to 4.000 s"));
});

test("a crash at a file site counts despite a waived bug, unless that ended the run or shows in the data", () => {
  const site = "after rename backend.defrag:1";
  const sites = { acted: { [site]: [] }, crashed: { [site]: ["kill-at-lock"] }, activities: [] };
  const inWatch = { kind: "violation", check: "watch" };
  const inData = { kind: "violation", check: "hashes" };
  const [known] = KNOWN.diagnoses;
  const runWith = (...failures) => ({
    ...KNOWN,
    failures,
    diagnoses: [{ ...known, symptoms: failures, match: { ...known.match, bug: "22376" } }],
  });
  const credited = (run: DiagnosedRun): number | undefined => {
    const { groups, fileKills } = huntOf([runWith(inData), { ...run, sites }]);
    assert.ok(groups.every(({ isWaived }) => isWaived));
    return fileKills?.all.tried;
  };
  const removal = diagnosedRun([crash(6, "failed to find local ID"), logLine(5, "removed member")], "3.7.5");
  assert.deepEqual([runWith(inWatch), runWith(inWatch, inData), removal].map(credited), [1, 0, 0]);
});

test("a hunt whose runs all had a waived bug is inconclusive", () => {
  const { status, reasons } = huntOf([KNOWN, KNOWN]).outcome;
  assert.deepEqual([status, reasons[0].summary], ["INCONCLUSIVE", "None of 2 runs passed"]);
});

test("runs with a waived bug do not make up for inconclusive ones", () => {
  const doubt = { subject: "run", kind: "inconclusive", cause: "host-stall", summary: "The host stalled" };
  const stalled = { ...PASSED, status: "INCONCLUSIVE", evidence: [doubt] };
  const outcomeWith = (count: number) =>
    huntOf([PASSED, ...Array(count).fill(stalled), ...Array(10).fill(KNOWN)]).outcome;
  assert.deepEqual(
    [1, 2, 9].map((count) => outcomeWith(count).status),
    ["PASS", "INCONCLUSIVE", "INCONCLUSIVE"],
  );
  assert.equal(outcomeWith(9).reasons[0].summary, "9 of 20 runs were inconclusive, and 10 more had a waived bug");
});

test("waiver known-bug stops at a missing trigger, an unlisted symptom, a checkout, a rare bug and the flag", () => {
  const skipped = [
    found(6, "watch/missed event/Reliable", step(1, { revision: 8 })),
    logLine(2, "compact tree index", { revision: 9 }),
  ];
  const cases = [
    [UNKNOWN, /^premature expiry: in 1 of 2 runs/],
    [diagnosedRun([...PAUSED, found(7, "lock/holder out of turn")], "3.7.5"), /out of turn: followed etcd 15247/],
    [diagnosedRun(PAUSED, "3.7.5", false), /^resembles etcd 15247/],
    [diagnosedRun(skipped, "3.5.4"), /^matches etcd 17529, fixed in 3.5.13/],
  ];
  for (const [run, summary] of cases) {
    const { exitCode, reasons } = huntOf([KNOWN, run]).outcome;
    assert.deepEqual([exitCode, reasons.length], [2, 1]);
    assert.match(reasons[0].summary, summary);
  }
  assert.equal(huntOf([KNOWN], { includeKnownBugs: true }).outcome.exitCode, 2);
});

test("a known bug with an unlisted symptom comes before other known bugs, with the run that had it", () => {
  const removal = diagnosedRun([crash(6, "failed to find local ID"), logLine(5, "removed member")], "3.7.5");
  const unlisted = { ...diagnosedRun([...PAUSED, found(7, "lock/holder out of turn")], "3.7.5"), folder: "unlisted" };
  assert.equal(huntOf([removal, unlisted], { includeKnownBugs: true }).groups[0].cause, "etcd 15247");
  assert.equal(huntOf([KNOWN, unlisted, KNOWN]).groups[0].first.folder, "unlisted");
});

test("an unknown crash is listed before a known violation", () => {
  const { outcome } = huntOf([KNOWN, diagnosedRun([crash(1, "oops")], "3.7.5")], { includeKnownBugs: true });
  assert.deepEqual(
    outcome.reasons.map(({ subject }) => subject),
    ["crash (oops)", "etcd 15247"],
  );
});

test("a known symptom with another cause is new, except after a release that recorded no causes", () => {
  const earlier = new HuntFeedback(BUILT_IN);
  huntOf([KNOWN], { findings: earlier });
  const newIn = (findings: HuntFeedback) =>
    huntOf([KNOWN, UNKNOWN], { findings }).groups.flatMap(({ cause, isNew }) => (isNew ? cause : []));
  assert.deepEqual(newIn(new HuntFeedback(BUILT_IN, earlier.stored)), ["premature expiry"]);
  const { format, runs, ingredients, failures } = earlier.stored;
  const continued = new HuntFeedback(BUILT_IN, { format, runs, ingredients, failures });
  huntOf([diagnosedRun([crash(1, "oops")])], { findings: continued });
  assert.deepEqual(newIn(new HuntFeedback(BUILT_IN, continued.stored)), []);
});

test("a group keeps the folders of three runs, and of the first with each further symptom", () => {
  const further = diagnosedRun([...PAUSED, found(7, "lock/two lock holders")], "3.7.5");
  assert.deepEqual(huntOf([KNOWN, KNOWN, KNOWN, KNOWN, further, further]).kept, [true, true, true, false, true, false]);
});

test("members' data is kept once for each unknown cause, while it fits", (t) => {
  const folder = temporaryFolder(t);
  const data = new KeptData(250_000);
  const crashes = ["first", "second"].map((reason) => diagnosedRun([crash(1, reason)]));
  const kept = [KNOWN, UNKNOWN, UNKNOWN, ...crashes].map((run) => {
    mkdirSync(join(folder, "data"), { recursive: true });
    writeFileSync(join(folder, "data", "db"), randomBytes(100_000));
    data.trim({ ...run, folder });
    return existsSync(join(folder, "data"));
  });
  assert.deepEqual(kept, [false, true, false, true, false]);
});

function statusOnOldEtcd(...parts: Parameters<typeof diagnosedRun>[0]): string {
  return huntOf([diagnosedRun(parts, "3.6.4"), PASSED]).outcome.status;
}

test("a known bug that damages keys waives no wrong members, alarms, leases or users", () => {
  const rejected = put(2, "look-back", { kind: "failed", reason: "required revision has been compacted" });
  const diverged = found(20, "converged/diverged members");
  assert.equal(statusOnOldEtcd(rejected, diverged), "PASS");
  for (const name of METADATA_CLASSES) {
    const mismatch = found(21, `converged/${name}`);
    assert.equal(statusOnOldEtcd(rejected, mismatch), "FAIL", name);
    assert.equal(statusOnOldEtcd(rejected, diverged, mismatch), "FAIL", name);
  }
});

test("the known bug that promotes a learner waives the wrong member list that follows, and no other mismatch", () => {
  const request = "MemberUpdate of a learner";
  const promoted = [
    { finding: { ...found(6, "admin/changed member/Unchanged").finding, shape: request } },
    event(6, "admin-violation", { rule: "Unchanged", request }),
  ];
  assert.equal(statusOnOldEtcd(...promoted, found(20, "converged/wrong member list")), "PASS");
  assert.equal(statusOnOldEtcd(...promoted, found(20, "converged/diverged member list")), "FAIL");
});

test("a finding of diverged members names the odd one, and has its cause as its subject", () => {
  const final = event(20, "converged", { revisions: { n1: 9, n2: 9, n3: 5 }, unserved: {} });
  const hunt = huntOf([diagnosedRun([...pause(1, "n3"), final, found(20, "converged/diverged members")])]);
  const [{ subject, summary }] = hunt.outcome.reasons;
  assert.equal(subject, "wrong state in normal operation");
  assert.equal(summary, "n3 diverged from n1 and n2 after pause: in 1 of 1 run");
  const [{ blocks }] = findingSections(hunt, hunt.outcome, { registry: BUILT_IN, commandsOf: () => [] });
  assert.match(blocks[0].markup, /<h3>n3 diverged from n1 and n2 after pause .*What last happened to n3/s);
  assert.doesNotMatch(blocks[0].markup, /normal operation|class="proof/);
});

/** etcd 18667 has diverged a member. */
const SPLIT_TXN = [
  put(2, "look-back", { kind: "failed", reason: "required revision has been compacted" }),
  found(3, "converged/diverged members"),
];
const CORRUPT = "etcdserver: corrupt cluster";
const REFUSED_PUTS = unrecovered("put", { reason: CORRUPT });
const mismatchAt = (at: number) => logLine(at, "same compact revision then hashes must match");
const afterSplit = (...parts) => diagnosedRun([...SPLIT_TXN, ...parts], "3.4.23");
const statusAfterSplit = (...parts) => huntOf([afterSplit(...parts), PASSED]).outcome.status;

test("an outage after a known divergence is waived only if the CORRUPT alarm explains it", () => {
  const { outage } = unrecovered("put");
  const unexpired = { outage: { ...outage, outages: [{ ...outage.outages[0], what: "lease expiry" }] } };
  for (const stuck of [REFUSED_PUTS, unexpired]) {
    assert.equal(statusAfterSplit(stuck, mismatchAt(4)), "PASS");
    assert.equal(statusAfterSplit(stuck), "FAIL");
    assert.equal(statusAfterSplit(stuck, mismatchAt(16)), "FAIL");
  }
  assert.equal(statusAfterSplit(unexpired, mismatchAt(6)), "FAIL");
  assert.equal(statusAfterSplit({ outage }, mismatchAt(4)), "FAIL");
  const onCheckout = diagnosedRun([...SPLIT_TXN, REFUSED_PUTS, mismatchAt(4)], "3.4.23", false);
  assert.ok(huntOf([onCheckout]).groups[0].symptoms.every(({ isWaived }) => !isWaived));
});

test("members whose revisions have diverged explain errors for a future revision, but no hang", () => {
  const reason = "etcdserver: mvcc: required revision is a future revision";
  const reused = (at: number) => found(at, "linearizable/duplicate revision");
  assert.equal(statusAfterSplit(unrecovered("look-back", { reason }), reused(4)), "PASS");
  assert.equal(statusAfterSplit(unrecovered("look-back", { reason }), reused(16)), "FAIL");
  assert.equal(statusAfterSplit(unrecovered("look-back", { reason })), "FAIL");
  assert.equal(statusAfterSplit(unrecovered("look-back"), reused(4)), "FAIL");
});

test("members that refuse under the CORRUPT alarm do not hide one that hangs", () => {
  const statusOf = (reasonOfN3: string) => {
    const reasons = { n1: CORRUPT, n2: CORRUPT, n3: reasonOfN3 };
    const failures = Object.entries(reasons).map(([member, reason]) => ({ shape: "put", member, reason }));
    return statusAfterSplit(REFUSED_PUTS, mismatchAt(4), event(15, "recovery-probed", { shapes: ["put"], failures }));
  };
  assert.equal(statusOf(CORRUPT), "PASS");
  assert.equal(statusOf(DEADLINE_REASON), "FAIL");
});

test("a known divergence does not excuse a silent watch on a member at a lower revision", () => {
  const final = event(4, "converged", { revisions: { n1: 8, n2: 9, n3: 9 } });
  assert.equal(statusAfterSplit(unrecovered("watch-event"), final), "FAIL");
});

test("a consequence that one run does not prove fails the hunt, which keeps that run", () => {
  const proven = afterSplit(REFUSED_PUTS, mismatchAt(4));
  const unproven = { ...afterSplit(REFUSED_PUTS), folder: "unproven" };
  const { outcome, groups, kept } = huntOf([proven, proven, proven, proven, unproven, proven, PASSED]);
  assert.equal(outcome.status, "FAIL");
  assert.equal(groups[0].symptoms.find(({ isWaived }) => !isWaived).first.folder, "unproven");
  assert.deepEqual(kept.slice(3, 6), [false, true, false]);
});
