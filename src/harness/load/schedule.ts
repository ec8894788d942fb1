/** The seeded schedule of a phase: which operation comes next and, in an open loop, when it is due. */
import { assert } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import { OPERATION_CLASSES } from "../model/operations.ts";
import type { Phase } from "../model/plan.ts";
import type { KeyPicker } from "./keys.ts";

const REWRITE = OPERATION_CLASSES.indexOf("rewrite");

type OpenLoop = Extract<Phase["loop"], { kind: "open" }>;

/**
 * One thread's part of a schedule: the item at `index`, and every `count`-th after it. Each thread computes the whole
 * schedule, so a seed gives the same operations with any number of threads.
 */
export interface Share {
  readonly index: number;
  readonly count: number;
}

export const WHOLE: Share = { index: 0, count: 1 };

/** Generates a phase's operations. Class and key have separate PRNG streams, and a seed reproduces the sequence. */
export class OperationSource {
  /** The operation's class as an index into OPERATION_CLASSES. Set by `next`. */
  kind = 0;
  /** Set by `next`: the key's index. */
  key = 0;
  readonly #cumulativeWeights: readonly number[];
  readonly #pick: KeyPicker;
  readonly #lastKey: number;
  readonly #classes: Prng;
  readonly #keys: Prng;
  readonly #stride: number;
  #count = 0;
  #toSkip: number;

  /** `lastKey` is the highest key index that the operation mix may use. */
  constructor(mix: Phase["mix"], pick: KeyPicker, lastKey: number, prng: Prng, share: Share = WHOLE) {
    let total = 0;
    this.#cumulativeWeights = OPERATION_CLASSES.map((name) => {
      total += mix[name] ?? 0;
      return total;
    });
    assert(total > 0, "a mix has at least one weight above 0");
    this.#pick = pick;
    this.#lastKey = lastKey;
    this.#classes = prng.fork();
    this.#keys = prng.fork();
    this.#stride = share.count;
    this.#toSkip = share.index;
  }

  next(): void {
    for (; this.#toSkip > 0; this.#toSkip--) this.#advance();
    this.#toSkip = this.#stride - 1;
    this.#advance();
  }

  #advance(): void {
    const cumulative = this.#cumulativeWeights;
    const point = this.#classes.float() * (cumulative[cumulative.length - 1] as number);
    let kind = 0;
    while ((cumulative[kind] as number) <= point) kind++;
    this.kind = kind;
    const picked = this.#pick(this.#keys, this.#count++);
    this.key = kind === REWRITE ? this.#lastKey : picked;
  }
}

/** An interval of an open loop in which the rate is constant or changes linearly. */
interface RateInterval {
  readonly startNs: number;
  readonly lastsNs: number;
  /** The rate at the interval's start and end, in operations per nanosecond. */
  readonly from: number;
  readonly to: number;
}

/**
 * The due times of an open loop's operations, in nanoseconds since the phase began: evenly spaced or a Poisson process.
 * With a varying rate, the n-th operation is due when the rate's integral reaches the n-th point of a unit-rate
 * process.
 */
export class Arrivals {
  readonly #intervals: readonly RateInterval[];
  readonly #prng: Prng | null;
  #index = 0;
  /**
   * The rate's integral up to the latest arrival. `#before` is the integral up to the start of the current interval.
   */
  #expected = 0;
  #before = 0;
  readonly #stride: number;
  #toSkip: number;

  constructor(loop: OpenLoop, durationNs: number, prng: Prng, share: Share = WHOLE) {
    this.#intervals = intervalsOf(loop, durationNs);
    this.#prng = loop.arrivals === "poisson" ? prng : null;
    this.#stride = share.count;
    this.#toSkip = share.index;
  }

  /** The next due time. It is infinite in an idle phase, and after a ramp to 0 has ended. */
  next(): number {
    for (let i = 0; i <= this.#toSkip; i++) this.#expected += this.#prng === null ? 1 : this.#prng.exponential(1);
    this.#toSkip = this.#stride - 1;
    let interval = this.#intervals[this.#index] as RateInterval;
    while (this.#index < this.#intervals.length - 1 && this.#expected - this.#before > total(interval)) {
      this.#before += total(interval);
      interval = this.#intervals[++this.#index] as RateInterval;
    }
    const { startNs, lastsNs, from, to } = interval;
    const left = this.#expected - this.#before;
    // Past the phase's duration the rate stays constant. Only a prolonged phase starts these operations.
    if (left > total(interval)) return Math.round(startNs + lastsNs + (left - total(interval)) / to);
    // Solves from * t + (to - from) * t^2 / (2 * lastsNs) = left for t, in a form that also holds for from = to. At the
    // end of a ramp to 0, rounding can make the square of the rate negative.
    const rate = Math.sqrt(Math.max(0, from ** 2 + (2 * (to - from) * left) / lastsNs));
    return Math.round(left === 0 ? startNs : startNs + (2 * left) / (from + rate));
  }
}

function intervalsOf({ ratePerSecond, to = ratePerSecond, steps = 1 }: OpenLoop, durationNs: number): RateInterval[] {
  const [from, end] = [ratePerSecond / 1e9, to / 1e9];
  if (steps === 1) return [{ startNs: 0, lastsNs: durationNs, from, to: end }];
  const lastsNs = durationNs / steps;
  return Array.from({ length: steps }, (_, step) => {
    const rate = step === steps - 1 ? end : from + ((end - from) * step) / (steps - 1);
    return { startNs: step * lastsNs, lastsNs, from: rate, to: rate };
  });
}

function total({ lastsNs, from, to }: RateInterval): number {
  return (lastsNs * (from + to)) / 2;
}
