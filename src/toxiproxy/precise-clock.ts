/**
 * A clock whose timers keep fractions of a millisecond. Node's timers count whole milliseconds, and often fire one
 * late. `Atomics.wait` is precise but blocks its thread, so a worker does the waiting.
 */
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import type { Clock, Timer } from "../env/clock.ts";
import { nodeClock } from "../env/node/clock.ts";
import type { Alarm } from "./alarm-worker.ts";

/** A longer wait is split, so that the alarm's 64 bits cannot overflow. */
const SLEEP_MAX_MS = 60_000;
/**
 * Linux prolongs a sleep by this much (its default timer slack), so the alarm is set that much earlier. A wake-up that
 * comes too early fires no timer, and sets the alarm again.
 */
const TIMER_SLACK_MS = 0.05;

interface Pending {
  readonly dueMs: number;
  readonly action: () => void;
}

/** Only `start` starts the worker, since most runs never need it. The owner must call `close`. */
export class PreciseClock implements Clock {
  readonly #alarm: Alarm = new BigInt64Array(new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT));
  /** Sorted by due time. A toxic has at most one timer on each link. */
  readonly #pending: Pending[] = [];
  #worker: Worker | null = null;
  #started: Promise<void> | null = null;

  monotonicMs(): number {
    return nodeClock.monotonicMs();
  }

  wallMs(): number {
    return nodeClock.wallMs();
  }

  after(delayMs: number, action: () => void): Timer {
    const timer = { dueMs: this.monotonicMs() + delayMs, action };
    const index = this.#pending.findLastIndex(({ dueMs }) => dueMs <= timer.dueMs) + 1;
    this.#pending.splice(index, 0, timer);
    if (index === 0) this.#setAlarm();
    return { cancel: () => this.#cancel(timer) };
  }

  /** Starts the worker. Set no timer before this has resolved. */
  start(): Promise<void> {
    this.#started ??= this.#startWorker();
    return this.#started;
  }

  /** Ends the worker for good. Timers that wait for it never fire. */
  async close(): Promise<void> {
    this.#started ??= Promise.resolve();
    await Promise.allSettled([this.#started]);
    await this.#worker?.terminate();
  }

  async #startWorker(): Promise<void> {
    this.#worker = new Worker(new URL("./alarm-worker.js", import.meta.url), { workerData: this.#alarm, execArgv: [] });
    await once(this.#worker, "message");
    this.#worker.on("message", () => this.#fireDueTimers());
  }

  /** The alarm stays set, because a wake-up without a due timer is harmless. */
  #cancel(timer: Pending): void {
    const index = this.#pending.indexOf(timer);
    if (index >= 0) this.#pending.splice(index, 1);
  }

  #fireDueTimers(): void {
    for (let next = this.#pending[0]; next !== undefined && next.dueMs <= this.monotonicMs(); next = this.#pending[0]) {
      this.#pending.shift();
      next.action();
    }
    this.#setAlarm();
  }

  #setAlarm(): void {
    const [next] = this.#pending;
    if (next === undefined) return;
    const leftMs = Math.min(SLEEP_MAX_MS, next.dueMs - TIMER_SLACK_MS - this.monotonicMs());
    Atomics.store(this.#alarm, 0, process.hrtime.bigint() + BigInt(Math.ceil(leftMs * 1e6)));
    Atomics.notify(this.#alarm, 0);
  }
}
