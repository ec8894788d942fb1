/** `faultline compare --plan costs` on a tiny store, against builds whose flaws are known by construction. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { unsynced } from "../../../src/harness/bench/compare/syncs.ts";
import { COST_MEASURES } from "../../../src/harness/metrics/cost-measures.ts";
import { limitSubject } from "../../../src/harness/model/suite-run.ts";
import { flawedBuild, start, workspace } from "../../commands/compare/tiny-costs.ts";
import { eventually } from "../../support/etcd-server.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { assertShows, warningsAbout } from "../../support/shown.ts";

test("a costly request fails for its own case, which alone is profiled and repeated", async () => {
  const { code, stdout, folder, comparison } = await start("cpu", "mutant:costly-keepalive", "put, user-keepalive")
    .ended;
  assert.equal(code, 1, stdout);
  const { limit } = comparison.judged.find(({ figure }) => figure === "cost.user-keepalive.cpu");
  assert.equal(comparison.outcome.reasons[0].subject, limitSubject(limit));
  assertShows(comparison.headline, "mutant:costly-keepalive");
  assert.match(stdout, /^repeat .*'costs\.cases=\[user-keepalive\]'/m);
  assert.doesNotMatch(stdout, /put\.syncs/);
  assertShows(JSON.stringify(warningsAbout("measures", comparison.outcome)), COST_MEASURES.allocated.label);
  assert.deepEqual(readdirSync(folder).sort(), ["comparison.json", "profiles", "report.html"]);
  assert.match(readFileSync(join(folder, "report.html"), "utf8"), /<svg(?:(?!<\/svg>).)*user-keepalive/s);

  // A single member logs and syncs each sequential put once.
  const [{ a }] = comparison.pairs;
  assert.equal(Math.round(a["cost.put.syncs"]), 1);
  assert.ok(a["cost.put.wal-bytes"] > 1000 && a["cost.put.wal-bytes"] < 1300, `${a["cost.put.wal-bytes"]}`);
});

test("a build passes against itself, and names the case that it cannot run", async () => {
  const { code, stdout, comparison } = await start("same", "ts", "put, put-follower").ended;
  assert.equal(code, 0, stdout);
  const [{ summary }] = warningsAbout("cases", comparison.outcome);
  assert.match(summary, /put-follower.*\bts\b.*\bfollower/);
  assertShows(stdout, summary);
});

test("a build that saves time by skipping syncs has a violation, and is not measured", async () => {
  const { code, comparison } = await start("unsynced", "mutant:skip-sync", "put").ended;
  assert.deepEqual([code, comparison.judged], [2, []]);
  assert.equal(comparison.outcome.reasons[0].kind, "violation");
  assertShows(comparison.headline, "mutant:skip-sync", unsynced(comparison.b.promises));
});

for (const [mutant, cases, metric] of [
  ["costly-txn", "concurrent-txn-update", "cost.concurrent-txn-update.cpu"],
  ["unbatched-reads", "get, concurrent-get", "cost.concurrent-get.cpu"],
  ["slow-put", "put", "cost.put.latency"],
])
  nightlyTest(`mutant:${mutant} fails for ${metric}`, async () => {
    const { code, stdout, comparison } = await start(mutant, `mutant:${mutant}`, cases, "--set", "members=3").ended;
    assert.equal(code, 1, stdout);
    assert.equal(comparison.judged.find(({ figure }) => figure === metric).decision, "fail", stdout);
  });

nightlyTest("what a store keeps for each write shows after many writes, without that of the set-up", async () => {
  const build = flawedBuild(
    "hoarding",
    `put(request, caller) {
    (globalThis.kept ??= []).push(new Array(60).fill(0.5));
    return real.put(request, caller);
  }`,
  );
  // A compacted Raft log keeps the entries since the last commit of the backend. With commits only every 100 ms, their
  // number would move the heap by up to 2 MB on a fast machine, which is more than the bounds below allow for.
  const frequentCommits = ["--set", "flags.backend-batch-limit=100"];
  const { comparison } = await start("hoarding", build, "many-writes", ...frequentCommits).ended;
  const { decision, b } = comparison.judged.find(({ figure }) => figure === "cost.many-writes.heap");
  assert.equal(decision, "fail");
  assert.ok(b > 10_000 * 480 && b < 20_000 * 480, `${b}`);
});

nightlyTest("what the first request of a warm-up leaks counts for its case, and for no later one", async () => {
  const build = flawedBuild(
    "leaking",
    `range(request, caller) {
    if (request.countOnly)
      globalThis.leak ??= [Buffer.alloc(50e6, 1), Array.from({ length: 40 }, () => openSync(process.execPath))];
    return real.range(request, caller);
  }`,
  );
  const { comparison } = await start("leaking", build, "count, keepalive").ended;
  const failed = comparison.judged.filter(({ decision, unit }) => decision === "fail" && unit !== "ns");
  assert.deepEqual(
    failed.map(({ figure }) => figure),
    ["cost.count.heap", "cost.count.open-files"],
  );
  assert.deepEqual([Math.round(failed[0].b / 10e6), Math.round(failed[1].b / 10)], [5, 4]);
});

nightlyTest("a job that blocks its member delays the open loop beside it", async () => {
  const build = flawedBuild(
    "blocking",
    `compact(request, caller) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2000);
    return real.compact(request, caller);
  }`,
  );
  const { code, comparison } = await start("blocking", build, "compaction").ended;
  const seconds = (measure) => comparison.judged.find(({ figure }) => figure === `cost.compaction.${measure}`).b / 1e9;
  assert.equal(code, 1);
  const duration = seconds("duration");
  assert.ok(duration >= 2, `${duration}`);
  // Requests arrive evenly, so they wait for half of the job. A closed loop would have one that waits for all of it.
  for (const share of ["put-latency", "get-latency", "keepalive-latency", "watch-latency"].map(
    (measure) => seconds(measure) / duration,
  ))
    assert.ok(share > 0.25 && share < 0.75, `${share}`);
});

nightlyTest("an interrupt blames no build, and leaves no data", async () => {
  const marker = join(workspace.folder, "compacting");
  const build = flawedBuild("silent", `compact: () => new Promise(() => openSync(${JSON.stringify(marker)}, "w"))`);
  const { command, ended } = start("silent", build, "compaction");
  await eventually(() => existsSync(marker), "the compaction");
  command.process.kill("SIGINT");
  const { code, folder, comparison } = await ended;
  assert.deepEqual([code, comparison.outcome.status], [130, "INCONCLUSIVE"]);
  assert.deepEqual(readdirSync(folder).sort(), ["comparison.json", "report.html"]);
});
