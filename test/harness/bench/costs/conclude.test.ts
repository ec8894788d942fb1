/** The outcome of a comparison of costs, and which cases it repeats. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { headCaveats } from "../../../../src/harness/bench/compare/text.ts";
import { costFlags, measuresDefinedDifferently } from "../../../../src/harness/bench/costs/builds.ts";
import { concludeCosts, openCases } from "../../../../src/harness/bench/costs/conclude.ts";
import { readCostLimits, withDefaultCostLimits } from "../../../../src/harness/bench/costs/limits.ts";
import { costResults, evaluateCosts } from "../../../../src/harness/bench/costs/results.ts";
import { casesOf, DEFAULT_COSTS } from "../../../../src/harness/model/costs.ts";

const SETTINGS = { ...DEFAULT_COSTS, cases: ["get", "user-keepalive"] };
const CPU = "cost.user-keepalive.cpu";
const LATENCY = "cost.user-keepalive.latency";
const STALL = [{ kind: "host-stall", isMostOfInterval: false }];

/** A pair in which B's costs are these multiples of A's. */
function sample(ratios, { pair = {}, ...changes } = {}) {
  const all = Object.entries({ "cost.get.cpu": 1, ...ratios });
  const a = Object.fromEntries(all.map(([metric]) => [metric, 2e5]));
  const b = Object.fromEntries(all.map(([metric, ratio]) => [metric, 2e5 * ratio]));
  const lacked = { a: new Set(), b: new Set() };
  return { pair: { a, b, ...pair }, problems: [], skipped: [], refused: [], lacked, ...changes };
}

function findings(samples, texts = [], settings = SETTINGS) {
  const explicitLimits = readCostLimits(texts).limits;
  const limits = withDefaultCostLimits(settings, explicitLimits);
  return { names: { a: "old", b: "new" }, cases: casesOf(settings), limits, explicitLimits, samples, evidence: [] };
}

const concluded = (...samples) => concludeCosts(findings(samples));
const repeated = (...samples) => openCases(findings(samples)).map(({ name }) => name);
const warnings = ({ outcome }) => outcome.notes.filter(({ kind }) => kind === "warning").map(({ summary }) => summary);
const problem = (evidence) => [
  { side: "b", evidence: { subject: "case user-keepalive", summary: "failed", ...evidence } },
];

test("only the cases that are undecided are repeated", () => {
  assert.deepEqual(repeated(), ["get", "user-keepalive"]);
  assert.deepEqual(repeated(sample({ [CPU]: 1.1 })), []);
  assert.deepEqual(repeated(sample({ [CPU]: 1.5 })), ["user-keepalive"]);
});

test("an improvement takes three pairs, and is given up after one that contradicts it", () => {
  const state = (...ratios) => {
    const samples = ratios.map((ratio) => sample({ [CPU]: ratio }));
    const results = costResults({ ...concluded(...samples), pairs: samples.map(({ pair }) => pair) });
    if (results.some(({ isImprovement }) => isImprovement)) return "better";
    return repeated(...samples).length > 0 ? "repeated" : "unchanged";
  };
  assert.deepEqual([state(0.1), state(0.1, 0.1), state(0.1, 0.1, 0.1)], ["repeated", "repeated", "better"]);
  assert.deepEqual([state(0.01, 1), state(0.1, 0.1, 1), state(0.1, 0.1, 1, 0.1)], ["unchanged", "unchanged", "better"]);
});

test("a large excess that vanishes in its case alone is repeated after the earlier cases", () => {
  assert.deepEqual(repeated(sample({ [CPU]: 100 }), sample({ [CPU]: 1 })), ["get", "user-keepalive"]);
  assert.deepEqual(repeated(sample({ [CPU]: 100 }), sample({ [CPU]: 100 })), ["user-keepalive"]);
  assert.deepEqual(repeated(sample({ [CPU]: 3 }), sample({ [CPU]: 1 })), ["user-keepalive"]);
});

test("one pair does not clear a job during which the host stalled", () => {
  const metric = "cost.compaction.put-latency";
  const open = (...samples) => openCases(findings(samples, [], { ...SETTINGS, cases: ["compaction"] })).length;
  const stalled = sample({ [metric]: 1 }, { pair: { qualifiers: { [metric]: STALL } } });
  assert.deepEqual([open(sample({ [metric]: 1 })), open(stalled), open(stalled, stalled)], [0, 1, 0]);
});

test("a stall alone does not repeat the job that measures the heap", () => {
  const metric = "cost.many-writes.put-latency";
  const stalled = (ratio) => sample({ [metric]: ratio }, { pair: { qualifiers: { [metric]: STALL } } });
  const open = (one) => openCases(findings([one], [], { ...SETTINGS, cases: ["many-writes"] })).length;
  assert.deepEqual([open(stalled(1)), open(stalled(1.5))], [0, 1]);
});

test("a user's limit on a measure that a build lacks is no pass", () => {
  assert.equal(concludeCosts(findings([sample({ [CPU]: 1 })], ["cost.get.allocated 2x"])).exitCode, 3);
});

test("a limit on a measure that its case lacks is refused with the measures of that case", () => {
  const [{ message }] = readCostLimits(["cost.concurrent-put.latency 2x"]).errors;
  assert.match(message, /the measures of concurrent-put are cpu, allocated, .*, open-files$/);
});

test("a limit on a case that does not run is refused", () => {
  assert.match(readCostLimits(["cost.put.cpu 2x"], SETTINGS).errors[0].message, /costs\.cases leaves out its case/);
});

test("the answer names the CPU of the case that rose the most", () => {
  const worse = sample({ "cost.get.cpu": 4, [CPU]: 151, [LATENCY]: 200 });
  const { headline, exitCode } = concluded(worse, worse, worse);
  assert.equal(
    headline,
    "A user's keepalive takes 150 times the CPU in new, compared with old; the limit is 1.7 times (2 other costs are also affected)",
  );
  assert.equal(exitCode, 1);
});

test("a rise from the floor is stated as a bound", () => {
  const worse = sample({ [CPU]: 10 }, { pair: { floors: { [CPU]: 2e5 } } });
  assert.match(concluded(worse, worse, worse).outcome.reasons[0].summary, /at least 10 times the CPU \(≤ 200 µs to 2/);
});

test("a limit replaces the default of its own metric only", () => {
  const worse = sample({ [CPU]: 10, [LATENCY]: 10 });
  const { judged } = concludeCosts(findings([worse, worse, worse], [`${CPU} 20x`]));
  assert.deepEqual(
    judged.flatMap(({ figure, decision }) => (decision === "fail" ? figure : [])),
    [LATENCY],
  );
});

test("when time runs out, an excess is inconclusive, but a value near the limit passes", () => {
  assert.equal(concluded(sample({ [CPU]: 2 })).exitCode, 3);
  assert.equal(concluded(sample({ [CPU]: 1.5 })).exitCode, 0);
});

test("waiver stalled-cost stops at CPU, at a large or confirmed excess, and at a pair without a stall", () => {
  const stalled = (metric, ratio) => sample({ [metric]: ratio }, { pair: { qualifiers: { [metric]: STALL } } });
  const { outcome } = concluded(stalled(LATENCY, 4));
  assert.deepEqual([outcome.status, outcome.waived], ["PASS", [{ by: "stalled-cost", count: 1 }]]);
  assert.equal(concluded(stalled(CPU, 4)).exitCode, 3);
  assert.equal(concluded(stalled(LATENCY, 7)).exitCode, 3);
  assert.equal(concluded(stalled(LATENCY, 4), sample({ [LATENCY]: 4 })).exitCode, 3);
  assert.equal(concluded(stalled(LATENCY, 4), stalled(LATENCY, 4), stalled(LATENCY, 4)).exitCode, 1);
});

test("a case that was neither measured nor skipped prevents a pass, and so does skipping all", () => {
  const skip = (name) => ({ name, side: "a", reason: "lacks it" });
  assert.equal(concluded(sample({})).headline, "Not measured: user-keepalive");
  const partial = concluded(sample({}, { skipped: [skip("user-keepalive")] }));
  assert.deepEqual([partial.exitCode, warnings(partial)], [0, ["Skipped user-keepalive: old lacks it"]]);
  assert.equal(concluded(sample({}, { pair: { a: {}, b: {} }, skipped: SETTINGS.cases.map(skip) })).exitCode, 3);
});

test("the measures that a build lacks are named", () => {
  const lacked = { a: new Set(["goroutines"]), b: new Set(["heap", "goroutines"]) };
  assert.deepEqual(warnings(concluded(sample({ [CPU]: 1 }, { lacked }))), [
    "Left out what new does not report: heap",
    "Left out what neither build reports: goroutines",
  ]);
});

test("WAL bytes are left out between a build that counts them twice and one that does not", () => {
  const between = (...versions) => measuresDefinedDifferently(versions);
  for (const old of ["3.4.23", "3.5.9", "3.6.0-alpha.0"]) assert.deepEqual(between("3.6.11", old), ["wal-bytes"]);
  assert.deepEqual(between("3.5.9", undefined), ["wal-bytes"]);
  assert.deepEqual([between("3.4.23", "3.5.21"), between("3.6.0", "3.7.5"), between("3.7.5", undefined)], [[], [], []]);

  const samples = [sample({ [CPU]: 1 }, { incomparable: ["wal-bytes"] })];
  const limited = concludeCosts(findings(samples, ["cost.get.wal-bytes 1.1x"]));
  assert.equal(limited.exitCode, 3);
  assert.equal(limited.headline, "cost.get.wal-bytes has a limit, but the two builds count its measure differently");
  const unlimited = concludeCosts(findings(samples));
  assert.equal(unlimited.exitCode, 0);
  assert.deepEqual(warnings(unlimited), ["Left out what the two builds count differently: WAL bytes"]);
  assert.equal(concludeCosts(findings(samples, ["cost.get.allocated 2x"])).exitCode, 3);
});

test("lists have a closer limit on allocation, and concurrent cases a wider one on what follows their batches", () => {
  const exitCode = (metric, ratio, texts = []) => {
    const samples = Array(5).fill(sample({ [metric]: ratio }));
    return concludeCosts(findings(samples, texts, { ...SETTINGS, cases: [metric.split(".")[1]] })).exitCode;
  };
  for (const name of ["list", "user-list-keys", "page"]) assert.equal(exitCode(`cost.${name}.allocated`, 1.35), 1);
  for (const name of ["get", "list-users"]) assert.equal(exitCode(`cost.${name}.allocated`, 1.35), 0);
  assert.equal(exitCode("cost.list.allocated", 1.35, ["cost.list.allocated 1.5x"]), 0);
  for (const measure of ["syncs", "peer-bytes"]) {
    const metric = `cost.concurrent-put.${measure}`;
    assert.deepEqual([exitCode(metric, 2.9), exitCode(metric, 3.1), exitCode(`cost.put.${measure}`, 2.9)], [0, 1, 1]);
  }
  assert.deepEqual([exitCode("cost.concurrent-put.cpu", 1.8), exitCode("cost.concurrent-put.allocated", 1.6)], [1, 1]);
});

test("two disrupted pairs are made up for, but not three", () => {
  const disrupted = sample({}, { problems: problem({ kind: "inconclusive", cause: "missing-data" }) });
  assert.deepEqual(repeated(disrupted, disrupted), ["user-keepalive"]);
  assert.equal(concluded(disrupted, disrupted, sample({ [CPU]: 1 })).exitCode, 0);
  assert.deepEqual(repeated(disrupted, disrupted, disrupted), []);
  assert.equal(concluded(disrupted, disrupted, disrupted).exitCode, 3);
});

test("the other cases go on after a refusal, but not after a wrong response", () => {
  const open = { "cost.get.cpu": 2 };
  const refusal = sample(open, { problems: problem({ kind: "liveness" }), refused: ["user-keepalive"] });
  assert.deepEqual([repeated(refusal), concluded(refusal).exitCode], [["get"], 1]);
  const wrong = sample(open, { problems: problem({ kind: "violation" }) });
  assert.deepEqual([repeated(wrong), concluded(wrong).exitCode], [[], 2]);
});

test("a limit is a factor or a percentage on a metric that its case has", () => {
  const read = (...texts) => readCostLimits(texts);
  assert.deepEqual(
    read(`${CPU} 1.2x`, `${LATENCY} +10%`).limits.map(({ factor }) => factor),
    [1.2, 1.1],
  );
  assert.match(read("cost.get.cpuu 2x").errors[0].message, /did you mean cost\.get\.cpu\?/);
  assert.match(read("cost.get.duration 2x").errors[0].message, /no metric/);
  assert.match(read(`${CPU} 1x`).errors[0].message, /from 1\.1x/);
  assert.match(read(`${CPU} 2x`, `${CPU} +50%`).errors[0].message, /two limits/);
});

test("compaction batches are raised only if both builds can, and the plan does not set them", () => {
  const go = { dataFormat: "Go etcd", capabilities: ["cpu-profiles"] };
  assert.deepEqual(costFlags({}, go, [go, go]), { "enable-pprof": true, "compaction-batch-limit": 4000 });
  assert.deepEqual(costFlags({}, go, [go, { dataFormat: "other", capabilities: [] }]), { "enable-pprof": true });
  const env = { ETCD_EXPERIMENTAL_COMPACTION_BATCH_LIMIT: 10 };
  assert.deepEqual(costFlags({ env }, go, [go, go]), { "enable-pprof": true });
});

test("etcd-ts gets an election timeout that outlasts a forced collection, unless the plan sets one", () => {
  const ts = { dataFormat: "etcd-ts", capabilities: [] };
  assert.deepEqual(costFlags({}, ts, [ts, ts]), { "election-timeout": 5000 });
  assert.deepEqual(costFlags({ env: { ETCD_ELECTION_TIMEOUT: 900 } }, ts, [ts, ts]), {});
});

test("the two values of a cost agree with its ratio, although the host's speed changes between pairs", () => {
  const figure = "cost.keepalive.cpu";
  const limit = { text: `${figure} 2x`, figure, share: 1, factor: 2, required: true };
  const pairOf = (a: number, b: number) => ({ a: { [figure]: a }, b: { [figure]: b } });
  const pairs = [pairOf(1, 9), pairOf(2, 6), pairOf(5, 20), pairOf(3, 30)];
  for (const count of [3, 4]) {
    const [{ a, b, median }] = evaluateCosts(pairs.slice(0, count), [limit]);
    assert.equal((b / a).toFixed(6), (1 + median).toFixed(6));
  }
});

test("a stall qualifies only a failure that it could explain", () => {
  const isDetail = (ratio) => {
    const one = sample({ [LATENCY]: ratio }, { pair: { qualifiers: { [LATENCY]: STALL } } });
    return headCaveats(concluded(one, one, one).judged, [one.pair])[0].isDetail === true;
  };
  assert.deepEqual([isDetail(4), isDetail(20)], [false, true]);
});
