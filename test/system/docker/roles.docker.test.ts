/** A target file's roles in containers. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { whyNoPowerCut } from "../../../src/harness/cluster/disks/power-cut.ts";
import { proxyProgram } from "../../../src/harness/faults/network/proxy-program.ts";
import { clusterPlanText } from "../../../src/harness/run/managed-cluster.ts";
import { loadPlanText } from "../../../src/harness/run/plan-file.ts";
import { ensureBase } from "../../../src/harness/runtimes/docker/images/images.ts";
import { LABEL } from "../../../src/harness/runtimes/docker/labels.ts";
import { launchCluster } from "../../../src/harness/runtimes/process/launch.ts";
import { holdCluster } from "../../../src/library/hold.ts";
import { ETCD_TS } from "../../harness/cluster/programs.ts";
import { temporaryDirectory, writeLimitOf } from "../../harness/cluster/support.ts";
import { clustersOf, engineFor, eventually, timeout } from "./support.ts";

test("a role is prepared in its image, and takes process and disk faults", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const context = { environment: engine.environment, log: () => undefined, signal: new AbortController().signal };
  const { reference: image } = await ensureBase({ ...engine, ...context });
  const folder = temporaryDirectory(t, () => Promise.all([stop(), store.stop()]));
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
  const outages = [{ pause: { member: "n1" } }, { kill: { member: "n1" } }];
  const diskFaults = [{ "power-loss": { member: "n1" } }, { disk: { is: "full", member: "n1", megabytes: 16 } }];
  const whyNoDisks = whyNoPowerCut();
  if (whyNoDisks !== null) t.diagnostic(`skipped the disk faults: ${whyNoDisks}`);
  const faults = [...outages, ...(whyNoDisks === null ? diskFaults : [])].map((fault, i) => ({
    ...fault,
    at: `${i}m`,
  }));
  const text = clusterPlanText({ runtime: "docker" }, faults);
  const loaded = await loadPlanText(text, "plan", ".", { target });
  const { session: managed, stop } = await holdCluster(loaded, { out: folder, log: context.log });
  const { cluster } = managed;
  const inContainer = (path: string): string => `/proc/${cluster.members[0]?.pid}/root/data/${path}`;
  assert.ok(existsSync(inContainer("child")));
  execFileSync("sync", ["--file-system", inContainer("")]);
  for (const fault of loaded.plan.faults) {
    const { kind } = fault.fault;
    if (kind === "power-loss") writeFileSync(inContainer("unsynced"), "lost");
    const injected = await managed.inject(fault);
    if (kind === "disk") assert.throws(() => writeFileSync(inContainer("more"), Buffer.alloc(1 << 20)), /ENOSPC/);
    else assert.equal(await cluster.servesLinearizable("n1", 200), false);
    assert.equal((await injected.heal()).unverified, null);
    await eventually(() => cluster.servesLinearizable("n1", 1000));
    if (kind === "power-loss")
      assert.ok(!existsSync(inContainer("unsynced")) || statSync(inContainer("unsynced")).size === 0);
  }
  if (whyNoDisks === null) {
    // These syncs are far too slow, so the regulator must raise the container's limit.
    const read = async () => ({ count: 1, sumSeconds: 1 });
    await cluster.disks.slow("n1", 10, { atStart: { count: 0, sumSeconds: 0 }, read });
    await eventually(() => writeLimitOf(cluster.members[0]?.pid ?? 0) === 800);
    const write = "dd if=/dev/zero of=/data/synced count=1 conv=fsync".split(" ");
    const [{ Id = "" } = {}] = await engine.dockerode.listContainers({
      filters: { label: [`${LABEL.pid}=${process.pid}`] },
    });
    await engine.client.container.exec(engine.dockerode.getContainer(Id), write);
    assert.ok((cluster.disks.delayedWrites?.("n1") ?? 0) > 0);
    await cluster.restart("n1");
    await eventually(() => writeLimitOf(cluster.members[0]?.pid ?? 0) === 800);
  }
  await stop();
  assert.deepEqual(await clustersOf(engine, process.pid), []);
});
