/** The p-value of Student's t distribution, computed through the incomplete beta function. */
import { assert } from "../../base/assert.ts";

/** The Lanczos coefficients for g = 7, which give ln Gamma to 15 digits (Godfrey 2001). */
const LANCZOS = [
  0.99999999999980993, 676.5203681218851, -1259.1392167224028, 771.32342877765313, -176.61502916214059,
  12.507343278686905, -0.13857109526572012, 9.9843695780195716e-6, 1.5056327351493116e-7,
] as const;
const PRECISION = 1e-14;
/** The iteration limit of the continued fraction, far above what it needs to converge. */
const STEPS_MAX = 500;

/** The two-sided p-value of `t` with `degrees` degrees of freedom (DLMF 8.17). */
export function studentPValue(t: number, degrees: number): number {
  assert(degrees > 0, "a t-test has degrees of freedom", { degrees });
  if (!Number.isFinite(t)) return 0;
  return incompleteBeta(degrees / (degrees + t * t), degrees / 2, 0.5);
}

/**
 * The regularized incomplete beta function I_x(a, b), by the continued fraction of DLMF 8.17.22. It uses the symmetry
 * in x to evaluate the side that converges faster.
 */
function incompleteBeta(x: number, a: number, b: number): number {
  if (x <= 0) return 0;
  if (x >= 1) return 1;
  const front = Math.exp(lnGamma(a + b) - lnGamma(a) - lnGamma(b) + a * Math.log(x) + b * Math.log1p(-x));
  return x < (a + 1) / (a + b + 2) ? (front * fraction(x, a, b)) / a : 1 - (front * fraction(1 - x, b, a)) / b;
}

/** Evaluates the continued fraction by Lentz's method, as in Thompson and Barnett 1986. */
function fraction(x: number, a: number, b: number): number {
  const TINY = 1e-300;
  const kept = (value: number): number => (Math.abs(value) < TINY ? TINY : value);
  let c = 1;
  let d = 1 / kept(1 - ((a + b) * x) / (a + 1));
  let result = d;
  for (let m = 1; m <= STEPS_MAX; m++) {
    const even = (m * (b - m) * x) / ((a + 2 * m - 1) * (a + 2 * m));
    const odd = (-(a + m) * (a + b + m) * x) / ((a + 2 * m) * (a + 2 * m + 1));
    let change = 1;
    for (const numerator of [even, odd]) {
      d = 1 / kept(1 + numerator * d);
      c = kept(1 + numerator / c);
      change = c * d;
      result *= change;
    }
    if (Math.abs(change - 1) < PRECISION) break;
  }
  return result;
}

function lnGamma(x: number): number {
  const z = x - 1;
  let sum: number = LANCZOS[0];
  for (let i = 1; i < LANCZOS.length; i++) sum += (LANCZOS[i] as number) / (z + i);
  const t = z + 7.5;
  return 0.5 * Math.log(2 * Math.PI) + (z + 0.5) * Math.log(t) - t + Math.log(sum);
}
