/**
 * The gate's entry `interruptions` makes a snapshot arrive while its receiver is compacting. A compaction must reach
 * the receiver before that member is stopped, and the snapshot must arrive within about 6 s of the member's restart, so
 * these tests need a quiet host.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after } from "node:test";
import { parse, stringify } from "yaml";
import { faultline, Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";

const place = new Workspace();
after(() => place.remove());

/** Runs that entry of `pull-request` alone. */
function runEntry(target: string): ReturnType<typeof faultline> {
  const { budget, fitSettings, plans } = parse(readFileSync("workloads/pull-request.yaml", "utf8"));
  const entry = plans.find(({ plan }) => plan === "interruptions");
  const file = join(place.folder, "suite.yaml");
  writeFileSync(file, stringify({ name: "own", budget, fitSettings, mustFail: null, plans: [entry] }));
  return faultline("suite", file, "--target", target, "--seed", "2", "--out", place.reports, "--json");
}

nightlyTest("a member that hangs on a snapshot during a compaction fails the gate", async () => {
  const { code, stdout, stderr } = await runEntry("mutant:snapshot-deadlock");
  assert.equal(code, 1, stderr + stdout);
  assert.equal(JSON.parse(stdout).outcome.reasons[0].kind, "liveness");
});

nightlyTest("etcd-ts passes the same entry", async () => {
  const { code, stdout, stderr } = await runEntry("ts");
  assert.equal(code, 0, stderr + stdout);
});
