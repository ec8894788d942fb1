/** Tests the restarts after changes, the interruptions, and the aging of a store through whole runs. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { readEvents, readVerdict } from "../../../../src/harness/stored/run-files.ts";
import { faultline, Workspace } from "../../../support/faultline.ts";
import { nightlyCases, nightlyTest } from "../../../support/nightly.ts";

/** Runs a shipped plan, and asserts its exit code. */
async function run(
  t: TestContext,
  plan: string,
  expectedCode: number,
  ...options: string[]
): Promise<{ output: string; folder: string }> {
  const place = new Workspace(readFileSync(`workloads/${plan}.yaml`, "utf8"));
  t.after(() => place.remove());
  const { code, stdout, stderr } = await place.run("--seed", "1", ...options).ended;
  assert.equal(code, expectedCode, stderr + stdout);
  return { output: (stderr + stdout).replaceAll(/\s+/g, " "), folder: place.runs()[0] ?? "" };
}

function set(...settings: string[]): string[] {
  return settings.flatMap((setting) => ["--set", setting]);
}

for (const [mutant, group, anomaly, change] of [
  ["unsaved-promotion", "members", "diverged member list", "MemberPromote"],
  ...nightlyCases(
    ["revive-members", "members", "diverged member list", "MemberRemove"],
    ["drift-alarms", "alarms", "diverged alarm list", "Alarm"],
    ["unsaved-password", "auth", "diverged auth store", "UserChangePassword"],
    ["unsaved-compaction", "compaction", "lost compaction", "Compact"],
  ),
] as const)
  test(`the restarts after a change expose ${mutant}, also in the stored run`, async (t) => {
    const settings = set(`faults.0.change-and-restart.changes=[${group}]`, "phases.1.duration=1s");
    const { output, folder } = await run(t, "durability", 2, "--target", `mutant:${mutant}`, ...settings);
    const findings = readVerdict(folder).checks.flatMap((check) => check.findings);
    assert.ok(
      findings.some((finding) => finding.class === anomaly && finding.shape === change),
      output,
    );
    assert.equal((await faultline("check", folder)).code, 2);
  });

for (const workers of [1, ...nightlyCases(2)])
  test(`with untilFaultsEnd, the load of ${workers} threads lasts from the first restart to the last`, async (t) => {
    const phase = set("phases.changes.duration=100ms", "phases.changes.untilFaultsEnd=true");
    const others = set("faults.0.change-and-restart.changes=[leases]", `clients.workers=${workers}`);
    const { folder } = await run(t, "durability", 0, ...phase, ...others);
    const order = readEvents(folder).flatMap((event) => {
      if (event.kind === "metadata-compared") return event.restart?.method ?? [];
      if (event.kind === "phase-ended" && event.phase === "changes") return event.kind;
      return event.kind === "fault-healed" ? event.kind : [];
    });
    assert.deepEqual(order, ["LeaseGrant", "LeaseRevoke", "phase-ended", "fault-healed"]);
  });

test("a warm-up that falls short of its requests ends the run before the upgrade", async (t) => {
  const settings = set("members=1", "keys.count=10", "phases.0.duration=50ms", "phases.0.untilRequests=10000000");
  const { output, folder } = await run(t, "upgrade-aged", 3, ...settings);
  assert.match(output, /requests short of `untilRequests`/);
  assert.ok(!readEvents(folder).some((event) => event.kind === "phase-started" && event.phase === "steady"));
});

nightlyTest("a correct store keeps every change", async (t) => {
  const { folder, output } = await run(t, "durability", 0);
  assert.doesNotMatch(output, /changes were not tested/);
  const comparisons = readEvents(folder).filter((event) => event.kind === "metadata-compared");
  assert.equal(comparisons.filter(({ restart }) => restart !== undefined).length, 21);
});

nightlyTest("a correct store repeats the transfers and the defragmentation that were interrupted", async (t) => {
  const { output } = await run(t, "interruptions", 0);
  assert.match(output, /has lost its receiver .* killed during a defragmentation.* has lost its connection/);
});

nightlyTest("an aged store has over 100,000 revisions, and survives its upgrade", async (t) => {
  const { folder } = await run(t, "upgrade-aged", 0);
  const converged = readEvents(folder).find((event) => event.kind === "converged");
  assert.ok((converged?.revisions["n1"] ?? 0) > 100_000);
});
