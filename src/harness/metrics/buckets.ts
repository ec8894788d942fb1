/** Equal buckets of time for charts, which widen as a run goes on so that their number stays bounded. */
import { getOrAdd } from "../../base/get-or-add.ts";
import { lengthOf, type Span } from "./intervals.ts";

const WIDTHS_NS = [250e6, 500e6, 1e9, 2e9, 5e9, 10e9, 30e9, 60e9];
export const BUCKETS_MAX = 240;

/** The narrowest round width that keeps a chart of these phases within `BUCKETS_MAX` buckets. */
export function bucketWidthNs(phases: readonly Span[]): number {
  const minNs = lengthOf(phases) / BUCKETS_MAX;
  return WIDTHS_NS.find((widthNs) => widthNs >= minNs) ?? Math.ceil(minNs / 60e9) * 60e9;
}

export class Buckets<Bucket extends { merge(other: Bucket): void }> {
  #widthNs: number;
  #byIndex = new Map<number, Bucket>();
  readonly #create: () => Bucket;

  constructor(widthNs: number, create: () => Bucket) {
    this.#widthNs = widthNs;
    this.#create = create;
  }

  get widthNs(): number {
    return this.#widthNs;
  }

  /** The bucket that holds the time `offsetNs` after the start of the first. */
  at(offsetNs: number): Bucket {
    return getOrAdd(this.#byIndex, Math.floor(offsetNs / this.#widthNs), this.#create);
  }

  get(index: number): Bucket {
    return this.#byIndex.get(index) ?? this.#create();
  }

  /** The sum of the bucket at `first` and all later ones. */
  from(first: number): Bucket {
    const sum = this.#create();
    for (const [index, bucket] of this.#byIndex) if (index >= first) sum.merge(bucket);
    return sum;
  }

  /** Merges neighbours until the buckets are at least `minNs` wide. */
  widen(minNs: number): void {
    while (this.#widthNs < minNs) {
      const narrow = this.#byIndex;
      this.#byIndex = new Map();
      this.#widthNs *= 2;
      for (const [index, bucket] of narrow) getOrAdd(this.#byIndex, Math.floor(index / 2), this.#create).merge(bucket);
    }
  }
}
