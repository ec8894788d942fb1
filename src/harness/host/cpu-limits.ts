/** Reads how much of this machine's CPU the process may use: its cpuset, and the quota of its cgroup (v1 or v2). */
import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { posix } from "node:path";

/** Returns a file's text, or "" if it cannot be read. */
type ReadText = (path: string) => string;

export interface CpuLimits {
  /** The numbers of the CPUs that the process may run on. Empty on systems without /proc. */
  readonly cpus: readonly number[];
  /** The size of the cpuset, or the quota if that is lower. May be fractional. */
  readonly usableCores: number;
  /** A counter of the time for which the quota has held processes back. Always 0 without a quota. */
  throttledSeconds(): number;
}

/** Never throws: a limit that cannot be read is taken to be absent. */
export function cpuLimits(read: ReadText = readText): CpuLimits {
  const cpus = parseCpuList(/^Cpus_allowed_list:\s*(\S+)/m.exec(read("/proc/self/status"))?.[1]);
  const [quota] = cgroupFolders(read("/proc/self/cgroup"))
    .map((folder) => ({ folder, cores: quotaCores(folder, read) }))
    .filter(({ cores }) => cores > 0)
    .sort((a, b) => a.cores - b.cores);
  return {
    cpus,
    usableCores: Math.min(cpus.length || availableParallelism(), quota?.cores ?? Number.POSITIVE_INFINITY),
    throttledSeconds() {
      if (quota === undefined) return 0;
      const [, unit, amount = 0] = /^throttled_(usec|time) (\d+)/m.exec(read(`${quota.folder}/cpu.stat`)) ?? [];
      return Number(amount) / (unit === "usec" ? 1e6 : 1e9);
    },
  };
}

/**
 * How many cores this process can use, which may be fractional. Node's own answer ignores a quota or rounds it down,
 * depending on its version.
 */
export function usableCores(read: ReadText = readText): number {
  return cpuLimits(read).usableCores;
}

/** How many busy threads use up the usable cores. It rounds up, or a fraction of a core would stay unused. */
export function usableThreads(read: ReadText = readText): number {
  return Math.ceil(usableCores(read));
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
