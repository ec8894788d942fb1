/** Looks up Linux block devices by number. */
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { basename, join } from "node:path";

/** Decodes `stat.dev` into "major:minor", such as "259:2". */
export function deviceOf(dev: number): string {
  return `${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >> 12) & 0xfff00)}`;
}

/**
 * Returns the disk that a partition belongs to, or `device` itself if it is no partition. `devices` is the sysfs folder
 * that lists devices by number. Throws for a file system without a block device, whose major number is 0.
 */
export function wholeDiskOf(device: string, devices = "/sys/dev/block"): string {
  if (device.startsWith("0:")) throw new Error("the data is on no block device, as with the tmpfs of a `full` disk");
  const folder = join(devices, device);
  if (!existsSync(join(folder, "partition"))) return device;
  return readFileSync(join(realpathSync(folder), "..", "dev"), "utf8").trim();
}

/** The path of a block device, such as "/dev/loop0". Throws if there is no such device. */
export function devicePath(device: string): string {
  return join("/dev", basename(realpathSync(join("/sys/dev/block", device))));
}

/** The backing file of a loop device, or null for any other device. */
export function loopBackingFile(device: string): string | null {
  const file = join("/sys/dev/block", device, "loop", "backing_file");
  return existsSync(file) ? readFileSync(file, "utf8").replace(/\n$/, "") : null;
}
