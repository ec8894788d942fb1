import { Prng } from "../../../../src/base/prng.ts";

/** Of mean 0 and deviation 1 (Box and Muller). */
export function normal(chance: Prng): number {
  return Math.sqrt(-2 * Math.log(1 - chance.float())) * Math.cos(2 * Math.PI * chance.float());
}

/** Values around 5 ms that spread by `spread`; from each step's place on they are so many times as high. */
export function series(
  seed: number,
  length: number,
  spread: number,
  steps: readonly (readonly [place: number, ratio: number])[] = [],
): number[] {
  const chance = new Prng(seed);
  return Array.from({ length }, (_, i) => {
    const level = steps.reduce((product, [place, ratio]) => (i >= place ? product * ratio : product), 5e6);
    return level * Math.exp(spread * normal(chance));
  });
}

/** Student's t with 5 degrees of freedom, scaled to deviation 1: tails as heavy as those of benchmark results. */
function heavyTailed(rng: Prng): number {
  let squares = 0;
  for (let i = 0; i < 5; i++) squares += normal(rng) ** 2;
  return normal(rng) / Math.sqrt(squares / 3);
}

/**
 * One series for each of `spreads`, without any change of level, as a shared host measures them: heavy tails, each value
 * correlated with the one before (0.3), a host whose speed varies by 2 % for all metrics together, and one suite run in
 * 30 in which a noisy neighbour makes half of the metrics up to three times worse. Every tenth metric has a second mode,
 * as an outage has that sometimes takes a second election.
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
