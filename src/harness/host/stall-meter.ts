/**
 * Detects stalls, in which the host withholds CPU or disk time. It measures the harness's own delays, which works on
 * every system. `WaitMeter` adds the members' waits where they can be read.
 */
import { open, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Clock, Timer } from "../../env/clock.ts";
import type { HostStall } from "../model/samples.ts";

const TICK_MS = 10;
/** A shortage of CPU is detected in windows of this length. */
export const WINDOW_NS = 500e6;
/** A window is a stall when timers were overdue for more than this share of it. */
const OVERDUE_SHARE_MAX = 0.5;
/** A single timer that is this late shows that the process did not run at all, unless it was busy meanwhile. */
const FREEZE_NS = 2e9;
const SYNC_EVERY_MS = 1000;
/** A sync slower than this is a disk stall: half the default election timeout. etcd itself warns at one second. */
const SYNC_STALL_NS = 500e6;
const PROBE_FILE = "sync-probe";

/** Combines the intervals of several meters, in time order. Overlapping ones of the same kind become one. */
export function unionOf(intervals: readonly HostStall[]): readonly HostStall[] {
  const union: HostStall[] = [];
  for (const interval of intervals.toSorted((a, b) => a.startNs - b.startNs)) {
    const last = union.findLastIndex(
      ({ resource, cause }) => resource === interval.resource && cause === interval.cause,
    );
    const before = union[last];
    if (before === undefined || before.endNs < interval.startNs) union.push(interval);
    else union[last] = { ...before, endNs: Math.max(before.endNs, interval.endNs) };
  }
  return union;
}

/** Measures stalls from construction until `stop`. */
export class StallMeter {
  readonly #clock: Clock;
  readonly #nowNs: () => number;
  readonly #cpuNs: () => number;
  #found: HostStall[] = [];
  readonly #stopped = new AbortController();
  #lastSyncsNs: readonly [number, number] = [0, 0];
  #timer: Timer | null = null;
  #syncing: Promise<void> = Promise.resolve();

  /** `cpuNs` is a counter of the CPU time that this process has used. */
  constructor(clock: Clock, nowNs: () => number, cpuNs: () => number = processCpuNs) {
    this.#cpuNs = cpuNs;
    this.#clock = clock;
    this.#nowNs = nowNs;
    this.#tick(nowNs(), cpuNs(), 0);
  }

  /** Also times one small sync per second in `folder`, which is on the members' disk. */
  watchDisk(folder: string): void {
    // Ignore errors: a full or read-only disk is reported when the run's files are written.
    this.#syncing = this.#sync(join(folder, PROBE_FILE)).catch(() => undefined);
  }

  /** How long syncs currently take: the faster of the last two, since any disk has outliers. 0 until then. */
  get syncNs(): number {
    return Math.min(...this.#lastSyncsNs);
  }

  /** The stalls so far, in time order. */
  get found(): readonly HostStall[] {
    // A long run asks regularly, so a stall that lasts takes no more memory than a short one.
    const union = unionOf(this.#found);
    this.#found = [...union];
    return union;
  }

  /** Resolves with the stalls in time order. May be called more than once. */
  async stop(): Promise<readonly HostStall[]> {
    this.#timer?.cancel();
    this.#stopped.abort();
    await this.#syncing;
    return this.found;
  }

  /** `startNs` and `startCpuNs` are the readings at the start of the current window. */
  #tick(startNs: number, startCpuNs: number, overdueNs: number): void {
    const dueNs = this.#nowNs() + TICK_MS * 1e6;
    this.#timer = this.#clock.after(TICK_MS, () => {
      const endNs = this.#nowNs();
      const lateNs = Math.max(0, endNs - dueNs);
      if (endNs - startNs < WINDOW_NS) return this.#tick(startNs, startCpuNs, overdueNs + lateNs);
      const cpuNs = this.#cpuNs();
      const window = { startNs, endNs, resource: "cpu" } as const;
      if (lateNs >= FREEZE_NS && cpuNs - startCpuNs < lateNs / 4) this.#found.push({ ...window, cause: "freeze" });
      else if (overdueNs + lateNs > (endNs - startNs) * OVERDUE_SHARE_MAX) this.#found.push(window);
      this.#tick(endNs, cpuNs, 0);
    });
  }

  async #sync(path: string): Promise<void> {
    const { signal } = this.#stopped;
    const file = await open(path, "w");
    try {
      // Unlinked at once, so that a killed run leaves nothing behind.
      await rm(path);
      for (;;) {
        await delay(SYNC_EVERY_MS, undefined, { signal });
        const startNs = this.#nowNs();
        await file.write("x", 0);
        await file.datasync();
        const endNs = this.#nowNs();
        this.#lastSyncsNs = [this.#lastSyncsNs[1], endNs - startNs];
        if (endNs - startNs > SYNC_STALL_NS) this.#found.push({ startNs, endNs, resource: "disk" });
      }
    } finally {
      await file.close();
    }
  }
}

function processCpuNs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) * 1000;
}
