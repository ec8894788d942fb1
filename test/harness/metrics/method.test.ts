/** Which runs have proxies, and which of their metrics start a new series because of the method. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isMeasuredAlike, methodKey, methodOf } from "../../../src/harness/metrics/method.ts";
import { isExternal, type Plan } from "../../../src/harness/model/plan.ts";
import { hasProxyContainer, onSamePath, plannedPath } from "../../../src/harness/model/proxies.ts";
import type { Samples } from "../../../src/harness/model/samples.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { withPath } from "../../../src/harness/stored/upgrade/facts.ts";

const STEADY = { name: "steady", open: { ratePerSecond: 100 }, duration: "5s", mix: { put: 1 } };
const PEAK = { name: "peak", closed: { concurrency: 2 }, duration: "5s", mix: { put: 1 } };
const FAULTS = { faults: [{ phase: "steady", at: "1s", duration: "1s", pause: { member: "n1" } }] };
const EXTERNAL = { target: "endpoints=127.0.0.1:1" };
const NO_PROXY = "none (direct connections)";
const EMBEDDED = "embedded toxiproxy 2";

function planWith(settings: object = {}): Plan {
  return parsePlan(JSON.stringify({ name: "a", phases: [STEADY, PEAK], ...settings }), "plan", () => 1, BUILT_IN);
}

function runOf(proxy: string, settings: object = {}, latencyRevision = 2) {
  const plan = planWith(settings);
  const stretches = plan.phases.map(({ name }) => ({ name, phase: name, faults: [] }));
  const buildName = isExternal(plan.target) ? undefined : "etcd-ts";
  const environment = withPath({ proxy, latencyRevision, buildName, hasProxyContainer: hasProxyContainer(plan) });
  return { plan, samples: { stretches, environment } as unknown as Samples };
}

test("only processes that nothing can disturb have no proxies", () => {
  assert.equal(plannedPath(planWith()), "direct");
  const topology = { sites: ["east", "west"], rtt: "2ms" };
  for (const settings of [
    FAULTS,
    { topology },
    { runtime: "docker" },
    { runtime: "kubernetes" },
    { proxy: "embedded" },
  ])
    assert.equal(plannedPath(planWith(settings)), "embedded", JSON.stringify(settings));
  for (const added of [{ plugins: ["a.js"] }, { apps: [{ name: "a" }] }])
    assert.equal(plannedPath({ ...planWith(), ...added } as Plan), "embedded");
});

test("compared plans share a path, unless the proxy is what they compare", () => {
  assert.equal(onSamePath(planWith(), [planWith(FAULTS)]).proxy, "embedded");
  assert.equal(onSamePath(planWith(), [planWith({ proxy: "embedded" }), planWith(EXTERNAL)]).proxy, "auto");
  assert.equal(onSamePath(planWith(EXTERNAL), [planWith(FAULTS)]).proxy, "auto");
});

test("a metric starts a new series only if the timer or the path can have changed it", () => {
  const container = `${EMBEDDED}, in a container`;
  for (const [metric, run, expected] of [
    ["put.steady.p50", runOf(EMBEDDED, FAULTS), "2"],
    ["watch.run.max", runOf(EMBEDDED, FAULTS), "2"],
    ["watch-lag.steady.p50", runOf(EMBEDDED, FAULTS), "1"],
    ["put.peak.p50", runOf(EMBEDDED, FAULTS), "1"],
    ["put.run.p50", runOf(NO_PROXY, { phases: [PEAK] }), "1 direct"],
    ["put.steady.errors", runOf(NO_PROXY), "1"],
    ["member.run.db-size", runOf(NO_PROXY), "1 direct"],
    ["member.run.db-size", runOf(NO_PROXY, { phases: [STEADY] }), "1"],
    ["request.steady.cpu", runOf("none (external cluster)", EXTERNAL), "1"],
    ["request.steady.cpu", runOf(container, { runtime: "docker" }), "1 embedded"],
    ["request.steady.cpu", runOf(container, { runtime: "docker", ...FAULTS }), "1"],
    ["request.steady.cpu", runOf(container, { runtime: "docker", proxy: "embedded" }), "1"],
  ] as const)
    assert.equal(methodKey(methodOf(metric, run)), expected, `${metric}, ${run.samples.environment.proxy}`);
});

test("a run's series does not depend on the target for which a suite has loaded its plan", () => {
  const keyOf = (run, first: object) => methodKey(methodOf("request.steady.cpu", { ...run, plan: planWith(first) }));
  assert.equal(keyOf(runOf(NO_PROXY), EXTERNAL), "1 direct");
  assert.equal(keyOf(runOf("none (external cluster)", EXTERNAL), {}), "1");
  assert.equal(keyOf(runOf(EMBEDDED), { runtime: "docker" }), "1");
});

test("two stored runs are alike in the metrics that their difference in method does not affect", () => {
  const metrics = ["put.steady.p50", "put.peak.p50", "put.steady.errors"];
  const alike = (b: ReturnType<typeof runOf>) => metrics.filter((name) => isMeasuredAlike(name, runOf(NO_PROXY), b));
  assert.deepEqual(alike(runOf("none (external cluster)")), metrics);
  assert.deepEqual(alike(runOf(NO_PROXY, {}, 1)), metrics.slice(1));
  assert.deepEqual(alike(runOf(EMBEDDED)), metrics.slice(2));
});

test("a run whose delays had ordinary timers is unlike one with precise timers, but like another of its release", () => {
  const metrics = ["put.steady.p50", "put.steady.errors"];
  const run = (rtt: string, delayRevision?: number) => {
    const { plan, samples } = runOf(EMBEDDED, { phases: [STEADY], topology: { sites: ["east", "west"], rtt } });
    return { plan, samples: { ...samples, environment: { ...samples.environment, delayRevision } } };
  };
  const alike = (a, b) => metrics.filter((name) => isMeasuredAlike(name, a, b));
  assert.deepEqual(alike(run("10ms"), run("10ms", 2)), metrics.slice(1));
  assert.deepEqual(alike(run("2ms", 2), run("10ms")), metrics.slice(1));
  assert.deepEqual(alike(run("2ms"), run("10ms", 2)), metrics);
  assert.deepEqual(alike(run("10ms"), run("10ms")), metrics);
  assert.deepEqual(alike(run("10ms", 2), run("10ms", 2)), metrics);
});

test("an outage starts a new series only in a plan with an idle step", () => {
  const revisionWith = (open: object) =>
    methodOf("put.run.outage", runOf(EMBEDDED, { phases: [{ ...STEADY, open }] })).revision;
  assert.equal(revisionWith({ ratePerSecond: 0, to: 100, steps: 2 }), 2);
  assert.equal(revisionWith({ ratePerSecond: 50, to: 100, steps: 2 }), undefined);
});

test("an outage starts a new series only in an interval that a fault may end", () => {
  const [pause] = FAULTS.faults;
  const revisedWith = (faults: readonly object[], names: readonly string[], more: object = {}) => {
    const { plan, samples } = runOf(EMBEDDED, { faults });
    const intervalOf = (name: string) => ({ name, phase: "steady", faults: name.length === 1 ? [name] : [], ...more });
    const stretches = [
      { name: "steady", phase: "steady", faults: [] },
      ...names.map(intervalOf),
      { name: "peak", phase: "peak", faults: [] },
    ];
    return [...stretches.map(({ name }) => name), "healthy", "run"].filter(
      (where) => methodOf(`put.${where}.outage`, { plan, samples: { ...samples, stretches } }).revision === 3,
    );
  };
  const [one, two] = [
    ["a", "after-a"],
    ["a", "after-a", "b", "after-b"],
  ];
  assert.deepEqual(revisedWith([], []), []);
  assert.deepEqual(revisedWith([pause], one), ["steady"]);
  assert.deepEqual(revisedWith([{ ...pause, every: "2s" }], one, { occurrences: 2 }), ["steady", "after-a"]);
  assert.deepEqual(revisedWith([pause, { ...pause, at: "3s" }], two), ["steady", "after-a"]);
  for (const second of [{ at: "2s" }, { at: "0s", after: "leader-change" }])
    assert.deepEqual(revisedWith([pause, { ...pause, ...second }], two), ["steady", ...two]);
});

test("recovery and catch-up start a new series only in a plan with several heals", () => {
  const [pause] = FAULTS.faults;
  const nemesis = { phase: "steady", nemesis: { kinds: { pause: 1 } } };
  for (const metric of ["request.run.recovery", "member.run.catch-up"]) {
    const revisionWith = (...faults: object[]) => methodOf(metric, runOf(EMBEDDED, { faults })).revision;
    assert.equal(revisionWith(pause), undefined);
    assert.equal(revisionWith({ ...pause, every: "2s" }), 2);
    assert.equal(revisionWith(pause, { ...pause, name: "later", at: "3s" }), 2);
    assert.equal(revisionWith(nemesis), 2);
  }
});
