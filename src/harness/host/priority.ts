/**
 * Gives the load generator real-time priority during open loops on an otherwise idle host. At equal priority, a request
 * that is due waits until a member's time slice ends, which is most of the scheduling delay on a host with few cores.
 *
 * Lowering the members' priority instead would starve them beside any other program. `nice` would not do, because
 * Linux's autogroups confine it to a session, and each member has its own.
 */
import { getPriority } from "node:os";
import { isMainThread } from "node:worker_threads";
import type { Clock, Timer } from "../../env/clock.ts";
import { cpuLimits } from "./cpu-limits.ts";
import { busySeconds } from "./cpu-times.ts";
import { runCommand } from "./exec.ts";
import { hasDefaultPolicy } from "./pid.ts";
import { runCpuSeconds } from "./run-processes.ts";

const WINDOW_MS = 500;
/** The cores that other programs use on a host that is idle, or busy. The gap keeps the priority from flapping. */
const OTHER_CORES = { idle: 0.3, busy: 0.5 } as const;
const CHRT_TIMEOUT_MS = 5000;

export interface Scheduler {
  /** A counter of the CPU seconds that other programs have used. NaN if it is unknown. */
  otherSeconds(): number;
  /** Changes this thread's policy. Resolves with false if that is not possible. */
  setRealTime(isRealTime: boolean): Promise<boolean>;
}

/**
 * On a busy host the generator keeps its normal priority, because its delays are the evidence that the members are
 * stalled too. The owner must call `stop`.
 */
export class GeneratorPriority {
  /** Loads in one process share a thread, so none of them may change its priority for the others. */
  static #loads = 0;
  readonly #clock: Clock;
  /** Null if real-time priority is unavailable, or a request for it has failed. */
  #scheduler: Scheduler | null;
  #timer: Timer | null = null;
  #isWanted = false;
  #isHostIdle = false;
  #realTimeSinceMs: number | null = null;
  #realTimeMs = 0;
  #changing: Promise<void> = Promise.resolve();

  constructor(clock: Clock, scheduler: Scheduler | null) {
    GeneratorPriority.#loads++;
    [this.#clock, this.#scheduler] = [clock, scheduler];
    if (scheduler !== null) this.#watch(scheduler, scheduler.otherSeconds());
  }

  /** Resolves when the change, if any, has taken effect. */
  want(isWanted: boolean): Promise<void> {
    this.#isWanted = isWanted;
    this.#changing = this.#changing.then(() => this.#apply());
    return this.#changing;
  }

  /** For how many nanoseconds the thread had real-time priority, up to the last time that it lost it. */
  get realTimeNs(): number {
    return Math.round(this.#realTimeMs * 1e6);
  }

  /** Restores the normal priority. Call it once. */
  async stop(): Promise<void> {
    this.#timer?.cancel();
    await this.want(false);
    GeneratorPriority.#loads--;
  }

  #watch(scheduler: Scheduler, beforeSeconds: number): void {
    const startMs = this.#clock.monotonicMs();
    this.#timer = this.#clock.after(WINDOW_MS, () => {
      if (this.#scheduler === null) return;
      const seconds = scheduler.otherSeconds();
      const cores = (1000 * (seconds - beforeSeconds)) / (this.#clock.monotonicMs() - startMs);
      this.#isHostIdle = cores < (this.#isHostIdle ? OTHER_CORES.busy : OTHER_CORES.idle);
      void this.want(this.#isWanted);
      this.#watch(scheduler, seconds);
    });
  }

  async #apply(): Promise<void> {
    const isRealTime = this.#isWanted && this.#isHostIdle && GeneratorPriority.#loads === 1;
    const sinceMs = this.#realTimeSinceMs;
    if (this.#scheduler === null || isRealTime === (sinceMs !== null)) return;
    if (await this.#scheduler.setRealTime(isRealTime)) {
      const nowMs = this.#clock.monotonicMs();
      this.#realTimeMs += nowMs - (sinceMs ?? nowMs);
      this.#realTimeSinceMs = isRealTime ? nowMs : null;
    } else if (isRealTime) this.#scheduler = null;
  }
}

/**
 * Linux's scheduler, through `chrt`. Null on other systems, with fewer than two usable cores, where a saturated
 * generator would leave the members too little, and if the user has chosen a priority. Also null if a hidden quota has
 * throttled faultline: a real-time thread escapes it, and the members would seem to use little of what it allows.
 */
export function hostScheduler(): Scheduler | null {
  const isDefault = process.platform === "linux" && getPriority() === 0 && hasDefaultPolicy(process.pid);
  if (!isDefault || !isMainThread) return null;
  const limits = cpuLimits();
  if (limits.usableCores < 2 || (limits.anyThrottledSeconds() ?? 0) > limits.throttledSeconds()) return null;
  return {
    otherSeconds: () => (busySeconds() ?? Number.NaN) - runCpuSeconds(),
    async setRealTime(isRealTime) {
      // Only the main thread changes, and members that it restarts do not inherit the policy.
      const policy = isRealTime ? ["--rr", "--pid", "1"] : ["--other", "--pid", "0"];
      const options = { environment: process.env, signal: new AbortController().signal, timeoutMs: CHRT_TIMEOUT_MS };
      await runCommand(["chrt", "--reset-on-fork", ...policy, String(process.pid)], options).catch(() => null);
      return hasDefaultPolicy(process.pid) !== isRealTime;
    },
  };
}
