/** Seeded generators of noisy benchmark series. */
import { Prng } from "../../../../src/base/prng.ts";

/** A standard normal variate (Box-Muller transform). */
export function normal(rng: Prng): number {
  return Math.sqrt(-2 * Math.log(1 - rng.float())) * Math.cos(2 * Math.PI * rng.float());
}

/**
 * Log-normal values around 5 ms with deviation `spread`. Each step multiplies the level by its ratio from its index on.
 */
export function series(
  seed: number,
  length: number,
  spread: number,
  steps: readonly (readonly [index: number, ratio: number])[] = [],
): number[] {
  const rng = new Prng(seed);
  return Array.from({ length }, (_, i) => {
    const level = steps.reduce((product, [index, ratio]) => (i >= index ? product * ratio : product), 5e6);
    return level * Math.exp(spread * normal(rng));
  });
}

/** Student's t with 5 degrees of freedom, scaled to deviation 1: tails as heavy as those of benchmark results. */
function heavyTailed(rng: Prng): number {
  let squares = 0;
  for (let i = 0; i < 5; i++) squares += normal(rng) ** 2;
  return normal(rng) / Math.sqrt(squares / 3);
}

/**
 * One stationary series for each of `spreads`, with the noise of a shared host: heavy tails, autocorrelation of 0.3, a
 * host speed that varies by 2% for all metrics together, and one suite run in 30 in which a noisy neighbour makes half
 * of the metrics up to three times worse. Every tenth metric is bimodal, like an outage that sometimes needs a second
 * election.
 */
export function noisyHistory(seed: number, length: number, spreads: readonly number[]): number[][] {
  const rng = new Prng(seed);
  const correlated = (spread: number): number[] => {
    let last = heavyTailed(rng);
    return Array.from({ length }, () => {
      last = 0.3 * last + Math.sqrt(1 - 0.3 ** 2) * heavyTailed(rng);
      return spread * last;
    });
  };
  const host = correlated(0.02).map((drift) => ({ drift, isNoisy: rng.float() < 1 / 30 }));
  return spreads.map((spread, metric) =>
    correlated(spread).map((own, i) => {
      const { drift, isNoisy } = host[i] as (typeof host)[number];
      const spike = isNoisy && rng.float() < 0.5 ? 1 + 2 * rng.float() : 1;
      const mode = metric % 10 === 9 && rng.float() < 0.25 ? 1.6 : 1;
      return 5e6 * Math.exp(own + drift) * spike * mode;
    }),
  );
}
