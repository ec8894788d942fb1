/** Tests what a `known` entry waives in a run that its failure ended early, and which mismatches it matches. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { WHOLE_HISTORY } from "../../../../src/harness/checks/epochs/epoch.ts";
import { Findings } from "../../../../src/harness/checks/findings.ts";
import { checkMetadata } from "../../../../src/harness/checks/metadata.ts";
import { unavailable } from "../../../../src/harness/model/failure.ts";
import { about } from "../../../../src/harness/model/outcome.ts";
import { violationsAndCrashes } from "../../../../src/harness/policy/identify.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { knownWarnings } from "../../../../src/harness/suite/file/known-errors.ts";
import { withKnown } from "../../../../src/harness/suite/kinds/catalogue.ts";
import { acceptingEntries } from "../../../../src/harness/suite/result/accepting.ts";
import { earlyEndsOf } from "../../../../src/harness/suite/result/early-ends.ts";
import { doubt } from "../../reproduce/failures.ts";

const RUN = { part: "plans", plan: "p", target: "ts", crashes: [], rules: {} };
const PLAN = { phases: [{ durationMs: 30_000 }], faults: [{ name: "first" }, { name: "second" }] };
const BEGUN = [
  { atNs: 0, kind: "phase-started" },
  { atNs: 1, kind: "fault-injected", fault: "first" },
];
const GAVE_UP = { atNs: 3, kind: "fault-unproven", fault: "first", cause: "no-effect" };
const UNVERIFIED = { ...doubt("fault-unverified"), fault: "first" };
const CONVERGED = { check: "converged" };

/** A comparison after the restarts for `method`, or without one, the final comparison. */
function compared(method: string | null, section: string, ...entries: string[]) {
  const mismatches = entries.map((entry) => ({ section, entry, values: { n1: "voter" }, expected: { values: ["y"] } }));
  const restart = method === null ? undefined : { method, killed: "n1", stopped: "n2" };
  return { atNs: 2, kind: "metadata-compared", isFinal: method === null, mismatches, restart };
}

function violationIn(...events: object[]) {
  const findings = new Findings();
  for (const finding of checkMetadata({ events }, WHOLE_HISTORY).findings) findings.addFinding(finding);
  const failures = violationsAndCrashes({ checks: [findings.result({ name: "converged" }, 1, "valid", "")] });
  return { ...about("check", "converged"), kind: "violation", summary: "", failures };
}

function accept(entry: object, events: readonly object[], ...evidence: object[]) {
  const attempt = { ...RUN, evidence, earlyEnds: earlyEndsOf([...BEGUN, ...events], PLAN) };
  return withKnown(attempt, [{ ...RUN, crash: null, rules: [], issue: null, ...entry }], BUILT_IN);
}

function doubtsIn(evidence): string[] {
  return evidence.filter(({ kind }) => kind === "inconclusive").map(({ fault, cause }) => fault ?? cause);
}

const UPDATE = compared("MemberUpdate", "membership", "member 8e9e05c52164694d");

test("the line for one mismatch accepts it with any ID, but no other entry, value or change", () => {
  const printed = acceptingEntries({ ...RUN, evidence: [violationIn(UPDATE)] }, [], BUILT_IN);
  const line = { ...CONVERGED, plan: "p", class: printed.map((entry) => entry.class) };
  assert.deepEqual(line.class, ["wrong member list (member is voter after MemberUpdate)"]);
  assert.deepEqual(knownWarnings([line], "p"), []);
  const kindWith = (other: object) => accept(line, [], violationIn(UPDATE, other))[0].kind;
  assert.equal(kindWith(compared("MemberUpdate", "membership", "member abc")), "known");
  assert.equal(kindWith(compared(null, "membership", "member 8e9e05c52164694d")), "known");
  assert.equal(kindWith(compared(null, "membership", "member abc")), "violation");
  assert.equal(kindWith(compared("MemberPromote", "membership", "member abc")), "violation");
  assert.equal(kindWith(compared("MemberUpdate", "membership", "peer URLs of member abc")), "violation");
  const vanished = { ...UPDATE.mismatches[0], values: { n1: "absent" } };
  assert.equal(kindWith({ ...UPDATE, mismatches: [vanished] }), "violation");
  assert.equal(accept({ ...CONVERGED, class: ["wrong member list"] }, [], violationIn(UPDATE))[0].kind, "known");
});

test("waiver after-known-failure stops at a run that something else ended, and at doubts of other causes", () => {
  const evidence = [violationIn(UPDATE), doubt("ended-early"), doubt("missing-data"), doubt("check-threw"), UNVERIFIED];
  const stopped = (cause: string, entry = CONVERGED) =>
    accept(entry, [{ atNs: 10e9, kind: "ended-early", cause }], ...evidence);
  assert.deepEqual(doubtsIn(stopped("violation")), ["check-threw", "first"]);
  assert.match(
    stopped("violation")[0].summary,
    /^Not tested because of a known failure: the last 20\S* s of the load, the fault second, the final reads/,
  );
  for (const cause of ["limit", "threshold", "liveness"]) assert.equal(doubtsIn(stopped(cause)).length, 4);
  assert.equal(doubtsIn(stopped("violation", { check: "hashes" })).length, 4);
});

test("the warning names a threshold that the early end left unmeasured", () => {
  const unmeasured = { ...doubt("too-few-samples"), ...about("threshold", "put.b.p50 < 1ms") };
  const stop = { atNs: 10e9, kind: "ended-early", cause: "violation" };
  assert.match(accept(CONVERGED, [stop], violationIn(UPDATE), unmeasured)[0].summary, /the threshold put.b.p50 < 1ms$/);
});

test("a fault may give up after a known failure of its own request, which explains nothing else", () => {
  const request = { atNs: 2, kind: "admin-unserved", fault: "first", method: "MemberPromote" };
  const outage = { subject: "liveness", kind: "liveness", summary: "", failures: [unavailable("MemberPromote")] };
  const line = { check: "liveness", stuck: ["MemberPromote"] };
  const left = (...events: object[]) => doubtsIn(accept(line, events, outage, UNVERIFIED, doubt("missing-data")));
  assert.deepEqual(left(request, GAVE_UP), ["missing-data"]);
  for (const other of [{ fault: "second" }, { method: "Defragment" }, { atNs: 4 }])
    assert.deepEqual(left({ ...request, ...other }, GAVE_UP), ["first", "missing-data"]);
  assert.deepEqual(left(request, { ...GAVE_UP, cause: "restart-timeout" }), ["first", "missing-data"]);
  const unhealed = { atNs: 3, kind: "fault-unhealed", fault: "first" };
  const leftUnhealed = (...events: object[]) =>
    doubtsIn(accept(line, events, outage, { ...doubt("fault-unhealed"), fault: "first" }));
  assert.deepEqual([leftUnhealed(request, unhealed), leftUnhealed(unhealed)], [[], ["first"]]);
});

test("a known mismatch explains why a later change failed only if it has lasted, and blocks other requests", () => {
  const left = (section: string, ...atEnd: string[]) => {
    const events = [compared("Any", section, "x"), GAVE_UP, compared(null, section, ...atEnd)];
    return doubtsIn(accept(CONVERGED, events, violationIn(...events), UNVERIFIED));
  };
  assert.deepEqual([left("alarms", "x"), left("alarms"), left("leases", "x")], [[], ["first"], ["first"]]);
  assert.deepEqual(left("membership", "x"), ["first"]);
});
