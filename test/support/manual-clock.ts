/** A fake Clock for tests that control time. */
import type { Clock, Timer } from "../../src/env/clock.ts";

interface PendingTimer {
  readonly atMs: number;
  readonly action: () => void;
}

/**
 * A clock that only moves when the test advances it. Setting `nowMs` directly skips time without firing timers, which
 * simulates a stalled process.
 */
export class ManualClock implements Clock {
  nowMs = 0;
  /** The total number of timers ever started. */
  started = 0;
  /** Pending timers in order of creation. */
  readonly #timers = new Set<PendingTimer>();

  monotonicMs(): number {
    return this.nowMs;
  }

  wallMs(): number {
    return 1_700_000_000_000 + this.nowMs;
  }

  after(delayMs: number, action: () => void): Timer {
    const timer = { atMs: this.nowMs + Math.max(delayMs, 0), action };
    this.started++;
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }

  get hasTimers(): boolean {
    return this.#timers.size > 0;
  }

  advance(ms: number): void {
    this.advanceTo(this.nowMs + ms);
  }

  /** Advances to `ms`, firing each timer that falls due at its own time. */
  advanceTo(ms: number): void {
    while (this.runNext(ms)) {}
    this.nowMs = ms;
  }

  /** Fires the earliest timer that is due by `untilMs`; ties go to the oldest. Returns false if no timer is due. */
  runNext(untilMs: number): boolean {
    let next: PendingTimer | null = null;
    for (const timer of this.#timers)
      if (timer.atMs <= untilMs && (next === null || timer.atMs < next.atMs)) next = timer;
    if (next === null) return false;
    this.#timers.delete(next);
    this.nowMs = Math.max(this.nowMs, next.atMs);
    next.action();
    return true;
  }
}
