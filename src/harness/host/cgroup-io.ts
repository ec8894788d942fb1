/**
 * A process whose writes to a disk are held up by the system: Linux's control groups, of either version, which only root may make. The group
 * carries the harness's process in its name, so that the next start can remove it when that was killed.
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
import { processStart } from "./pid.ts";

const CGROUP_V1 = "/sys/fs/cgroup/blkio";
const CGROUP_V2 = "/sys/fs/cgroup";
const PREFIX = "faultline-";

/** Where groups are, and how one is told what a disk may do. */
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

/** Null when it can be done here. */
export function whyNoThrottle(): string | null {
  const found = process.platform === "linux" ? hierarchy() : null;
  const needs = "a control group of Linux holds up what other servers than etcd-ts write, and only root may make one";
  if (found === null) return needs;
  try {
    accessSync(found.root, constants.W_OK);
    return process.getuid?.() === 0 ? null : needs;
  } catch {
    return needs;
  }
}

/** Lets the process write only so often a second to the disk that `folder` is on; resolves to what ends that. Throws the system's errors. */
export function throttle(pid: number, folder: string, writesPerSecond: number): () => void {
  const found = hierarchy();
  if (found === null) throw new Error(whyNoThrottle() ?? "");
  const { root, file, rule } = found;
  const group = join(root, `${PREFIX}${process.pid}-${pid}`);
  // Linux takes no rule for a partition.
  const device = wholeDiskOf(deviceOf(statSync(folder).dev));
  mkdirSync(group);
  try {
    writeFileSync(join(group, file), rule(device, writesPerSecond));
    writeFileSync(join(group, "cgroup.procs"), String(pid));
  } catch (error) {
    rmdirSync(group);
    throw error;
  }
  return () => {
    writeFileSync(join(group, file), rule(device, null));
    removeGroup(root, group);
  };
}

/** Removes the groups of harnesses that were killed. */
export function sweepThrottles(): void {
  const root = process.platform === "linux" ? hierarchy()?.root : undefined;
  if (root === undefined || process.getuid?.() !== 0) return;
  for (const name of readdirSync(root)) {
    const harness = new RegExp(`^${PREFIX}(\\d+)-\\d+$`).exec(name)?.[1];
    if (harness !== undefined && processStart(Number(harness)) === null) removeGroup(root, join(root, name));
  }
}

/** Whoever is still in a group goes to its root. */
function removeGroup(root: string, group: string): void {
  for (const pid of readFileSync(join(group, "cgroup.procs"), "utf8").split("\n").filter(Boolean))
    try {
      writeFileSync(join(root, "cgroup.procs"), pid);
    } catch (error) {
      // It has ended.
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  rmdirSync(group);
}
