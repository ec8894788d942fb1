/** A bounded latency histogram in the style of HdrHistogram. */
import { assert } from "./assert.ts";

/** 2^7 buckets per power of two: a bucket is under 0.8% wide, so its midpoint is within 0.4% of any value in it. */
const SUBBUCKET_BITS = 7;
/** Range in nanoseconds: values below 512 ns share the first bucket, values of 73 minutes or more the last. */
const LOWEST_EXPONENT = 9;
const HIGHEST_EXPONENT = 42;
const FIRST_PATTERN: number = (1023 + LOWEST_EXPONENT) << SUBBUCKET_BITS;
const BUCKETS: number = ((HIGHEST_EXPONENT - LOWEST_EXPONENT) << SUBBUCKET_BITS) + 1;

const PAGE_BUCKETS: number = 1 << SUBBUCKET_BITS;

const scratch = new DataView(new ArrayBuffer(8));

/** The number of values in [lower, upper). */
export interface HistogramBucket {
  readonly lower: number;
  readonly upper: number;
  readonly count: number;
}

/**
 * A log-linear histogram of latencies in nanoseconds, for 1 us to 1 h: mergeable, with quantiles within 0.4%. It takes
 * 1 KiB for each power of two that has a value.
 * The bucket index is a double's exponent and leading mantissa bits, read as one integer.
 */
export class Histogram {
  /** The counts, in pages that are allocated on first use. */
  readonly #pages: (Float64Array | undefined)[] = [];
  #count = 0;
  #sum = 0;
  #min = Number.POSITIVE_INFINITY;
  #max = 0;

  /** Records one latency in nanoseconds, which must not be negative. */
  record(value: number): void {
    assert(value >= 0, "a latency is not negative", { value });
    const index = bucketOf(value);
    (this.#page(index >> SUBBUCKET_BITS)[index % PAGE_BUCKETS] as number)++;
    this.#count += 1;
    this.#sum += value;
    if (value < this.#min) this.#min = value;
    if (value > this.#max) this.#max = value;
  }

  /**
   * @internal Records the time from `fromNs` to each of `timesNs`, or 0 for an earlier one. That is several times
   * faster than `record` if neighbouring times are close.
   */
  recordSince(fromNs: number, timesNs: readonly number[]): void {
    for (let first = 0; first < timesNs.length;) {
      const lowest = Math.max(0, (timesNs[first] as number) - fromNs);
      assert(lowest >= 0, "a latency is a number", { lowest });
      const index = bucketOf(lowest);
      const upper = lowerEdge(index + 1);
      let highest = lowest;
      let sum = lowest;
      let end = first + 1;
      for (; end < timesNs.length; end++) {
        const value = (timesNs[end] as number) - fromNs;
        if (value < highest || value >= upper) break;
        highest = value;
        sum += value;
      }
      (this.#page(index >> SUBBUCKET_BITS)[index % PAGE_BUCKETS] as number) += end - first;
      this.#count += end - first;
      this.#sum += sum;
      this.#min = Math.min(this.#min, lowest);
      this.#max = Math.max(this.#max, highest);
      first = end;
    }
  }

  merge(other: Histogram): void {
    for (const [position, counts] of other.#pages.entries()) {
      if (counts === undefined) continue;
      const page = this.#page(position);
      for (let i = 0; i < PAGE_BUCKETS; i++) (page[i] as number) += counts[i] as number;
    }
    this.#count += other.#count;
    this.#sum += other.#sum;
    this.#min = Math.min(this.#min, other.#min);
    this.#max = Math.max(this.#max, other.#max);
  }

  get count(): number {
    return this.#count;
  }

  /** The exact mean; NaN when empty. */
  get mean(): number {
    return this.#sum / this.#count;
  }

  /** The exact maximum; 0 when empty. */
  get max(): number {
    return this.#max;
  }

  /** The nearest-rank quantile for `q` in [0, 1], within 0.4%. Throws if the histogram is empty. */
  quantile(q: number): number {
    assert(q >= 0 && q <= 1, "a quantile lies in [0, 1]", { q });
    assert(this.#count > 0, "an empty histogram has no quantiles");
    let left = Math.max(1, Math.ceil(q * this.#count));
    for (let i = bucketOf(this.#min); i < BUCKETS; i++) {
      left -= this.#countAt(i);
      if (left > 0) continue;
      const middle = (lowerEdge(i) + lowerEdge(i + 1)) / 2;
      return Math.min(this.#max, Math.max(this.#min, middle));
    }
    throw new Error("counts and total disagree");
  }

  /**
   * The non-empty buckets in ascending order, with `perOctave` buckets per doubling. `perOctave` is a power of two up
   * to 128 (full resolution); smaller values merge adjacent buckets.
   */
  sparse(perOctave: number = 1 << SUBBUCKET_BITS): readonly HistogramBucket[] {
    const width = (1 << SUBBUCKET_BITS) / perOctave;
    assert(Number.isInteger(width) && width >= 1, "buckets divide evenly", { perOctave });
    const out: HistogramBucket[] = [];
    if (this.#countAt(0) > 0) out.push({ lower: 0, upper: lowerEdge(1), count: this.#countAt(0) });
    for (let i = 1; i < BUCKETS; i += width) {
      let count = 0;
      for (let j = i; j < i + width; j++) count += this.#countAt(j);
      if (count > 0) out.push({ lower: lowerEdge(i), upper: lowerEdge(i + width), count });
    }
    return out;
  }

  #countAt(index: number): number {
    return this.#pages[index >> SUBBUCKET_BITS]?.[index % PAGE_BUCKETS] ?? 0;
  }

  #page(position: number): Float64Array {
    this.#pages[position] ??= new Float64Array(PAGE_BUCKETS);
    return this.#pages[position];
  }
}

function bucketOf(value: number): number {
  scratch.setFloat64(0, value);
  const index = (scratch.getInt32(0) >>> (20 - SUBBUCKET_BITS)) - FIRST_PATTERN + 1;
  if (index < 0) return 0;
  return index < BUCKETS ? index : BUCKETS - 1;
}

function lowerEdge(index: number): number {
  if (index === 0) return 0;
  scratch.setInt32(0, (index - 1 + FIRST_PATTERN) << (20 - SUBBUCKET_BITS));
  scratch.setInt32(4, 0);
  return scratch.getFloat64(0);
}
