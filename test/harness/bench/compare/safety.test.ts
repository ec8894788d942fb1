/** Which results of a safety run lead to a second attempt. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { runSafety } from "../../../../src/harness/bench/compare/safety.ts";
import { combine, type VerdictInput } from "../../../../src/harness/checks/verdict.ts";
import type { RunResult } from "../../../../src/harness/run/options.ts";
import { FakeContext } from "../../run/series/series-context.ts";

function result(input: Partial<VerdictInput>): RunResult {
  const check = { check: "watch", verdict: "valid", summary: "", findings: [], findingsTotal: 0, tookMs: 0 } as const;
  const verdict = combine({
    run: "run",
    planned: ["watch"],
    checks: [check],
    silentPhases: [],
    staleness: [],
    serializableAsLinearizable: "valid",
    interruptedBy: null,
    crashed: [],
    doubts: [],
    ...input,
  });
  return {
    verdict,
    samples: { command: "faultline run", durationNs: 1 } as RunResult["samples"],
    server: {} as RunResult["server"],
    leases: null,
    reportPath: "",
  };
}

/** The kinds of evidence when the first attempt ends as `first` says and a second attempt would pass. */
async function kindsAfter(first: Partial<VerdictInput>): Promise<readonly string[]> {
  const { evidence } = await runSafety("B", async (attempt) => result(attempt === 1 ? first : {}), new FakeContext());
  return evidence.map(({ kind }) => kind);
}

test("an inconclusive attempt is repeated once, and remains as a warning", async () => {
  const doubts = [{ cause: "fault-unverified", text: "the fault had no effect" } as const];
  assert.deepEqual(await kindsAfter({ doubts }), ["warning", "pass"]);
  const { evidence } = await runSafety("B", async () => result({ doubts }), new FakeContext());
  assert.deepEqual(
    evidence.map(({ kind }) => kind),
    ["warning", "inconclusive"],
  );
});

test("a run with a crash, a liveness failure, an unresponsive phase or a signal is never repeated", async () => {
  const doubts = [{ cause: "fault-unverified", text: "the fault had no effect" } as const];
  assert.deepEqual(await kindsAfter({ crashed: ["n1"], doubts }), ["crash", "inconclusive"]);
  assert.deepEqual(await kindsAfter({ liveness: [{ subject: "liveness", kind: "liveness", summary: "" }] }), [
    "liveness",
  ]);
  const silentPhases = [{ phase: "steady" }] as unknown as VerdictInput["silentPhases"];
  assert.deepEqual(await kindsAfter({ silentPhases, doubts }), ["inconclusive"]);
  assert.deepEqual(await kindsAfter({ interruptedBy: "SIGINT" }), ["SIGINT"]);
});
