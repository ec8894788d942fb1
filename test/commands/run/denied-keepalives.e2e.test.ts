/** The keepalives that faultline sends in order to see them denied are no errors of the store. */
import assert from "node:assert/strict";
import { isDenied } from "../../../src/harness/model/etcd-errors.ts";
import { openRunHistory } from "../../../src/harness/stored/open-run.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";

const PLAN = `
name: denied-keepalives
members: 1
seed: 1
keys: { count: 16 }
clients: { users: 1, deadline: 10s }
api: { ratePerSecond: 60, permissions: changing }
leases: { count: 8, ttl: 30s, keepAliveEvery: 500ms, abandon: false }
phases:
  - { name: steady, open: { ratePerSecond: 20 }, duration: 10s, mix: { put: 1, get-linearizable: 1 } }
thresholds: [keepalive.steady.errors <= 0%]
`;

nightlyTest("a correct store has no failed keepalive while its permissions are probed", async (t) => {
  const workspace = new Workspace(PLAN);
  t.after(() => workspace.remove());
  const { code, stdout, stderr } = await faultline("run", workspace.plan, "--out", workspace.reports);
  assert.equal(code, 0, stdout + stderr);
  const keepalives = [];
  for await (const record of (await openRunHistory(workspace.runs()[0])).records)
    if (record.type === "lease" && record.action === "keepalive") keepalives.push(record);
  assert.ok(keepalives.some(({ isProbe, outcome }) => isProbe && outcome.kind !== "ok" && isDenied(outcome.reason)));
});
