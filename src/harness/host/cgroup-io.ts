/**
 * Limits a process's disk writes with a cgroup (v1 or v2), which requires root. The group's name contains faultline's
 * process ID, so that the next run can remove it if this one is killed.
 */
import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { deviceOf, wholeDiskOf } from "./device.ts";
import { descendantsOf, processStart } from "./pid.ts";

const CGROUP_V1 = "/sys/fs/cgroup/blkio";
const CGROUP_V2 = "/sys/fs/cgroup";
const PREFIX = "faultline-";

/** The root of the cgroup hierarchy, and the file and syntax for a write IOPS limit. */
interface Hierarchy {
  readonly root: string;
  readonly file: string;
  readonly rule: (device: string, writes: number | null) => string;
}

function hierarchy(): Hierarchy | null {
  const first = existsSync(join(CGROUP_V1, "blkio.throttle.write_iops_device"));
  if (first || existsSync(join(CGROUP_V1, "cgroup.procs")))
    return {
      root: CGROUP_V1,
      file: "blkio.throttle.write_iops_device",
      rule: (device, writes) => `${device} ${writes ?? 0}`,
    };
  const controllers = join(CGROUP_V2, "cgroup.subtree_control");
  if (!existsSync(controllers) || !readFileSync(controllers, "utf8").split(/\s/).includes("io")) return null;
  return { root: CGROUP_V2, file: "io.max", rule: (device, writes) => `${device} wiops=${writes ?? "max"}` };
}

/** Returns why writes cannot be throttled on this host, or null if they can. */
export function whyNoThrottle(): string | null {
  const found = process.platform === "linux" ? hierarchy() : null;
  const needs = "servers other than etcd-ts are slowed down with a Linux cgroup, which requires root";
  if (found === null) return needs;
  try {
    accessSync(found.root, constants.W_OK);
    return process.getuid?.() === 0 ? null : needs;
  } catch {
    return needs;
  }
}

/**
 * Limits the writes per second of a process and its descendants to the disk under `folder`. Returns a function that
 * removes the limit. Throws system errors.
 */
export function throttle(pid: number, folder: string, writesPerSecond: number): () => void {
  const found = hierarchy();
  if (found === null) throw new Error(whyNoThrottle() ?? "");
  const { root, file, rule } = found;
  const group = groupOf(root, pid);
  // Linux accepts limits only for whole disks, not for partitions.
  const device = wholeDiskOf(deviceOf(statSync(folder).dev));
  mkdirSync(group);
  try {
    writeFileSync(join(group, file), rule(device, writesPerSecond));
    writeFileSync(join(group, "cgroup.procs"), String(pid));
  } catch (error) {
    rmdirSync(group);
    throw error;
  }
  for (const descendant of descendantsOf(pid)) moveInto(group, String(descendant.pid));
  return () => {
    writeFileSync(join(group, file), rule(device, null));
    removeGroup(root, group);
  };
}

/** The number of device writes that have passed the limit which `throttle` set for this process. */
export function throttledWrites(pid: number): number {
  const root = hierarchy()?.root ?? CGROUP_V2;
  const counters = readFileSync(
    join(groupOf(root, pid), root === CGROUP_V1 ? "blkio.throttle.io_serviced" : "io.stat"),
    "utf8",
  );
  return [...counters.matchAll(/(?: Write |wios=)(\d+)/g)].reduce((sum, [, count]) => sum + Number(count), 0);
}

function groupOf(root: string, pid: number): string {
  return join(root, `${PREFIX}${process.pid}-${pid}`);
}

/** Removes the cgroups of faultline processes that were killed. */
export function sweepThrottles(): void {
  const root = process.platform === "linux" ? hierarchy()?.root : undefined;
  if (root === undefined || process.getuid?.() !== 0) return;
  for (const name of readdirSync(root)) {
    const harness = new RegExp(`^${PREFIX}(\\d+)-\\d+$`).exec(name)?.[1];
    if (harness !== undefined && processStart(Number(harness)) === null) removeGroup(root, join(root, name));
  }
}

/** Removes a cgroup, after moving any remaining processes to the root group. */
function removeGroup(root: string, group: string): void {
  for (const pid of readFileSync(join(group, "cgroup.procs"), "utf8").split("\n").filter(Boolean)) moveInto(root, pid);
  rmdirSync(group);
}

function moveInto(group: string, pid: string): void {
  try {
    writeFileSync(join(group, "cgroup.procs"), pid);
  } catch (error) {
    // The process has exited.
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
