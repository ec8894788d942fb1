/** Tests a whole run whose load comes from worker threads, one of which crashes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Worker } from "node:worker_threads";
import { check, loadPlan, run } from "../../src/index.ts";
import { Workspace } from "../support/faultline.ts";
import { startOf } from "../support/shown.ts";

const open = { ratePerSecond: 200 };
const mix = { put: 1, update: 1, remove: 1, "get-linearizable": 1, "get-serializable": 1 };
const PLAN = {
  name: "workers",
  seed: 1,
  members: 1,
  flags: { "bcrypt-cost": 4 },
  clients: { users: 2, deadline: "60s" },
  phases: [
    { name: "first", open, duration: "500ms", mix },
    { name: "second", open, duration: "10m", mix },
    { name: "third", open, duration: "10m", mix },
  ],
  thresholds: ["request.first.errors <= 0%", "request.second.throughput > 100000/s"],
};

test("logged-in workers give a consistent history, and a worker's crash makes the run inconclusive", async (t) => {
  const place = new Workspace();
  t.after(() => place.remove());
  const threads: Worker[] = [];
  process.on("worker", (worker) => threads.push(worker));
  const log = (line: string): void => {
    if (startOf("second").test(line)) void threads[0]?.terminate();
  };
  const { status, verdict, folder } = await run(await loadPlan(PLAN, { workers: 2 }), { out: place.reports, log });
  const reasons = verdict.outcome.reasons.map(({ summary }) => summary).join("\n");
  assert.equal(status, "INCONCLUSIVE", reasons);
  assert.match(verdict.outcome.reasons.find(({ cause }) => cause === "harness-failed").summary, /\bworker 1\b/);
  assert.deepEqual(
    verdict.thresholds?.map((threshold) => threshold.verdict),
    ["met", "inconclusive"],
  );
  assert.equal(verdict.checks.find((one) => one.check === "linearizable")?.verdict, "valid");
  assert.deepEqual((await check(folder)).outcome, verdict.outcome);
});

test("the kubernetes workload is refused with several workers, before the run", async () => {
  await assert.rejects(loadPlan("kubernetes", { workers: 2 }), /^PlanError: .*clients\.workers: .*`kubernetes`.*$/);
});
