/** Stores that serve their load, but fail a fault's requests or evade the fault. main.ts has the slow cases. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { stuckOf } from "../../../src/harness/model/failure.ts";
import { failuresIn } from "../../../src/harness/model/outcome.ts";
import { readEvents, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { faultline, type Workspace } from "../../support/faultline.ts";
import { runOnBypassing, runOnFlawed, workspaceOf } from "./runs.ts";

/** What was stuck in the stored verdict's liveness failures. */
function stuckIn(workspace: Workspace): readonly string[] {
  return failuresIn(readVerdict(workspace.runs()[0]).outcome.reasons).map(stuckOf).sort();
}

test("one success hides no corrupt backup, failing Defragment or failing compaction, in `run` or `check`", async (t) => {
  const every = "100ms";
  const faults = [{ "save-snapshots": { every } }, { defragment: { every } }, { compact: { every, keep: 0 } }];
  const workspace = workspaceOf(t, 5, { members: 1, faults });
  const run = await runOnFlawed(workspace, "broken-maintenance");
  assert.equal(run.code, 1, run.stdout + run.stderr);
  assert.deepEqual(stuckIn(workspace), ["Compact", "Defragment", "Snapshot"]);
  assert.ok(readEvents(workspace.runs()[0]).some(({ kind }) => kind === "backup-corrupt"));
  rmSync(join(workspace.runs()[0], "verdict.json"));
  assert.equal((await faultline("check", workspace.runs()[0])).code, 1);
  assert.deepEqual(stuckIn(workspace), ["Compact", "Defragment", "Snapshot"]);
});

test("a compaction that fails after it has taken effect fails the run, although the store is full", async (t) => {
  const workspace = workspaceOf(t, 3, { members: 1, faults: [{ quota: { megabytes: 4 }, duration: "2s" }] });
  const { code, stdout, stderr } = await runOnFlawed(workspace, "failing-compaction");
  assert.equal(code, 1, stdout + stderr);
  assert.ok(stuckIn(workspace).includes("Compact"), stdout);
});

test("no network fault is verified on members that bypass their proxies", async (t) => {
  const faults = [
    { partition: { isolate: "leader" } },
    { bridge: { as: "reset" } },
    { "cut-link": { between: "n1/n2" } },
    { latency: { between: "n1/n2", delay: "1ms" } },
    { "packet-loss": { between: "members", percent: 50 } },
  ].map((fault, i) => ({ ...fault, at: `${400 * i}ms`, duration: "300ms" }));
  const workspace = workspaceOf(t, 3, { faults });
  const { code, stdout, stderr } = await runOnBypassing(workspace, ["n1", "n2", "n3"]);
  assert.equal(code, 3, stdout + stderr);
  const unproven = readEvents(workspace.runs()[0]).filter(({ kind }) => kind === "fault-unproven");
  assert.equal(unproven.length, faults.length);
  for (const { reason } of unproven) assert.match(reason, /sent nothing through its proxies/);
  assert.doesNotMatch(stdout + stderr, /blocked \d/);
});

const skip = process.platform !== "linux" && "needs /proc";

test("a member that alone bypasses the proxies leaves the faults on its links unverified", { skip }, async (t) => {
  const faults = [
    { name: "avoided", "cut-link": { between: "n1/n2" }, at: "500ms", duration: "300ms" },
    { name: "effective", "cut-link": { between: "n2/n3" }, at: "1s", duration: "300ms" },
  ];
  const workspace = workspaceOf(t, 2, { faults });
  const { code, stdout, stderr } = await runOnBypassing(workspace, ["n1"]);
  assert.equal(code, 3, stdout + stderr);
  const unproven = readEvents(workspace.runs()[0]).filter(({ kind }) => kind === "fault-unproven");
  assert.deepEqual(
    unproven.map(({ fault }) => fault),
    ["avoided"],
  );
  assert.match(unproven[0].reason, /\bn1 .* n2 /);
});
