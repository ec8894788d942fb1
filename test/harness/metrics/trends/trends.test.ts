/** Change points in the suite history, and their attribution to a version or to the host. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type TrendChange, trendsOf } from "../../../../src/harness/metrics/trends/trends.ts";
import type { MachineProbe, SuiteHost, SuiteMetric, SuiteRun } from "../../../../src/harness/model/suite-run.ts";
import { series } from "./noise.ts";

const MACHINE: SuiteHost = { cpu: "a CPU", cores: 2, node: "v20.19.0", filesystem: "ext4", probes: [] };

function suiteRunOf(
  i: number,
  metric: Partial<SuiteMetric>,
  version = "etcd-ts 1",
  machine: Partial<SuiteHost> = {},
): SuiteRun {
  return {
    format: 1,
    night: `night-${i}`,
    suite: "nightly",
    startedAt: new Date(Date.UTC(2026, 0, 1 + i, 2)).toISOString(),
    tookMs: 1_800_000,
    faultlineVersion: "0.1.0",
    machine: { ...MACHINE, ...machine },
    exitCode: 0,
    headline: "",
    runs: [
      {
        plan: "steady",
        target: "ts",
        version,
        seed: i,
        outcome: "passed",
        exitCode: 0,
        headline: "",
        command: "",
        report: null,
        broken: [],
        figures: [{ name: "put.steady.p99", value: 5e6, unit: "ns", better: "lower", ...metric }],
      },
    ],
  };
}

function stepsOf(suiteRuns: readonly SuiteRun[]): readonly TrendChange[] {
  const [trend] = trendsOf(suiteRuns);
  return trend?.lines[0]?.steps ?? [];
}

test("a change point names the suite runs around it, and a version change up to two runs away", () => {
  const values = series(3, 40, 0.02, [[20, 1.2]]);
  for (const released of [19, 20, 22]) {
    const steps = stepsOf(values.map((value, i) => suiteRunOf(i, { value }, i < released ? "etcd-ts 1" : "etcd-ts 2")));
    assert.equal(steps.length, 1);
    assert.equal(steps[0]?.last.suiteRun.night, "night-19");
    assert.equal(steps[0]?.first.suiteRun.night, "night-20");
    assert.deepEqual(steps[0]?.versions, { before: "etcd-ts 1", after: "etcd-ts 2" });
  }
  const [same] = stepsOf(values.map((value, i) => suiteRunOf(i, { value })));
  assert.equal(same?.versions, null);
});

test("a change point is attributed to the host if its probes slowed by at least half as much", () => {
  const values = series(3, 40, 0.02, [[20, 1.2]]);
  const withProbe = (ratio: number): TrendChange | undefined => {
    const times = series(4, 40, 0.01, [[20, ratio]]);
    const suiteRuns = values.map((value, i) => {
      const probe: MachineProbe = {
        name: "cpu",
        beforeNs: times[i] as number,
        afterNs: times[i] as number,
        ratio: null,
      };
      return suiteRunOf(i, { value }, "etcd-ts 1", { probes: [probe] });
    });
    return stepsOf(suiteRuns)[0];
  };
  assert.equal(withProbe(1.2)?.host?.isCause, true);
  assert.equal(withProbe(1.05)?.host?.isCause, false);
  assert.equal(withProbe(1)?.host, null);
  assert.equal(withProbe(0.8)?.host, null);
});

test("each kind of host has its own series, which continues when the host returns", () => {
  const level = (machine: string): number => (machine === "fast" ? 5e6 : 9e6);
  const values = (machines: readonly string[]): readonly SuiteRun[] =>
    machines.map((cpu, i) => suiteRunOf(i, { value: level(cpu) * (1 + (i % 3) / 100) }, "etcd-ts 1", { cpu }));
  const turns = Array.from({ length: 40 }, (_, i) => (i % 2 === 0 ? "fast" : "slow"));
  assert.deepEqual(stepsOf(values([...turns].sort())), []);
  assert.deepEqual(stepsOf(values(turns)), []);
  const slower = values(turns).map((suiteRun, i) => {
    const [run] = suiteRun.runs;
    const figures = run?.figures.map((one) => ({ ...one, value: one.value * (i < 20 ? 1 : 1.3) })) ?? [];
    return { ...suiteRun, runs: suiteRun.runs.map((one) => ({ ...one, figures })) };
  });
  assert.equal(stepsOf(slower).length, 2, "one on each machine");
});

test("a metric that is often zero has change points too: an error rate going from 0 to 30%", () => {
  const errorRate = (i: number): number => (i < 10 ? (i % 4 === 0 ? 0.0004 : 0) : 0.3 + (i % 3) / 100);
  const suiteRuns = Array.from({ length: 20 }, (_, i) => suiteRunOf(i, { value: errorRate(i), unit: "share" }));
  assert.deepEqual(
    stepsOf(suiteRuns).map(({ first }) => first.suiteRun.night),
    ["night-10"],
  );
});

test("degradation has no change point as long as it stays within the noise around 0", () => {
  const stepsAt = (ms) => {
    const values = Array.from({ length: 40 }, (_, i) => (i < 20 ? 1e6 : ms * 1e6) + (i % 3) * 1e3);
    return stepsOf(values.map((value, i) => suiteRunOf(i, { name: "request.run.degradation", value }))).length;
  };
  assert.deepEqual([8, 400].map(stepsAt), [0, 1]);
});
