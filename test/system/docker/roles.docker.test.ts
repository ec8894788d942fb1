/** A target file's roles in containers. */
import assert from "node:assert/strict";
import { copyFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ensureBase } from "../../../src/harness/cluster/docker/images/images.ts";
import { launchCluster } from "../../../src/harness/cluster/process/launch.ts";
import { proxyProgram } from "../../../src/harness/faults/network/proxy-program.ts";
import { clusterPlanText, ManagedCluster } from "../../../src/harness/run/managed-cluster.ts";
import { loadPlanText } from "../../../src/harness/run/plan-file.ts";
import { ETCD_TS } from "../../harness/cluster/programs.ts";
import { eventually, temporaryDirectory } from "../../harness/cluster/support.ts";
import { clustersOf, engineFor, timeout } from "./support.ts";

test("a role is prepared, paused and killed in its image", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const context = { environment: engine.environment, log: () => undefined, signal: new AbortController().signal };
  const { reference: image } = await ensureBase({ ...engine, ...context });
  const folder = temporaryDirectory(t, () => Promise.all([managed.stop(), store.stop()]));
  const proxy = proxyProgram("embedded", process.env);
  const runDir = join(folder, "store");
  const store = await launchCluster({ members: 1, runDir, target: ETCD_TS, seed: 1, keepData: false, proxy });
  copyFileSync(new URL("../../harness/cluster/roles/front.js", import.meta.url), join(folder, "front.mjs"));
  const role = {
    name: "front",
    count: 1,
    image,
    prepare: ["node", "-e", "fs.copyFileSync('{dir}/front.mjs', '{data}/front.mjs')"],
    command: [
      "node",
      "{data}/front.mjs",
      "{client.port}",
      new URL(store.members[0]?.directClientEndpoint ?? "").host,
      "{data}/child",
    ],
    stopSignal: "SIGINT",
  };
  const target = join(folder, "store.json");
  writeFileSync(target, JSON.stringify({ name: "store", roles: [role] }));
  const text = clusterPlanText({ runtime: "docker" }, [{ pause: { member: "n1" } }, { kill: { member: "n1" } }]);
  const loaded = await loadPlanText(text, "plan", ".", { target });
  const managed = await ManagedCluster.launch({ ...loaded, ...context, reportsDir: folder, keep: false });
  const { cluster } = managed;
  const data = cluster.members[0]?.dataDir as string;
  assert.deepEqual(readdirSync(data).sort(), ["child", "front.mjs"]);
  for (const fault of loaded.plan.faults) {
    const injected = await managed.inject(fault);
    assert.equal(await cluster.servesLinearizable("n1", 200), false);
    assert.equal((await injected.heal()).unproven, null);
    await eventually(() => cluster.servesLinearizable("n1", 1000));
  }
  await managed.stop();
  assert.deepEqual(await clustersOf(engine, process.pid), []);
});
