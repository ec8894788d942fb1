/** Decoding device numbers, and finding a partition's disk in a fake sysfs. */
import assert from "node:assert/strict";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { deviceOf, wholeDiskOf } from "../../../src/harness/host/device.ts";
import { temporaryFolder } from "../../support/resources.ts";

test("major and minor numbers are decoded, also above 255", () => {
  assert.deepEqual([0x801, 0x10302, 0x10072c].map(deviceOf), ["8:1", "259:2", "7:300"]);
});

test("a partition belongs to the disk above it in sysfs, and a disk to itself", (t) => {
  const devices = temporaryFolder(t);
  mkdirSync(join(devices, "nvme0n1", "nvme0n1p2"), { recursive: true });
  writeFileSync(join(devices, "nvme0n1", "dev"), "259:0\n");
  writeFileSync(join(devices, "nvme0n1", "nvme0n1p2", "partition"), "2\n");
  symlinkSync("nvme0n1", join(devices, "259:0"));
  symlinkSync("nvme0n1/nvme0n1p2", join(devices, "259:2"));
  assert.equal(wholeDiskOf("259:2", devices), "259:0");
  assert.equal(wholeDiskOf("259:0", devices), "259:0");
  assert.throws(() => wholeDiskOf("0:27", devices), /on no block device/);
});
