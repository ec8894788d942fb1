/** Identifies processes and reads their state, from /proc on Linux and from `ps` elsewhere. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";

/** Identifies a process reliably: a pid may be reused, but not with the same start time. */
export interface ProcessIdentity {
  readonly pid: number;
  /** The process's start time, as `processStart` returns it. */
  readonly start: string;
}

const STATE_FIELD = 3;
const START_FIELD = 22;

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

/** Whether the process is stopped by SIGSTOP. */
export function isStopped(pid: number): boolean {
  const state = process.platform === "linux" ? procFields(pid)(STATE_FIELD) : stateFromPs(pid)[0];
  return state?.startsWith("T") ?? false;
}

function startFromProc(pid: number): string | null {
  const field = procFields(pid);
  if (field(STATE_FIELD) === "Z" || field(START_FIELD) === "") return null;
  return `${field(START_FIELD)}@${bootId()}`;
}

/**
 * Returns an accessor for the fields of /proc/PID/stat, numbered as in proc(5). All are "" if there is no such process.
 */
function procFields(pid: number): (number: number) => string {
  let stat: string;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, "latin1");
  } catch {
    return () => "";
  }
  // Field 2, the command name, is in parentheses and may contain any character, so split after it.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (number) => fields[number - 3] ?? "";
}

function bootId(): string {
  try {
    return readFileSync("/proc/sys/kernel/random/boot_id", "latin1").trim();
  } catch {
    return "";
  }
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
      env: { ...process.env, LC_ALL: "C" },
    });
    return output.trim().split(/\s+/);
  } catch {
    return [];
  }
}
