/** Builds and sends asynchronous responses with backpressure, and within a time budget per event-loop turn. */
import { Queue } from "../base/queue.ts";
import type { Clock } from "../env/clock.ts";
import type { ServerRpc } from "./server-call.ts";
import { turnsOf } from "./turns.ts";

/** Time that deferred responses may use per event-loop turn. The last response of a slice may overrun it. */
const SLICE_MS = 10;

/** A task that `ResponseBudget` runs step by step. The task charges its own time to the budget. */
export interface SlicedTask {
  /** Runs one step. Returns true if more steps may remain. */
  runStep(): boolean;
}

export interface DeferredResponsesOwner {
  /** Returns whether another response may be built. If not, the owner calls `resume` when that may have changed. */
  requestCapacity(): boolean;
  /** Builds, encodes and sends a response. `result` is the value of the handler's promise. */
  sendDeferred(call: ServerRpc, result: unknown): void;
}

interface Deferred {
  readonly call: ServerRpc;
  readonly result: unknown;
}

/**
 * One connection's FIFO queue of responses whose handlers returned a promise. One ReadIndex round can resolve thousands
 * at once, so each is built and encoded only when the send queue has capacity and `ResponseBudget` has time left.
 */
export class DeferredResponses implements SlicedTask {
  readonly #budget: ResponseBudget;
  readonly #owner: DeferredResponsesOwner;
  /** Holds at most one entry per call that was still open when its promise settled. */
  #waiting = new Queue<Deferred>();
  #built = new Queue<Deferred>();

  constructor(budget: ResponseBudget, owner: DeferredResponsesOwner) {
    this.#budget = budget;
    this.#owner = owner;
  }

  add(call: ServerRpc, result: unknown): void {
    if (call.finished) return;
    if (this.#waiting.length === 0 && !this.#budget.spent && this.#owner.requestCapacity()) {
      this.#send(call, result);
      return;
    }
    this.#waiting.push({ call, result });
    this.resume();
  }

  /**
   * Adds a response that is in memory already, such as a write's. It waits only for time: waiting for capacity would
   * save nothing, and hide it from the memory budget.
   */
  addBuilt(call: ServerRpc, result: unknown): void {
    if (call.finished) return;
    if (this.#built.length === 0 && !this.#budget.spent) {
      this.#send(call, result);
      return;
    }
    this.#built.push({ call, result });
    this.#budget.schedule(this);
  }

  /** Schedules the waiting responses if the send queue has capacity again. */
  resume(): void {
    if (this.#canBuild()) this.#budget.schedule(this);
  }

  /** Sends one response. Returns true if more may be waiting. */
  runStep(): boolean {
    for (;;) {
      const next = this.#built.shift() ?? (this.#canBuild() ? this.#waiting.shift() : undefined);
      if (next === undefined) return false;
      if (next.call.finished) continue;
      this.#send(next.call, next.result);
      return true;
    }
  }

  close(): void {
    this.#waiting = new Queue();
    this.#built = new Queue();
  }

  #canBuild(): boolean {
    return this.#waiting.length > 0 && this.#owner.requestCapacity();
  }

  #send(call: ServerRpc, result: unknown): void {
    const startMs = this.#budget.nowMs();
    this.#owner.sendDeferred(call, result);
    this.#budget.charge(startMs);
  }
}

/**
 * The time budget shared by the deferred responses of all connections. When a slice is spent, it yields to the event
 * loop so that Raft ticks and other requests are not starved.
 */
export class ResponseBudget {
  readonly #clock: Clock;
  /** Tasks that can make progress, in round-robin order. */
  readonly #ready = new Set<SlicedTask>();
  /**
   * Time spent on responses since the last yield to the event loop. It may span many turns, which causes at most one
   * needless yield.
   */
  #spentMs = 0;
  #scheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get spent(): boolean {
    return this.#spentMs >= SLICE_MS;
  }

  nowMs(): number {
    return this.#clock.monotonicMs();
  }

  charge(startMs: number): void {
    this.#spentMs += this.#clock.monotonicMs() - startMs;
  }

  /** Schedules `task` for a later event-loop turn. */
  schedule(task: SlicedTask): void {
    this.#ready.add(task);
    this.#scheduleSlice();
  }

  #scheduleSlice(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    turnsOf(this.#clock).next(() => this.#slice());
  }

  #slice(): void {
    this.#scheduled = false;
    this.#spentMs = 0;
    // Set iteration revisits a task that is re-added. Only tasks that made progress are re-added, so the loop ends.
    for (const task of this.#ready) {
      if (this.spent) break;
      this.#ready.delete(task);
      if (task.runStep()) this.#ready.add(task);
    }
    if (this.#ready.size > 0) this.#scheduleSlice();
  }
}
