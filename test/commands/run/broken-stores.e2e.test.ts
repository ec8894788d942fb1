/** `faultline run` on servers with deliberate bugs: the exit code is not 0, and the first line names the cause. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { followedName, unavailable } from "../../../src/harness/model/failure.ts";
import { readEvents, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { assertShows } from "../../support/shown.ts";
import { PUTS, startWithOutputs } from "./with-outputs.ts";

/** The snapshot of etcd-ts is its database, so truncating it always loses committed data. */
const CORRUPTION = `
name: corruption
members: 3
keys: { count: 50 }
clients: { deadline: 5s }
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 3s, mix: { put: 1, get-serializable: 1, get-linearizable: 1 } }
faults:
  - { corrupt: { member: follower, file: snapshot, damage: truncate }, phase: steady, at: 1s, duration: 1s }
`;

async function run(t: TestContext, plan: string, target: string, seed = "1") {
  const workspace = new Workspace(plan);
  t.after(() => workspace.remove());
  return await startWithOutputs(workspace, target, seed).result();
}

test("a store that fails 95 % of puts at once fails every output, however fast the errors are", async (t) => {
  const { code, stdout, stderr, folder, page, junit, bencher, perfdash } = await run(t, PUTS, "mutant:failing-puts");
  assert.equal(code, 1, stdout);
  const { headline, outcome } = readVerdict(folder);
  const [{ kind, failures, outages, summary }] = outcome.reasons;
  assert.deepEqual([kind, failures], ["liveness", [unavailable("put")]], stdout);
  assert.match(outages[0].text, /9\d(\.\d)? %.*internal error/);
  assertShows(/^VERDICT FAIL .*/m.exec(stdout)[0], headline, summary);
  assert.doesNotMatch(stdout, /VERDICT PASS/);
  assertShows(/name="liveness" [^>]*><failure message="[^"]*/.exec(junit)[0], summary);
  assertShows(/^::error title=faultline liveness::.*/m.exec(stderr)[0].replaceAll("%25", "%"), summary);
  assert.equal(/class="badge [^>]*>(\w+)/.exec(page)?.[1], "FAIL");
  const errors = JSON.parse(readFileSync(bencher, "utf8"))["puts on mutant:failing-puts: put.steady"].errors.value;
  assert.ok(errors >= 0.9 && errors < 1, String(errors));
  const { data, unit } = JSON.parse(readFileSync(perfdash, "utf8")).dataItems.find(
    ({ labels }) => labels.Operation === "put" && labels.Interval === "steady" && labels.Measure === "errors",
  );
  assert.deepEqual([data.Value.toFixed(3), unit], [(100 * errors).toFixed(3), "%"]);

  await t.test("shrink and fixed follow that outage, and no other", async () => {
    const builds = ["--old", "mutant:failing-puts", "--new", "ts", "--old-rate", "200/200"];
    const patient = ["--set", "clients.deadline=30s", "--set", "thresholds=[]"];
    // Side by side, because each failing run mostly waits for its recovery probe.
    const [other, shrunk, fixed] = await Promise.all([
      faultline("shrink", folder, "--check", "liveness (MemberPromote)"),
      faultline("shrink", folder, ...patient, "--runs", "1", "--json"),
      faultline("fixed", folder, ...patient, ...builds, "--out", `${folder}-fixed`, "--json"),
    ]);
    const followed = followedName(unavailable("put"));
    assert.equal(other.code, 64, other.stderr);
    assertShows(other.stderr, "MemberPromote", followed);
    for (const result of [shrunk, fixed]) {
      assert.equal(result.code, 0, result.stdout + result.stderr);
      assert.equal(JSON.parse(result.stdout).failure, followed);
    }
  });
});

test("a member that refuses to start on a truncated database is not a failure", async (t) => {
  // This seed keeps a third of the file. A cut near its end may remove only free pages, depending on the timing.
  const { code, stdout, folder } = await run(t, CORRUPTION, "ts", "2");
  assert.equal(code, 0, stdout);
  const refusals = readEvents(folder).flatMap((event) => (event.kind === "member-refused" ? [event.reason] : []));
  assert.equal(refusals.length, 1);
  assert.match(refusals[0] ?? "", /member\/snap\/db: /);
});
