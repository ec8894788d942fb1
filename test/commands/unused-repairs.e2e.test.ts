/** A pass names the repair of a Raft log that it has missed, and the settings that it names reach that repair. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Verdict } from "../../src/harness/model/verdict.ts";
import { missedRepairsText } from "../../src/harness/report/text/log-repairs.ts";
import { readVerdict } from "../../src/harness/stored/run-files.ts";
import { faultline, Workspace } from "../support/faultline.ts";
import { nightlyTest } from "../support/nightly.ts";

function planWith(fault: string, seconds: number): string {
  return `
name: repairs
keys: { count: 10 }
phases: [{ name: steady, open: { ratePerSecond: 100 }, duration: ${seconds}s, mix: { put: 3, range: 1 } }]
faults: [{ name: cut, at: 500ms, ${fault} }]
`;
}

async function pass(t: TestContext, plan: string, set: readonly string[] = []) {
  const place = new Workspace(plan);
  t.after(() => place.remove());
  const { code, stdout, stderr } = await place.run("--seed", "1", ...set.flatMap((one) => ["--set", one])).ended;
  assert.equal(code, 0, stderr + stdout);
  const [folder = ""] = place.runs();
  return { folder, stdout, verdict: readVerdict(folder) };
}

function unused({ unusedRepairs = [] }: Verdict, wanted: string) {
  return unusedRepairs.find(({ repair }) => repair === wanted);
}

test("the named flags make a follower catch up from a snapshot, with the keys of its leases", async (t) => {
  // A lease must be renewed well before it is replaced, or the check of leases has nothing to examine.
  const leases = "leases: { count: 4, ttl: 30s, keepAliveEvery: 100ms, replaceEvery: 1s, attachKeys: true }";
  const plan = planWith("partition: { isolate: follower }, duration: 1500ms", 3);
  const first = await pass(t, plan);
  assert.equal(unused(first.verdict, "truncation"), undefined);
  assert.ok(first.stdout.includes(missedRepairsText([first.verdict.unusedRepairs]) ?? "no line"), first.stdout);
  assert.equal((await faultline("check", first.folder)).code, 0);
  assert.deepEqual(readVerdict(first.folder).unusedRepairs, first.verdict.unusedRepairs);

  const { verdict } = await pass(t, plan + leases, unused(first.verdict, "snapshot")?.set);
  assert.equal(verdict.unusedRepairs, undefined);
  const { notExercised } = verdict.checks.find(({ check }) => check === "linearizable") ?? {};
  assert.equal(notExercised?.includes("keys on leases"), false);
});

nightlyTest("the named duration makes a leader that was cut off truncate its log", async (t) => {
  const plan = planWith("partition: { isolate: leader }, duration: 200ms", 8);
  const set = unused((await pass(t, plan)).verdict, "truncation")?.set;
  assert.deepEqual(set, ["faults.cut.duration=5s"]);
  assert.equal(unused((await pass(t, plan, set)).verdict, "truncation"), undefined);
});
