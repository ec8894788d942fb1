/** Which request rate the read-modes benchmark takes from its probe, and what the probe costs and adds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readModesDocument } from "../../../../src/harness/bench/read-modes/document.ts";
import { type BenchmarkConfig, clusterText, setupsOf } from "../../../../src/harness/bench/read-modes/options.ts";
import { planOf, probePlanOf, STEADY_PHASE } from "../../../../src/harness/bench/read-modes/plan.ts";
import { measurementsOf, probedSetups, probeSteps } from "../../../../src/harness/bench/read-modes/probe.ts";
import { carriedRate, type StepMeasurement } from "../../../../src/harness/bench/read-modes/rate.ts";
import { measureReadModes } from "../../../../src/harness/bench/read-modes/series.ts";
import {
  atRate,
  overrunWarning,
  probeMs,
  totalMs,
  withinBudget,
} from "../../../../src/harness/bench/read-modes/time.ts";
import { DEFAULT_WORKLOAD, workloadOf } from "../../../../src/harness/bench/read-modes/workload.ts";
import { EXIT } from "../../../../src/harness/model/exit.ts";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { RunError } from "../../../../src/harness/run/error.ts";
import { slowTest } from "../../../support/effort.ts";
import { FakeContext } from "../../run/series/series-context.ts";
import { CONFIG, measured, parsed, runOf } from "./fake-runs.ts";

const RATES = [1200, 600, 300, 150, 75, 1200];
const PROBING = { probe: "lower", isBrief: true, pace: 0.25 } as const;

/** The decision for these CPU shares at `RATES`. As in a run, a share from 0.8 is an overload. */
function rateAt(shares: readonly (number | null)[], change: (index: number) => Partial<StepMeasurement> = () => ({})) {
  const steps = shares.map((cpuShare, i) => {
    const step = { ratePerSecond: RATES[i], cpuShare, isOverloaded: (cpuShare ?? 0) >= 0.8, wasStalled: false };
    return { ...step, ...change(i) };
  });
  const { ratePerSecond, fits } = carriedRate(steps, 1200);
  return fits ? ratePerSecond : `not even ${ratePerSecond}`;
}

function workloadWith(load: object, more: object = {}) {
  const phases = [{ name: "day", ...load, duration: "1m", mix: { "get-linearizable": 5, put: 1 } }];
  return workloadOf(parsed({ name: "mine", phases, ...more }), BUILT_IN);
}

const steadyOf = ({ phases }: Plan) => phases.find(({ name }) => name === STEADY_PHASE);

test("a host that carries the wanted rate keeps it, also if it was cold or stalled in one of the two steps", () => {
  assert.equal(rateAt([0.7, 0.5, 0.4, 0.3, 0.2, 0.7]), 1200);
  assert.equal(rateAt([0.95, 0.85, 0.4, 0.3, 0.2, 0.6]), 1200);
  const stalledLast = (i: number) => ({ wasStalled: i === 5, isOverloaded: i === 5 });
  assert.equal(rateAt([0.2, 0.1, 0.1, 0.1, 0.1, 0.1], stalledLast), 1200);
  assert.equal(rateAt([0.71, 0.6, 0.4, 0.3, 0.2, 0.71]), 590);
});

test("a lower rate keeps its distance from the marks, and is never above a step that was measured", () => {
  assert.equal(rateAt([0.95, 0.9, 0.66, 0.5, 0.35, 0.95]), 170);
  assert.equal(rateAt([0.95, 0.9, 0.79, 0.6, 0.35, 0.95]), 120);
  assert.equal(rateAt([0.95, 0.9, 0.85, 0.2, 0.1, 0.95]), 150);
  assert.equal(rateAt([1, 1, 1, 0.9, 0.79, 1]), 75);
  assert.equal(rateAt([1, 1, 1, 1, 0.9, 1]), "not even 75");
});

test("without CPU counters, the rate is half of the highest one without an overload", () => {
  const unknown = RATES.map(() => null);
  const overloadedAbove = (rate: number) => (i: number) => ({ isOverloaded: RATES[i] > rate });
  assert.deepEqual(
    [1200, 600, 150].map((rate) => rateAt(unknown, overloadedAbove(rate))),
    [1200, 300, 75],
  );
});

test("stalls lower the rate only if a lower rate has none", () => {
  const idle = RATES.map(() => 0.3);
  const stalledAbove = (rate: number) => (i: number) => ({ wasStalled: RATES[i] > rate });
  assert.deepEqual(
    [300, 0].map((rate) => rateAt(idle, stalledAbove(rate))),
    [300, 1200],
  );
});

test("a step is overloaded by what would mark a median, but not by the end of the step before it", () => {
  const steps = [{ phase: "step-1", ratePerSecond: 100, ms: 2000 }];
  const stateOf = (interval: object, samples: object = {}) => {
    const stretches = [{ phase: "step-1", startNs: 1e9, durationNs: 2e9, requests: { ok: 198 }, ...interval }];
    const [step] = measurementsOf(steps, { stretches, environment: {}, ...samples }, new Map());
    return [step.isOverloaded && "overloaded", step.wasStalled && "stalled"].filter(Boolean).join();
  };
  assert.equal(stateOf({}, { cpuSaturation: [{ startNs: 0, endNs: 1.5e9 }] }), "");
  assert.equal(stateOf({}, { cpuSaturation: [{ startNs: 2e9, endNs: 2.5e9 }] }), "overloaded");
  assert.equal(stateOf({}, { starvation: [{ startNs: 2e9, endNs: 2.5e9 }] }), "stalled");
  assert.deepEqual(
    [2e6, 3e6].map((p50Ns) => stateOf({ startLag: { p50Ns } })),
    ["", "overloaded"],
  );
  assert.deepEqual(
    [2, 3].map((failed) => stateOf({ requests: { ok: 198, failed } })),
    ["", "overloaded"],
  );
  const qualifiers = [{ kind: "generator-saturated", phase: "step-1" }];
  assert.equal(stateOf({}, { environment: { qualifiers } }), "overloaded");
  assert.equal(measurementsOf(steps, { stretches: [] }, new Map()), null);
});

test("each target is probed in its largest cluster, at the shortest delay, and with proxies", () => {
  const config = { ...CONFIG, ...PROBING, targets: ["ts", "etcd"], members: [1, 3, 5] };
  assert.deepEqual(
    probedSetups({ ...config, delaysMs: [0, 5, 20] }).map(({ cluster }) => clusterText(cluster)),
    ["ts, 5 members, 10 ms round trip", "etcd, 5 members, 10 ms round trip"],
  );
  const [direct] = probedSetups({ ...config, delaysMs: [0] });
  assert.equal(parsed(probePlanOf(direct, probeSteps(direct))).proxy, "embedded");
});

test("the probe tries the lower rates again when the processes are warm, unless the budget is tight", () => {
  const ratesAt = (pace: number) =>
    probeSteps(probedSetups({ ...CONFIG, probe: "lower", pace })[0]).map(({ ratePerSecond }) => ratePerSecond);
  assert.deepEqual(ratesAt(1), [1200, 600, 300, 150, 75, 150, 300, 600, 1200]);
  assert.deepEqual(ratesAt(0.25), RATES);
});

test("the probe of any plan is valid and short, and ends at the plan's rate", () => {
  for (const ratePerSecond of [1, 99, 1200, 1201, 9600, 200_000]) {
    const workload = workloadWith({ open: { ratePerSecond } }, { keys: { count: 900_000, perRange: 800_000 } });
    const config = { ...CONFIG, probe: "warn", workload } as const;
    const [setup] = probedSetups(config);
    assert.equal(parsed(probePlanOf(setup, probeSteps(setup))).phases.at(-1).loop.ratePerSecond, ratePerSecond);
    assert.ok(probeMs(config) < 35_000);
  }
});

test("only a plan with a measured open loop has a rate of its own", () => {
  const loads = [{ open: { ratePerSecond: 1200 } }, { closed: { concurrency: 4 } }];
  assert.deepEqual(
    loads.map((load) => workloadWith(load).isPlanRate),
    [true, false],
  );
});

test("a budget includes the probe, and a lower rate lengthens the steady phase only as far as the budget allows", () => {
  const parameters = { targets: ["ts"], members: [1, 3, 5], delaysMs: [0, 5], workload: DEFAULT_WORKLOAD };
  const steadyMs = (config: BenchmarkConfig): number => steadyOf(parsed(planOf(setupsOf(config)[0]))).durationMs;
  for (const seconds of [220, 260, 600]) {
    const planned = { ...withinBudget(parameters, 1000 * seconds), probe: "lower" } as const;
    const [kept, lowered] = [1200, 200].map((rate) => atRate(planned, rate, probeMs(planned)));
    assert.equal(overrunWarning(planned), null);
    for (const config of [kept, lowered]) {
      assert.equal(Math.round((probeMs(planned) + totalMs(setupsOf(config))) / 1000), seconds);
      assert.equal(config.isBrief, planned.isBrief);
    }
    assert.ok(steadyMs(lowered) > steadyMs(kept));
    assert.ok(lowered.pace >= 0.5);
  }
  const least = { ...withinBudget(parameters, 80_000), probe: "lower" } as const;
  assert.equal(steadyMs(atRate(least, 200, probeMs(least))), steadyMs(least));
  assert.match(overrunWarning(least), /skip the probe with --rate$/);
  assert.equal(Math.round(steadyMs(atRate(withinBudget(parameters, undefined), 200, 0)) / 1000), 14);
});

/** Benchmarks etcd-ts and Go etcd on a host whose cores each fills at its given rate. */
async function benchmarkWith(config: Partial<BenchmarkConfig>, fullAt: { ts: number; etcd: number }) {
  const context = new FakeContext();
  const plans: Plan[] = [];
  const run = async (written) => {
    plans.push(parsed(written));
    context.clockMs += 20_000;
    return runOf(plans.at(-1), 0, { cpuShare: (rate) => Math.sqrt(rate / fullAt[written.target]) });
  };
  const result = await measureReadModes({ ...CONFIG, ...PROBING, targets: ["ts", "etcd"], ...config }, run, context);
  const rates = new Set(plans.flatMap((plan) => steadyOf(plan)?.loop.ratePerSecond ?? []));
  return { result, plans, rates: [...rates], logged: context.logged };
}

test("the target that carries least sets the rate of every run, and the result states it", async () => {
  for (const fullAt of [
    { ts: 602, etcd: 2000 },
    { ts: 2000, etcd: 602 },
  ]) {
    const { result, rates } = await benchmarkWith({ members: [1, 3] }, fullAt);
    assert.deepEqual([rates, result.load.ratePerSecond], [[150], 150]);
    const { sections } = readModesDocument(result, "faultline bench read-modes", "out");
    const slower = fullAt.ts < fullAt.etcd ? "ts" : "etcd";
    assert.ok(
      JSON.stringify(sections).includes(
        `The rate is 150 requests/s, because this host could not sustain 1,200 requests/s in a probe of ${slower}, 3 members`,
      ),
    );
  }
  assert.deepEqual((await benchmarkWith({}, { ts: 9000, etcd: 9000 })).rates, [1200]);
});

slowTest("the runs get what the probes have left of the budget", async () => {
  const config = withinBudget({ ...CONFIG, targets: ["ts", "etcd"] }, 130_000);
  const { plans } = await benchmarkWith(config, { ts: 9000, etcd: 9000 });
  const [rest] = setupsOf({ ...withinBudget(config, 90_000), isBrief: config.isBrief });
  assert.equal(steadyOf(plans[2]).durationMs, steadyOf(parsed(planOf(rest))).durationMs);
});

test("a plan's rate stays, and a warning before the next run names one that would fit", async () => {
  const config = { probe: "warn", workload: workloadWith({ open: { ratePerSecond: 5000 } }) } as const;
  const { rates, logged } = await benchmarkWith(config, { ts: 602, etcd: 602 });
  assert.deepEqual(rates, [5000]);
  assert.match(
    logged[1],
    /^warning: The plan's 5,000 requests\/s overload this host, .* This host can sustain `--rate 150`\.$/,
  );
  assert.equal(logged.filter((line) => line.startsWith("warning")).length, 1);
  const carried = await benchmarkWith(config, { ts: 90_000, etcd: 90_000 });
  assert.deepEqual([carried.logged.join().includes("warning"), carried.result.rateNote], [false, undefined]);
});

test("the probe leaves the JSON as it is without one, unless it finds a violation or a crash", async () => {
  const jsonOf = async (config: Partial<BenchmarkConfig>, ends: readonly (number | Error)[] = []) =>
    readModesDocument(await measured(config, ends), "faultline bench read-modes", "out").json;
  const pinned = await jsonOf({ ...PROBING, probe: undefined });
  for (const end of [EXIT.pass, EXIT.inconclusive, new RunError("no port", "environment")])
    assert.deepEqual(await jsonOf(PROBING, [end]), pinned);
  const violated = await jsonOf(PROBING, [EXIT.safety]);
  assert.deepEqual([violated.outcome.exitCode, violated.figures], [EXIT.safety, pinned.figures]);
  assert.equal(violated.runs[0].subject, "ts, 3 members, 40 ms round trip, probe");
  assert.equal((await jsonOf(PROBING, [new Error("a bug")])).outcome.exitCode, EXIT.bug);
  assert.equal((await jsonOf(PROBING, [EXIT.gate])).outcome.reasons[0].kind, "crash");
  const overloaded = await measured(PROBING, [], ({ name }) => ({ hasOutage: name === "rate-probe" }));
  assert.equal(overloaded.outcome.exitCode, EXIT.pass);
});
