/**
 * Detects when the host starves the run of CPU or disk time. It measures the harness's own delays, so a slow store
 * cannot trigger it.
 */
import { open, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Clock, Timer } from "../../env/clock.ts";
import type { Starvation } from "../model/samples.ts";

const TICK_MS = 10;
const WINDOW_NS = 500e6;
/** A window is starved when timers were overdue for more than this share of it. */
const OVERDUE_SHARE_MAX = 0.5;
const SYNC_EVERY_MS = 1000;
/** A sync slower than this is a disk stall: half the default election timeout. etcd itself warns at one second. */
const SYNC_STALL_NS = 500e6;
const PROBE_FILE = "sync-probe";

/** Combines the intervals of several meters, in time order. Overlapping ones of the same resource become one. */
export function unionOf(intervals: readonly Starvation[]): readonly Starvation[] {
  const union: Starvation[] = [];
  for (const interval of intervals.toSorted((a, b) => a.startNs - b.startNs)) {
    const last = union.findLastIndex(({ resource }) => resource === interval.resource);
    const before = union[last];
    if (before === undefined || before.endNs < interval.startNs) union.push(interval);
    else union[last] = { ...before, endNs: Math.max(before.endNs, interval.endNs) };
  }
  return union;
}

/** Measures starvation from construction until `stop`. */
export class StarvationMeter {
  readonly #clock: Clock;
  readonly #nowNs: () => number;
  readonly #found: Starvation[] = [];
  readonly #stopped = new AbortController();
  #timer: Timer | null = null;
  #syncing: Promise<void> = Promise.resolve();

  constructor(clock: Clock, nowNs: () => number) {
    this.#clock = clock;
    this.#nowNs = nowNs;
    this.#tick(nowNs(), 0);
  }

  /** Also times one small sync per second in `folder`, which is on the members' disk. */
  watchDisk(folder: string): void {
    // Ignore errors: a full or read-only disk is reported when the run's files are written.
    this.#syncing = this.#sync(join(folder, PROBE_FILE)).catch(() => undefined);
  }

  /** The starved intervals so far, in time order. */
  get found(): readonly Starvation[] {
    return this.#found.toSorted((a, b) => a.startNs - b.startNs);
  }

  /** Resolves with the starved intervals in time order. May be called more than once. */
  async stop(): Promise<readonly Starvation[]> {
    this.#timer?.cancel();
    this.#stopped.abort();
    await this.#syncing;
    return this.found;
  }

  #tick(windowStartNs: number, overdueNs: number): void {
    const dueNs = this.#nowNs() + TICK_MS * 1e6;
    this.#timer = this.#clock.after(TICK_MS, () => {
      const nowNs = this.#nowNs();
      const overdue = overdueNs + Math.max(0, nowNs - dueNs);
      if (nowNs - windowStartNs < WINDOW_NS) return this.#tick(windowStartNs, overdue);
      if (overdue > (nowNs - windowStartNs) * OVERDUE_SHARE_MAX) this.#add("cpu", windowStartNs, nowNs);
      this.#tick(nowNs, 0);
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
        if (this.#nowNs() - startNs > SYNC_STALL_NS) this.#add("disk", startNs, this.#nowNs());
      }
    } finally {
      await file.close();
    }
  }

  #add(resource: Starvation["resource"], startNs: number, endNs: number): void {
    const last = this.#found.findLastIndex((one) => one.resource === resource);
    const before = this.#found[last];
    if (before?.endNs === startNs) this.#found[last] = { ...before, endNs };
    else this.#found.push({ startNs, endNs, resource });
  }
}
