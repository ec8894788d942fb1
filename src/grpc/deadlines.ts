/** Tracks the deadlines of many calls with a single timer. */
import { assert } from "../base/assert.ts";
import type { Clock, Timer } from "../env/clock.ts";

/** An item that expires at a deadline unless it is removed first. Only `Deadlines` may modify its fields. */
export abstract class Expiring {
  deadlineMs = 0;
  slot = -1;
  previous: Expiring | null = null;
  next: Expiring | null = null;
  abstract expired(): void;
}

const SLOT_MS = 10;
const SLOTS = 1_024;

/**
 * A hashed timing wheel (Varghese and Lauck, 1987). Adding and removing are O(1), and while calls finish in time the
 * timer fires about once per timeout period. Items never expire early, and late by at most `SLOT_MS` plus timer delay.
 */
export class Deadlines {
  readonly #clock: Clock;
  readonly #slots: (Expiring | null)[] = new Array<Expiring | null>(SLOTS).fill(null);
  #count = 0;
  #timer: Timer | null = null;
  /** The tick that the timer is armed for. */
  #timerTick = 0;
  /** The last tick that was processed. */
  #seenTick = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(item: Expiring, timeoutMs: number): void {
    assert(item.slot < 0, "an item has at most one deadline");
    const nowMs = this.#clock.monotonicMs();
    item.deadlineMs = nowMs + timeoutMs;
    if (this.#count === 0) this.#seenTick = Math.floor(nowMs / SLOT_MS);
    const tick = Math.max(Math.ceil(item.deadlineMs / SLOT_MS), this.#seenTick + 1);
    const slot = tick % SLOTS;
    const first = this.#slots[slot]!;
    item.slot = slot;
    item.previous = null;
    item.next = first;
    if (first !== null) first.previous = item;
    this.#slots[slot] = item;
    this.#count++;
    if (this.#timer === null || tick < this.#timerTick) this.#arm(nowMs, tick);
  }

  /** Whether the item has a pending deadline that has passed. */
  isDue(item: Expiring): boolean {
    return item.slot >= 0 && item.deadlineMs <= this.#clock.monotonicMs();
  }

  /** Does nothing if the item has no pending deadline. */
  remove(item: Expiring): void {
    if (item.slot < 0) return;
    if (item.previous === null) this.#slots[item.slot] = item.next;
    else item.previous.next = item.next;
    if (item.next !== null) item.next.previous = item.previous;
    item.slot = -1;
    item.previous = null;
    item.next = null;
    this.#count--;
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #arm(nowMs: number, tick: number): void {
    this.#timer?.cancel();
    this.#timerTick = tick;
    this.#timer = this.#clock.after(Math.max(0, tick * SLOT_MS - nowMs), () => this.#fire());
  }

  #fire(): void {
    this.#timer = null;
    const nowMs = this.#clock.monotonicMs();
    const tick = Math.floor(nowMs / SLOT_MS);
    const due: Expiring[] = [];
    for (let seen = Math.max(this.#seenTick + 1, tick - SLOTS + 1); seen <= tick; seen++) {
      for (let item = this.#slots[seen % SLOTS] as Expiring | null; item !== null; item = item.next) {
        if (item.deadlineMs <= nowMs) due.push(item);
      }
    }
    this.#seenTick = Math.max(this.#seenTick, tick);
    for (const item of due) {
      // An earlier item's `expired` callback may have removed this one.
      if (item.slot < 0) continue;
      this.remove(item);
      item.expired();
    }
    this.#armNext();
  }

  /**
   * Arms the timer for the next non-empty slot, even if an `expired` callback has already armed it for a later one. A
   * slot whose items are due only in a later revolution causes a harmless early wake-up.
   */
  #armNext(): void {
    if (this.#count === 0) return;
    let tick = this.#seenTick + 1;
    while (this.#slots[tick % SLOTS] === null) tick++;
    if (this.#timer === null || tick < this.#timerTick) this.#arm(this.#clock.monotonicMs(), tick);
  }
}
