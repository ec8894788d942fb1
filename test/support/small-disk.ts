/** Mounts a small tmpfs in a temporary folder, for tests that need a full disk. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { temporaryFolder } from "./resources.ts";

/** The skip reason for tests that need a small disk, or false if one can be mounted. */
export const whyNoSmallDisk: string | false = ((): string | false => {
  if (process.platform !== "linux" || process.getuid?.() !== 0) return "only root can mount a small disk";
  const folder = temporaryFolder();
  const canMount = spawnSync("mount", ["-t", "tmpfs", "-o", "size=64k", "tmpfs", folder]).status === 0;
  if (canMount) spawnSync("umount", [folder]);
  rmSync(folder, { recursive: true });
  return canMount ? false : "a small disk cannot be mounted here";
})();

export interface SmallDisk {
  readonly folder: string;
  resize(mebibytes: number): void;
  makeReadOnly(): void;
  end(): void;
}

export function smallDisk(mebibytes: number): SmallDisk {
  const folder = temporaryFolder();
  const mount = (options: string): void => {
    const { status, stderr } = spawnSync("mount", ["-t", "tmpfs", "-o", options, "tmpfs", folder], {
      encoding: "utf8",
    });
    assert.equal(status, 0, stderr);
  };
  mount(`size=${mebibytes}m`);
  return {
    folder,
    resize: (size) => mount(`remount,size=${size}m`),
    makeReadOnly: () => mount("remount,ro"),
    end() {
      spawnSync("umount", ["-l", folder]);
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
