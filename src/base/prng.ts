/** The seeded pseudorandom number generator. */
import { assert } from "./assert.ts";

/**
 * The sfc32 generator, from Chris Doty-Humphrey's PractRand. Load, faults and simulations take their randomness from
 * it, so that a seed reproduces a run (docs/internals/decisions.md, D11). Not cryptographically secure.
 */
export class Prng {
  #a: number;
  #b: number;
  #c: number;
  #counter = 1;

  /** The seed may be any safe integer; adjacent seeds give unrelated streams. */
  constructor(seed: number) {
    assert(Number.isSafeInteger(seed), "a seed is a safe integer", { seed });
    this.#a = seed >>> 0;
    this.#b = Math.floor(seed / 2 ** 32) >>> 0;
    this.#c = 0x9e3779b9;
    for (let i = 0; i < 15; i++) this.uint32();
  }

  /** Uniform in [0, 2^32). */
  uint32(): number {
    const sum = (this.#a + this.#b + this.#counter) | 0;
    this.#counter = (this.#counter + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = ((this.#c << 21) | (this.#c >>> 11)) + sum;
    this.#c |= 0;
    return sum >>> 0;
  }

  /** Uniform in [0, 1), with 32 bits of precision. */
  float(): number {
    return this.uint32() / 2 ** 32;
  }

  /** Uniform integer in [0, bound). */
  below(bound: number): number {
    assert(Number.isInteger(bound) && bound > 0 && bound <= 2 ** 32, "a bound lies in [1, 2^32]", { bound });
    return Math.floor(this.float() * bound);
  }

  /** Exponentially distributed with the given mean, as the inter-arrival times of a Poisson process are. */
  exponential(mean: number): number {
    return -Math.log(1 - this.float()) * mean;
  }

  pick<Item>(items: readonly Item[]): Item {
    assert(items.length > 0, "nothing to pick from");
    return items[this.below(items.length)] as Item;
  }

  /** An independent stream, so that the number of values one consumer takes does not affect another's. */
  fork(): Prng {
    return new Prng(this.forkSeed());
  }

  /** The seed of the stream that `fork` would return, for a stream that another thread needs. */
  forkSeed(): number {
    return this.uint32() * 2 ** 20 + (this.uint32() >>> 12);
  }
}
