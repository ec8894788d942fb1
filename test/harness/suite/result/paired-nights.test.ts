/** A suite's comparison with the previous build, from night to night. Real statistics decide scripted pairs of runs. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { terminalText } from "../../../../src/commands/shared/outcome-text.ts";
import { conclude } from "../../../../src/harness/bench/compare/conclude.ts";
import { evidenceOf, isNotable, ofPreviousBuild } from "../../../../src/harness/model/outcome.ts";
import type { Shard } from "../../../../src/harness/model/suite-run.ts";
import { resultMarkdown } from "../../../../src/harness/report/document/markdown.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { comparisonRecord } from "../../../../src/harness/suite/kinds/comparison-record.ts";
import { mergeShards } from "../../../../src/harness/suite/result/merge.ts";
import { asNoisy } from "../../../../src/harness/suite/result/noise.ts";
import { suiteRunResult } from "../../../../src/harness/suite/result/outputs.ts";
import { slowTest } from "../../../support/effort.ts";
import { CAPACITY, CPU, findingsOf, P99, PUT_P50, pairOf } from "../../bench/compare/simulated.ts";
import { fakeSuiteRunner, type ScriptedResult, suiteOf } from "../fake-runner.ts";

interface Night {
  /** Of `metric`, to the previous build's. */
  readonly ratio: number;
  readonly metric?: string;
  /** The largest deviation of a pair's log ratio. */
  readonly noise?: number;
  readonly limits?: readonly string[];
  readonly entry?: object;
  readonly pin?: string;
  readonly regressions?: string;
  readonly shard?: Shard;
  readonly alter?: (result: ScriptedResult) => ScriptedResult;
}

const GOOD: Night = { ratio: 1 };
const BAD: Night = { ratio: 1.1 };
const UNDECIDED: Night = { ratio: 1, noise: 0.4 };

function resultOf({ ratio, metric = CPU, noise = 0.01, limits, pin = "pin" }: Night, commit: string): ScriptedResult {
  const pairs = Array.from({ length: 10 }, (_, i) =>
    pairOf((name) => (name === metric ? ratio * Math.exp((noise * (i - 4.5)) / 4.5) : 1)),
  );
  const { judged, outcome, headline, exitCode } = conclude(findingsOf(pairs, limits));
  const a = { target: `ts@git:.#${pin}`, build: { version: "1", commit: pin, dirty: false } };
  return {
    exitCode,
    headline,
    evidence: evidenceOf(outcome).filter(isNotable),
    build: { version: "2", commit, dirty: false },
    comparison: comparisonRecord({ a, judged }),
    bisectEnds: { good: a.target, bad: `ts@git:.#${commit}` },
  };
}

/** Night N tests the commit cN, which is also in its target's name. */
async function runNights(t: TestContext, nights: readonly Night[]) {
  const fake = fakeSuiteRunner(t);
  const suiteRuns = [];
  for (const [i, night] of nights.entries()) {
    const { limits = [], pin = "pin", regressions = "fail", shard, alter = (result) => result } = night;
    const builds = { targets: [`ts@git:.#c${i + 1}`], against: `ts@git:.#${pin}` };
    const compare = [{ plan: "steady", limits, set: { members: 1 }, ...night.entry }];
    const text = JSON.stringify({ name: "own", budget: "20m", mustFail: null, regressions, compare });
    const suite = await suiteOf(text, builds);
    suiteRuns.push(await fake.run(suite, () => alter(resultOf(night, `c${i + 1}`)), { shard }));
  }
  const result = suiteRunResult(suiteRuns.at(-1), fake.reports, fake.reports, readSuiteHistory);
  return {
    statuses: suiteRuns.map(({ outcome }) => outcome.status).join(" "),
    history: readSuiteHistory(fake.reports).suiteRuns,
    result,
    text: terminalText(result).replaceAll(/\s+/g, " "),
  };
}

function withCrashedPin(result: ScriptedResult): ScriptedResult {
  return {
    ...result,
    exitCode: 1,
    evidence: [ofPreviousBuild({ subject: "pair 11", kind: "crash", summary: "n1 crashed" })],
  };
}

const SLOW_TAIL: Night = { metric: P99, ratio: 5 };
const UNDECIDED_TAIL: Night = { metric: P99, ratio: 1, noise: 1 };
for (const [title, nights, statuses] of [
  ["a limit fails without a history, and until the fix", [BAD, BAD, GOOD, UNDECIDED], "FAIL FAIL PASS INCONCLUSIVE"],
  ["undecided nights close no regression", [BAD, UNDECIDED, UNDECIDED], "FAIL FAIL FAIL"],
  ["a night without a result closes none", [BAD, { ...GOOD, alter: () => ({ exitCode: 69 }) }], "FAIL FAIL"],
  [
    "without `regressions: fail`, only tonight decides",
    [BAD, { ...UNDECIDED, regressions: "warn" }],
    "FAIL INCONCLUSIVE",
  ],
  [
    "a new pin accepts it, until it moves back",
    [BAD, { ...UNDECIDED, pin: "c1" }, UNDECIDED],
    "FAIL INCONCLUSIVE FAIL",
  ],
  [
    "a pin that fails closes nothing, whether it is the old or a new one",
    [BAD, { ...GOOD, alter: withCrashedPin }, { ...GOOD, pin: "c1", alter: withCrashedPin }, GOOD],
    "FAIL FAIL FAIL PASS",
  ],
  ["a limit above the change accepts it", [BAD, { ...UNDECIDED, limits: [`${CPU} +12%`] }], "FAIL INCONCLUSIVE"],
  ["a limit that is raised too little does not", [BAD, { ...UNDECIDED, limits: [`${CPU} +8%`] }], "FAIL FAIL"],
  ["a factor that passes does not close a percentage", [BAD, { ...UNDECIDED, limits: [`${CPU} 3x`] }], "FAIL FAIL"],
  [
    "an optional limit may be undecided only while it has no unresolved regression",
    [SLOW_TAIL, UNDECIDED_TAIL, GOOD, UNDECIDED_TAIL],
    "FAIL FAIL PASS PASS",
  ],
  [
    "a noisy node opens nothing",
    [{ ...BAD, alter: (one) => asNoisy({ ...one, missed: [] }) }, UNDECIDED],
    "PASS INCONCLUSIVE",
  ],
] as const)
  test(title, async (t) => assert.equal((await runNights(t, nights)).statuses, statuses));

test("a regression follows a renamed entry, but not to another plan", async (t) => {
  const renamed = await runNights(t, [GOOD, BAD, ...["a", "b"].map((name) => ({ ...UNDECIDED, entry: { name } }))]);
  assert.equal(renamed.statuses, "PASS FAIL FAIL FAIL");
  assert.match(renamed.text, /last good build is 2 \(c1\).* first bad one is 2 \(c2\)/);
  assert.doesNotMatch(renamed.text, /did not measure it/);
  const replaced = await runNights(t, [BAD, { ...UNDECIDED, entry: { name: "a", plan: "paired" } }]);
  assert.equal(replaced.statuses, "FAIL INCONCLUSIVE");
  assert.match(replaced.text, /\(compare steady .* did not measure it/);
});

test("lowering a limit takes back an acceptance, but not a fix", async (t) => {
  const limits = [`${CPU} +16%`];
  const { text, statuses } = await runNights(t, [GOOD, BAD, { ...BAD, limits }, UNDECIDED, BAD]);
  assert.equal(statuses, "PASS FAIL PASS FAIL FAIL");
  assert.match(text, /last good build is 2 \(c1\).* first bad one is 2 \(c2\)/);
  const fixed = await runNights(t, [{ ratio: 1.3, limits }, { ...BAD, limits }, UNDECIDED]);
  assert.equal(fixed.statuses, "FAIL PASS INCONCLUSIVE");
});

test("the message names the last good and the first bad build, and bisects from the pin", async (t) => {
  const { text, result } = await runNights(t, [GOOD, { ratio: 1.03 }, UNDECIDED, BAD, BAD]);
  assert.match(text, /last good build is 2 \(c2\) of 2026-01-02, and the first bad one is 2 \(c4\) of 2026-01-04/);
  const bisect = `faultline bisect steady --good 'ts@git:.#pin' --bad 'ts@git:.#c4' --set members=1 --limit '${CPU} +5%'`;
  for (const output of [text, resultMarkdown(result)])
    for (const line of [bisect, "--against 'ts@git:.#c5'", `${CPU} +16%`]) assert.ok(output.includes(line), output);
  assert.match(text, /CPU per request \+10\.0 % \+9\.\d to \+10\.\d % \+5 % FAIL/);
});

for (const night of [BAD, { metric: CAPACITY, ratio: 0.5 }, { metric: PUT_P50, ratio: 3.2, limits: [`${PUT_P50} 2x`] }])
  slowTest(`the printed limits accept a ratio of ${night.ratio}`, async (t) => {
    const { result } = await runNights(t, [night]);
    const limits = [...result.next.at(-1).text.matchAll(/`(\S+ \S+[%x])`/g)].map(([, limit]) => limit);
    assert.equal((await runNights(t, [night, { ...night, limits }])).statuses, "FAIL PASS");
  });

test("a merge keeps the changes, and an unresolved regression fails it although its shard was only undecided", async (t) => {
  const { history, statuses } = await runNights(t, [BAD, { ...UNDECIDED, shard: { index: 1, of: 2 } }]);
  assert.equal(statuses, "FAIL INCONCLUSIVE");
  const first = history[1];
  const merge = (digest: string) => {
    const shards = [first, { ...first, digest, shard: { index: 2, of: 2 }, runs: [] }];
    const results = shards.map((suiteRun, i) => ({ folder: `dir${i}`, suiteRun, unfinished: null }));
    return mergeShards(results, { name: "merged", now: new Date(first.startedAt), maxAgeMs: 1000, history });
  };
  assert.match(merge(first.digest).headline, /^Regression in CPU per request .* stays open, because .* undecided/);
  assert.equal(merge(first.digest).runs[0].comparison.changes[0].status, "INCONCLUSIVE");
  assert.equal(merge("another").runs[0].comparison, undefined);
});

test("a regression that has grown by more than its limit is bisected for that growth", async (t) => {
  const stepAfter = async (ratio: number) => (await runNights(t, [{ ratio: 1.06 }, { ratio }])).result.next[0];
  const grown = await stepAfter(1.6);
  assert.match(grown.text, /Find the commit that made the regression larger:$/);
  assert.match(grown.command, /--bad 'ts@git:\.#c2' .*cpu \+30%'$/);
  assert.match((await stepAfter(1.09)).command, /--bad 'ts@git:\.#c1' /);
});
