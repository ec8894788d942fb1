/** Tests the fault `power-loss` with a real member on an ext4 image. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { cutPower } from "../../../../src/harness/cluster/disks/power-cut.ts";
import { whyNoDiskFault } from "../../../../src/harness/cluster/disks/process-disks.ts";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import { launchCluster, type ProcessCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { ETCD_TS } from "../../cluster/programs.ts";
import { clientOf, eventually, LONG_TIMEOUT } from "../../cluster/support.ts";
import { begin } from "../support.ts";

const timeout = 180_000;
const target = ETCD_TS;
const key = Buffer.from("kept");

describe("a power loss", { timeout, skip: whyNoDiskFault(target, "power-loss") ?? false }, () => {
  let runDir: string;
  let cluster: ProcessCluster;
  const onDisk = <T>(work: (folder: string) => T) => cluster.disks.use("n1", async (folder) => work(folder));
  const endpoint = () => cluster.members[0]?.directClientEndpoint ?? "";
  const serves = () => eventually(() => cluster.servesLinearizable("n1", 1000));
  const hasLoopDevice = () => spawnSync("losetup", ["--list"], { encoding: "utf8" }).stdout.includes(runDir);

  before(async () => {
    runDir = temporaryFolder(undefined, join(tmpdir(), "faultline it's "));
    const options = { members: 1, target, proxy: EMBEDDED_TOXIPROXY, seed: 1, keepData: false, runDir };
    cluster = await launchCluster({ ...options, disks: { powerLoss: true, megabytes: 48 } });
  });
  after(async () => {
    await cluster?.stop();
    rmSync(runDir, { recursive: true, force: true });
  });

  test("drops unsynced data, but no acknowledged write", async (t) => {
    await clientOf(t, endpoint()).kv.put({ key, value: key }, LONG_TIMEOUT);
    await onDisk((folder) => {
      writeFileSync(join(folder, "note"), "old", { flush: true });
      writeFileSync(join(folder, "note"), "new", { flag: "r+" });
    });
    const { effect, metrics, heal } = begin({ kind: "power-loss", member: "all" }, cluster);
    assert.equal(await (await effect).verifyAtEnd?.(), null);
    assert.equal(await onDisk((folder) => readFileSync(join(folder, "note"), "utf8")), "old");
    assert.notEqual(metrics.get("lost"), 0);
    await heal();
    await serves();
    assert.equal((await clientOf(t, endpoint()).kv.range({ key }, LONG_TIMEOUT)).kvs.length, 1);
  });

  test("another fault's restart waits until the disk is back", async (t) => {
    await Promise.all([cluster.disks.cutPower(["n1"]), cluster.restart("n1")]);
    await serves();
    assert.equal((await clientOf(t, endpoint()).kv.range({ key }, LONG_TIMEOUT)).kvs.length, 1);
  });

  test("only the file system in the named image is shut down", async () => {
    const other = join(runDir, "another.ext4");
    writeFileSync(other, "");
    await assert.rejects(
      onDisk((folder) => cutPower([{ folder, image: other }], () => assert.fail("no member may be killed"))),
      /is not on .*another\.ext4$/,
    );
    await onDisk((folder) => writeFileSync(join(folder, "note"), "still there", { flush: true }));
  });

  test("a full disk can lose power, and its deleted ballast file does not reappear", async () => {
    await cluster.kill("n1");
    await cluster.disks.fill("n1");
    assert.equal(await cluster.disks.freeBytes("n1"), 0);
    await onDisk((folder) => writeFileSync(join(folder, "ballast"), "\0", { flag: "r+", flush: true }));
    await cluster.disks.cutPower(["n1"]);
    await cluster.disks.unfill("n1");
    await cluster.disks.cutPower(["n1"]);
    assert.ok((await cluster.disks.freeBytes("n1")) > 1e6);
  });

  test("stopping keeps the data, and removes the image and the loop device", async () => {
    assert.ok(hasLoopDevice());
    await cluster.stop();
    assert.ok(existsSync(join(runDir, "data", "n1", "member", "wal")));
    assert.deepEqual(readdirSync(join(runDir, "data")), ["n1"]);
    await eventually(() => !hasLoopDevice());
  });
});
