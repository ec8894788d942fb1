/** What the runs of a pair mean for a comparison, and how they keep in step. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Barrier } from "../../../../src/harness/bench/compare/barrier.ts";
import { benchEvidence } from "../../../../src/harness/bench/compare/bench.ts";
import { conclude } from "../../../../src/harness/bench/compare/conclude.ts";
import { DOUBT_CAUSES } from "../../../../src/harness/model/doubts.ts";
import { about, decideOutcome, type Evidence } from "../../../../src/harness/model/outcome.ts";
import { findingsOf, pairOf } from "./simulated.ts";

test("waiver partial-run stops at any other doubt of a pair, and at a store that served nothing", () => {
  const doubts = DOUBT_CAUSES.map((cause): Evidence => ({ subject: cause, kind: "inconclusive", cause, summary: "" }));
  const { reasons, waived } = benchEvidence(decideOutcome([], doubts), [], 100);
  assert.deepEqual(
    waived.map(({ cause, waived }) => [cause, waived?.by]),
    [["nothing-to-check", "partial-run"]],
  );
  assert.equal(reasons.length, doubts.length - 1);
  const idle = doubts.filter(({ cause }) => cause === "nothing-to-check");
  assert.equal(benchEvidence(decideOutcome([], idle), [], 0).reasons[0]?.cause, "unresponsive");
});

test("a violation counts, and a threshold of the plan does not", () => {
  const violation: Evidence = { ...about("check", "watch"), kind: "violation", summary: "" };
  const missed: Evidence = { ...about("threshold", "put.run.errors < 0.1%"), kind: "threshold", summary: "" };
  assert.deepEqual(benchEvidence(decideOutcome([], [missed, violation]), [], 100).reasons, [violation]);
});

test("the exit of a member carries the identity of its crash", () => {
  const exit = { kind: "member-exited", member: "n1", crashed: true, reason: "entry 7 is missing" };
  const [crash] = benchEvidence(decideOutcome([], []), [exit], 100).reasons;
  assert.deepEqual(crash?.failures, [{ kind: "crash", site: "entry N is missing" }]);
});

test("unequal hit rates are reported as unlike work", () => {
  const warningAt = (rateOfB: number): string | undefined => {
    const { a, b, ...pair } = pairOf(() => 1);
    const metric = "request.steady.hit-rate";
    const { outcome } = conclude(findingsOf([{ ...pair, a: { ...a, [metric]: 0.8 }, b: { ...b, [metric]: rateOfB } }]));
    return outcome.notes.find(({ subject }) => subject === "hit rate")?.summary;
  };
  assert.match(warningAt(0.43) ?? "", /unlike work: 80.* of the reads found their key in ts=<old>, 43.* in ts$/);
  assert.equal(warningAt(0.78), undefined);
});

test("a build that served fewer lists is named", () => {
  const warningAt = (ofA?: number, ofB?: number): string | undefined => {
    const { a, b, ...pair } = pairOf(() => 1);
    const metric = "list.steady.throughput";
    const { outcome } = conclude(findingsOf([{ ...pair, a: { ...a, [metric]: ofA }, b: { ...b, [metric]: ofB } }]));
    return outcome.notes.find(({ subject }) => subject === "list rate")?.summary;
  };
  assert.match(warningAt(2, 1.5), /: ts served 25.* fewer lists than ts=<old>,/);
  assert.match(warningAt(0, 2), /: ts=<old> served 100.* fewer lists than ts,/);
  assert.deepEqual([warningAt(2, 1.95), warningAt()], [undefined, undefined]);
});

test("a load waits for the other before every phase, until that one has ended", async () => {
  const barrier = new Barrier(2);
  let phases = 0;
  const faster = (async () => {
    for (; phases < 4; phases++) await barrier.arrive();
  })();
  for (const expected of [1, 2]) {
    await barrier.arrive();
    await setImmediate();
    assert.equal(phases, expected);
  }
  barrier.leave();
  await faster;
});
