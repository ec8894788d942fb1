/** Each qualifier is recovered from the sentence that 0.5.0 stored. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { caveatLine, valueCaveats } from "../../../../src/harness/report/text/caveats.ts";
import { typedEnvironment, typedMetric, withTypedCaveats } from "../../../../src/harness/stored/upgrade/qualifiers.ts";

const OF_VALUES = {
  "its interval also had a stall of the host, which need not be the cause": {
    kind: "host-stall",
    isMostOfInterval: false,
  },
  "stalls of the host affected most of its interval": { kind: "host-stall", isMostOfInterval: true },
  "the load generator's scheduling delay may be 10 % or more of it": { kind: "generator-late" },
  "a lower bound, because the load generator was saturated": { kind: "generator-saturated" },
  "the run used all cores, so requests waited for one": { kind: "all-cores" },
  "the members were still warming up": { kind: "warming-up" },
  "a lower bound": { kind: "lower-bound" },
  "the builds did unlike work, because their leaders were in different sites or only one changed its leader": {
    kind: "unlike-leaders",
  },
  "something else": { kind: "legacy", text: "something else" },
};

const OF_ENVIRONMENT = {
  "a; b: the load generator was the bottleneck (98 % busy); the cluster may be faster than measured": {
    kind: "generator-saturated",
    phase: "a; b",
    busyPercent: 98,
  },
  "steady was still warming up: a request took 1.3 times as much CPU in its first half as in its second": {
    kind: "warming-up",
    interval: "steady",
    cpuRatio: 1.3,
  },
  "the data is in memory (tmpfs): syncs cost nothing, so metrics are not comparable with runs on a disk": {
    kind: "in-memory",
    filesystem: "tmpfs",
  },
  "the members ran under a CPU profiler, which adds to their CPU time and latency": { kind: "profiled" },
  "cannot measure sync latency in n1: exec: no node": {
    kind: "sync-unmeasured",
    container: "n1",
    error: "exec: no node",
  },
  "the 3 members had only 1 node, so some shared CPUs and disks": { kind: "too-few-nodes", members: 3, nodes: 1 },
  "the run was killed or did not finish: the metrics end with its stored history, and requests in flight count as errors":
    { kind: "killed" },
  "something else": { kind: "legacy", text: "something else" },
};

const CLUSTER = { target: "etcd-ts", path: "direct" };

test("the caveat of a metric", () => {
  const [caveat, qualifiers] = [Object.keys(OF_VALUES).join("; "), Object.values(OF_VALUES)];
  assert.deepEqual(typedMetric({ caveat }), { caveat, qualifiers });
});

test("the warnings of an environment", () => {
  const [warnings, qualifiers] = [Object.keys(OF_ENVIRONMENT), Object.values(OF_ENVIRONMENT)];
  const saturated = [{ phase: "a; b", busyPercent: 98 }];
  assert.deepEqual(typedEnvironment({ ...CLUSTER, warnings, saturated }), { ...CLUSTER, qualifiers });
});

test("a sentence whose facts are lost is displayed as it was stored", () => {
  const partial =
    "it covers only the first 3.00 s of its phase's 9.00 s, up to the first fault: for more, use put.run.p50";
  const { qualifiers } = withTypedCaveats({ caveats: [partial, "something else"] });
  const caveats = valueCaveats([{ name: "a", qualifiers }]);
  assert.equal(
    caveatLine(caveats),
    "Caveat: A threshold covers only the time before the first fault. Some values may mislead.",
  );
  assert.deepEqual(
    caveats.map(({ detail }) => detail),
    [`a: ${partial}.`, "a: something else."],
  );
});

test("sentences are not read where the facts are stored", () => {
  const metric = { caveat: "a lower bound", qualifiers: [{ kind: "all-cores" }] };
  const environment = { ...CLUSTER, qualifiers: [{ kind: "profiled" }] };
  const stored = { ...environment, warnings: Object.keys(OF_ENVIRONMENT) };
  assert.deepEqual([typedMetric(metric), typedEnvironment(stored)], [metric, environment]);
});
