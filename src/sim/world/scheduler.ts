/**
 * The discrete-event scheduler. Events run one at a time, and all promise continuations that an event triggers finish
 * before the next event, so a seed determines the order of everything.
 */
import { assert } from "../../base/assert.ts";

export interface ScheduledEvent {
  readonly atUs: number;
  readonly order: number;
  action: (() => void) | null;
}

export class Scheduler {
  /** Simulated time since the start, in whole microseconds. */
  nowUs = 0;
  eventsTotal = 0;
  readonly #heap: ScheduledEvent[] = [];
  readonly #afterEvent: () => void;
  #order = 0;

  /** `afterEvent` runs after each event and its promise continuations. */
  constructor(afterEvent: () => void) {
    this.#afterEvent = afterEvent;
  }

  get nowNs(): number {
    return this.nowUs * 1000;
  }

  /** Schedules an event. Events with the same time run in scheduling order. Set `action` to null to cancel. */
  after(delayUs: number, action: () => void): ScheduledEvent {
    assert(delayUs >= 0, "nothing is scheduled for the past", { delayUs });
    const event: ScheduledEvent = { atUs: this.nowUs + Math.round(delayUs), order: this.#order++, action };
    this.#push(event);
    return event;
  }

  /** Runs events until `until` returns true (checked after each), time reaches `limitUs`, or the queue is empty. */
  async run(limitUs: number, until: () => boolean): Promise<void> {
    while (this.#heap.length > 0 && !until()) {
      const event = this.#heap[0] as ScheduledEvent;
      if (event.atUs > limitUs) break;
      this.#pop();
      if (event.action === null) continue;
      this.nowUs = event.atUs;
      this.eventsTotal++;
      event.action();
      await settled();
      this.#afterEvent();
    }
    if (!until()) this.nowUs = Math.max(this.nowUs, limitUs);
  }

  #push(event: ScheduledEvent): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!isBefore(event, heap[parent] as ScheduledEvent)) break;
      heap[at] = heap[parent] as ScheduledEvent;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as ScheduledEvent;
    const length = heap.length;
    if (length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= length) break;
      if (child + 1 < length && isBefore(heap[child + 1] as ScheduledEvent, heap[child] as ScheduledEvent)) child++;
      if (!isBefore(heap[child] as ScheduledEvent, last)) break;
      heap[at] = heap[child] as ScheduledEvent;
      at = child;
    }
    heap[at] = last;
  }
}

function isBefore(a: ScheduledEvent, b: ScheduledEvent): boolean {
  return a.atUs < b.atUs || (a.atUs === b.atUs && a.order < b.order);
}

/**
 * Resolves once the microtask queue is empty, which is when Node runs a `nextTick` callback queued from a microtask.
 */
function settled(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}
