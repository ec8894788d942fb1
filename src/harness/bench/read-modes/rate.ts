/** Decides from the steps of a probe which request rate this host carries. */
import { assert } from "../../../base/assert.ts";

/** What the probe measured at one request rate. */
export interface StepMeasurement {
  readonly ratePerSecond: number;
  /** The share of the usable cores that the whole run used. Null where the host's counters cannot be read. */
  readonly cpuShare: number | null;
  /** Whether the load left no CPU to spare, was sent late, or was not served. */
  readonly isOverloaded: boolean;
  /** Whether the host stalled for long enough to mark a median. */
  readonly wasStalled: boolean;
}

export interface CarriedRate {
  /** The wanted rate if the host carries it, and otherwise a lower one. */
  readonly ratePerSecond: number;
  /** False if even the lowest step overloaded the host. `ratePerSecond` is then that of the lowest step. */
  readonly fits: boolean;
}

/**
 * Figures are marked where half a second uses 80 % of the cores, and such windows vary around their mean. A wanted rate
 * is kept up to the first share. A rate that the benchmark chooses aims at the second, which leaves room for elections.
 */
const CPU_SHARE = { kept: 0.7, chosen: 0.5 } as const;
/** The part of a step's rate that is trusted if its CPU share is unknown, since it may have been just below a mark. */
const BLIND_SHARE = 0.5;

/** The highest rate, up to `wantedPerSecond`, that the steps show to be safe. One of them must have had that rate. */
export function carriedRate(steps: readonly StepMeasurement[], wantedPerSecond: number): CarriedRate {
  const rates = steps.map(({ ratePerSecond }) => ratePerSecond);
  assert(Math.max(...rates) === wantedPerSecond, "a probe goes up to the wanted rate, and no further");
  const served = steps.filter(({ isOverloaded }) => !isOverloaded);
  const calm = served.filter(({ wasStalled }) => !wasStalled);
  // If the host stalls at every rate, a lower one is no remedy, so only the run's own load decides.
  const usable = calm.length > 0 ? calm : served;
  // One good step is enough, because cold processes and other programs can only make a step look worse.
  const isKept = usable.some(
    ({ ratePerSecond, cpuShare }) => ratePerSecond === wantedPerSecond && (cpuShare ?? 0) <= CPU_SHARE.kept,
  );
  if (isKept) return { ratePerSecond: wantedPerSecond, fits: true };
  const lowest = Math.min(...rates);
  if (usable.length === 0) return { ratePerSecond: lowest, fits: false };
  return { ratePerSecond: Math.max(lowest, roundedDown(Math.max(...usable.map(safeRateAt)))), fits: true };
}

/**
 * The rate that one step vouches for, which is never above its own. CPU use has a fixed part, and batches grow with
 * the load, so it falls only about as the square root of the rate.
 */
function safeRateAt({ ratePerSecond, cpuShare }: StepMeasurement): number {
  if (cpuShare === null) return BLIND_SHARE * ratePerSecond;
  return ratePerSecond * Math.min(1, CPU_SHARE.chosen / cpuShare) ** 2;
}

/** Keeps two significant digits, and no fraction. */
function roundedDown(rate: number): number {
  const unit = 10 ** Math.max(0, String(Math.floor(rate)).length - 2);
  return Math.floor(rate / unit) * unit;
}
