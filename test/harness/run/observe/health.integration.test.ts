/** Probes the health endpoint of a real member. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { Journal } from "../../../../src/harness/run/journal.ts";
import { verifyHealth } from "../../../../src/harness/run/observe/health.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import { AlarmAction, AlarmType } from "../../../../src/proto/gen/etcdserverpb.ts";
import { ETCD_TS } from "../../cluster/programs.ts";
import { clientOf, LONG_TIMEOUT, temporaryDirectory } from "../../cluster/support.ts";

const PLAN = "name: a\nphases: [{ name: a, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 } }]";

test("an alarm explains a failing endpoint, and a member that cannot write or is down is not probed", async (t) => {
  let end = async (): Promise<void> => undefined;
  const runDir = temporaryDirectory(t, () => end());
  const made = { members: 1, target: ETCD_TS, proxy: EMBEDDED_TOXIPROXY, seed: 1, keepData: false } as const;
  const cluster = await launchCluster({ ...made, runDir });
  end = () => cluster.stop();
  const plan = parsePlan(PLAN, "a.yaml", () => 1, BUILT_IN);
  const probedAfter = async (...events: readonly RunEvent[]) => {
    const journal = new Journal({ log: () => undefined, status: () => undefined, end: () => undefined });
    for (const event of events) journal.record(event);
    await verifyHealth({ plan, registry: BUILT_IN, cluster, journal, signal: new AbortController().signal });
    return journal.events.find((event) => event.kind === "health-probed");
  };

  const { maintenance } = clientOf(t, cluster.members[0]?.directClientEndpoint ?? "");
  const { header } = await maintenance.status(LONG_TIMEOUT);
  const alarm = { action: AlarmAction.ACTIVATE, memberId: header.memberId, alarm: AlarmType.NOSPACE };
  await maintenance.alarm(alarm, LONG_TIMEOUT);
  assert.equal((await cluster.httpGet("n1", "/health", LONG_TIMEOUT.timeoutMs))?.status, 503);
  const probed = await probedAfter();
  assert.deepEqual([probed?.members, probed?.mismatches], [["n1"], []]);
  assert.deepEqual(probed?.excused, [{ member: "n1", excuse: "alarm" }]);

  const readOnly = { atNs: 0, kind: "converged", converged: false, revisions: {}, unserved: { n1: "writes" } } as const;
  assert.equal(await probedAfter(readOnly), undefined);
  await cluster.kill("n1");
  assert.equal(await probedAfter(), undefined);
});
