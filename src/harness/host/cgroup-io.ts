/**
 * Limits a process's disk writes with a cgroup (v1 or v2), which requires root. The group's name identifies its
 * owner, so that the watchdog or the next run can remove it if faultline is killed.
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
import { leftAlone, stateOf, thisProcess } from "./owner.ts";
import { descendantsOf } from "./pid.ts";

const CGROUP_V1 = "/sys/fs/cgroup/blkio";
const CGROUP_V2 = "/sys/fs/cgroup";
/** The lowest limit that every kernel accepts. Under cgroup v2, Linux 5.10 to 6.12 refuses 1 as invalid. */
export const PORTABLE_LIMIT_MIN = 2;
const EXIT_POLL_MS = 5;
const EXIT_TIMEOUT_MS = 5000;
/** The pids of the owner and the member, then the owner's scope and start, which releases up to 4da1c54c left out. */
const GROUP_NAME = /^faultline-(\d+)-\d+(?:-([0-9a-f]+)-(.+))?$/;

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

/** A limit on a cgroup's writes. */
export interface Throttle {
  /** The number of device writes that the limit has applied to. It keeps its last value once the cgroup is gone. */
  writes(): number;
  /** Changes the limit, also for the writes that already wait. One that is too low for the kernel is raised. */
  setLimit(writesPerSecond: number): void;
  /** Removes the limit. */
  end(): void;
}

/**
 * Limits the writes per second of a process and its descendants to the disk under `folder`, by moving them into a new
 * cgroup. Throws system errors.
 */
export function throttleProcess(pid: number, folder: string, writesPerSecond: number): Throttle {
  const found = requireHierarchy();
  const owner = thisProcess();
  const group = join(found.root, `faultline-${owner.pid}-${pid}-${owner.scope}-${owner.start}`);
  mkdirSync(group);
  let limit: Throttle;
  try {
    limit = limitGroup(found, group, folder, writesPerSecond);
    writeFileSync(join(group, "cgroup.procs"), String(pid));
  } catch (error) {
    rmdirSync(group);
    throw error;
  }
  for (const descendant of descendantsOf(pid)) moveInto(group, String(descendant.pid));
  const end = (): void => {
    limit.end();
    removeGroup(found.root, group);
  };
  return { ...limit, end };
}

/** The same for a container, whose processes must stay in the cgroup through which its engine controls them. */
export function throttleContainer(pid: number, folder: string, writesPerSecond: number): Throttle {
  const found = requireHierarchy();
  const line = found.root === CGROUP_V1 ? /^\d+:blkio:(\/.+)$/m : /^0::(\/.+)$/m;
  const path = line.exec(readFileSync(`/proc/${pid}/cgroup`, "utf8"))?.[1];
  if (path === undefined) throw new Error("the container has no cgroup for its disk I/O");
  return limitGroup(found, join(found.root, path), folder, writesPerSecond);
}

function requireHierarchy(): Hierarchy {
  const found = hierarchy();
  if (found === null) throw new Error(whyNoThrottle() ?? "");
  return found;
}

function limitGroup({ root, file, rule }: Hierarchy, group: string, folder: string, writesPerSecond: number): Throttle {
  // Linux accepts limits only for whole disks, not for partitions.
  const device = wholeDiskOf(deviceOf(statSync(folder).dev));
  const countWrites = (): number => {
    const counters = readFileSync(join(group, root === CGROUP_V1 ? "blkio.throttle.io_serviced" : "io.stat"), "utf8");
    const ofDevice = new RegExp(`^${device}(?: Write | .*wios=)(\\d+)`, "m");
    return Number(ofDevice.exec(counters)?.[1] ?? 0);
  };
  const setLimit = (writes: number | null): void => {
    try {
      writeFileSync(join(group, file), rule(device, writes));
    } catch (error) {
      const isTooLow = writes !== null && writes < PORTABLE_LIMIT_MIN;
      if (!isTooLow || (error as NodeJS.ErrnoException).code !== "EINVAL") throw error;
      setLimit(PORTABLE_LIMIT_MIN);
    }
  };
  setLimit(writesPerSecond);
  const before = countWrites();
  let counted = 0;
  return {
    writes() {
      // The counters of a loop device end with it, at a power cut.
      unlessGone(() => (counted = Math.max(counted, countWrites() - before)));
      return counted;
    },
    setLimit: (writes) => unlessGone(() => setLimit(writes)),
    end: () => unlessGone(() => setLimit(null)),
  };
}

/** A container's cgroup ends with the container, and a loop device with its mount. */
function unlessGone(access: () => void): void {
  try {
    access();
  } catch (error) {
    if (!["ENOENT", "ENODEV"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
  }
}

/** Removes the cgroups whose owners are gone. Returns messages about those that it could not decide on or remove. */
export function sweepThrottles(): readonly string[] {
  const root = process.platform === "linux" ? hierarchy()?.root : undefined;
  if (root === undefined || process.getuid?.() !== 0) return [];
  const lines: string[] = [];
  const doubtful: string[] = [];
  for (const name of readdirSync(root)) {
    const [, pid, scope, start = ""] = GROUP_NAME.exec(name) ?? [];
    if (pid === undefined) continue;
    const group = join(root, name);
    const state = stateOf({ pid: Number(pid), start, scope });
    if (state === "unknown") doubtful.push(group);
    try {
      if (state === "gone") removeGroup(root, group);
    } catch (error) {
      // Another sweep may have been faster.
      if (existsSync(group)) lines.push(`cannot clean up ${group}: ${(error as Error).message}`);
    }
  }
  return [...lines, ...leftAlone("the cgroup", doubtful)];
}

/**
 * Removes a cgroup, after moving any remaining processes to the root group. Linux does not move a thread that is
 * exiting, so the group stays busy while a killed process frees its memory, even if it already shows as a zombie. Only
 * then does this function block.
 */
function removeGroup(root: string, group: string): void {
  for (let waitedMs = 0; ; waitedMs += EXIT_POLL_MS) {
    for (const pid of readFileSync(join(group, "cgroup.procs"), "utf8").match(/\d+/g) ?? []) moveInto(root, pid);
    try {
      rmdirSync(group);
      return;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EBUSY" || waitedMs >= EXIT_TIMEOUT_MS) throw error;
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, EXIT_POLL_MS);
  }
}

function moveInto(group: string, pid: string): void {
  try {
    writeFileSync(join(group, "cgroup.procs"), pid);
  } catch (error) {
    // The process has exited.
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
