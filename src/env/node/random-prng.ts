/** A PRNG seeded from the operating system. */
import { randomInt } from "node:crypto";
import { Prng } from "../../base/prng.ts";

/**
 * A PRNG with a random seed. With equal seeds, members would keep campaigning, and clients reconnecting, in lockstep.
 */
export function randomPrng(): Prng {
  return new Prng(randomInt(2 ** 48 - 1));
}
