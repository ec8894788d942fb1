/** When a trial ends, with a real member. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import type { FaultKind } from "../../../../src/harness/faults/fault.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { parsePlan, validatePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { plainPlan } from "../../../../src/harness/reproduce/hunt/baseline.ts";
import { TrialRunner } from "../../../../src/harness/reproduce/trials/runner.ts";
import { Series } from "../../../../src/harness/run/series/series.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { FakeContext } from "../../run/series/series-context.ts";

const ABORT: FaultKind = {
  name: "abort",
  description: "Crashes the first member.",
  settings: z.strictObject({}),
  minMembers: () => 1,
  async inject(_, { cluster }) {
    process.kill(cluster.members[0]?.pid as number, "SIGABRT");
    return { members: ["n1"], description: "crashed" };
  },
};
const PLAN = `
name: long
members: 1
phases:
  - { name: first, open: { ratePerSecond: 10 }, duration: 10m, mix: { put: 1 } }
  - { name: second, open: { ratePerSecond: 10 }, duration: 10m, mix: { put: 1 } }
faults: [{ abort: {}, phase: first, at: 100ms, duration: 100ms }]
`;

test("a first plan that cannot start ends the series only if a plain plan cannot start either", async (t) => {
  const text = "name: p\nmembers: 1\nphases: [{ name: p, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 } }]";
  const good = parsePlan(text, "good", () => 1, BUILT_IN);
  const bad = parsePlan(`${text}\nflags: { no-such-flag: 1 }`, "bad", () => 1, BUILT_IN);
  const runFirst = (base: typeof good) => {
    const series = new Series({ ...new FakeContext(), environment: process.env });
    const options = { registry: BUILT_IN, reportsDir: temporaryDirectory(t), plainPlan: plainPlan(base, BUILT_IN) };
    return new TrialRunner(series, options).run(bad);
  };
  assert.deepEqual(validatePlan(plainPlan(good, BUILT_IN), BUILT_IN), []);
  assert.deepEqual((await runFirst(good)).doubts, [{ kind: "inconclusive", cause: "no-verdict" }]);
  await assert.rejects(runFirst(bad), /no-such-flag/);
});

test("a trial ends at its first crash, which is all that it reports", { timeout: 120_000 }, async (t) => {
  const registry = { ...BUILT_IN, faults: [...BUILT_IN.faults, ABORT] };
  const series = new Series({ ...new FakeContext(), environment: process.env });
  const trials = new TrialRunner(series, { registry, reportsDir: temporaryDirectory(t), noPage: true });
  const plan = parsePlan(PLAN, "long", () => 1, registry);
  let events: readonly RunEvent[] = [];
  const { status, failures, doubts, evidence } = await trials.run(plan, "trial", (all) => {
    events = all;
  });
  assert.deepEqual([status, failures, doubts], ["FAIL", [{ kind: "crash", site: null }], []]);
  assert.deepEqual(
    evidence.filter(({ kind }) => kind === "inconclusive"),
    [],
  );
  assert.deepEqual(
    events.flatMap((event) => (event.kind === "phase-started" ? event.phase : [])),
    ["first"],
  );
});
