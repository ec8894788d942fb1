/** Stores that serve their load, but fail a fault's requests or evade the fault. main.ts has the slow cases. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readEvents } from "../../../src/harness/stored/run-files.ts";
import { faultline } from "../../support/faultline.ts";
import { runOnBypassing, runOnFlawed, workspaceOf } from "./runs.ts";

test("one success hides no corrupt backup, failing Defragment or failing compaction, in `run` or `check`", async (t) => {
  const every = "100ms";
  const faults = [{ "save-snapshots": { every } }, { defragment: { every } }, { compact: { every, keep: 0 } }];
  const workspace = workspaceOf(t, 5, { members: 1, faults });
  const run = await runOnFlawed(workspace, "broken-maintenance");
  for (const { code, stdout, stderr } of [run, await faultline("check", workspace.runs()[0])]) {
    assert.equal(code, 1, stdout + stderr);
    assert.match(stdout, /Liveness failure: a backup of \d+ bytes from n1 does not match its SHA-256/);
    assert.match(stdout, /Liveness failure: Defragment failed 3 times in a row/);
    assert.match(stdout, /Liveness failure: Compact failed 3 times in a row/);
  }
});

test("a compaction that fails after it has taken effect fails the run, although the store is full", async (t) => {
  const workspace = workspaceOf(t, 3, { members: 1, faults: [{ quota: { megabytes: 4 }, duration: "2s" }] });
  const { code, stdout, stderr } = await runOnFlawed(workspace, "failing-compaction");
  assert.equal(code, 1, stdout + stderr);
  assert.match(stdout, /Compact failed 3 times in a row/);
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
  assert.match(unproven[0].reason, /n1 is connected to n2 directly/);
});
