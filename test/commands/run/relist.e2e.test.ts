/** The plan `relist-storm` through the command, with few keys and quick elections. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Samples } from "../../../src/harness/model/samples.ts";
import { faultline, Workspace } from "../../support/faultline.ts";

const SMALL = ["keys.count=1500", "kubernetes.pageKeys=600", "leases.count=20", "phases.0.duration=200ms"];

function run(workspace: Workspace, settings: readonly string[], ...args: readonly string[]) {
  const sets = [...SMALL, ...settings].flatMap((setting) => ["--set", setting]);
  return faultline("run", "relist-storm", "--seed", "1", "--out", workspace.reports, ...sets, ...args);
}

test("all API servers list again after the partition, in an interval of their own", async (t) => {
  const workspace = new Workspace();
  t.after(() => workspace.remove());
  const { code, stdout, stderr } = await run(workspace, [
    "flags={ heartbeat-interval: 30, election-timeout: 300 }",
    "leases.keepAliveEvery=20ms",
    "phases.1.open.ratePerSecond=200",
    "phases.1.duration=11s",
    "faults.0.at=500ms",
    "faults.0.duration=3s",
  ]);
  assert.equal(code, 0, stdout + stderr);
  assert.match(stdout, /^relist +linearizable get .*\n +update .*\n +keepalive /m);
  assert.match(stdout, /^relist +6 lists of all keys completed in .*\nmemory +a member had up to .* before it$/m);
  const read = (file: string): string => readFileSync(join(workspace.runs()[0] as string, file), "utf8");
  const { stretches = [] } = JSON.parse(read("samples.json")) as Samples;
  assert.deepEqual(
    stretches.map(({ name }) => name),
    ["steady", "partition", "after-partition", "relist", "after-relist"],
  );
  assert.match(read("report.html"), /Relist: 6 lists of all keys.*API servers/s);
});

test("a run without a cancelled watch says that no relist arose, and passes no threshold on one", async (t) => {
  const workspace = new Workspace();
  t.after(() => workspace.remove());
  const settings = ["members=1", "faults=[]", "phases.1.duration=500ms"];
  const { stdout } = await run(workspace, settings, "--threshold", "update.relist.max < 1s");
  assert.match(stdout, /No relist arose/);
  assert.match(stdout, /INCONCLUSIVE.*update\.relist\.max/s);
});

test("a plan that could have no relist, or not tell it from a fault, is refused", async () => {
  for (const [setting, message] of [
    ["clients.watchersPerMember=0", /watchersPerMember=0: must be at least 1 with `kubernetes.relistAfter`/],
    ["faults.0.name=relist", /name=relist: is the name of the interval/],
  ] as const) {
    const { code, stdout, stderr } = await faultline("validate", "relist-storm", "--set", setting);
    assert.equal(code, 64);
    assert.match(stdout + stderr, message);
  }
});
