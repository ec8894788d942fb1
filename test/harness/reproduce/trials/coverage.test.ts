/** What a hunt counts as exercised, on the records of the example run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BUILT_IN, type Registry } from "../../../../src/harness/registry.ts";
import {
  type Coverage,
  coverageOfRun,
  mergeCoverage,
  unreachedIn,
} from "../../../../src/harness/reproduce/trials/coverage.ts";
import { readEvents, readPlan, readSamples, readVerdict } from "../../../../src/harness/stored/run-files.ts";

const EXAMPLE = "reports/example";
const RUN = {
  plan: readPlan(EXAMPLE),
  events: readEvents(EXAMPLE),
  verdict: readVerdict(EXAMPLE),
  samples: readSamples(EXAMPLE),
};

function verifiedIn(changes: object, name: string): number | undefined {
  return coverageOfRun({ ...RUN, ...changes }, BUILT_IN).find((row) => row.name === name)?.verified;
}

test("a fault is verified only if it was injected and took effect", () => {
  const unproven = RUN.plan.faults.map(({ name }) => ({ kind: "fault-unproven", fault: name }));
  assert.deepEqual(
    [RUN.events, [], [...RUN.events, ...unproven]].map((events) => verifiedIn({ events }, "partition")),
    [1, 0, 0],
  );
});

test("an operation and a workload need a success, and a check needs a verdict", () => {
  assert.deepEqual([verifiedIn({}, "put"), verifiedIn({ samples: {} }, "put")], [1, 0]);
  const withLocks = (ok: number) => ({
    plan: { ...RUN.plan, locks: {} },
    samples: { account: [{ workload: "locks", outcomes: { ok } }] },
  });
  assert.deepEqual(
    [{}, withLocks(0), withLocks(1)].map((run) => verifiedIn(run, "locks")),
    [undefined, 0, 1],
  );
  const withWatch = (verdict: string) => verifiedIn({ verdict: { checks: [{ check: "watch", verdict }] } }, "watch");
  assert.deepEqual(["valid", "invalid", "unknown"].map(withWatch), [1, 1, 0]);
});

test("a rule is missing only if every run with a verdict missed it", () => {
  const watch = (verified: number, ...missing: string[]): Coverage => ({
    area: "check",
    name: "watch",
    planned: 1,
    verified,
    missing,
  });
  const merged = mergeCoverage([watch(0), watch(1, "Atomic", "Resumable"), watch(0), watch(1, "Resumable", "Unique")]);
  assert.deepEqual(merged, [{ ...watch(2, "Resumable"), planned: 4 }]);
  assert.ok(unreachedIn(merged, BUILT_IN).some(({ name }) => name === "watch (Resumable)"));
});

test("every declared kind that no run verified is listed with its reason, also that of a plugin", () => {
  const registry = { ...BUILT_IN, faults: [...BUILT_IN.faults, { name: "hiccup" }] } as Registry;
  const fault = (name: string, verified: number): Coverage => ({
    area: "fault",
    name,
    planned: 1,
    verified,
    missing: [],
  });
  const reasons = new Map(
    unreachedIn([fault("kill", 1), fault("pause", 0)], registry).map(({ name, reason }) => [name, reason]),
  );
  assert.deepEqual(
    ["kill", "pause", "hiccup", "upgrade", "nemesis", "revoke-lease"].map((name) => reasons.get(name)),
    [undefined, "unverified", "not-drawn", "needs-build", "never-drawn", "needs-application"],
  );
});
