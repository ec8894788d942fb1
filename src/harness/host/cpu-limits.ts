/** Reads how much of this machine's CPU the process may use: its cpuset, and the quota of its cgroup (v1 or v2). */
import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { posix } from "node:path";

/** Returns a file's text, or "" if it cannot be read. */
type ReadText = (path: string) => string;

export interface CpuLimits {
  /** The numbers of the online CPUs that the process may run on. Empty on systems without /proc. */
  readonly cpus: readonly number[];
  /** The size of the cpuset, or the quota if that is lower. May be fractional. */
  readonly usableCores: number;
  /** A counter of the time for which the quota has held processes back. Always 0 without a quota. */
  throttledSeconds(): number;
  /**
   * A counter of the time for which any quota has held the process's own cgroup back, including that of an ancestor
   * which a container cannot see. Null before Linux 6.6, and if that cgroup's CPU controller cannot be read.
   */
  anyThrottledSeconds(): number | null;
}

/** Never throws: a limit that cannot be read is taken to be absent. */
export function cpuLimits(read: ReadText = readText): CpuLimits {
  const cpus = allowedCpus(read);
  const folders = cgroupFolders(read("/proc/self/cgroup"));
  const ownFolder = folders.find((folder) => read(`${folder}/cgroup.procs`).split("\n").includes(String(process.pid)));
  const [quota] = folders
    .map((folder) => ({ folder, cores: quotaCores(folder, read) }))
    .filter(({ cores }) => cores > 0)
    .sort((a, b) => a.cores - b.cores);
  return {
    cpus,
    usableCores: Math.min(cpus.length || availableParallelism(), quota?.cores ?? Number.POSITIVE_INFINITY),
    throttledSeconds: () => (quota === undefined ? 0 : (parseThrottled(read(`${quota.folder}/cpu.stat`)) ?? 0)),
    anyThrottledSeconds: () => (ownFolder === undefined ? null : parseThrottled(read(`${ownFolder}/cpu.stat.local`))),
  };
}

/** How many cores this process can use, which may be fractional. Node's own answer rounds a quota down. */
export function usableCores(read: ReadText = readText): number {
  return cpuLimits(read).usableCores;
}

/** How many busy threads use up the usable cores. It rounds up, or a fraction of a core would stay unused. */
export function usableThreads(read: ReadText = readText): number {
  return Math.ceil(usableCores(read));
}

/** The affinity mask alone is not enough: in a virtual machine, it may list every CPU that could be plugged in. */
function allowedCpus(read: ReadText): number[] {
  const allowed = parseCpuList(/^Cpus_allowed_list:\s*(\S+)/m.exec(read("/proc/self/status"))?.[1]);
  const online = onlineCpus(read);
  if (online.length === 0) return allowed;
  const usable = online.filter((cpu) => allowed.includes(cpu));
  // The process runs somewhere, so lists without a common CPU mean that the container renumbers them, as LXCFS does.
  return usable.length > 0 ? usable : online.slice(0, allowed.length);
}

/** /proc/stat has a row for each online CPU, and serves where /sys is not mounted. Empty without either. */
function onlineCpus(read: ReadText): number[] {
  const listed = parseCpuList(/^\d\S*/.exec(read("/sys/devices/system/cpu/online"))?.[0]);
  return listed.length > 0 ? listed : (read("/proc/stat").match(/(?<=^cpu)\d+/gm) ?? []).map(Number);
}

/** The throttled seconds in a cgroup's statistics, which v2 has in microseconds and v1 in nanoseconds. */
function parseThrottled(statistics: string): number | null {
  const [, unit, amount] = /^throttled_(usec|time) (\d+)/m.exec(statistics) ?? [];
  return amount === undefined ? null : Number(amount) / (unit === "usec" ? 1e6 : 1e9);
}

/** Expands a list such as "0-3,8". */
function parseCpuList(list: string | undefined): number[] {
  return (list?.split(",") ?? []).flatMap((range) => {
    const [first = 0, last = first] = range.split("-").map(Number);
    return Array.from({ length: last - first + 1 }, (_, offset) => first + offset);
  });
}

/** The process's cgroup and its ancestors, whose quotas apply too. A container sees its own cgroup at the root. */
function cgroupFolders(membership: string): string[] {
  const v1Path = /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m.exec(membership)?.[1];
  const root = v1Path === undefined ? "/sys/fs/cgroup" : "/sys/fs/cgroup/cpu";
  const names = (v1Path ?? /^0::(.*)$/m.exec(membership)?.[1] ?? "").split("/");
  return names.map((_, depth) => posix.join(root, ...names.slice(0, depth + 1)));
}

/** NaN or negative if the cgroup has no quota. */
function quotaCores(folder: string, read: ReadText): number {
  const limit =
    read(`${folder}/cpu.max`) || `${read(`${folder}/cpu.cfs_quota_us`)} ${read(`${folder}/cpu.cfs_period_us`)}`;
  const [quota, period] = limit.split(/\s+/);
  return Number(quota) / Number(period);
}

function readText(path: string): string {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return "";
  }
}
