/** Identifies processes and reads their state, from /proc on Linux and from `ps` elsewhere. */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";

/** Identifies a process reliably: a pid may be reused, but not with the same start time. */
export interface ProcessIdentity {
  readonly pid: number;
  /** The process's start time, as `processStart` returns it. */
  readonly start: string;
}

/** The resources that a process and its descendants use. */
export interface ProcessUsage {
  /** Identifies the process. CPU times can be subtracted only if it is equal. */
  readonly process: string;
  /** User and system time since the process started. */
  readonly cpuSeconds: number;
  readonly residentBytes: number;
}

const STATE_FIELD = 3;
const START_FIELD = 22;
const POLICY_FIELD = 41;
/** User and system time of the process, and of the children that it has waited for. */
const CPU_FIELDS = [14, 15, 16, 17];
/** USER_HZ, which is the same on every architecture that Node runs on. */
const TICKS_PER_SECOND = 100;

/**
 * The start time of a process as an opaque string: clock ticks since boot plus the boot ID on Linux, the output of `ps`
 * elsewhere. Returns null if the process does not exist or is a zombie.
 */
export function processStart(pid: number): string | null {
  return process.platform === "linux" ? startFromProc(pid) : startFromPs(pid);
}

/** Whether this very process, and not another with its pid, is running. */
export function isRunning({ pid, start }: ProcessIdentity): boolean {
  return processStart(pid) === start;
}

/** Whether no live process has this pid. Unlike a missing start time, that is proof: /proc may hide other users. */
export function hasExited(pid: number): boolean {
  if (processState(pid).startsWith("Z")) return true;
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ESRCH";
  }
}

/** Whether the process is stopped by SIGSTOP. */
export function isStopped(pid: number): boolean {
  return processState(pid).startsWith("T");
}

function processState(pid: number): string {
  return process.platform === "linux" ? procFields(pid)(STATE_FIELD) : (stateFromPs(pid)[0] ?? "");
}

/** Whether the process's main thread has Linux's default scheduling policy. False on systems without /proc. */
export function hasDefaultPolicy(pid: number): boolean {
  return procFields(pid)(POLICY_FIELD) === "0";
}

/**
 * Reads a process's usage. Descendants count, because a target may start its server from a script. Returns null if the
 * process has exited, and on systems without /proc.
 */
export function processUsage(pid: number): ProcessUsage | null {
  const field = procFields(pid);
  const kilobytes = /^VmRSS:\s*(\d+)/m.exec(procFile(pid, "status"))?.[1];
  if (field(START_FIELD) === "" || kilobytes === undefined) return null;
  let cpuSeconds = cpuSecondsOf(field);
  let residentBytes = Number(kilobytes) * 1024;
  for (const child of childrenOf(pid)) {
    const usage = processUsage(child);
    cpuSeconds += usage?.cpuSeconds ?? 0;
    residentBytes += usage?.residentBytes ?? 0;
  }
  return { process: `${pid}@${field(START_FIELD)}`, cpuSeconds, residentBytes };
}

/** One process, without its living descendants. */
export interface ProcessTimes {
  readonly pid: number;
  readonly cpuSeconds: number;
  readonly isStopped: boolean;
}

/** A process and its descendants, without the trees of `except`. Empty if it has exited, and without /proc. */
export function processTree(pid: number, except: readonly number[] = []): readonly ProcessTimes[] {
  if (except.includes(pid)) return [];
  const field = procFields(pid);
  if (field(START_FIELD) === "") return [];
  const root = { pid, cpuSeconds: cpuSecondsOf(field), isStopped: field(STATE_FIELD) === "T" };
  return [root, ...childrenOf(pid).flatMap((child) => processTree(child, except))];
}

/**
 * The CPU time of each living thread of a process and its descendants, by the thread's ID. Unlike `cpuSeconds`, it is
 * not rounded to 10 ms. Empty on a system that does not keep it.
 */
export function threadCpuNs(pid: number): readonly (readonly [thread: string, ns: number])[] {
  const own = procEntries(`${pid}/task`).map(
    (thread) => [thread, Number.parseInt(procFile(pid, `task/${thread}/schedstat`), 10)] as const,
  );
  return [...own.filter(([, ns]) => ns > 0), ...childrenOf(pid).flatMap(threadCpuNs)];
}

/** A thread's state as a letter of proc(5); empty if it cannot be read. */
export function threadState(pid: number, thread: string): string {
  return procFields(pid, `task/${thread}/stat`)(STATE_FIELD);
}

function cpuSecondsOf(field: (number: number) => string): number {
  return CPU_FIELDS.reduce((ticks, number) => ticks + Number(field(number)), 0) / TICKS_PER_SECOND;
}

/** The children that the process's main thread has started. */
function childrenOf(pid: number): readonly number[] {
  return (procFile(pid, `task/${pid}/children`).match(/\d+/g) ?? []).map(Number);
}

/** All descendants of a process, parents first. Empty on systems without /proc. */
export function descendantsOf(pid: number): readonly ProcessIdentity[] {
  const threads = procEntries(`${pid}/task`);
  const children = threads.flatMap((thread) => procFile(pid, `task/${thread}/children`).match(/\d+/g) ?? []);
  return children.map(Number).flatMap((child) => {
    const start = processStart(child);
    return start === null ? [] : [{ pid: child, start }, ...descendantsOf(child)];
  });
}

/** Sends a signal to each of these processes, unless it has exited or belongs to another user. */
export function signalEach(processes: readonly { readonly pid: number }[], signal: NodeJS.Signals): void {
  for (const { pid } of processes)
    try {
      process.kill(pid, signal);
    } catch {
      // Callers that depend on the effect ask the OS for the process's state.
    }
}

/** Kills the process group with this leader, also a paused one, unless it has exited or belongs to another user. */
export function killGroup(leader: number): void {
  signalEach([{ pid: -leader }], "SIGKILL");
}

/** Whether the process with this pid on this host runs in the container. It does not if the engine is on another. */
export function isInContainer(pid: number, containerId: string): boolean {
  return procFile(pid, "cgroup").includes(containerId);
}

function startFromProc(pid: number): string | null {
  const field = procFields(pid);
  if (field(STATE_FIELD) === "Z" || field(START_FIELD) === "") return null;
  return `${field(START_FIELD)}@${bootId()}`;
}

/**
 * Returns an accessor for the fields of /proc/PID/stat, numbered as in proc(5). All are "" if there is no such process.
 */
function procFields(pid: number, file = "stat"): (number: number) => string {
  const stat = procFile(pid, file);
  // Field 2, the command name, is in parentheses and may contain any character, so split after it.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (number) => fields[number - 3] ?? "";
}

/** Whether the process is running, and its new sockets belong to another group than this one. */
export function hasOtherGroup(pid: number, group: number): boolean {
  const fileSystemGroup = /^Gid:.*\s(\d+)$/m.exec(procFile(pid, "status"))?.[1];
  return fileSystemGroup !== undefined && Number(fileSystemGroup) !== group;
}

/** A file in /proc/PID; empty if it cannot be read. */
export function procFile(pid: number, name: string): string {
  try {
    // Node reads UTF-8 in one native call, which matters to the meters that share the load generator's thread.
    return readFileSync(`/proc/${pid}/${name}`, "utf8");
  } catch {
    return "";
  }
}

/** The names in a folder of /proc; none if it cannot be read. */
export function procEntries(folder: string): readonly string[] {
  try {
    return readdirSync(`/proc/${folder}`);
  } catch {
    return [];
  }
}

/** Identifies this boot of Linux; empty if it cannot be read. */
export function bootId(): string {
  try {
    return readFileSync("/proc/sys/kernel/random/boot_id", "latin1").trim();
  } catch {
    return "";
  }
}

/** The boot ID in a result of `processStart`; empty except on Linux. */
export function bootOf(start: string): string {
  return start.split("@")[1] ?? "";
}

function startFromPs(pid: number): string | null {
  const [state = "", ...start] = stateFromPs(pid);
  return state === "" || state.startsWith("Z") ? null : start.join(" ");
}

/** The state, followed by the words of the start time. Empty if there is no such process. */
function stateFromPs(pid: number): readonly string[] {
  try {
    const output = execFileSync("ps", ["-o", "stat=,lstart=", "-p", String(pid)], {
      encoding: "utf8",
      stdio: ["ignore", "pipe", "ignore"],
      // The start time must read the same for every observer.
      env: { ...process.env, LC_ALL: "C", TZ: "UTC" },
    });
    return output.trim().split(/\s+/);
  } catch {
    return [];
  }
}
