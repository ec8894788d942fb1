/** Which phases count as limited by the load generator. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { saturatedPhases } from "../../../src/harness/load/saturation.ts";

test("a phase without load has no bottleneck", () => {
  const common = { measured: true, durationMs: 1000, loop: { kind: "closed", concurrency: 1 } } as const;
  const phases = [
    { ...common, name: "idle", mix: {} },
    { ...common, name: "puts", mix: { put: 1 } },
  ];
  const runs = phases.map(({ name }) => ({ phase: name, busy: 1 }));
  deepEqual(saturatedPhases(phases, runs), [{ kind: "generator-saturated", phase: "puts", busyPercent: 100 }]);
});
