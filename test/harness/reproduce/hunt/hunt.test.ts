/** How a hunt groups failures, splits its budget and decides its outcome, with fake runs. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Outcome } from "../../../../src/harness/model/outcome.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { waive } from "../../../../src/harness/policy/waivers.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { HuntFeedback } from "../../../../src/harness/reproduce/hunt/feedback/findings.ts";
import { type HuntResult, hunt } from "../../../../src/harness/reproduce/hunt/hunt.ts";
import { huntDocument } from "../../../../src/harness/reproduce/hunt/report/document.ts";
import { huntJson, outcomeOfHunt } from "../../../../src/harness/reproduce/hunt/report/outcome.ts";
import { failuresOf } from "../../../../src/harness/reproduce/trials/problems.ts";
import { type TrialRecord, trialOf } from "../../../../src/harness/reproduce/trials/trial.ts";
import { Series } from "../../../../src/harness/run/series/series.ts";
import { FakeContext } from "../../run/series/series-context.ts";
import {
  CRASH,
  doubt,
  EXPIRY,
  OUTAGE,
  THREW,
  UNDECIDED,
  UNORDERED,
  UNRESPONSIVE,
  VALID,
  verdictOf,
  WRONG_TTL,
} from "../failures.ts";

const plan = parsePlan(
  "{ name: p, phases: [{ name: p, closed: { concurrency: 1 }, duration: 1s, mix: { put: 1 } }], checks: [watch] }",
  "p",
  () => 1,
  BUILT_IN,
);

type Ends = Readonly<Record<number, Partial<TrialRecord>>>;

/** Plans 3, 5 and 6 have a violation, and plan 4 has an inconclusive check. */
const SOME: Ends = {
  3: { failures: [UNORDERED, EXPIRY] },
  4: { doubts: [UNDECIDED] },
  5: { failures: [UNORDERED] },
  6: { failures: [EXPIRY] },
};

/** Runs a hunt in which each run takes one second on the fake clock. */
async function runHunt(
  budgetMs: number,
  ends: Ends = SOME,
  shrunk: unknown[] = [],
  log: string[] = [],
  feedback = new HuntFeedback(BUILT_IN),
): Promise<HuntResult> {
  const context = new FakeContext();
  context.progress.log = (text) => void log.push(text);
  return await hunt(new Series(context, { budgetMs }), {
    plansMax: 100,
    feedback,
    run: async (number) => {
      context.clockMs += 1000;
      return {
        plan,
        failures: [],
        doubts: [],
        evidence: [],
        unproven: [],
        idle: [],
        status: number in ends ? "INCONCLUSIVE" : "PASS",
        folder: `run ${number}`,
        ...ends[number],
      };
    },
    shrink: async ({ folder }, failure, budgetMs) => {
      context.clockMs += budgetMs / 2;
      shrunk.push([failure, folder, context.clockMs]);
      return null;
    },
    discard: ({ folder }) => log.push(`${folder} is removed`),
  });
}

test("equal failures form one group, and the remaining budget goes to shrinking the first failure of a run", async () => {
  const shrunk: unknown[] = [];
  const { plans, kinds } = await runHunt(20_000, SOME, shrunk);
  assert.equal(plans, 14);
  assert.deepEqual(
    kinds.map(({ failure, count, first }) => [failure, count, first.folder]),
    [
      [UNORDERED, 2, "run 3"],
      [EXPIRY, 2, "run 3"],
      [UNDECIDED, 1, "run 4"],
    ],
  );
  assert.deepEqual(shrunk, [[UNORDERED, "run 3", 17_000]]);
});

test("a hunt keeps the first three runs whose failure a stall excused, and lists their seeds", async () => {
  const excused = waive("stalled-host", { subject: "liveness", kind: "liveness", summary: "reads hung" });
  const trial = trialOf(verdictOf({ liveness: [excused] }), []);
  const ends = Object.fromEntries([1, 2, 4, 7].map((i) => [i, { ...trial, plan: { ...plan, seed: 100 + i } }]));
  const log: string[] = [];
  const feedback = new HuntFeedback(BUILT_IN);
  const result = await runHunt(100_000, ends, [], log, feedback);
  assert.deepEqual(
    log.filter((line) => line.endsWith("is removed")),
    ["run 7 is removed"],
  );
  assert.deepEqual([result.failed, feedback.stored.failures], [0, {}]);
  const outcome = outcomeOfHunt(result, { interruptedBy: null, durationMs: 1, detailsOf: () => [] });
  const { proof } = huntDocument({ ...result, states: [] }, outcome, { target: "t", seed: 100, commandOf: () => "" });
  assert.equal(outcome.status, "PASS");
  assert.match(
    JSON.stringify(proof),
    /excused a failure in 4 runs\. Run the kept folders of seeds 101, 102, 104 again/,
  );
});

test("a stall during a fault is worth keeping only if the fault timed out", () => {
  const verdict = verdictOf({ doubts: [{ cause: "host-stall", fault: "kill", text: "" }] });
  const doubtsAfter = (cause: "restart-timeout" | "no-effect") =>
    trialOf(verdict, [{ atNs: 0, kind: "fault-unproven", fault: "kill", cause, reason: "" }]).doubts;
  assert.deepEqual(doubtsAfter("restart-timeout"), [{ kind: "inconclusive", cause: "host-stall" }]);
  assert.deepEqual(doubtsAfter("no-effect"), []);
});

test("a hunt with nothing to shrink spends its whole budget on plans", async () => {
  assert.equal((await runHunt(20_000, { 4: { doubts: [UNRESPONSIVE] } })).plans, 20);
  assert.deepEqual(huntJson(await runHunt(3000)), {
    plans: 3,
    passed: 3,
    partial: 0,
    failed: 0,
    groups: [],
    kinds: [],
    idle: [],
    coverage: [],
  });
});

test("a run whose fault had no effect is reported, and does not count as passed", async () => {
  const log: string[] = [];
  const ends = { 1: { unproven: ["fault kill could not be verified: n1 runs"] } };
  assert.deepEqual(huntJson(await runHunt(3000, ends, [], log)), {
    plans: 3,
    passed: 2,
    partial: 0,
    failed: 0,
    groups: [],
    kinds: [],
    idle: [],
    coverage: [],
  });
  assert.deepEqual(log, ["p: fault kill could not be verified: n1 runs"]);
});

test("runs that verified only some of their faults do not make a hunt pass", () => {
  const facts = { interruptedBy: null, durationMs: 1, detailsOf: () => [] };
  const statusOf = (passed: number, partial: number) =>
    outcomeOfHunt(
      {
        plans: 3,
        passed,
        partial,
        failed: 0,
        groups: [],
        kinds: [],
        idle: [],
        drawnOnce: [],
        coverage: [],
        runs: [{ evidence: [], times: 3 }],
      },
      facts,
    ).status;
  assert.deepEqual([statusOf(1, 2), statusOf(0, 3)], ["PASS", "INCONCLUSIVE"]);
});

test("a check with nothing to check is reported, and counts as idle if that happens in most of its runs", async () => {
  const log: string[] = [];
  const idle = { idle: ["watch"] };
  assert.deepEqual(huntJson(await runHunt(3000, { 1: idle }, [], log)), {
    plans: 3,
    passed: 2,
    partial: 0,
    failed: 0,
    groups: [],
    kinds: [],
    idle: [],
    coverage: [],
  });
  assert.deepEqual(log, ["p: nothing to check for watch"]);
  assert.deepEqual((await runHunt(3000, { 0: idle, 2: idle })).idle, ["watch"]);
});

test("only three runs of a group keep their folders, but all are counted", async () => {
  const log: string[] = [];
  const ends = Array.from({ length: 5 }, () => ({ doubts: [UNDECIDED] }));
  assert.equal((await runHunt(5000, ends, [], log)).kinds[0]?.count, 5);
  assert.deepEqual(
    log.filter((text) => text.endsWith("removed")),
    ["run 3 is removed", "run 4 is removed"],
  );
});

test("a new violation gets a group of its own, even behind a frequent one", async () => {
  const ends = Array.from({ length: 12 }, (_, i) => ({ failures: [UNORDERED, i < 11 ? EXPIRY : CRASH] }));
  const { kinds } = await runHunt(20_000, ends);
  assert.deepEqual(
    kinds.map(({ failure, count }) => [failure, count]),
    [
      [UNORDERED, 12],
      [EXPIRY, 11],
      [CRASH, 1],
    ],
  );
});

test("a hunt passes only if no run failed and at least half were conclusive", async () => {
  const exitCodeOf = async (ends: Ends, interruptedBy: "SIGINT" | null = null) =>
    outcomeOfHunt(await runHunt(10_000, ends), { interruptedBy, durationMs: 0, detailsOf: () => [] }).exitCode;
  const undecided = (count: number): Ends =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => [i, { evidence: [doubt("missing-data")] }]));
  const stuck = { failures: failuresOf(verdictOf({ liveness: [OUTAGE] })) };
  assert.equal(await exitCodeOf({}), 0);
  assert.equal(await exitCodeOf(undecided(5)), 0);
  assert.equal(await exitCodeOf(undecided(6)), 3);
  assert.equal(await exitCodeOf({ 1: trialOf(verdictOf({ checks: [THREW] }), []) }), 3);
  const unresponsive = (length: number): Ends =>
    Array.from({ length }, () => ({ doubts: [UNRESPONSIVE], evidence: [doubt("nothing-to-check")] }));
  assert.deepEqual([await exitCodeOf(unresponsive(5)), await exitCodeOf(unresponsive(6))], [0, 3]);
  assert.equal(await exitCodeOf({ 1: stuck }), 1);
  assert.equal(await exitCodeOf({ 1: { failures: [CRASH] } }), 1);
  assert.equal(await exitCodeOf({}, "SIGINT"), 130);
  assert.equal(await exitCodeOf({ 1: stuck, 2: { failures: [EXPIRY, CRASH] } }, "SIGINT"), 2);
});

test("two rules of one check form two groups, and the JSON keeps its released fields", async () => {
  const result = await runHunt(20_000, {
    0: { failures: [EXPIRY], doubts: [UNRESPONSIVE] },
    1: { failures: [WRONG_TTL] },
  });
  const first = { plan, unproven: [], idle: [], passed: false };
  assert.deepEqual((huntJson(result) as { kinds: unknown }).kinds, [
    {
      failure: "lease (Expiry)",
      cause: EXPIRY,
      isNew: true,
      foundAfterMs: 1000,
      count: 1,
      first: { ...first, folder: "run 0", broken: ["lease (Expiry)"], odd: ["too little was answered"] },
      shrunk: null,
    },
    {
      failure: "too little was answered",
      cause: UNRESPONSIVE,
      isNew: true,
      foundAfterMs: 1000,
      count: 1,
      first: { ...first, folder: "run 0", broken: ["lease (Expiry)"], odd: ["too little was answered"] },
      shrunk: null,
    },
    {
      failure: "lease (TTL)",
      cause: WRONG_TTL,
      isNew: true,
      foundAfterMs: 2000,
      count: 1,
      first: { ...first, folder: "run 1", broken: ["lease (TTL)"], odd: [] },
      shrunk: null,
    },
  ]);
});

test("classes and shapes are kinds of their own, and each cause is shrunk once", async () => {
  const stale = { kind: "violation", check: "linearizable", class: "stale read", shape: "range" } as const;
  const all = [stale, { ...stale, shape: "txn" }, { ...stale, class: "lost write" }];
  const shrunk: [unknown][] = [];
  const ends = all.map((failure) => ({
    failures: [failure],
    diagnoses: [{ cause: failure.class, symptoms: [failure], match: null }],
  }));
  const { kinds } = await runHunt(20_000, ends, shrunk);
  assert.deepEqual(
    kinds.map(({ failure }) => failure),
    all,
  );
  assert.deepEqual(
    shrunk.map(([failure]) => failure),
    [all[0], all[2]],
  );
});

test("a later hunt lists its new findings first, shrinks only those, and still fails for the others", async () => {
  const earlier = new HuntFeedback(BUILT_IN);
  await runHunt(2000, [{ failures: [UNORDERED] }], [], [], earlier);
  const shrunk: [unknown][] = [];
  const ends = [{ failures: [UNORDERED] }, { failures: [CRASH] }];
  const result = await runHunt(9000, ends, shrunk, [], new HuntFeedback(BUILT_IN, earlier.stored));
  const { reasons, exitCode } = outcomeOfHunt(result, { interruptedBy: null, durationMs: 0, detailsOf: () => [] });
  assert.deepEqual([reasons.map(({ kind }) => kind), exitCode], [["crash", "violation"], 2]);
  assert.deepEqual(
    shrunk.map(([failure]) => failure),
    [CRASH],
  );
});

/** The outcome of a hunt of about ten runs. */
async function outcomeOf(ends: Ends): Promise<Outcome> {
  return outcomeOfHunt(await runHunt(10_000, ends), { interruptedBy: null, durationMs: 0, detailsOf: () => [] });
}

function reasonsOf({ reasons }: Outcome): readonly string[] {
  return reasons.map(({ kind, cause }) => cause ?? kind);
}

test("a violation hides neither the outage nor the check that threw in its run", async () => {
  const verdict = verdictOf({ checks: [{ ...VALID, verdict: "invalid" }, THREW], liveness: [OUTAGE] });
  const outcome = await outcomeOf([trialOf(verdict, [])]);
  assert.deepEqual(reasonsOf(outcome), ["violation", "liveness", "check-threw"]);
  // A suite matches its known failures by the group's name.
  assert.equal(outcome.reasons[1]?.subject, "liveness failure");
});

test("waiver ended-early stops at an outage, a check that threw and an application's violation", async () => {
  const lacking = { ...VALID, verdict: "unknown", cause: "missing-data" } as const;
  const app = { ...VALID, check: "app-view", subject: "application", verdict: "invalid" } as const;
  const reasonsWith = async (facts: object) =>
    reasonsOf(await outcomeOf(Array(10).fill(trialOf(verdictOf({ crashed: ["n1"], ...facts }), [], true))));
  assert.deepEqual(await reasonsWith({ checks: [lacking], liveness: [doubt("no-result")] }), ["crash"]);
  assert.deepEqual(await reasonsWith({ liveness: [OUTAGE] }), ["crash", "liveness"]);
  assert.deepEqual(await reasonsWith({ checks: [THREW, app] }), [
    "crash",
    "too-few-runs",
    "check-threw",
    "store-failed",
  ]);
});

test("waiver partial-run stops above half of a run's faults, and above half of a check's runs", async () => {
  const faults = Array(4).fill({ fault: { kind: "kill" } });
  const unverified = (count: number) =>
    outcomeOf(
      Array(9).fill({
        plan: { ...plan, faults },
        unproven: Array(count).fill(""),
        evidence: [doubt("fault-unverified")],
      }),
    );
  assert.deepEqual(reasonsOf(await unverified(2)), []);
  assert.deepEqual(reasonsOf(await unverified(3)), ["too-few-runs", "fault-unverified"]);
  const idle = (runs: number) =>
    outcomeOf(Array(runs).fill({ idle: ["watch"], evidence: [doubt("nothing-to-check")] }));
  assert.deepEqual(reasonsOf(await idle(5)), []);
  assert.deepEqual(reasonsOf(await idle(6)), ["nothing-to-check"]);
});

test("a hunt counts what was waived in all of its runs", async () => {
  const checks = [{ ...VALID, tolerated: [{ deviation: "some", count: 7, summary: "" }] }];
  const passed = trialOf(verdictOf({ checks }), []);
  const undecided = trialOf(verdictOf({ checks, liveness: [doubt("unsettled")] }), []);
  const { status, notes } = await outcomeOf([passed, undecided, undecided]);
  assert.equal(status, "PASS");
  assert.deepEqual(
    notes.flatMap(({ waived }) => (waived ? `${waived.by} ${waived.count}` : [])),
    ["deviation 21", "generated-plans 2"],
  );
});

test("a failure without a group still fails the hunt, and a group of doubts is no result", async () => {
  assert.deepEqual(reasonsOf(await outcomeOf([{ evidence: [{ ...OUTAGE, kind: "threshold" }] }])), ["threshold"]);
  assert.deepEqual(reasonsOf(await outcomeOf(Array(10).fill({ doubts: [UNDECIDED] }))), ["too-few-runs"]);
});

test("the only plan that drew a check does not decide a hunt, unless no other passed", async () => {
  const weak = { plan: { ...plan, checks: ["lease"] }, idle: ["lease"], evidence: [doubt("nothing-to-check")] };
  const { status, waived } = await outcomeOf([weak]);
  assert.deepEqual([status, waived], ["PASS", [{ by: "partial-run", count: 1 }]]);
  assert.deepEqual((await runHunt(10_000, [weak])).idle, ["lease"], "the JSON still names the check");
  assert.deepEqual(reasonsOf(await outcomeOf([weak, weak])), ["nothing-to-check"]);
  const alone = outcomeOfHunt(await runHunt(1000, [weak]), { interruptedBy: null, durationMs: 0, detailsOf: () => [] });
  assert.deepEqual(reasonsOf(alone), ["too-few-runs"]);
});
