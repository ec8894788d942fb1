/** `faultline run --repeat`: its exit code and output, with fake runs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { repeatResult, runLines } from "../../../src/commands/run/repeat.ts";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { summarize } from "../../../src/harness/bench/vary/metrics.ts";
import { combine } from "../../../src/harness/checks/verdict.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";
import { RunError } from "../../../src/harness/run/error.ts";
import type { RunResult } from "../../../src/harness/run/options.ts";
import { repeatRuns } from "../../../src/harness/run/series/repeat.ts";
import { FakeContext } from "../../harness/run/series/series-context.ts";

const KINDS = { 0: "valid", 1: "valid", 2: "invalid", 3: "unknown", 130: "unknown" } as const;

/** A run that ends with this exit code, or with this error. */
type End = keyof typeof KINDS | Error;

interface RepeatOutput {
  readonly exitCode: number;
  readonly printed: readonly string[];
  readonly seeds: readonly number[];
}

function result(code: keyof typeof KINDS): RunResult {
  const kind = KINDS[code];
  const verdict = combine({
    run: "r",
    planned: [],
    checks: [{ check: "lease", verdict: kind, summary: "s", findings: [], findingsTotal: 0, tookMs: 0 }],
    interruptedBy: code === 130 ? "SIGINT" : null,
    crashed: code === 1 ? ["n1"] : [],
    doubts: [],
    silentPhases: [],
    staleness: [],
    serializableAsLinearizable: "unknown",
  });
  return {
    samples: {} as RunResult["samples"],
    server: {} as RunResult["server"],
    verdict,
    leases: null,
    reportPath: "reports/r/report.html",
  };
}

/** Ctrl-C arrives during the run with the index `interruptIn`. */
async function repeat(ends: readonly End[], json = false, interruptIn = -1): Promise<RepeatOutput> {
  const seeds: number[] = [];
  const printed: string[] = [];
  const context = new FakeContext();
  const times = ends.length;
  const run = async (seed: number): Promise<RunResult> => {
    seeds.push(seed);
    if (seed - 100 === interruptIn) context.interruption.by = "SIGINT";
    const end = ends[seed - 100] as End;
    if (end instanceof Error) throw end;
    return result(end);
  };
  const repeated = await repeatRuns(
    {
      times,
      firstSeed: 100,
      run,
      commandOf: (seed) => `faultline run p --seed ${seed}`,
      onRun: async (one, number) => void printed.push(runLines(one, number, times).join("\n")),
    },
    context,
  );
  const shown = repeatResult("p", times, repeated);
  const [{ outcome, json: document }, text] = [shown, terminalText(shown)];
  return { exitCode: outcome.exitCode, printed: json ? [JSON.stringify(document)] : [...printed, text], seeds };
}

test("the exit code is the most severe one, in the order 2, 1, 70, 69, 3, 0", async () => {
  const environment = new RunError("no such thing", "environment");
  assert.equal((await repeat([0, 0])).exitCode, 0);
  assert.equal((await repeat([0, 1, 0])).exitCode, 1);
  assert.equal((await repeat([1, 3, 0])).exitCode, 1);
  assert.equal((await repeat([3, environment, 1])).exitCode, 1);
  assert.equal((await repeat([3, environment, 0])).exitCode, 69);
  assert.equal((await repeat([0, 3, 0])).exitCode, 3);
  assert.equal((await repeat([0, environment, new Error("a bug")])).exitCode, 70);
  assert.equal((await repeat([0, new Error("a bug"), environment, 2, 3])).exitCode, 2);
});

test("each run gets a line, a failed run its repeat command, and the failure rate comes last", async () => {
  const { printed, seeds } = await repeat([0, 2, 3, 2]);
  assert.deepEqual(seeds, [100, 101, 102, 103]);
  assert.equal(printed.length, 5);
  assert.match(printed[0] ?? "", /^run 1 of 4 {2}seed 100 .* PASS {2}All checks passed: lease$/);
  assert.match(printed[1] ?? "", /^run 2 of 4 {2}seed 101 .* FAIL {2}Consistency violation: lease\n/);
  assert.match(printed[1] ?? "", /\n {2}repeat {3}faultline run p --seed 101$/);
  assert.equal(
    printed[4]?.split("\n\n")[0],
    "FAIL  2 of 4 runs failed; run 2: Consistency violation (lease): s\n  2 of 4 runs had a consistency violation: lease in 2; 1 passed; 1 inconclusive",
  );
  assert.match(printed[4] ?? "", /\nrepeat {3}faultline run p --seed 101$/);
});

test("the metrics of the runs precede the outcome", () => {
  const runs = [1e6, 4e6].map((value) => [{ name: "put.run.p50", value, unit: "ns", better: "lower" } as const]);
  const repeated = { outcome: result(0).verdict.outcome, runs: [], violations: {} };
  const shown = repeatResult("p", 2, repeated, summarize(["put.run.p50"], [runs]));
  assert.match(terminalText(shown), /\nput.run.p50 +2.00 ms .* 2 +1.00 ms +4.00 ms\n\nPASS/);
});

test("the limits of the runs follow their metrics", () => {
  const repeated = { outcome: result(0).verdict.outcome, runs: [], violations: {} };
  const shown = repeatResult(
    "p",
    2,
    repeated,
    [],
    [[{ name: "the host", kind: "host-stall", evidence: "frozen for 3.0 s" }], []],
  );
  assert.match(terminalText(shown), /^ {2}Caveat: The store may be faster than measured, because the host stalled\./m);
  assert.match(terminalText(shown, { verbose: true }), /^Limited by the host in 1 of 2 runs\.$/m);
});

test("an error in the first run ends the series; a later error is only counted", async () => {
  const absent = new RunError("etcd is not here", "environment");
  const first = await repeat([absent, 0]);
  assert.deepEqual([first.exitCode, first.seeds.length], [69, 1]);
  assert.match(first.printed[0] ?? "", /NO VERDICT \(69\) {2}etcd is not here$/);
  const later = await repeat([0, absent, 0]);
  assert.equal(later.seeds.length, 3);
  assert.match(later.printed.at(-1) ?? "", /0 of 3 runs had a consistency violation; 2 passed; 1 without a verdict$/m);
});

test("Ctrl-C ends the series after the current run, and a violation still decides the exit code", async () => {
  const stopped = await repeat([0, 130, 0, 0], false, 1);
  assert.deepEqual([stopped.exitCode, stopped.seeds.length], [130, 2]);
  const broken = await repeat([2, 130, 0], false, 1);
  assert.equal(broken.exitCode, 2);
});

test("--json prints one document with every run", async () => {
  const { printed } = await repeat([0, 2, new RunError("full", "environment")], true);
  assert.equal(printed.length, 1);
  const { planned, exitCode, broken, runs } = JSON.parse(printed[0] ?? "");
  assert.deepEqual([planned, exitCode, broken], [3, 2, { lease: 1 }]);
  assert.deepEqual(
    runs.map((run: { seed: number; exitCode: number; error: string | null; verdict: Verdict | null }) => [
      run.seed,
      run.exitCode,
      run.error,
      run.verdict?.verdict ?? null,
    ]),
    [
      [100, 0, null, "valid"],
      [101, 2, null, "invalid"],
      [102, 69, "full", null],
    ],
  );
});
