/**
 * Decides whether a change in a metric is explained by a change in the host's speed, as fixed benchmarks (probes)
 * measure it.
 */
import { mean, sumOfSquares } from "../../../base/sum.ts";
import type { SuiteHost } from "../../model/suite-run.ts";
import { studentPValue } from "../../stats/student-t.ts";

/** The change in a host probe at a metric's change point. */
export interface HostChange {
  readonly probe: string;
  /** Probe time after the change divided by before: 1.12 is 12% slower. */
  readonly ratio: number;
  /** Whether the probe's change explains the metric's, by being at least half as large. */
  readonly isCause: boolean;
}

const P_VALUE_MAX = 0.01;
const SIZE_MIN = Math.log(1.03);

/**
 * The probe that changed most in the same direction as a metric, between the suite runs before and after the metric's
 * change; null if none did. `slower` is the factor by which the metric got worse, below 1 if it improved.
 */
export function hostChange(
  before: readonly SuiteHost[],
  after: readonly SuiteHost[],
  slower: number,
): HostChange | null {
  const metricChange = Math.log(slower);
  const names = new Set(before.flatMap(({ probes }) => probes.map(({ name }) => name)));
  const changes = [...names].flatMap((probe) => {
    const [a, b] = [timesOf(before, probe), timesOf(after, probe)];
    if (a.length === 0 || b.length === 0 || a.length + b.length < 3) return [];
    const change = mean(b) - mean(a);
    const isClear = Math.abs(change) >= SIZE_MIN && pValueOf(a, b) <= P_VALUE_MAX;
    return isClear && Math.sign(change) === Math.sign(metricChange) ? [{ probe, change }] : [];
  });
  if (changes.length === 0) return null;
  const { probe, change } = changes.reduce((a, b) => (Math.abs(b.change) > Math.abs(a.change) ? b : a));
  return { probe, ratio: Math.exp(change), isCause: Math.abs(change) >= Math.abs(metricChange) / 2 };
}

/** Student's t-test with pooled variance. The groups must have different means, and at least 3 values together. */
function pValueOf(a: Float64Array, b: Float64Array): number {
  const degrees = a.length + b.length - 2;
  const variance = (sumOfSquares(a) + sumOfSquares(b)) / degrees;
  return studentPValue((mean(b) - mean(a)) / Math.sqrt(variance * (1 / a.length + 1 / b.length)), degrees);
}

/** For each suite run that has the probe, the logarithm of the mean of its two measurements. */
function timesOf(hosts: readonly SuiteHost[], name: string): Float64Array {
  const times = hosts.flatMap(({ probes }) =>
    probes.filter((probe) => probe.name === name).map(({ beforeNs, afterNs }) => (beforeNs + afterNs) / 2),
  );
  return Float64Array.from(
    times.filter((time) => time > 0),
    Math.log,
  );
}
