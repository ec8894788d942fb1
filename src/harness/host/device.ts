import { existsSync, readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";

/** "259:2" for the `dev` of a file's status, as Linux encodes a device's major and minor number in it. */
export function deviceOf(dev: number): string {
  return `${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >> 12) & 0xfff00)}`;
}

/** The disk that a device is a partition of, or the device itself. `devices` is where sysfs lists them by number. */
export function wholeDiskOf(device: string, devices = "/sys/dev/block"): string {
  const folder = join(devices, device);
  if (!existsSync(join(folder, "partition"))) return device;
  return readFileSync(join(realpathSync(folder), "..", "dev"), "utf8").trim();
}

/** The file that a loop device keeps its blocks in; null for any other device. */
export function loopBackingFile(device: string): string | null {
  const file = join("/sys/dev/block", device, "loop", "backing_file");
  return existsSync(file) ? readFileSync(file, "utf8").replace(/\n$/, "") : null;
}
