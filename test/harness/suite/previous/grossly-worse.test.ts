/** Which measurements of two builds are compared, and where "grossly worse" begins. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Samples } from "../../../../src/harness/model/samples.ts";
import { isWorse, mayBeWorse, pairMetrics } from "../../../../src/harness/suite/previous/grossly-worse.ts";
import { type ServiceLevel, serviceLevelsOf } from "../../../../src/harness/suite/previous/service-levels.ts";

const TIMING = { electionTimeoutNs: 1e9, deadlineNs: 2e9 };

function level(measure: string, value: number, more: Partial<ServiceLevel> = {}): ServiceLevel {
  return { name: `put.cut.${measure}`, value, samples: 1000, durationNs: 20e9, isFaulted: true, ...more };
}

test("each limit is a multiple of the previous value plus a margin, and no lower value needs the previous build", () => {
  const calm = { isFaulted: false };
  const cases: readonly (readonly [previous: ServiceLevel, limit: number, margin: number])[] = [
    [level("outage", 2e9), 5.1e9, 2.1e9],
    [level("outage", 2e9, { samples: 20 }), 10e9, 7e9],
    [level("errors", 0.1), 0.3, 0.15],
    [level("errors", 0, calm), 0.05, 0.05],
    [level("elections", 2, { samples: 0 }), 7, 3],
    [level("mean", 10e6), 330e6, 300e6],
    [level("mean", 10e6, calm), 130e6, 100e6],
    [level("p50", 2e6, { higherNs: 10e6 }), 130e6, 100e6],
    [level("p50", 2e6, { higherNs: 10e6, durationNs: 3e9 }), 2130e6, 2100e6],
    [level("p99", 20e6, { higherNs: 50e6, ...calm }), 250e6, 100e6],
    [level("p99", 20e6, { higherNs: 50e6 }), 2250e6, 2100e6],
  ];
  for (const [previous, limit, margin] of cases) {
    const isWorseAt = (value: number): boolean =>
      pairMetrics([{ ...previous, value }], [previous], TIMING).some(isWorse);
    const needsPrevious = (value: number): boolean => mayBeWorse([{ ...previous, value }], TIMING);
    const answers = [0.99, 1.01].flatMap((share) => [isWorseAt(limit * share), needsPrevious(margin * share)]);
    assert.deepEqual(answers, [false, false, true, true], JSON.stringify(previous));
  }
});

test("a longer election timeout allows a longer outage", () => {
  const pair = pairMetrics([level("outage", 9e9)], [level("outage", 2e9)], { ...TIMING, electionTimeoutNs: 5e9 });
  assert.deepEqual(pair.map(isWorse), [false]);
});

/** Puts whose successes all took 1 ms, and whose errors were timeouts. */
function puts(ok: number, timeouts: number, outageNs = 1e9): object {
  const latency = { count: ok, meanNs: 1e6, maxNs: 1e6, percentilesNs: { p50: 1e6 } };
  const put = { class: "put", ok, failed: 0, unknown: timeouts, timeouts, latency, withTimeoutsNs: { p50: 1e6 } };
  return { classes: [put], outagesNs: { put: outageNs } };
}

test("sides replace members and the pooled requests, timeouts count, and a side without successes has no latency", () => {
  const sides = [
    { name: "hit", ...puts(0, 50) },
    { name: "others", ...puts(75, 25) },
  ];
  const places = [{ name: "n1", members: ["n1"], ...puts(50, 0) }];
  const stretches = [
    { name: "steady", faults: [], startNs: 0, durationNs: 5e9, places, ...puts(100, 0, 1e8) },
    { name: "cut", faults: ["cut"], startNs: 5e9, durationNs: 9e9, elections: 1, places, sides, ...puts(75, 75) },
    { name: "after-cut", faults: [], startNs: 14e9, durationNs: 1e9, ...puts(19, 0) },
  ];
  const levels = serviceLevelsOf({ stretches } as unknown as Samples, { clients: { deadlineMs: 2000 } });
  assert.deepEqual(
    levels.map(({ name, value, isFaulted }) => [name, value, isFaulted]),
    [
      ["put.steady.outage", 1e8, false],
      ["put.steady.errors", 0, false],
      ["put.steady.mean", 1e6, false],
      ["put.steady.p50", 1e6, false],
      ["put@hit.cut.outage", 1e9, true],
      ["put@hit.cut.errors", 1, true],
      ["put@others.cut.outage", 1e9, true],
      ["put@others.cut.errors", 0.25, true],
      ["put@others.cut.mean", 500.75e6, true],
      ["put@others.cut.p50", 1e6, true],
      ["cluster.cut.elections", 1, true],
    ],
  );
});

test("an outage that reaches into a fault counts there, and not in the interval before it", () => {
  const stretches = [
    { name: "steady", faults: [], startNs: 0, durationNs: 5e9, ...puts(100, 0, 4e9) },
    { name: "kill-all", faults: ["kill-all"], startNs: 5e9, durationNs: 1e9, ...puts(0, 20, 4e9) },
    { name: "after-kill-all", faults: [], startNs: 6e9, durationNs: 5e9, ...puts(40, 60, 4e9) },
  ];
  const names = serviceLevelsOf({ stretches } as unknown as Samples, { clients: { deadlineMs: 2000 } }).map(
    ({ name }) => name,
  );
  assert.deepEqual(
    names.filter((name) => name.endsWith(".outage")),
    ["put.kill-all.outage", "put.after-kill-all.outage"],
  );
});

test("a mean counts as stalled unless the requests outside the stalls are about as slow", () => {
  const isStalled = (outsideStalls?: object): boolean => {
    const steady = { name: "steady", faults: [], startNs: 0, durationNs: 5e9, ...puts(100, 0) };
    const classes = steady.classes.map((one) => ({ ...one, latency: { ...one.latency, outsideStalls } }));
    const levels = serviceLevelsOf({ stretches: [{ ...steady, classes }] }, { clients: { deadlineMs: 2000 } });
    return levels.some((level) => level.isStalled);
  };
  assert.equal(isStalled(), false);
  assert.equal(isStalled({ count: 50, latenciesNs: { mean: null } }), false);
  assert.equal(isStalled({ count: 50, latenciesNs: { mean: 0.9e6 } }), false);
  assert.equal(isStalled({ count: 50, latenciesNs: { mean: 0.1e6 } }), true);
  assert.equal(isStalled({ count: 0, latenciesNs: {} }), true);
});
