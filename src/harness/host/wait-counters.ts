/** Reads from Linux's /proc who uses the host, and what a run's processes wait for. It needs no privileges. */
import { sum } from "../../base/sum.ts";
import { cpuLimits } from "./cpu-limits.ts";
import { type CpuTimes, cpuTimes } from "./cpu-times.ts";
import { type ProcessTimes, procEntries, processTree, procFile, threadState } from "./pid.ts";
import { runCpuSeconds } from "./run-processes.ts";

/** Counters, of which only differences have a meaning. The CPU times are those of the cpuset. */
export interface HostCounters extends CpuTimes {
  /** The throttling by the quota that faultline can see. */
  readonly throttledSeconds: number;
  /** The throttling by any quota. Null if the kernel does not report it. */
  readonly anyThrottledSeconds: number | null;
  /** How long faultline's main thread has been ready to run, but not running. */
  readonly ownWaitSeconds: number;
  /** The CPU time of all of the run's processes, including the members. */
  readonly runSeconds: number;
  readonly memberSeconds: number;
  readonly memberWrittenBytes: number;
  /** The members and helpers that a signal has stopped. */
  readonly stoppedPids: readonly number[];
}

export interface WaitCounters {
  readonly cpusetCores: number;
  readonly usableCores: number;
  /** Reads a few files per process. Null if no member runs on this Linux host. */
  read(): HostCounters | null;
  /** How long the threads of each member and helper have waited for a core, by pid. Reads a file per thread. */
  runQueueSeconds(): ReadonlyMap<number, number>;
  /** Whether a thread of a member is in uninterruptible sleep, as it is during a sync. Reads a file per thread. */
  isWaitingForDisk(): boolean;
}

/** The processes of a cluster that currently run on this host. */
export interface ClusterPids {
  readonly members: readonly number[];
  readonly helpers: readonly number[];
}

/** The counters of this host. The threads are those of the processes that the last `read` found. */
export function waitCounters(currentPids: () => ClusterPids): WaitCounters {
  const limits = cpuLimits();
  let members: readonly ProcessTimes[] = [];
  let servers: readonly ProcessTimes[] = [];
  return {
    cpusetCores: limits.cpus.length,
    usableCores: limits.usableCores,
    read() {
      const pids = currentPids();
      members = pids.members.flatMap((pid) => processTree(pid));
      const times = members.length === 0 ? null : cpuTimes(limits.cpus);
      if (times === null) return null;
      servers = [...members, ...pids.helpers.flatMap((pid) => processTree(pid))];
      return {
        ...times,
        throttledSeconds: limits.throttledSeconds(),
        anyThrottledSeconds: limits.anyThrottledSeconds(),
        ownWaitSeconds: threadWaitSeconds(process.pid, String(process.pid)),
        runSeconds: runCpuSeconds(),
        memberSeconds: sum(members.map(({ cpuSeconds }) => cpuSeconds)),
        memberWrittenBytes: sum(members.map(({ pid }) => writtenBytes(pid))),
        stoppedPids: servers.filter(({ isStopped }) => isStopped).map(({ pid }) => pid),
      };
    },
    runQueueSeconds: () => new Map(servers.map(({ pid }) => [pid, runQueueSeconds(pid)])),
    isWaitingForDisk: () =>
      members.some(({ pid }) => procEntries(`${pid}/task`).some((thread) => threadState(pid, thread) === "D")),
  };
}

function runQueueSeconds(pid: number): number {
  return sum(procEntries(`${pid}/task`).map((thread) => threadWaitSeconds(pid, thread)));
}

/** The second field of schedstat is in nanoseconds. It is 0 in a kernel that does not keep it. */
function threadWaitSeconds(pid: number, thread: string): number {
  return Number(procFile(pid, `task/${thread}/schedstat`).split(" ")[1] ?? 0) / 1e9;
}

/** 0 for a process of another user. */
function writtenBytes(pid: number): number {
  return Number(/^write_bytes: (\d+)/m.exec(procFile(pid, "io"))?.[1] ?? 0);
}
