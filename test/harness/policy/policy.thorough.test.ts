/**
 * Takes every kind of evidence and every cause of doubt, alone and beside each waiver, through the conclusion of every
 * command that checks runs. What may be forgiven is stated here a second time, and never read from the policy's table.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { amendVerdict, type VerdictInput } from "../../../src/harness/checks/verdict.ts";
import { DOUBT_CAUSES, type DoubtCause } from "../../../src/harness/model/doubts.ts";
import {
  EVIDENCE_KINDS,
  type Evidence,
  type EvidenceKind,
  evidenceOf,
  type Status,
  type WaiverName,
} from "../../../src/harness/model/outcome.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";
import { WAIVER_NAMES, waive } from "../../../src/harness/policy/waivers.ts";
import { sized } from "../../support/nightly.ts";
import { THREW, VALID, verdictOf } from "../reproduce/failures.ts";
import {
  bisectedRun,
  type Conclusion,
  capacity,
  capacityRun,
  discardedPairs,
  fanOut,
  fixed,
  hunt,
  readModes,
  repeat,
  safetyRun,
  suiteWith,
  vary,
} from "./conclusions.ts";

/** A kind of evidence or, for a doubt, its cause. */
type Label = Exclude<EvidenceKind, "inconclusive"> | DoubtCause;

const LABELS: readonly Label[] = [...EVIDENCE_KINDS.filter((kind) => kind !== "inconclusive"), ...DOUBT_CAUSES];
const FAILURES: readonly Label[] = ["violation", "crash", "liveness", "test", "threshold", "regression"];
const NOTES: readonly Label[] = ["known", "warning", "pass"];
const LACKED_DATA: readonly Label[] = ["nothing-to-check", "missing-data", "fault-unverified"];
const UNLUCKY: readonly Label[] = [...LACKED_DATA, "checker-budget", "too-few-samples"];
const REPLACEABLE: readonly Label[] = [...UNLUCKY, "host-stall", "generator-behind"];
const UNTUNED: readonly Label[] = [...REPLACEABLE, "unresponsive", "unsettled"];
const RETRIED: readonly Label[] = ["host-stall", "generator-behind", "too-few-samples"];
const HARNESS_ERRORS: readonly Label[] = ["check-threw", "harness-failed", "unrecorded"];
const UNRELATED: readonly Label[] = [
  "violation",
  "threshold",
  ...DOUBT_CAUSES.filter((cause) => !HARNESS_ERRORS.includes(cause)),
];

const LOWERS: Readonly<Record<WaiverName, { readonly from: readonly Label[]; readonly to: Label }>> = {
  deviation: { from: ["violation"], to: "warning" },
  "declared-deviation": { from: ["violation"], to: "warning" },
  "failed-store": { from: ["violation"], to: "store-failed" },
  "step-down": { from: ["violation"], to: "warning" },
  "stalled-host": { from: ["liveness"], to: "host-stall" },
  "explained-by-fault": { from: ["liveness"], to: "pass" },
  "planned-errors": { from: ["liveness"], to: "warning" },
  "default-check": { from: ["missing-right", "missing-call"], to: "warning" },
  "damaged-member": { from: ["liveness"], to: "warning" },
  "assumed-timing": { from: ["liveness"], to: "unknown-timing" },
  "oversized-requests": { from: ["liveness", "threshold"], to: "request-limit" },
  "stalled-metric": { from: ["threshold", "too-few-samples"], to: "host-stall" },
  "explained-health": { from: ["liveness"], to: "warning" },
  "race-detector": { from: ["threshold"], to: "warning" },
  "unsettled-cluster": { from: ["liveness"], to: "unsettled" },
  "known-bug": { from: ["violation", "crash", "liveness"], to: "known" },
  "known-failure": { from: ["violation", "crash", "liveness", "threshold", "regression"], to: "known" },
  "after-known-crash": { from: [...LACKED_DATA, "fault-unhealed"], to: "warning" },
  "after-known-failure": { from: [...LACKED_DATA, "fault-unhealed", "ended-early", "too-few-samples"], to: "warning" },
  "drawn-seed": { from: ["violation"], to: "warning" },
  "after-known-row": { from: ["no-result"], to: "warning" },
  "unlucky-seeds": { from: [...UNLUCKY, "outside-kill"], to: "warning" },
  "generated-plans": { from: [...UNTUNED, "fault-unhealed", "outside-kill"], to: "warning" },
  "partial-run": { from: ["fault-unverified", "nothing-to-check"], to: "warning" },
  "failed-control": { from: ["violation"], to: "missing-data" },
  "killed-member": { from: ["threshold"], to: "outside-kill" },
  "ended-early": { from: [...UNLUCKY, "fault-unhealed", "unsettled", "no-result"], to: "warning" },
  "measured-again": { from: ["threshold"], to: "warning" },
  "replaced-runs": { from: REPLACEABLE, to: "warning" },
  "retried-run": { from: RETRIED, to: "warning" },
  "optional-entry": { from: ["no-result"], to: "warning" },
  "bug-plan": { from: REPLACEABLE, to: "warning" },
  "unfit-entry": { from: ["no-result"], to: "warning" },
  "previous-build": { from: ["violation", "crash", "liveness", "threshold"], to: "previous-failed" },
  "rate-probe": { from: UNTUNED, to: "warning" },
  "unrelated-result": { from: [...UNRELATED, "crash"], to: "warning" },
  "discarded-run": { from: ["no-result"], to: "warning" },
  "exempt-row": { from: ["violation", "threshold"], to: "known" },
  "unchanged-row": { from: ["violation", "liveness", "threshold", "no-result"], to: "known" },
  "outside-profile": { from: ["violation", "liveness", "threshold", "no-result"], to: "warning" },
  "different-stores": { from: ["violation"], to: "warning" },
  "ungated-metric": { from: ["regression", "too-few-samples"], to: "warning" },
  "stalled-cost": { from: ["too-few-runs"], to: "warning" },
  "changed-conditions": { from: ["regression"], to: "not-comparable" },
  "noisy-node": { from: ["threshold", "regression", "too-few-samples", "host-stall"], to: "warning" },
};

interface Command {
  readonly conclude: Conclusion;
  /** What does not prevent a pass. */
  readonly forgives: readonly Label[];
  /** What the run has in addition, to bring a waiver into play. */
  readonly given?: Label;
}

const COMMANDS: Readonly<Record<string, Command>> = {
  "run and check": { conclude: ({ outcome }) => outcome, forgives: [] },
  "run --repeat": { conclude: repeat, forgives: [] },
  "run --vary": { conclude: vary, forgives: [] },
  "bench read-modes": { conclude: readModes, forgives: [] },
  "bench capacity": { conclude: capacity, forgives: UNTUNED },
  "compare, in a safety run": { conclude: safetyRun, forgives: REPLACEABLE },
  "compare, in a capacity run": { conclude: capacityRun(1), forgives: UNTUNED },
  "compare, in a capacity run without a response": { conclude: capacityRun(0), forgives: [] },
  "compare, in two pairs": { conclude: discardedPairs(2), forgives: REPLACEABLE },
  "compare, in three pairs": { conclude: discardedPairs(3), forgives: [] },
  hunt: { conclude: hunt, forgives: [...UNTUNED, "fault-unhealed", "outside-kill"] },
  fixed: { conclude: fixed, forgives: [...UNLUCKY, "outside-kill"] },
  "bisect, in another check": { conclude: bisectedRun({ type: "check", name: "watch" }), forgives: UNRELATED },
  "bisect, in a threshold": { conclude: bisectedRun({ type: "threshold", name: "errors" }), forgives: UNRELATED },
  "bisect, in the followed check": { conclude: bisectedRun({ type: "check", name: "lease" }), forgives: [] },
  "bisect, in the run as a whole": { conclude: bisectedRun({ type: "run" }), forgives: [] },
  "a fan-out": { conclude: fanOut, forgives: [] },
  suite: { conclude: await suiteWith({}), forgives: [] },
  "suite, in one of three search runs": {
    conclude: await suiteWith({ part: "search", seeds: [1, 2, 3] }),
    forgives: [...UNLUCKY, "outside-kill"],
  },
  "suite, in one of two search runs": { conclude: await suiteWith({ part: "search", seeds: [1, 2] }), forgives: [] },
  "suite, on a noisy node": { conclude: await suiteWith({ isNoisy: true }), forgives: ["threshold", "regression"] },
  "suite, before a retry": { conclude: await suiteWith({ seeds: [1, 1] }), given: "host-stall", forgives: RETRIED },
  "suite, with a known crash": {
    conclude: await suiteWith({ known: "crash: panic" }),
    given: "crash",
    forgives: ["crash", ...LACKED_DATA, "fault-unhealed"],
  },
  "suite, with a known violation": {
    conclude: await suiteWith({ known: "check: linearizable" }),
    given: "violation",
    forgives: ["violation"],
  },
};

function isCause(label: Label): label is DoubtCause {
  return DOUBT_CAUSES.some((cause) => cause === label);
}

function evidenceWith(label: Label, subject: string): Evidence {
  return { subject, summary: label, ...(isCause(label) ? { kind: "inconclusive", cause: label } : { kind: label }) };
}

function labelOf(evidence: Evidence): Label {
  return evidence.kind === "inconclusive" ? evidence.cause : evidence.kind;
}

/** A run with this evidence. Commands also read a run's checks and crashes, so those are given in full. */
function factsOf(labels: readonly Label[]): Partial<VerdictInput> {
  const checks = [VALID];
  const others: Evidence[] = [];
  for (const label of new Set(labels)) {
    if (label === "violation") checks.push({ ...VALID, check: "linearizable", verdict: "invalid" });
    else if (label === "check-threw") checks.push(THREW);
    else if (isCause(label)) checks.push({ ...VALID, check: label, verdict: "unknown", cause: label });
    else if (label !== "crash") others.push(evidenceWith(label, label));
  }
  return {
    checks,
    liveness: others,
    ...(labels.includes("crash") ? { crashed: ["n1"], crashReasons: ["panic"] } : {}),
  };
}

function expectedStatus(labels: readonly Label[], forgives: readonly Label[]): Status {
  const left = labels.filter((label) => !NOTES.includes(label) && !forgives.includes(label));
  if (left.some((label) => FAILURES.includes(label))) return "FAIL";
  return left.length > 0 ? "INCONCLUSIVE" : "PASS";
}

/** A run with the evidence `label`, beside evidence that `waiver` has lowered. `labels` lists all that it has. */
interface Case {
  readonly label: Label;
  readonly waiver: WaiverName | null;
  readonly labels: readonly Label[];
  readonly verdict: Verdict;
}

/** Each label is tried alone, and beside every so many waivers, which the labels take in turn. */
const STRIDE = sized({ usual: 6, nightly: 1 });

function casesWith(given: Label): readonly Case[] {
  return LABELS.flatMap((label, row) => {
    const alone = verdictOf(factsOf([given, label]));
    const waivers = WAIVER_NAMES.filter((_, column) => (row + column) % STRIDE === 0);
    return [null, ...waivers].map((waiver) => {
      const beside = waiver === null ? [] : [waive(waiver, evidenceWith(LOWERS[waiver].from[0] as Label, "waived"))];
      return { label, waiver, labels: [given, label, ...beside.map(labelOf)], verdict: amendVerdict(alone, beside) };
    });
  });
}

const PLAIN_CASES = casesWith("pass");

async function assertConclusion(
  { conclude, forgives }: Command,
  { label, waiver, labels, verdict }: Case,
): Promise<void> {
  const outcome = await conclude(verdict);
  const expected = expectedStatus(labels, forgives);
  const situation = `${label} beside ${waiver ?? "no waiver"}`;
  assert.equal(outcome.status, expected, `${situation} gives ${outcome.status}`);
  assert.equal(outcome.exitCode === 0, expected === "PASS", `${situation} exits with ${outcome.exitCode}`);
  const kept = [...outcome.reasons, ...evidenceOf(outcome).filter(({ waived }) => waived !== undefined)];
  const keptLabels = kept.flatMap(({ kind, cause, waived }) => [kind, cause, waived?.kind]);
  for (const wanted of labels)
    assert.ok(NOTES.includes(wanted) || keptLabels.includes(wanted), `${situation} drops ${wanted}`);
  if (waiver !== null && !forgives.includes(LOWERS[waiver].to))
    assert.ok(
      outcome.waived?.some(({ by }) => by === waiver),
      `${situation} does not count the waiver`,
    );
}

test("each waiver lowers the evidence that it is meant for, and no other", () => {
  assert.deepEqual(WAIVER_NAMES.toSorted(), Object.keys(LOWERS).sort());
  for (const name of WAIVER_NAMES)
    for (const label of LABELS) {
      const evidence = evidenceWith(label, "run");
      const result = waive(name, evidence);
      const { from, to } = LOWERS[name];
      const expected = from.includes(label) ? [to, { by: name, kind: evidence.kind }] : [label, undefined];
      assert.deepEqual([labelOf(result), result.waived], expected, `${name} on ${label}`);
    }
});

for (const [name, command] of Object.entries(COMMANDS))
  test(`${name}: only the stated evidence is forgiven, and none is dropped`, async () => {
    const cases = command.given === undefined ? PLAIN_CASES : casesWith(command.given);
    for (const tested of cases) await assertConclusion(command, tested);
  });

test("each waiver has a test, beside those of the code that applies it, that shows where it stops", () => {
  const folder = "test/harness";
  const tested = readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".test.ts"))
    .flatMap((file) => [...readFileSync(join(folder, file), "utf8").matchAll(/^test\("waiver (\S+) stops /gm)])
    .map(([, name]) => name);
  assert.deepEqual([...new Set(tested)].sort(), WAIVER_NAMES.toSorted());
});
