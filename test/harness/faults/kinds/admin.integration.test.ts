/** Tests the fault `admin` on a real member. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import { eventually } from "../../../toxiproxy/support.ts";
import { ETCD_TS } from "../../cluster/programs.ts";
import { clientOf, LONG_TIMEOUT, temporaryDirectory } from "../../cluster/support.ts";
import { begin } from "../support.ts";

test("admin requests reach the member, healing deletes their role, and a member that is down verifies nothing", {
  timeout: 60_000,
}, async (t) => {
  let end = async (): Promise<void> => undefined;
  const runDir = temporaryDirectory(t, () => end());
  const made = { members: 1, target: ETCD_TS, proxy: EMBEDDED_TOXIPROXY, seed: 1, keepData: false } as const;
  const cluster = await launchCluster({ ...made, runDir });
  end = () => cluster.stop();
  const { auth } = clientOf(t, cluster.members[0]?.directClientEndpoint ?? "");
  const roles = async (): Promise<readonly string[]> => (await auth.roles(LONG_TIMEOUT)).roles;
  const fault = begin({ kind: "admin", requests: ["auth"], everyMs: 3_600_000, abandonAfterMs: 3_600_000 }, cluster);
  const ended = new AbortController();
  const sustained = (await fault.effect).sustain?.(ended.signal);
  await eventually(async () => (await roles()).length === 1);
  ended.abort();
  await sustained;
  await fault.heal();
  await eventually(async () => (await roles()).length === 0);
  assert.equal(fault.metrics.get("admin requests"), 1);

  await cluster.kill("n1");
  const idle = begin({ kind: "admin", requests: ["status"], everyMs: 1, abandonAfterMs: 1 }, cluster);
  await assert.rejects(async () => (await idle.effect).sustain?.(AbortSignal.timeout(20)));
  await idle.heal();
});
