/** Derives independent random streams from one seed. */
import { Prng } from "./prng.ts";

/**
 * The random stream for the consumer with this name. It depends only on the seed and the name, so adding or removing
 * other consumers does not change it.
 */
export function namedPrng(seed: number, consumer: string): Prng {
  let hash = 0x811c9dc5;
  for (let i = 0; i < consumer.length; i++) hash = Math.imul(hash ^ consumer.charCodeAt(i), 0x01000193) >>> 0;
  return new Prng((seed % 2 ** 20) * 2 ** 32 + ((hash ^ seed) >>> 0));
}
