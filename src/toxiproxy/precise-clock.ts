/**
 * A clock whose timers keep fractions of a millisecond. Node's timers count whole milliseconds, and often fire one
 * late. `Atomics.wait` is precise but blocks its thread, so a worker does the waiting.
 */
import { once } from "node:events";
import { MessageChannel, Worker } from "node:worker_threads";
import type { Clock, Timer } from "../env/clock.ts";
import { nodeClock } from "../env/node/clock.ts";
import type { Alarm } from "./alarm-worker.ts";

/** A longer wait is split, so that the alarm's 64 bits cannot overflow. */
const SLEEP_MAX_MS = 60_000;
/**
 * The two threads take a while to wake up, which depends on the host, so the alarm leads its timer by a time that the
 * clock learns. With these steps, one wake-up in twenty comes too early. It fires no timer, and sets the alarm again.
 */
const LEAD = { maxMs: 0.25, afterLateMs: 0.001, afterEarlyMs: -0.019 } as const;

interface Pending {
  readonly dueMs: number;
  readonly action: () => void;
}

/** Only `start` starts the worker, since most runs never need it. The owner must call `close`. */
export class PreciseClock implements Clock {
  readonly #alarm: Alarm = new BigInt64Array(new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT));
  /** Sorted by due time. A toxic has at most one timer on each link. */
  readonly #pending: Pending[] = [];
  #leadMs = 0;
  #isFiring = false;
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
    if (index === 0 && !this.#isFiring) this.#setAlarm(this.#leadMs);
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
    // A message on a channel of its own costs less CPU than one that the `Worker` passes on.
    const { port1, port2: port } = new MessageChannel();
    const options = { workerData: { alarm: this.#alarm, port }, transferList: [port], execArgv: [] };
    this.#worker = new Worker(new URL("./alarm-worker.js", import.meta.url), options);
    await once(this.#worker, "message");
    port1.on("message", () => this.#wake());
  }

  /** The alarm stays set, because a wake-up without a due timer is harmless. */
  #cancel(timer: Pending): void {
    const index = this.#pending.indexOf(timer);
    if (index >= 0) this.#pending.splice(index, 1);
  }

  #wake(): void {
    const leftMs = (this.#pending[0]?.dueMs ?? Number.POSITIVE_INFINITY) - this.monotonicMs();
    if (leftMs <= 0) {
      this.#leadMs = Math.min(LEAD.maxMs, this.#leadMs + LEAD.afterLateMs);
      this.#fireDueTimers();
      this.#setAlarm(this.#leadMs);
    } else if (leftMs <= this.#leadMs) {
      this.#leadMs = Math.max(0, this.#leadMs + LEAD.afterEarlyMs);
      // With a lead, the alarm would be overdue, and the threads would wake each other until the timer is due.
      this.#setAlarm(0);
    } else this.#setAlarm(this.#leadMs);
  }

  #fireDueTimers(): void {
    this.#isFiring = true;
    for (let next = this.#pending[0]; next !== undefined && next.dueMs <= this.monotonicMs(); next = this.#pending[0]) {
      this.#pending.shift();
      next.action();
    }
    this.#isFiring = false;
  }

  #setAlarm(leadMs: number): void {
    const [next] = this.#pending;
    if (next === undefined) return;
    const leftMs = Math.min(SLEEP_MAX_MS, next.dueMs - leadMs - this.monotonicMs());
    Atomics.store(this.#alarm, 0, process.hrtime.bigint() + BigInt(Math.ceil(leftMs * 1e6)));
    Atomics.notify(this.#alarm, 0);
  }
}
