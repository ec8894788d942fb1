/** An abridged history gives the same baselines, regressions and onsets as the whole one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openLimitsOf } from "../../../src/harness/metrics/trends/open-limits.ts";
import { standingsOf } from "../../../src/harness/metrics/trends/standing.ts";
import { decideOutcome, type Evidence } from "../../../src/harness/model/outcome.ts";
import { runSubject, type SuiteEntry, type SuiteRun } from "../../../src/harness/model/suite-run.ts";
import { openLimitSteps } from "../../../src/harness/report/text/open-limit.ts";
import { Abridger } from "../../../src/harness/stored/abridged-run.ts";
import { withOnsets } from "../../../src/harness/suite/onset/onsets.ts";
import { historyEvidence } from "../../../src/harness/suite/result/against-history.ts";
import { generatedHistory } from "../report/dashboard/generated.ts";

const TARGET = "ts@git:main";
const GATE = { failsOnRegression: true, accepted: [], thresholds: [], followsRenames: true } as const;
const LOST: Evidence = { subject: "check acknowledged", kind: "violation", summary: "A write was lost" };
const LENGTH = 90;

/** A comparison that fails its limit from the 20th night on, and is undecided from the 30th. */
function comparedEntry(like: SuiteEntry, night: number): SuiteEntry {
  const status = night < 20 ? "PASS" : night < 30 ? "FAIL" : "INCONCLUSIVE";
  const limit = { text: "put.steady.p99 +10%", share: 0.1, required: true };
  const change = { metric: "put.steady.p99", unit: "ns", pairs: 8, low: null, high: null, limit, status } as const;
  const pinned = { target: "ts=old", build: { version: "1", commit: null, dirty: false, hash: "old" } };
  const changes = [{ ...change, change: night < 20 ? 0.01 : 0.3 }];
  return { ...like, plan: "paired", part: "compare", figures: [], comparison: { pinned, changes } };
}

/** Each night tests a new commit, and reports its regressions. The host is replaced after they were confirmed. */
function nights(): readonly SuiteRun[] {
  const history: SuiteRun[] = [];
  for (const [i, generated] of generatedHistory({
    length: LENGTH,
    plans: 3,
    metrics: 2,
    seed: 1,
    failures: 0,
  }).entries()) {
    const build = { version: "1", commit: `${i}`.padStart(40, "a"), dirty: false, hash: `${i}` };
    const entries = generated.runs
      .filter(({ target }) => target === "ts")
      .map((run) => ({ ...run, target: TARGET, build, evidence: run.outcome === "failed" ? [LOST] : [] }));
    const runs = [...entries, comparedEntry(entries[0] as SuiteEntry, i)];
    const machine = { ...generated.machine, cpu: i < LENGTH - 2 ? "old" : "new" };
    const current = { ...generated, machine, runs, gate: GATE };
    const failed = runs.flatMap((run) => (run.outcome === "failed" ? { ...LOST, subject: runSubject(run) } : []));
    const evidence = [...failed, ...historyEvidence(current, GATE, history)];
    history.push({ ...current, outcome: decideOutcome([], evidence) });
  }
  return history;
}

test("an abridged history leads to the same evidence, steps and onsets", () => {
  const whole = nights();
  const current = whole.at(-1) as Parameters<typeof withOnsets>[0];
  const resultsWith = (history: readonly SuiteRun[]) => ({
    evidence: historyEvidence(current, GATE, history),
    inherited: standingsOf(current, history, []).map(({ regression }) => regression?.inheritedAcross),
    steps: openLimitSteps(openLimitsOf(current, history)),
    onsets: withOnsets(current, history, []).runs.flatMap(({ onsets = [] }) => onsets),
  });
  const expected = resultsWith(whole.slice(0, -1));
  assert.ok(expected.inherited.includes("host"));
  assert.ok(expected.steps.length > 0);
  assert.ok(expected.onsets.some(({ subject, bad }) => subject === `writes on ${TARGET}` && bad.commit.endsWith("87")));
  const abridger = new Abridger();
  assert.deepEqual(resultsWith(whole.slice(0, -1).map((one) => abridger.abridge(one))), expected);
});
