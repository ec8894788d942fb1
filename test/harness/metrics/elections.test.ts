/** Tests the metrics that count elections, from a run's events to its thresholds. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { watchLeaders } from "../../../src/harness/faults/members/leaders.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { electionsOf } from "../../../src/harness/metrics/elections.ts";
import { metricsOf } from "../../../src/harness/metrics/metrics.ts";
import { evaluateRunThresholds, readThresholds } from "../../../src/harness/metrics/thresholds.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type { Samples } from "../../../src/harness/model/samples.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { samplesOfRun } from "../../../src/harness/run/evaluate/samples.ts";

const PLAN = parsePlan(
  `name: p
flags: { election-timeout: 500 }
phases:
  - { name: warm-up, open: { ratePerSecond: 1 }, duration: 10s, mix: { put: 1 }, measured: false }
  - { name: steady, open: { ratePerSecond: 1 }, duration: 50s, mix: { put: 1 } }
faults: [{ kill: { member: n1 }, phase: steady, at: 10s, duration: 5s }]
thresholds: [cluster.run.elections <= 3, cluster.run.elections-without-fault < 1]`,
  "p",
  () => 1,
  BUILT_IN,
);

/** The samples of a run in which the leader of each term was first seen at the given second. */
function samplesWith(...leaders: readonly (readonly [seconds: number, term: number])[]): Samples {
  const events: RunEvent[] = [
    { atNs: 1e9, kind: "phase-started", phase: "warm-up" },
    { atNs: 10e9, kind: "phase-ended", phase: "warm-up" },
    { atNs: 10e9, kind: "phase-started", phase: "steady" },
    { atNs: 20e9, kind: "fault-injected", fault: "kill-n1", members: ["n1"], description: "" },
    { atNs: 25e9, kind: "fault-healed", fault: "kill-n1" },
    { atNs: 60e9, kind: "phase-ended", phase: "steady" },
    ...leaders.map(([seconds, term]) => ({ atNs: seconds * 1e9, kind: "leader", member: "n1", term }) as const),
  ];
  const operations = new Operations();
  const recorder = { operations, watchEvents: new WatchEvents(operations.texts), account: { entries: [] } };
  const recorded = {
    plan: PLAN,
    registry: BUILT_IN,
    subject: { plan: PLAN, cluster: { members: [] }, machine: {} },
    load: { driver: { recorder }, saturated: [], starvation: [], cpu: [], measuredApps: [] },
    journal: { events: events.sort((a, b) => a.atNs - b.atNs), startedAt: new Date(0), nowNs: () => 62e9 },
  };
  return samplesOfRun("r", recorded as unknown as Parameters<typeof samplesOfRun>[1]);
}

const verdictsOf = (samples: Samples): readonly string[] =>
  evaluateRunThresholds(readThresholds(PLAN).thresholds, samples, { staleness: [] }).map(({ verdict }) => verdict);

test("each term is an election, and a fault explains those until ten election timeouts after it", () => {
  const samples = samplesWith([0, 2], [5, 3], [12, 4], [22, 6], [29, 7], [31, 8], [61, 9]);
  const counts = metricsOf(samples, { staleness: [] }).filter(({ unit }) => unit === "count");
  assert.deepEqual(Object.fromEntries(counts.map(({ name, value }) => [name, value])), {
    "cluster.steady.elections": 1,
    "cluster.kill-n1.elections": 2,
    "cluster.after-kill-n1.elections": 3,
    "cluster.healthy.elections": 2,
    "cluster.open-loop.elections": 6,
    "cluster.run.elections": 6,
    "cluster.run.elections-without-fault": 3,
  });
  assert.deepEqual(verdictsOf(samples), ["missed", "missed"]);
});

test("the first leader is no election of the run, and a run without any leader proves nothing", () => {
  assert.deepEqual(verdictsOf(samplesWith([0, 2], [21, 3])), ["met", "met"]);
  assert.deepEqual(verdictsOf(samplesWith()), ["inconclusive", "inconclusive"]);
});

test("the limit of a count is a whole number", () => {
  const { errors } = readThresholds({ ...PLAN, thresholds: ["cluster.run.elections < 5s"] });
  assert.match(errors[0]?.message ?? "", /not a whole number/);
});

test("a term without a leader is recorded once, when a member is first seen in it", async () => {
  const polls = [[1], [2, 3, 3], [3, 5]];
  const stop = new AbortController();
  const events: RunEvent[] = [];
  let poll = 0;
  const leader = async (onLeaderless?: (member: string, term: number) => void) => {
    for (const term of polls[poll++] ?? []) onLeaderless?.("n2", term);
    if (poll === polls.length) stop.abort();
    return { member: "n1", term: 2 };
  };
  await watchLeaders({
    cluster: { leader },
    nowNs: () => poll,
    record: (event) => events.push(event),
    signal: stop.signal,
  });
  assert.deepEqual(events, [
    { atNs: 1, kind: "leader", member: "n1", term: 2 },
    { atNs: 2, kind: "election", member: "n2", term: 3 },
    { atNs: 3, kind: "election", member: "n2", term: 5 },
  ]);
});

test("the terms of a restored cluster count from its first one", () => {
  const leader = (atNs: number, term: number): RunEvent => ({ atNs, kind: "leader", member: "n1", term });
  const events: RunEvent[] = [leader(0, 7), { atNs: 1, kind: "cluster-lost" }, leader(2, 2), leader(3, 4)];
  const elections = electionsOf(events, [{ phase: PLAN.phases[1], startNs: 0, endNs: 9 }]);
  assert.deepEqual(
    elections?.map(({ count }) => count),
    [1, 2],
  );
});
