/** What the sources of impacts share: how long a healthy failover may take, and how an interval is named. */

import { longestFailoverNs } from "../../../model/failover.ts";
import { WHOLE_RUN } from "../../../model/metric.ts";
import type { NamedIntervalSummary, Samples } from "../../../model/samples.ts";

/** Durations of ten seconds or more are shown in steps of this size. */
const ROUNDING_NS = 100e6;

/** Anything shorter than this is no impact. */
export function failoverNs({ electionTimeoutNs = 0 }: Samples): number {
  return longestFailoverNs(electionTimeoutNs);
}

/** " during cut", " after cut" or " in steady", with its leading space. Empty without an interval. */
export function whenText(name: string | undefined, { stretches = [] }: Samples): string {
  const interval = stretches.find((one) => one.name === name);
  if (interval === undefined) return "";
  if (interval.faults.length > 0) return ` during ${interval.faults.join(" and ")}`;
  const healed = stretches.flatMap(({ faults }) => faults).find((fault) => name === `after-${fault}`);
  return healed === undefined ? ` in ${name}` : ` after ${healed}`;
}

/** Like `whenText`, for a wait that began in the interval. It counts until it ends, which may be much later. */
export function sinceText(name: string, waitNs: number, samples: Samples): string {
  const when = whenText(name, samples);
  return isLongerThan(name, waitNs, samples) ? `, starting${when}` : when;
}

/** Like `whenText`, for a span that may reach beyond either end of the interval's faults. */
export function overlapText(name: string | undefined, spanNs: number, samples: Samples): string {
  const { faults = [] } = samples.stretches?.find((one) => one.name === name) ?? {};
  if (faults.length === 0 || !isLongerThan(name, spanNs, samples)) return whenText(name, samples);
  return `, overlapping ${faults.join(" and ")}`;
}

function isLongerThan(name: string | undefined, ns: number, { stretches = [] }: Samples): boolean {
  const interval = stretches.find((one) => one.name === name);
  return interval !== undefined && ns > interval.durationNs / (interval.occurrences ?? 1) + ROUNDING_NS;
}

/** The interval's name if a threshold can have it, and otherwise that of the whole run, which includes it. */
export function nameForThresholds({ name, isUnplanned }: NamedIntervalSummary): string {
  return isUnplanned ? WHOLE_RUN : name;
}

/** The intervals from the first fault on. */
export function disturbedIntervals({ stretches = [] }: Samples): readonly NamedIntervalSummary[] {
  const first = stretches.findIndex(({ faults }) => faults.length > 0);
  return first < 0 ? [] : stretches.slice(first);
}
