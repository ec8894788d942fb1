/**
 * The search for the highest sustainable rate: doubling, bisection, one step beyond the limit, and repetition until
 * both ends of the bracket are confirmed. It has no state: every decision follows from all steps so far, so one that
 * noise has falsified is outvoted instead of misleading the rest of the search.
 */
import type { Bracket, RateStep } from "../../model/capacity.ts";

/** Rates come from a fixed ladder with rungs 4.4% apart, so that repeated steps and searches test the same rates. */
const RUNGS_PER_DOUBLING = 16;
/** An end of the bracket is repeated until this many more of its steps agree than disagree. */
const LEAD_WANTED = 3;
/** Right at the limit a step can go either way, so an end is confirmed by this lead on it and the next rung outside. */
const LEAD_CONFIRMING = 2;
/** Once the bracket is at most this many rungs wide, the step beyond the limit is taken. */
const NARROW_RUNGS = 4;
/** That step is 24% above the limit, unless one from 9% to 48% above it has run already. */
const BEYOND_RUNGS = { min: 2, preferred: 5, max: 9 } as const;
const UNDECIDED_MAX = 3;
const STEPS_MAX = 60;

/** The rates that a search may test, in requests per second. */
export interface RateRange {
  readonly min: number;
  readonly max: number;
}

export type RateTrial = Pick<RateStep, "rate" | "verdict" | "limiter">;

/** The steps at one rate. `lead` is the number that held minus the number that missed. */
interface Tested {
  readonly rung: number;
  readonly rate: number;
  readonly lead: number;
}

/** A search as it stands after `trials`. */
export class Search {
  readonly #ladder: readonly number[];
  readonly #trials: readonly RateTrial[];
  readonly #tested: readonly Tested[];
  readonly #lower: Tested | null;
  readonly #upper: Tested | null;

  /** `trials` are in the order in which they ran, and their rates came from `next`. */
  constructor(range: RateRange, trials: readonly RateTrial[]) {
    this.#ladder = ladderOf(range);
    this.#trials = trials;
    const tested = this.#ladder.flatMap((rate, rung) => {
      const own = trials.filter((trial) => trial.rate === rate && trial.verdict !== "undecided");
      const lead = own.reduce((sum, { verdict }) => sum + (verdict === "held" ? 1 : -1), 0);
      return own.length === 0 ? [] : [{ rung, rate, lead }];
    });
    // The limit goes where the fewest steps contradict it: at the maximum of the running sum. A tie goes to the lower.
    let [below, best, sum] = [0, 0, 0];
    for (const [index, { lead }] of tested.entries()) {
      sum += lead;
      if (sum > best) [below, best] = [index + 1, sum];
    }
    this.#tested = tested;
    this.#lower = tested[below - 1] ?? null;
    this.#upper = tested[below] ?? null;
  }

  /** The width of the bracket in rungs: at least 1, and infinite while the search has only found one end. */
  get width(): number {
    const lower = this.#lower?.rung ?? (this.#upper?.rung === 0 ? -1 : -Infinity);
    const upper = this.#upper?.rung ?? (lower === this.#ladder.length - 1 ? lower + 1 : Infinity);
    return upper - lower;
  }

  get bracket(): Bracket {
    const [lower, upper] = [this.#lower, this.#upper];
    const ratesThat = (verdict: RateTrial["verdict"]): number[] =>
      this.#trials.flatMap((trial) => (trial.verdict === verdict ? trial.rate : []));
    const isSupported = (end: Tested | null, outwards: 1 | -1): boolean => {
      const outside = this.#tested.find(({ rung }) => rung === (end?.rung ?? 0) + outwards)?.lead ?? 0;
      return end === null || -outwards * (end.lead + outside) >= LEAD_CONFIRMING;
    };
    const [from, to] = [Math.min(...ratesThat("missed")), Math.max(...ratesThat("held"))];
    return {
      rate: lower?.rate ?? null,
      missedAt: upper?.rate ?? null,
      limitedBy: this.#limitedBy(),
      isConfirmed: this.width === 1 && isSupported(lower, -1) && isSupported(upper, 1),
      overlap: from <= to ? { from, to } : null,
    };
  }

  /** Whether a rate is above the limit, but by less than half. */
  isJustBeyond(rate: number): boolean {
    const rungs = this.#rungsAbove(rate);
    return rungs > 0 && rungs <= BEYOND_RUNGS.max;
  }

  /** The rate to test next, or null if the search is over. The first one is the rung nearest to `startRate`. */
  next(startRate: number): number | null {
    const undecided = this.#trials.filter(({ verdict }) => verdict === "undecided").length;
    if (undecided >= UNDECIDED_MAX || this.#trials.length >= STEPS_MAX) return null;
    const rung = this.#nextRung(startRate);
    return rung === null ? null : (this.#ladder[Math.max(0, Math.min(rung, this.#ladder.length - 1))] as number);
  }

  #nextRung(startRate: number): number | null {
    const [lower, upper, { width }] = [this.#lower, this.#upper, this];
    if (upper?.lead === 0) return upper.rung;
    if (width === Infinity) {
      if (lower !== null) return lower.rung + RUNGS_PER_DOUBLING;
      // Low rates are harmless, so the descent speeds up.
      if (upper !== null) return upper.rung - Math.min(2, this.#trials.length) * RUNGS_PER_DOUBLING;
      // A higher rate gives an undecided threshold more samples.
      const last = this.#trials.at(-1);
      return last === undefined ? this.#rungOf(startRate) : this.#rungOf(last.rate) + RUNGS_PER_DOUBLING;
    }
    if (lower !== null && upper !== null) {
      if (this.#isSuspect(upper)) return upper.rung;
      if (width <= NARROW_RUNGS && this.#needsBeyond(lower)) return lower.rung + BEYOND_RUNGS.preferred;
      if (width > 1) return lower.rung + Math.floor(width / 2);
    }
    return this.#weakerEnd()?.rung ?? null;
  }

  /** A single miss may have been a stall of the host, if the two steps that have closed in on it since both held. */
  #isSuspect({ rate, lead }: Tested): boolean {
    const since = this.#trials.slice(this.#trials.findLastIndex((trial) => trial.rate === rate) + 1);
    return lead === -1 && since.length >= 2 && since.slice(-2).every(({ verdict }) => verdict === "held");
  }

  #needsBeyond(lower: Tested): boolean {
    const min = Math.min(BEYOND_RUNGS.min, this.#ladder.length - 1 - lower.rung);
    return !this.#trials.some(({ rate }) => this.#rungsAbove(rate) >= min && this.isJustBeyond(rate));
  }

  /** The end of the bracket with the least support, unless both have enough. */
  #weakerEnd(): Tested | undefined {
    return [this.#lower, this.#upper]
      .filter((end): end is Tested => end !== null && Math.abs(end.lead) < LEAD_WANTED)
      .sort((a, b) => Math.abs(a.lead) - Math.abs(b.lead))[0];
  }

  /** One miss that the harness caused at the upper end is enough to make the result a lower bound. */
  #limitedBy(): Bracket["limitedBy"] {
    const upper = this.#upper;
    if (upper === null) return this.width === 1 ? "max-rate" : null;
    const limiters = this.#trials.flatMap(({ rate, limiter }) => (rate === upper.rate ? (limiter ?? []) : []));
    return limiters.find((limiter) => limiter !== "server") ?? "server";
  }

  #rungsAbove(rate: number): number {
    return this.#rungOf(rate) - (this.#lower?.rung ?? Infinity);
  }

  #rungOf(rate: number): number {
    const distances = this.#ladder.map((each) => Math.abs(Math.log(each / rate)));
    return distances.indexOf(Math.min(...distances));
  }
}

/** Both ends of the range, and between them the rates 1,000 × 2^(n/16) with three significant digits. */
function ladderOf({ min, max }: RateRange): readonly number[] {
  const rates = [min];
  for (let n = Math.floor(RUNGS_PER_DOUBLING * Math.log2(min / 1000)); ; n++) {
    const rate = Number((1000 * 2 ** (n / RUNGS_PER_DOUBLING)).toPrecision(3));
    if (rate >= max) return max > min ? [...rates, max] : rates;
    if (rate > min) rates.push(rate);
  }
}
