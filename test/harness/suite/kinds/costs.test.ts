/** A suite's comparison of costs, from night to night. The real verdict decides scripted pairs. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { shellLine } from "../../../../src/base/shell-word.ts";
import { terminalText } from "../../../../src/commands/shared/outcome-text.ts";
import { validate } from "../../../../src/commands/validate.ts";
import { concludeCosts } from "../../../../src/harness/bench/costs/conclude.ts";
import { readCostLimits, withDefaultCostLimits } from "../../../../src/harness/bench/costs/limits.ts";
import { CASE_REVISIONS, casesOf, DEFAULT_COSTS } from "../../../../src/harness/model/costs.ts";
import { evidenceOf, isNotable } from "../../../../src/harness/model/outcome.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { writeDashboard } from "../../../../src/harness/report/dashboard/write.ts";
import { resultMarkdown } from "../../../../src/harness/report/document/markdown.ts";
import { metricWords } from "../../../../src/harness/report/text/metric-change.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { comparisonRecord } from "../../../../src/harness/suite/kinds/comparison-record.ts";
import { briefCostAttempt } from "../../../../src/harness/suite/kinds/cost-attempt.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import { suiteRunResult } from "../../../../src/harness/suite/result/outputs.ts";
import { expectedMs } from "../../../../src/harness/suite/schedule.ts";
import { withBudget } from "../../../../src/harness/suite/start/budget.ts";
import { slowTest } from "../../../support/effort.ts";
import { fakeSuiteRunner, type ScriptedResult } from "../fake-runner.ts";

interface Night {
  /** Each metric's ratio to the previous build. Null if it was not measured. */
  readonly ratios?: Readonly<Record<string, number | null>>;
  /** The ratio of all other metrics. */
  readonly general?: number;
  readonly pairs?: number;
  /** The metric whose value on the previous build is at the floor. */
  readonly floored?: string;
  readonly limits?: readonly string[];
  readonly cases?: readonly string[];
  readonly before?: () => void;
}

const CPU = "cost.keepalive.cpu";
const ALL_COSTS = withDefaultCostLimits(DEFAULT_COSTS, []).length;
const COST_TITLES = new RegExp(
  withDefaultCostLimits(DEFAULT_COSTS, [])
    .map(({ figure }) => metricWords(figure))
    .sort((a, b) => b.length - a.length)
    .join("|"),
  "gi",
);
const GOOD: Night = { cases: ["put", "keepalive"] };
const BAD: Night = { ...GOOD, ratios: { [CPU]: 5 } };
const UNDECIDED: Night = { ...BAD, pairs: 1 };
const UNMEASURED: Night = { ...GOOD, ratios: { [CPU]: null } };
const BETTER: Night = { ...GOOD, ratios: { [CPU]: 0.2 } };

const load = (entries: object, options: object = {}) => {
  const text = JSON.stringify({ name: "own", budget: "20m", mustFail: null, regressions: "fail", ...entries });
  return loadSuite("-", { registry: BUILT_IN, against: "ts=pin", ...options }, text);
};

function resultOf(night: Night): ScriptedResult {
  const { ratios = {}, general = 1.0123, pairs = 5, limits: texts = [], cases, floored } = night;
  const settings = { ...DEFAULT_COSTS, cases };
  const explicitLimits = readCostLimits(texts).limits;
  const limits = withDefaultCostLimits(settings, explicitLimits);
  const metrics = limits.map(({ figure }) => figure).filter((metric) => ratios[metric] !== null);
  const pair = {
    a: Object.fromEntries(metrics.map((metric) => [metric, 1e6])),
    b: Object.fromEntries(metrics.map((metric) => [metric, 1e6 * (ratios[metric] ?? general)])),
    floors: floored === undefined ? {} : { [floored]: 1e6 },
  };
  const sample = { pair, problems: [], skipped: [], refused: [], lacked: { a: new Set(), b: new Set() } };
  const samples = Array(pairs).fill(sample);
  const names = { a: "A", b: "B" };
  const report = concludeCosts({ names, cases: casesOf(settings), limits, explicitLimits, samples, evidence: [] });
  const a = { target: "ts=pin", build: { version: "1", commit: "pin", dirty: false } };
  const attempt = {
    command: shellLine(
      "faultline compare A B",
      texts.flatMap((text) => ["--limit", text]),
    ),
    exitCode: report.exitCode,
    headline: report.headline,
    evidence: evidenceOf(report.outcome).filter(isNotable),
    comparison: comparisonRecord({ ...report, a, pairs: Array(pairs).fill(pair) }, settings),
    bisectEnds: { good: "A", bad: "B" },
  };
  return briefCostAttempt(attempt, report);
}

async function runNights(t: TestContext, nights: readonly Night[]) {
  const fake = fakeSuiteRunner(t);
  const suite = await load({ compare: ["costs"] });
  const suiteRuns = [];
  for (const night of nights) {
    night.before?.();
    suiteRuns.push(await fake.run(suite, () => resultOf(night)));
  }
  const result = suiteRunResult(suiteRuns.at(-1), fake.reports, fake.reports, readSuiteHistory);
  return {
    statuses: suiteRuns.map(({ outcome }) => outcome.status).join(" "),
    historyBytes: readFileSync(join(fake.reports, "history.jsonl")).length,
    result,
    text: terminalText(result).replaceAll(/\s+/g, " "),
    dashboard: () => readFileSync(writeDashboard(fake.reports, readSuiteHistory), "utf8"),
  };
}

for (const [title, nights, statuses] of [
  ["a failed cost stays open until it passes", [BAD, UNDECIDED, GOOD, UNDECIDED], "FAIL FAIL PASS INCONCLUSIVE"],
  ["a night that does not measure it closes nothing", [UNMEASURED, BAD, UNMEASURED, GOOD], "PASS FAIL FAIL PASS"],
  ["removing its case accepts it", [BAD, { cases: ["put"] }], "FAIL PASS"],
  [
    "a raised limit accepts it, until it is lowered",
    [BAD, { ...BAD, limits: [`${CPU} 9x`] }, UNDECIDED],
    "FAIL PASS FAIL",
  ],
])
  test(title, async (t) => assert.equal((await runNights(t, nights)).statuses, statuses));

test("a quiet night has one line and no chart, stores little, and exports every cost", async (t) => {
  const { text, result, historyBytes, dashboard } = await runNights(t, [{ pairs: 1 }]);
  assert.match(text, new RegExp(`of ${ALL_COSTS.toLocaleString("en-US")} measured costs, none is clearly higher`));
  for (const output of [text, resultMarkdown(result), dashboard()]) assert.equal(output.match(COST_TITLES), null);
  assert.ok(historyBytes < 25_000, `${historyBytes} bytes`);
  assert.equal(result.exported.length, ALL_COSTS);
  assert.equal(result.exported.find(({ name }) => name === CPU).value, 1.01);
});

test("the command that repeats a case has only the limits on that case, because it would refuse the others", () => {
  const { command } = resultOf({ ...BAD, limits: ["cost.put.cpu 2x", `${CPU} 3x`, "cost.put.wal-bytes 2x"] });
  assert.equal(command, `faultline compare A B --limit '${CPU} 3x' --set 'costs.cases=[keepalive]'`);
});

test("only what moved is listed and charted, and the advice runs only the failed case", async (t) => {
  const ratios = { "cost.put.wal-bytes": 1.3, [CPU]: 0.2 };
  const { text, dashboard } = await runNights(t, [GOOD, { ...GOOD, ratios }]);
  assert.match(text, /faultline compare A B --set 'costs.cases=\[put\]'/);
  assert.match(text, /bisect costs --good A --bad B --limit 'cost.put.wal-bytes 1.25x'/);
  assert.match(text, /cost.put.wal-bytes 1.6x/);
  assert.doesNotMatch(text, /last good build is the previous build/);
  const page = dashboard();
  for (const output of [text, page.match(/<figcaption>.*?<\/h3>/g).join()])
    assert.deepEqual([...new Set(output.match(COST_TITLES))], ["WAL bytes of a put", "CPU of a keepalive"]);
  assert.match(page, /<h1>A put writes 1.3 times as many bytes to the WAL/);
});

test("a ratio to a floor is a bound in every output, and its accepting limit has room for a lower floor", async (t) => {
  const { text, result, dashboard } = await runNights(t, [{ ...BAD, floored: CPU }]);
  assert.match(text, /CPU of a keepalive at least 5 times/);
  assert.match(text, /cost\.keepalive\.cpu 50x/);
  assert.match(dashboard(), /<h1>A keepalive takes at least 5 times the CPU/);
  const { value, interval } = result.exported.find(({ name }) => name === CPU);
  assert.deepEqual(interval, { low: value });
});

slowTest("a build that is worse in everything floods no output", async (t) => {
  const worse = {
    general: 4,
    pairs: 3,
    cases: casesOf(DEFAULT_COSTS)
      .slice(0, 30)
      .map(({ name }) => name),
  };
  for (const nights of [[worse], [worse, { ...worse, pairs: 1 }]]) {
    const { text, result, dashboard } = await runNights(t, nights);
    assert.equal(result.outcome.status, "FAIL");
    assert.ok(result.outcome.reasons.length <= 20);
    for (const output of [text, resultMarkdown(result)]) assert.ok(output.length < 15_000, output);
    assert.ok(new Set(dashboard().match(COST_TITLES)).size < 50);
  }
});

test("a lost improvement warns, unless its own case's method has changed", async (t) => {
  const nights = (before?: () => void) => [...Array(9).fill(BETTER), { ...GOOD, before }, GOOD, GOOD, GOOD];
  const revising = (name: string) => nights(() => Object.assign(CASE_REVISIONS, { [name]: 99 }));
  const { keepalive, put } = CASE_REVISIONS;
  t.after(() => Object.assign(CASE_REVISIONS, { keepalive, put }));
  assert.match((await runNights(t, revising("put"))).text, /Worse than before.* cost\.keepalive\.cpu/);
  const revised = await runNights(t, revising("keepalive"));
  assert.doesNotMatch(revised.text, /Worse than before/);
  assert.match(revised.dashboard(), /new method/);
});

test("the plan is valid only under `compare`, with limits on its own metrics", async () => {
  const compared = (entry: object, options?: object) => load({ compare: [{ plan: "costs", ...entry }] }, options);
  await compared({ budget: "1m", limits: [`${CPU} 1.2x`] });
  await load({ compare: ["costs"], accepted: [{ metric: CPU, since: "2026-01-01" }] });
  const fitted = await compared({ limits: [`${CPU} 3x`] }, { target: ["kine"], against: "kine" });
  assert.deepEqual([fitted.entries[0].whyUnfit, fitted.entries[0].limits], [undefined, [`${CPU} 3x`]]);
  await assert.rejects(compared({ budget: "59s" }), /budget: must be between 1m and 24h/);
  await assert.rejects(compared({ keepFaults: true }), /keepFaults: does not apply/);
  await assert.rejects(compared({ limits: ["cost.keepalve.cpu 2x"] }), /limits\.0: .*did you mean cost.keepalive.cpu/);
  for (const part of ["plans", "upgrades", "search", "hunts"])
    await assert.rejects(load({ [part]: [{ plan: "costs" }] }), { message: /^.*under a suite's `compare`$/ }, part);
});

const accepting = (limit: string, keys: object = {}) => ({ target: "ts", plan: "compare costs", limit, ...keys });

/** One night whose comparison has the limits that the suite gives it. */
async function runWithKnown(fake: ReturnType<typeof fakeSuiteRunner>, known: readonly object[], night: Night) {
  const suite = await load({ compare: ["costs"], known });
  const { outcome, runs } = await fake.run(suite, () => resultOf({ ...night, limits: suite.entries[0].limits }));
  return { status: outcome.status, entry: runs[0] };
}

test("waiver known-failure stops at the size, the case and the measure of an accepted cost", async (t) => {
  const fake = fakeSuiteRunner(t);
  const { acceptedBy } = (await runWithKnown(fake, [], BAD)).entry;
  assert.deepEqual(acceptedBy, [accepting(`${CPU} 8.5x`)]);

  const { status, entry } = await runWithKnown(fake, acceptedBy, BAD);
  assert.deepEqual([status, entry.outcome, entry.acceptedBy], ["PASS", "known", undefined]);
  assert.match(entry.headline, /keepalive takes 5 times the CPU/);
  const stale = await runWithKnown(fake, acceptedBy, GOOD);
  assert.equal(stale.status, "PASS");
  assert.match(stale.entry.headline, /known failure not seen: cost.keepalive.cpu 8.5x/);

  for (const metric of [CPU, "cost.keepalive.peer-bytes", "cost.user-keepalive.cpu"]) {
    const night = { cases: ["keepalive", "user-keepalive"], ratios: { [CPU]: 5, [metric]: 9 } };
    const beyond = await runWithKnown(fakeSuiteRunner(t), acceptedBy, night);
    assert.equal(beyond.status, "FAIL", metric);
    assert.equal((await runWithKnown(fake, [...beyond.entry.acceptedBy, ...acceptedBy], night)).status, "PASS", metric);
  }
});

test("an accepted cost has still moved", async (t) => {
  const { text } = await runNights(t, [{ ...BAD, pairs: 1, limits: [`${CPU} 50x`] }]);
  assert.match(text, /of \d+ measured costs, 1 is clearly higher than on the previous build/);
});

slowTest("the printed entries also accept the undecided measures of a failed case, and of no other", async (t) => {
  const ratios = { [CPU]: 5, "cost.keepalive.latency": 2.5, "cost.put.latency": 2.5 };
  const { entry } = await runWithKnown(fakeSuiteRunner(t), [], { ...GOOD, ratios, pairs: 3 });
  assert.deepEqual(entry.acceptedBy, [accepting(`${CPU} 8.5x`), accepting("cost.keepalive.latency 5x")]);
});

slowTest("an accepted cost raises a limit of its own target, and lowers none", async () => {
  const compare = [{ plan: "costs", limits: [`${CPU} 2x`, "cost.put.cpu 9x"] }];
  const known = [`${CPU} +200%`, "cost.put.cpu 3x", "cost.get.cpu 1.1x"].map((limit) => accepting(limit));
  const { entries } = await load({ compare, known, targets: ["ts", "mutant:slower"] });
  assert.deepEqual(
    entries.map(({ limits }) => limits),
    [[`${CPU} +200%`, "cost.put.cpu 9x"], compare[0].limits],
  );
});

test("an entry for a cost is rejected if it could accept nothing", async () => {
  for (const [entry, message] of [
    [accepting("cost.keepalve.cpu 2x"), /did you mean cost.keepalive.cpu/],
    [accepting(CPU), /is not a limit/],
    [accepting(`${CPU} 2x`, { check: "lease" }), /needs an entry of its own/],
    [accepting(`${CPU} 2x`, { plan: "compare paired" }), /applies only to a comparison of costs/],
  ])
    await assert.rejects(load({ compare: ["costs", "paired"], known: [entry] }), message);
});

slowTest("validate lists the metrics of the chosen cases, and each default limit once", async () => {
  const [{ metrics, thresholds }] = (await validate("costs", { set: ["costs.cases=[get,put]"] })).plans;
  assert.deepEqual([...new Set(metrics.map(({ name }) => name.split(".")[1]))], ["get", "put"]);
  assert.equal(thresholds.filter((text) => text.includes(".cpu ")).length, 1);
});

test("the optional entry of a shipped suite counts in full once it has run", async (t) => {
  const suite = await loadSuite("pull-request", { registry: BUILT_IN, against: "ts=pin" });
  const selfCheck = suite.entries.find(({ part }) => part === "mustFail").name;
  const statuses = [];
  for (const night of [GOOD, BAD, UNDECIDED]) {
    const { outcome } = await fakeSuiteRunner(t).run(suite, (run) =>
      run.startsWith("compare costs") ? resultOf(night) : { exitCode: run.startsWith(`${selfCheck} on `) ? 2 : 0 },
    );
    statuses.push(outcome.status);
  }
  assert.deepEqual(statuses, ["PASS", "FAIL", "INCONCLUSIVE"]);
});

for (const [name, shortMinutes] of [
  ["pull-request", 11],
  ["nightly", 31],
])
  test(`the suite ${name} has time for the costs, and names them if a smaller budget has not`, async (t) => {
    const suite = await loadSuite(name, { registry: BUILT_IN, against: "ts=last", target: ["ts"] });
    const runWithin = async (budgetMs: number) => {
      const fake = fakeSuiteRunner(t);
      fake.spendsBudget = true;
      const { runs, outcome } = await fake.run(withBudget(suite, budgetMs), (run) => {
        const entry = suite.entries.find((one) => run.startsWith(`${one.name} on `));
        // The estimates allow a run 15 s beside its load, of which a usual runner needs 6 s.
        return { tookMs: expectedMs(entry, []) - 9000, exitCode: entry.part === "mustFail" ? 2 : 0 };
      });
      assert.deepEqual(outcome.reasons, []);
      return runs.filter((run) => run.outcome === "skipped").map(({ plan }) => plan);
    };
    assert.deepEqual(await runWithin(suite.budgetMs), []);
    assert.deepEqual(await runWithin(shortMinutes * 60_000), ["compare costs"]);
  });
