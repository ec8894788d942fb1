/** A target file's roles in containers. */
import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { findMemberImage } from "../../../src/harness/cluster/docker/images/images.ts";
import { TARGET_KINDS } from "../../../src/harness/cluster/targets/catalogue.ts";
import { clusterPlanText, ManagedCluster } from "../../../src/harness/run/managed-cluster.ts";
import { loadPlanText } from "../../../src/harness/run/plan-file.ts";
import { eventually, temporaryDirectory } from "../../harness/cluster/support.ts";
import { clustersOf, engineFor, timeout } from "./support.ts";

test("a role is prepared, paused and killed in its image, and keeps its data", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const context = { environment: engine.environment, log: () => undefined, signal: new AbortController().signal };
  const { reference: image } = await findMemberImage({ kind: "ts" }, TARGET_KINDS, { ...engine, ...context });
  const { Entrypoint } = (await engine.dockerode.getImage(image).inspect()).Config;
  const folder = temporaryDirectory(t, () => managed.stop());
  const urls = ["--listen-client-urls=http://{client}", "--advertise-client-urls=http://{client}"];
  const role = {
    name: "store",
    count: 1,
    image,
    prepare: ["node", "-e", "fs.copyFileSync('{dir}/store.json', '{data}/prepared')"],
    command: [Entrypoint, "--data-dir={data}/etcd", "--listen-peer-urls=http://{peer}", urls].flat(),
  };
  const target = join(folder, "store.json");
  writeFileSync(target, JSON.stringify({ name: "store", roles: [role] }));
  const text = clusterPlanText({ runtime: "docker" }, [{ pause: { member: "n1" } }, { kill: { member: "n1" } }]);
  const loaded = await loadPlanText(text, "plan", ".", { target });
  const managed = await ManagedCluster.launch({ ...loaded, ...context, reportsDir: folder, keep: false });
  const { cluster } = managed;
  const data = cluster.members[0]?.dataDir as string;
  assert.deepEqual(readdirSync(data).sort(), ["etcd", "prepared"]);
  for (const fault of loaded.plan.faults) {
    const injected = await managed.inject(fault);
    assert.equal(await cluster.servesLinearizable("n1", 200), false);
    assert.equal((await injected.heal()).unproven, null);
    await eventually(() => cluster.servesLinearizable("n1", 1000));
  }
  await managed.stop();
  assert.deepEqual(await clustersOf(engine, process.pid), []);
});
