/** What a run says about the failure that a bisection follows. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Failure } from "../../../../src/harness/model/failure.ts";
import { classified, type Evidence } from "../../../../src/harness/model/outcome.ts";
import { observationOf } from "../../../../src/harness/reproduce/bisect/failure.ts";
import { nextStep } from "../../../../src/harness/reproduce/bisect/policy.ts";
import type { Trial } from "../../../../src/harness/reproduce/trials/trial.ts";
import { THREW, verdictOf } from "../failures.ts";

const STALE = { kind: "violation", check: "linearizable", class: "stale read" } as const;
const CRASH = { kind: "crash", site: "index out of range" } as const;
const STUCK = { kind: "liveness", cause: "unavailable" } as const;

const evidence = (kind: Evidence["kind"], type = "run", name = ""): readonly Evidence[] => [
  { ...classified(kind, "missing-data"), source: { type, name }, subject: "", summary: "" } as Evidence,
];

test("waiver unrelated-result stops at whatever could have hidden the followed failure", () => {
  const ownViolation = evidence("violation", "check", "linearizable");
  const cases: readonly (readonly [string, Failure, Partial<Trial>])[] = [
    ["failed", STALE, { failures: [CRASH, { ...STALE, shape: "txn" }], evidence: evidence("crash") }],
    ["failed", STUCK, { failures: [STUCK], evidence: evidence("liveness") }],
    ["clean", STALE, { evidence: evidence("warning") }],
    ["clean", STALE, { evidence: evidence("violation", "check", "watch") }],
    ["clean", STALE, { evidence: evidence("threshold", "threshold") }],
    ["inconclusive", STALE, { failures: [{ ...STALE, class: "lost write" }], evidence: ownViolation }],
    ["inconclusive", STALE, { evidence: evidence("inconclusive", "check", "linearizable") }],
    ["inconclusive", STALE, { evidence: evidence("inconclusive") }],
    ["inconclusive", STALE, { failures: [STUCK], evidence: evidence("liveness") }],
    ["inconclusive", STALE, { evidence: verdictOf({ checks: [THREW] }).outcome.reasons }],
    ["inconclusive", CRASH, { failures: [{ kind: "crash", site: "nil pointer" }], evidence: evidence("crash") }],
  ];
  for (const [kind, wanted, parts] of cases) {
    const trial: Trial = { status: "FAIL", failures: [], doubts: [], evidence: [], ...parts };
    assert.equal(observationOf(trial, wanted).kind, kind, JSON.stringify(parts));
  }
});

test("before the failure is known, any inconclusive check that --check allows could have hidden it", () => {
  const trial: Trial = { failures: [], doubts: [], evidence: evidence("inconclusive", "check", "watch") };
  for (const check of [undefined, "watch", "watch (Ordered)"])
    assert.equal(observationOf(trial, null, check).kind, "inconclusive");
  for (const check of ["lease", "crash"]) assert.equal(observationOf(trial, null, check).kind, "clean");
});

test("waiver discarded-run stops at four runs of an end, and four more for each conclusive one", () => {
  const untried = { shown: 0, clean: 0, inconclusive: 0, isUnbuildable: false };
  const stepAfter = (clean: number, inconclusive: number): string =>
    nextStep([{ ...untried, clean, inconclusive }, untried], "failure").kind;
  assert.deepEqual([stepAfter(0, 3), stepAfter(0, 4)], ["run", "good-untestable"]);
  assert.deepEqual([stepAfter(1, 7), stepAfter(1, 8)], ["run", "good-untestable"]);
});
