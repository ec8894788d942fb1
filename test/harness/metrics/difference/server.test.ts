/** What moved in the server, from scrapes and profiles with known costs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type ObservedPhase, serverDifference } from "../../../../src/harness/metrics/difference/server.ts";
import { observedPhase } from "./observed.ts";

const BASELINE = observedPhase(1000, 100, { "serve put": 900, "runtime.gcBgMarkWorker": 100, "(idle)": 5000 });

test("costs are per successful request, in spite of a missed scrape, and unreported ones are absent", () => {
  const { a, unlike } = serverDifference(BASELINE, BASELINE) ?? assert.fail();
  const reported = Object.entries(a.costs).flatMap(([cost, value]) =>
    value === null ? [] : [[cost, Number(value.toFixed(3))]],
  );
  assert.deepEqual(Object.fromEntries(reported), {
    cpuNs: 100_000,
    walSyncs: 0.5,
    walSyncMeanNs: 2e6,
    peerSentBytes: 300,
    gcCpuNs: 10_000,
  });
  assert.deepEqual(unlike, []);
  assert.equal(serverDifference(BASELINE, { ...BASELINE, buckets: [] }), null);
});

test("profiles are compared per request, whatever the rate and the number of samples", () => {
  const slower = observedPhase(500, 120, { "serve put": 2700, "runtime.gcBgMarkWorker": 300, "serve audit": 600 });
  const { profile, unlike } = serverDifference(BASELINE, slower) ?? assert.fail();
  assert.deepEqual(
    profile?.functions.map(({ name, aNs, bNs }) => [name, aNs, Math.round(bNs)]),
    [["audit", 0, 20_000]],
  );
  assert.deepEqual(unlike, ["A served 1,000/s and B 500/s"]);
});

test("work is unlike if another site led or one run had an election, but not if another member of the site led", () => {
  const a = { ...BASELINE, topology: { sites: ["east", "west"], rttMs: 40 } };
  const unlikeAfter = (member: string, atNs: number) => {
    const b: ObservedPhase = { ...a, events: [...a.events, { kind: "leader", member, term: 3, atNs }] };
    return serverDifference(a, b)?.unlike;
  };
  assert.deepEqual(unlikeAfter("n2", 1), ["the leader was in east for A and in west for B"]);
  assert.deepEqual(unlikeAfter("n3", 5e9), ["the leader changed only in B"]);
  assert.deepEqual(unlikeAfter("n3", 1), []);
  assert.deepEqual(unlikeAfter("n2", 12e9), []);
});

test("a profiled run is unlike one that was not profiled", () => {
  const { profile, unlike } = serverDifference(BASELINE, { ...BASELINE, profiles: [] }) ?? assert.fail();
  assert.deepEqual([profile, unlike], [null, ["the profiler ran in 1 of A's members and in 0 of B's"]]);
});

test("counters are unknown if a member's only sample in the phase is the end of the phase before", () => {
  const scraped = BASELINE.server.members[0] ?? assert.fail();
  const warmUp = { startNs: 0, endNs: BASELINE.span.startNs + 1e7, walFsync: { count: 3, sumSeconds: 1, buckets: {} } };
  const stalled = { ...scraped, member: "n2", metrics: [warmUp] };
  for (const members of [[stalled], [scraped, stalled]]) {
    const { b } = serverDifference(BASELINE, { ...BASELINE, server: { members } }) ?? assert.fail();
    assert.deepEqual([b.costs.walSyncs, b.costs.walSyncMeanNs], [null, null]);
    assert.notEqual(b.costs.cpuNs, null);
  }
});
