/** Finds the share of errors that a plan allows for a shape of request in an interval. */
import { type Interval, slugOf } from "../../metrics/intervals.ts";
import { MIX } from "../../model/account.ts";
import { HEALTHY, OPEN_LOOP, WHOLE_RUN } from "../../model/metric.ts";
import type { Threshold } from "../../model/threshold.ts";
import type { ErrorRate } from "./error-rates.ts";

export const ERROR_RATE_MAX = 0.05;

export interface Allowances {
  /** The plan's thresholds. One on `errors` raises the error-rate limit for the requests that it covers. */
  readonly thresholds: readonly Threshold[];
  /** Whether `healthy` in a threshold is the built-in interval, and not a phase or a fault. Default: false. */
  readonly hasHealthyInterval?: boolean;
  /** The same for `open-loop`. */
  readonly hasOpenLoopInterval?: boolean;
  /** For each fault that only changes clocks, by its name: the rate of the monotonic clock. Default: none. */
  readonly clockRates?: ReadonlyMap<string, number>;
}

/**
 * The error-rate limit: the default, or a higher one from the plan's thresholds. A lower threshold is enforced
 * separately.
 */
export function limitOf(
  { workload, shape, interval }: Pick<ErrorRate, "workload" | "shape" | "interval">,
  allowances: Allowances,
): number {
  const names = coveringNames(interval, allowances);
  const metrics = [...(workload === MIX ? [shape] : []), "request"].flatMap((what) =>
    names.map((name) => `${what}.${name}.errors`),
  );
  const own = allowances.thresholds.filter(
    ({ figure, comparison }) => comparison.startsWith("<") && metrics.includes(figure),
  );
  return Math.max(ERROR_RATE_MAX, ...own.map(({ limit }) => limit));
}

/**
 * The names under which a threshold can allow errors in the interval. A load or a fault that is allowed to cause errors
 * goes on causing them during a further fault.
 */
function coveringNames({ name, phase, faults }: Interval, allowances: Allowances): string[] {
  const { hasHealthyInterval, hasOpenLoopInterval, clockRates } = allowances;
  const names = [name, WHOLE_RUN];
  if (hasHealthyInterval === true && phase.loop.kind === "open") names.push(HEALTHY);
  if (hasOpenLoopInterval === true && phase.loop.kind === "open") names.push(OPEN_LOOP);
  // A jump of the wall clock inherits no limit, because stored runs were checked during one and keep their verdicts.
  if (faults.some((fault) => clockRates?.get(fault) !== 1)) names.push(slugOf(phase.name), ...faults);
  return names;
}
