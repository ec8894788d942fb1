/** The runs of earlier releases are read in today's form, and gain nothing that they did not measure. */
import assert from "node:assert/strict";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { sum } from "../../../../src/base/sum.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { checkRunFolder } from "../../../../src/harness/run/layouts.ts";
import { writeRunReport } from "../../../../src/harness/run/report.ts";
import { readRun } from "../../../../src/harness/stored/read-run.ts";
import { readAppRecords, readVerdict } from "../../../../src/harness/stored/run-files.ts";
import { withAssumedStalls } from "../../../../src/harness/stored/upgrade/evaluation.ts";
import { intervalsOf, scopeOf } from "../../../../src/harness/stored/upgrade/intervals.ts";
import { timelinesOf } from "../../../../src/harness/stored/upgrade/timeline.ts";
import { temporaryFolder } from "../../../support/resources.ts";

const RELEASED = {
  f09421d: "test/harness/report/released-run",
  "2d1094b": "test/harness/run/released-run",
  "8f0eb037": "test/harness/stored/8f0eb037/whole",
};

for (const [release, folder] of Object.entries(RELEASED)) {
  test(`${release}: the timeline, the intervals and the conditions count the same requests`, () => {
    const { samples, timeline, intervals, scope } = readRun(folder);
    const open = intervals.filter(({ loop }) => loop === "open");
    const counts = [
      timeline.buckets.flatMap(({ classes }) => Object.values(classes)),
      open.flatMap(({ classes }) => classes),
      scope?.conditions.map(({ requests }) => requests) ?? [],
      samples.series,
    ].map((summaries) => sum(summaries.map(({ ok }) => ok)));
    assert.ok(scope !== null && scope.requests.ok > 0);
    assert.deepEqual(counts, Array(4).fill(scope.requests.ok));
  });

  test(`${release}: the samples stay as they were stored, and the run says how it measured`, () => {
    const { samples, events, scope, latenciesIncludeTimeouts } = readRun(folder);
    const { path, ...environment } = samples.environment;
    assert.equal(path, "embedded");
    assert.deepEqual(
      { ...samples, environment: { ...environment, warnings: [] } },
      JSON.parse(readFileSync(join(folder, "samples.json"), "utf8")),
    );
    assert.equal(latenciesIncludeTimeouts, release !== "8f0eb037");
    assert.equal(scope?.isMerged, release !== "8f0eb037");
    assert.equal(events.find((event) => event.kind === "fault-injected")?.onlyDelays, false);
  });
}

test("a derived timeline has no members, completions or watch events, and charts leave out its partial buckets", () => {
  const run = readRun(RELEASED.f09421d);
  for (const { members, latencies, completed, watch } of run.timeline.buckets)
    assert.deepEqual([members, latencies, completed, watch], [[], [], undefined, undefined]);
  const [first, second, third] = run.timeline.buckets;
  const [window] = run.samples.windows;
  assert.ok(first && third && window);
  const windows = [{ ...window, startNs: first.startNs + 1, endNs: (third.startNs + third.endNs) / 2 }];
  const { timeline, charted } = timelinesOf({ ...run, samples: { ...run.samples, windows } });
  assert.deepEqual(timeline, run.timeline);
  assert.deepEqual(charted.buckets, [second]);
});

test("a closed loop without a stored duration gets none, and keeps its throughput if its first class failed", () => {
  const latency = { count: 0, p50Ns: null, p99Ns: null, p999Ns: null, maxNs: null };
  const classes = [
    { class: "get-linearizable", ok: 0, failed: 5, unknown: 0, perSecond: 0, latency },
    { class: "get-serializable", ok: 10, failed: 0, unknown: 0, perSecond: 5, latency },
  ] as const;
  const cpu = { serverCpuMicrosPerOperation: null, clientCpuMicrosPerOperation: null };
  const capacity = [{ phase: "reads", concurrency: 1, classes, ...cpu }];
  const samples = { ...readRun(RELEASED.f09421d).samples, windows: [], capacity };
  const intervals = intervalsOf(samples, []);
  assert.deepEqual(
    intervals.map(({ durationNs }) => durationNs),
    [undefined],
  );
  const requests = scopeOf(samples, intervals)?.requests;
  assert.equal(requests?.perSecond, 5);
  assert.equal(requests?.latency.p99Ns, null);
});

test("a stall is assumed only after a long scheduling delay, and only if the run did not measure stalls", () => {
  const { samples } = readRun(RELEASED["2d1094b"]);
  const delayed = (maxNs: number) => ({ ...samples, startLag: { ...samples.startLag, maxNs } });
  assert.equal(withAssumedStalls(delayed(250e6)).starvation, undefined);
  assert.deepEqual(withAssumedStalls(delayed(251e6)).starvation, [
    { startNs: 0, endNs: samples.durationNs, resource: "cpu" },
  ]);
  assert.deepEqual(withAssumedStalls({ ...delayed(251e6), starvation: [] }).starvation, []);
});

test("d24d2161: a run with the standard spellings and one wording is read as stored, but for `partial`", () => {
  const folder = "test/harness/stored/d24d2161";
  const { plan, samples } = readRun(folder);
  const stored = (name: string) => JSON.parse(readFileSync(join(folder, `${name}.json`), "utf8"));
  assert.deepEqual([plan, samples], [stored("plan"), stored("samples")]);
  const verdict = stored("verdict");
  const [{ partial, ...result }] = verdict.thresholds;
  const thresholds = [{ ...result, qualifiers: [{ kind: "before-faults", ...partial }] }];
  assert.deepEqual(readVerdict(folder), { ...verdict, thresholds });
});

test("4dbc14c0: the run of a test's cluster keeps the test's failure, its events and its threshold", async (t) => {
  const folder = temporaryFolder(t);
  cpSync("test/harness/stored/4dbc14c0", folder, { recursive: true });
  const stored = readVerdict(folder);
  const { headline, thresholds } = await checkRunFolder(folder, BUILT_IN);
  assert.equal(headline, 'The test "The cache is current" failed: expected 2, but got 1');
  assert.deepEqual([headline, thresholds], [stored.headline, stored.thresholds]);
  assert.deepEqual(
    thresholds?.map(({ verdict }) => verdict),
    ["met"],
  );
  assert.match(readFileSync(await writeRunReport(folder), "utf8"), /the cache was stale/);
});

test("5114277b: a report shows public settings, and withholds a value whose file is gone", async (t) => {
  const folder = temporaryFolder(t);
  cpSync("test/harness/stored/5114277b", folder, { recursive: true });
  const { plan } = readRun(folder);
  assert.deepEqual(
    plan.apps?.map(({ publicSettings }) => publicSettings),
    [true, undefined],
  );
  const values = /us-east-1|Cell-B7|Tq4v-signing/g;
  const printed = JSON.stringify(readAppRecords(folder, plan));
  assert.deepEqual(printed.match(values), ["us-east-1", "Cell-B7", "Tq4v-signing"]);
  const page = readFileSync(await writeRunReport(folder), "utf8");
  assert.deepEqual(new Set(page.match(values)), new Set(["us-east-1", "Cell-B7"]));
});
