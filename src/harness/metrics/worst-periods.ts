/** Finds the periods of a run that may have set a measure's value. Each list begins with the worst one. */

import type { AppSummary } from "../model/app-samples.ts";
import type { Samples, TimeBucket } from "../model/samples.ts";
import { lengthOf, type Span } from "./intervals.ts";
import { SpanSet } from "./span-set.ts";

export function failingPeriods({ timeline }: Samples): readonly Span[] {
  const failing = (timeline?.buckets ?? []).filter(({ errors }) => errors.some((count) => count > 0));
  return longestFirst(new SpanSet(failing).spans);
}

export function outagePeriods({ overview }: Samples): readonly Span[] {
  return longestFirst([overview?.writeOutage ?? [], overview?.faultOutages ?? []].flat());
}

export function slowestPeriods({ timeline }: Samples): readonly Span[] {
  const slowestNs = ({ members }: TimeBucket): number => Math.max(0, ...members.flatMap(({ p99Ns }) => p99Ns ?? []));
  return (timeline?.buckets ?? []).toSorted((a, b) => slowestNs(b) - slowestNs(a));
}

export function viewLagPeriods(samples: Samples, app: string): readonly Span[] {
  return longestFirst(periodsOf(samples, app).flatMap(({ lags }) => lags));
}

/** The outages, and then the failures. `failuresFirst` reverses that for a measure that is no wait. */
export function callPeriods(samples: Samples, app: string, failuresFirst = false): readonly Span[] {
  const periods = periodsOf(samples, app);
  const outages = longestFirst(periods.flatMap((one) => one.outages));
  const failures = periods.flatMap((one) => one.failures).sort((a, b) => b.count - a.count);
  return failuresFirst ? [...failures, ...outages] : [...outages, ...failures];
}

function periodsOf({ applications = [] }: Samples, name: string): AppSummary["periods"] {
  return applications.find(({ app }) => app === name)?.periods ?? [];
}

function longestFirst(spans: readonly Span[]): readonly Span[] {
  return spans.toSorted((a, b) => lengthOf([b]) - lengthOf([a]));
}
