/** Each kind of failure gets a command that `bisect` accepts. The repository has no store, so it stops at the build. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { conclude } from "../../../../src/harness/bench/compare/conclude.ts";
import { about, evidenceOf, isNotable } from "../../../../src/harness/model/outcome.ts";
import { searchStartText } from "../../../../src/harness/report/text/onset.ts";
import { comparisonRecord } from "../../../../src/harness/suite/kinds/comparison-record.ts";
import { CPU, findingsOf, pairOf } from "../../bench/compare/simulated.ts";
import { withOutages } from "../fake-runner.ts";
import { failing, Nights, STALE_READ } from "./nights.ts";

const THRESHOLD = "put.steady.p99 < 50ms";
const metric = (name: string, ms: number) => ({ figures: [{ name, value: ms * 1e6, unit: "ns", better: "lower" }] });
const missed = {
  exitCode: 1,
  missed: [THRESHOLD],
  evidence: [{ ...about("threshold", THRESHOLD), kind: "threshold", summary: "slow" }],
};
const outage = (seconds: number) => (run: string) =>
  withOutages({ "kill-follower+kill-leader": run.endsWith(" on ts") ? 1 : seconds });

const CASES = [
  {
    what: "a violation in a scaled plan",
    entries: { plans: [{ plan: "safety", rate: 50, duration: "2m", members: 5 }] },
    bad: STALE_READ,
    expected: / safety --set members=5 --rate 50 --duration 2m --seed \d+ --check 'linearizable, stale read' /,
  },
  {
    what: "a liveness failure",
    entries: { plans: ["safety"] },
    bad: failing({ kind: "liveness", cause: "unavailable", stuck: "put" }),
    expected: /--check 'liveness failure of put' /,
  },
  {
    what: "a threshold of the suite",
    entries: { plans: [{ plan: "steady", thresholds: [THRESHOLD] }] },
    bad: missed,
    expected: /--set 'thresholds\.\+=put\.steady\.p99 < 50ms' --seed \d+ --check 'put\.steady\.p99 < 50ms' /,
  },
  {
    what: "a threshold on the baseline",
    entries: { plans: [{ plan: "steady", thresholds: ["put.steady.p50 < baseline + 10%"] }] },
    good: metric("put.steady.p50", 10),
    bad: metric("put.steady.p50", 16),
    expected: / steady --limit 'put\.steady\.p50 \+30%' /,
  },
  {
    what: "a run that is grossly worse than on the previous build",
    entries: { plans: [{ plan: "five-members", comparePrevious: true }] },
    against: "ts",
    good: outage(1),
    bad: outage(15),
    expected: /--check 'put@others\.kill-follower\+kill-leader\.outage < \d+ms' /,
  },
  {
    what: "an upgrade, which reports no build",
    entries: { upgrades: ["upgrade"] },
    against: "ts",
    good: { build: null },
    bad: { ...STALE_READ, build: null },
    expected: / upgrade --upgrade-from ts --seed /,
  },
  {
    what: "a hunt",
    entries: { hunts: [{ budget: "1m" }] },
    good: { build: null },
    bad: {
      ...STALE_READ,
      build: null,
      findings: [{ failure: STALE_READ.failures[0], folder: "workloads/safety.yaml" }],
    },
    expected: /bisect workloads\/safety\.yaml --check 'linearizable, stale read' /,
  },
];

for (const { what, entries, against = null, good = {}, bad, expected } of CASES)
  test(`${what} can be bisected`, async (t) => {
    const nights = Object.assign(new Nights(t), { entries, against });
    nights.commit("good");
    await nights.run(good);
    nights.commit("bad");
    const { suiteRun, text } = await nights.run(bad);
    assert.match(suiteRun.bisect?.command ?? text, expected);
    const args = ["dist/src/main.js", ...suiteRun.bisect.args, "--out", nights.folder];
    assert.match(spawnSync(process.execPath, args, { encoding: "utf8" }).stderr, /does not hold etcd-ts/);
  });

test("a regression against the baseline is new when it is confirmed, and lists the commits of its first night", async (t) => {
  const entries = { regressions: "fail", plans: [{ plan: "steady", metrics: ["put.steady.p50"] }] };
  const nights = Object.assign(new Nights(t), { entries });
  const failed = [];
  for (const [i, ms] of [10, 10, 10, 10, 10, 10, 10, 10, 30, 30, 30, 30].entries()) {
    nights.commit(`night ${i + 1}`);
    const night = await nights.run(metric("put.steady.p50", ms));
    if (night.onset !== undefined) failed.push(night);
  }
  assert.deepEqual(
    failed.map(({ onset, suiteRun }) => [onset.range.commits.map(({ subject }) => subject), suiteRun.bisect?.args[3]]),
    [
      [["night 9"], "put.steady.p50 +100%"],
      [["night 9"], undefined],
    ],
  );
});

test("a slowdown lists its commits and its function once, and a graver failure takes the bisection", async (t) => {
  const entries = { plans: ["safety"], compare: [{ plan: "steady", set: { members: 1 } }] };
  const nights = new Nights(t);
  const pin = nights.commit("release");
  Object.assign(nights, { entries, against: nights.target.replace("#main", `#${pin}`) });
  const night = (ratio: number, ofPlan = {}) => {
    const pairs = Array.from({ length: 10 }, (_, i) => pairOf((name) => (name === CPU ? ratio + i / 1000 : 1)));
    const { judged, outcome, exitCode } = conclude(findingsOf(pairs));
    const a = { target: nights.against, build: { version: "1", commit: pin, dirty: false } };
    const functions = [{ name: "auditKey", place: "kv.ts", caller: "range", aNs: 0, bNs: 5000 }];
    const comparison = comparisonRecord({ a, judged, diagnosis: ratio > 1 ? { profile: { functions } } : undefined });
    const bisectEnds = { good: a.target, bad: nights.target };
    const compared = { exitCode, evidence: evidenceOf(outcome).filter(isNotable), comparison, bisectEnds };
    return nights.run((run) => (run.startsWith("compare") ? compared : ofPlan));
  };
  nights.commit("harmless");
  await night(1);
  nights.commit("slower");
  const slow = await night(1.5);
  assert.match(slow.text, /adds 1 commit:\n +\w+ slower \(Test\)\n.*\n +auditKey \(kv\.ts\), under range: /);
  assert.deepEqual(slow.text.match(/faultline bisect .*/g), [slow.suiteRun.bisect.command]);
  assert.ok(
    slow.onset.isPaired && slow.text.includes(searchStartText(slow.onset)) && searchStartText(slow.onset) !== "",
  );
  nights.commit("stale");
  const both = await night(1.5, STALE_READ);
  assert.match(both.text, /stale \(Test\).*bisect safety.*slower \(Test\).*auditKey.*bisect steady/s);
  assert.equal(both.suiteRun.bisect.args[1], "safety");
  nights.commit("unsafe");
  const unsafe = await nights.run(STALE_READ);
  const lists = unsafe.suiteRun.runs[1].onsets.map(({ range }) => range.commits.map(({ subject }) => subject));
  assert.deepEqual(lists, [["unsafe"], ["slower"]], "a night that was only slow is good for a violation");
});
