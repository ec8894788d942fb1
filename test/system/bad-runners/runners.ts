/** Runs `faultline` as a bad CI runner would. Only the processes that are started here are stopped or slowed down. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, closeSync, openSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { cpuLimits } from "../../../src/harness/host/cpu-limits.ts";
import { descendantsOf, isStopped, signalEach } from "../../../src/harness/host/pid.ts";
import { FAULTLINE } from "../../support/faultline.ts";
import { NO_DOWNLOADS } from "../../support/no-downloads.ts";
import { createQuota, type Sight } from "./quota.ts";

const UNPRIVILEGED_ID = 65534;
const TIMEOUT_MS = 400_000;
const QUOTA_CORES = 0.25;
const POLL_MS = 100;
/** The time from the start of the first load to a halt, which puts that into the measured phase. */
const HALT_AFTER_MS = 1500;
const SYNCS = "fsync,fdatasync";
const SLOW_SYNCS = `strace -f --seccomp-bpf -qq -o /dev/null -e trace=${SYNCS} -e inject=${SYNCS}:delay_exit=10000`;
/** The neighbours share two cores with the run, however many the machine has. */
const ON_TWO_CORES = ["taskset", "--cpu-list", cpuLimits().cpus.slice(0, 2).join()];

export interface Runner {
  /** The program that starts faultline, with its arguments. */
  readonly wrapper?: readonly string[];
  readonly isUnprivileged?: boolean;
  /** Puts the command under a CPU quota. */
  readonly quota?: Sight;
  /** Runs beside the command. It must have undone its effects when it settles, at the latest after `ended` aborts. */
  readonly disturb?: (command: ChildProcess, folder: string, ended: AbortSignal) => Promise<void>;
}

export const RUNNERS = {
  "not-root": { isUnprivileged: true },
  neighbours: { wrapper: ON_TWO_CORES, disturb: (_command, _folder, ended) => keepCoresBusy(ended) },
  "freeze-5s": { disturb: halting(5000, "everything") },
  "freeze-20s": { disturb: halting(20_000, "everything") },
  "stopped-members": { disturb: halting(4000, "cluster") },
  "slow-disk": { wrapper: SLOW_SYNCS.split(" ") },
} satisfies Record<string, Runner>;

const CROWDED: Runner = { wrapper: ON_TWO_CORES, disturb: (_command, _folder, ended) => keepCoresBusy(ended, 6) };

/** The runners for thresholds on throughput, which only a quota or a crowded host excuses. */
export const QUOTA_RUNNERS = {
  "no-quota": {},
  "visible-quota": { quota: "visible" },
  "hidden-quota": { quota: "hidden" },
  "uncounted-quota": { quota: "hidden-uncounted" },
  "crowded-visible-quota": { ...CROWDED, quota: "visible" },
  "crowded-hidden-quota": { ...CROWDED, quota: "hidden" },
} satisfies Record<string, Runner>;

/**
 * Runs a command in `folder`, where it leaves the files `stdout` and `stderr`. Resolves with the exit code, and rejects
 * if the command ended before it could be disturbed. `signal` interrupts it.
 */
export async function runOn(
  runner: Runner,
  args: readonly string[],
  folder: string,
  signal: AbortSignal,
): Promise<number | null> {
  if (runner.quota === undefined) return runWrapped(runner, args, folder, signal);
  const { wrapper, remove } = createQuota(QUOTA_CORES, runner.quota, runner.disturb !== undefined);
  return runWrapped({ ...runner, wrapper: [...wrapper, ...(runner.wrapper ?? [])] }, args, folder, signal).finally(
    remove,
  );
}

async function runWrapped(
  { wrapper = [], isUnprivileged, disturb }: Runner,
  args: readonly string[],
  folder: string,
  signal: AbortSignal,
): Promise<number | null> {
  const dropsRoot = isUnprivileged && process.getuid() === 0;
  if (dropsRoot) chownSync(folder, UNPRIVILEGED_ID, UNPRIVILEGED_ID);
  const user = dropsRoot
    ? { uid: UNPRIVILEGED_ID, gid: UNPRIVILEGED_ID, env: { ...NO_DOWNLOADS, PATH: process.env.PATH, HOME: folder } }
    : {};
  const outputs = ["stdout", "stderr"].map((name) => openSync(join(folder, name), "w"));
  const [program, ...words] = [...wrapper, process.execPath, FAULTLINE, ...args, "--out", join(folder, "reports")];
  const command = spawn(program, words, { ...user, cwd: folder, stdio: ["ignore", ...outputs] });
  for (const output of outputs) closeSync(output);
  // strace does not pass a signal on, and a halted process acts on no other.
  const kill = (): void => signalEach([command, ...descendantsOf(command.pid)], "SIGKILL");
  const timer = setTimeout(kill, TIMEOUT_MS);
  signal.addEventListener("abort", kill);
  const ended = new AbortController();
  const exited = once(command, "exit").finally(() => {
    clearTimeout(timer);
    signal.removeEventListener("abort", kill);
    ended.abort();
  });
  const [[code]] = await Promise.all([exited, disturb?.(command, folder, ended.signal)]);
  return code;
}

async function keepCoresBusy(ended: AbortSignal, count = 2): Promise<void> {
  // Linux shares the CPU between sessions, so each neighbour has its own. It also ends if this process dies.
  const [program, ...args] = [...ON_TWO_CORES, "sh", "-c", "while kill -0 $PPID; do :; done"];
  const neighbours = Array.from({ length: count }, () => spawn(program, args, { stdio: "ignore", detached: true }));
  await once(ended, "abort");
  for (const neighbour of neighbours) neighbour.kill("SIGKILL");
}

function halting(durationMs: number, scope: "everything" | "cluster"): Runner["disturb"] {
  return async (command, folder, signal) => {
    while (!hasHistory(folder)) await delay(POLL_MS, undefined, { signal });
    await delay(HALT_AFTER_MS, undefined, { signal });
    const harness = scope === "everything" ? [command] : [];
    signalEach(harness, "SIGSTOP");
    // A member that a fault has paused must stay paused afterwards.
    const cluster = descendantsOf(command.pid).filter(({ pid }) => !isStopped(pid));
    signalEach(cluster, "SIGSTOP");
    await delay(durationMs, undefined, { signal }).finally(() => signalEach([...harness, ...cluster], "SIGCONT"));
  };
}

/** A run creates its history when its load begins. */
function hasHistory(folder: string): boolean {
  try {
    return readdirSync(folder, { recursive: true }).some((path) => path.endsWith("history.jsonl.gz"));
  } catch {
    // A member has renamed a folder meanwhile.
    return false;
  }
}
