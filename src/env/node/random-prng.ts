/** A PRNG seeded from the operating system. */
import { randomInt } from "node:crypto";
import { Prng } from "../../base/prng.ts";

/** Each process needs a different seed, or members would keep campaigning, and clients reconnecting, in lockstep. */
export function randomPrng(): Prng {
  return new Prng(randomInt(2 ** 48 - 1));
}
