/** Parsing and evaluating thresholds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { knownMetrics } from "../../../src/harness/metrics/known.ts";
import { evaluateThresholds, parseThreshold } from "../../../src/harness/metrics/thresholds.ts";
import type { Metric } from "../../../src/harness/model/metric.ts";
import type { Phase, PlannedFault } from "../../../src/harness/model/plan.ts";
import type { Threshold } from "../../../src/harness/model/threshold.ts";

const phases: readonly Phase[] = [
  { name: "warm-up", loop: { kind: "closed", concurrency: 1 }, durationMs: 10, mix: { put: 1 }, measured: false },
  {
    name: "Most reads",
    loop: { kind: "closed", concurrency: 1 },
    durationMs: 10,
    mix: { "get-serializable": 1 },
    measured: true,
  },
  {
    name: "steady",
    loop: { kind: "open", ratePerSecond: 1, arrivals: "even" },
    durationMs: 100,
    mix: { put: 1 },
    measured: true,
  },
];
const faults: readonly PlannedFault[] = [
  { name: "partition-leader", fault: { kind: "partition" }, phase: "steady", atMs: 10, durationMs: 50 },
];
const known = knownMetrics({ phases, faults });

function parsed(text: string): Threshold {
  const threshold = parseThreshold(text, known);
  assert.ok(typeof threshold !== "string", String(threshold));
  return threshold;
}

test("a plan's metric names are known before it runs", () => {
  for (const name of [
    "get-serializable.most-reads.throughput",
    "get-serializable.run.staleness",
    "get-serializable.most-reads.staleness",
    "put.steady.p99",
    "put.partition-leader.outage",
    "put.after-partition-leader.errors",
    "put.run.outage",
    "request.partition-leader.cpu",
    "watch.steady.p50",
  ])
    assert.ok(known.has(name), name);
  for (const name of ["put.warm-up.p99", "get-serializable.most-reads.outage", "delete.steady.p99"])
    assert.ok(!known.has(name), name);
});

test("thresholds are parsed in the units of their metrics", () => {
  assert.deepEqual(parsed(" put.steady.p99<50ms "), {
    text: "put.steady.p99<50ms",
    figure: "put.steady.p99",
    comparison: "<",
    limit: 50e6,
  });
  assert.equal(parsed("put.partition-leader.outage <= 1m30s").limit, 90e9);
  assert.equal(parsed("put.partition-leader.errors < 0.5 %").limit, 0.005);
  assert.equal(parsed("put.steady.throughput >= 1,000/s").limit, 1000);
  assert.equal(parsed("request.steady.cpu < 80us").limit, 80_000);
  assert.equal(parsed("member.run.memory < 1.5 GiB").limit, 1.5 * 2 ** 30);
  assert.equal(parsed("member.steady.memory < 200MB").limit, 200e6);
  assert.equal(parsed("request.run.p99.99 < 1s").limit, 1e9);
});

test("an invalid threshold's error suggests the nearest metric or the missing unit", () => {
  const errorOf = (text: string) => String(parseThreshold(text, known));
  assert.match(errorOf("put.stedy.p99 < 5ms"), /unknown metric "put.stedy.p99"; did you mean put.steady.p99\?/);
  assert.match(errorOf("put.steady.p99 < 50"), /put\.steady\.p99: "50" is not a duration: add the unit, 50s or 50ms/);
  assert.match(errorOf("put.steady.errors < 0.3"), /"0.3" is not a percentage; write, for example, 30%/);
  assert.match(errorOf("put.steady.p99"), /is not a threshold; write, for example/);
  assert.match(errorOf("put.stedy.p97 < 5ms"), /did you mean put\.steady\.p97\?/);
  assert.match(errorOf("put.steady.avg < 5ms"), /; put\.steady has throughput, errors, p50, .*mean, max, outage$/);
  assert.match(errorOf("member.run.memory < 512"), /"512" is not a size; write, for example, 512MiB/);
  for (const name of ["put.steady.p0", "put.steady.p100", "member.steady.p50"])
    assert.match(errorOf(`${name} < 1s`), /unknown metric/);
});

test("an unknown interval or subject gets the plan's own as suggestions", () => {
  const hintOf = (name: string) => String(parseThreshold(`${name} < 5s`, known)).split("; ")[1];
  assert.equal(hintOf("put.partition.outage"), "did you mean put.partition-leader.outage?");
  assert.equal(hintOf("put.after-partition.p97"), "did you mean put.after-partition-leader.p97?");
  const intervals = "steady, partition-leader, after-partition-leader, healthy, open-loop, run";
  assert.equal(hintOf("put.failover.p99"), `the intervals that have it are ${intervals}`);
  assert.equal(hintOf("put.warm-up.average"), `the intervals of put are ${intervals}`);
  assert.match(hintOf("insertion.steady.p99"), /^the subjects are .*\bput\b/);
});

test("a subject that the plan does not send names its workload, and no similar subject", () => {
  const hintOf = (name: string) => String(parseThreshold(`${name} < 5s`, known)).split("; ")[1];
  assert.match(hintOf("list.steady.p50"), /^list needs the workload `kubernetes`/);
  assert.equal(hintOf("revoke@n1.run.max"), "revoke needs the workload `leases` with `replaceEvery`");
  const withLists = new Map([...known, ["list.steady.p50", "ns"] as const]);
  assert.match(String(parseThreshold("list.stedy.p50 < 5s", withLists)), /did you mean list\.steady\.p50\?/);
});

test("a threshold on an absent metric is inconclusive, never a pass", () => {
  const metric = (name: string, value: number): Metric => ({ name, value, unit: "ns", samples: 5, better: "lower" });
  const texts = ["put.steady.p99 < 50ms", "put.steady.p50 < 5ms", "put.steady.max < 5ms", "put.steady.p50 > 5ms"];
  const results = evaluateThresholds(texts.map(parsed), [metric("put.steady.p50", 5e6), metric("put.steady.max", 4e6)]);
  assert.deepEqual(
    results.map(({ verdict, value }) => [verdict, value]),
    [
      ["inconclusive", null],
      ["missed", 5e6],
      ["met", 4e6],
      ["missed", 5e6],
    ],
  );
});
