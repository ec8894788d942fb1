/** A kind of target that is added to a registry: Go etcd behind a wrapper script, with one more flag. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { EnvironmentError } from "../../../src/harness/model/exit.ts";
import { readPlan } from "../../../src/harness/stored/run-files.ts";
import { whyUnavailable } from "../../support/etcd-server.ts";
import { temporaryDirectory } from "../cluster/support.ts";
import { planOf, run } from "./wrapped.ts";

test("a program that does not exist is an environment error", { timeout: 60_000 }, async (t) => {
  const folder = temporaryDirectory(t);
  const running = run(planOf(`wrapped=${join(folder, "absent")}`), join(folder, "reports"));
  await assert.rejects(running, /cannot start n1: .*absent/);
  await assert.rejects(running, EnvironmentError);
});

test("a plugin's target gets partitions, kills and pauses", {
  timeout: 150_000,
  skip: whyUnavailable("etcd") ?? false,
}, async (t) => {
  const folder = temporaryDirectory(t);
  const script = join(folder, "wrapper");
  writeFileSync(script, `#!/bin/sh\necho "$1" >> "$0.calls"\nexec etcd "$@"\n`, { mode: 0o755 });
  // Without pre-vote, the follower of etcd 3.4 returns with a higher term and a shorter log. Each election that it then
  // starts fails and delays the others', so the next fault may find no leader by which to choose a follower.
  const faults = `flags: { pre-vote: true }
faults:
  - { partition: { isolate: follower }, phase: steady, at: 0s, duration: 2s }
  - { kill: { member: follower }, phase: steady, at: 3s, duration: 1s }
  - { pause: { member: follower }, phase: steady, at: 6s, duration: 1s }`;
  const plan = planOf(`wrapped=${script}`, faults);
  const { verdict, samples, reportPath } = await run(plan, join(folder, "reports"));
  assert.equal(verdict.exitCode, 0, JSON.stringify(verdict.outcome.reasons));
  assert.equal(samples.environment.target, `wrapped=${script}, 3 members, processes`);
  assert.equal(readFileSync(`${script}.calls`, "utf8"), "--max-txn-ops=256\n".repeat(4), "three starts and a restart");
  assert.deepEqual(readPlan(dirname(reportPath)).target, plan.target);
});
