/** Splits numbered work among the shards of a fan-out, and tracks which part of a shard's share has a result. */
import type { Shard } from "../model/suite-run.ts";

/**
 * Shard `inner` of what shard `outer` covers. Shard i of n covers the items i - 1, i - 1 + n and so on, so the parts
 * of one outer shard add up to it exactly, however the other outer shards are split.
 */
export function subShard(outer: Shard, inner: Shard): Shard {
  return { index: outer.index + outer.of * (inner.index - 1), of: outer.of * inner.of };
}

/** How many of `count` items a shard covers. */
export function shareSize(count: number, { index, of }: Shard): number {
  return Math.max(0, Math.ceil((count - index + 1) / of));
}

/** The seeds `first`, `first + step` and so on below `end`, except those in `done`. */
export interface SeedRange {
  readonly first: number;
  readonly step: number;
  readonly end: number;
  readonly done: readonly number[];
}

export function* seedsOf({ first, step, end, done }: SeedRange): Generator<number> {
  for (let seed = first; seed < end; seed += step) if (!done.includes(seed)) yield seed;
}

/** One shard's seeds. Results may arrive out of order, and a replacement pod gets the seeds that have none. */
export class SeedShare {
  readonly #step: number;
  readonly #end: number;
  /** The lowest seed without a result. */
  #first: number;
  /** The higher seeds that have one. */
  readonly #done = new Set<number>();

  /** The share of `shard` in the `count` consecutive seeds from `base`. */
  constructor(base: number, count: number, { index, of }: Shard) {
    this.#first = base + (index - 1);
    this.#step = of;
    this.#end = base + count;
  }

  /** The seeds that have no result yet. */
  get rest(): SeedRange {
    return { first: this.#first, step: this.#step, end: this.#end, done: [...this.#done] };
  }

  /** The number of seeds that have no result yet. */
  get missing(): number {
    return Math.max(0, Math.ceil((this.#end - this.#first) / this.#step)) - this.#done.size;
  }

  /** Records that one of the share's seeds has a result. */
  add(seed: number): void {
    if (seed >= this.#first && seed < this.#end && (seed - this.#first) % this.#step === 0) this.#done.add(seed);
    while (this.#done.delete(this.#first)) this.#first += this.#step;
  }
}
