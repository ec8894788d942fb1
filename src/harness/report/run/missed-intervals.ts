/** Places the missed thresholds of a run in time, so that a pack can quote the logs of their intervals. */

import { measuredIntervals, type Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { RunEvent } from "../../model/events.ts";
import { HEALTHY, OPEN_LOOP, splitMetricName } from "../../model/metric.ts";
import type { Plan } from "../../model/plan.ts";
import type { Samples, Timeline } from "../../model/samples.ts";
import type { ThresholdResult } from "../../model/threshold.ts";

export interface MissedInterval {
  readonly threshold: ThresholdResult;
  /** The time of the metric's interval. A wait counts until it ends, so that of a wait may reach beyond it. */
  readonly time: SpanSet;
  /** The moment in it that is most likely to show the cause. */
  readonly atNs: number;
}

/** An error shows only at its request's deadline, so a fault that began this long before it is the place to look. */
const DEADLINE_USUAL_MAX_NS = 10e9;
/** The measures of the time after a heal, which only the whole run has. */
const AFTER_HEAL = ["recovery", "catch-up", "degradation"];
/** The measures whose value is the length of one wait. */
const WAITS = ["outage", "max", "call-outage", "call-max", "view-lag", "recovery", "catch-up"];

/** In the plan's order. A threshold whose interval the run never reached is left out. */
export function missedIntervals(
  thresholds: readonly ThresholdResult[],
  { phases }: Pick<Plan, "phases">,
  events: readonly RunEvent[],
  samples: Samples,
): readonly MissedInterval[] {
  const intervals = measuredIntervals(phases, events, samples.durationNs);
  const healsNs = events.flatMap(({ kind, atNs }) => (kind === "fault-healed" ? atNs : []));
  return thresholds.flatMap((threshold) => {
    const metric = splitMetricName(threshold.figure);
    if (threshold.verdict !== "missed" || metric === null) return [];
    const { what, where, measure } = metric;
    const named = intervals.filter(({ name }) => name === where);
    const pooled = intervals.filter(
      ({ faults, phase }) =>
        (where !== HEALTHY || faults.length === 0) &&
        (![HEALTHY, OPEN_LOOP].includes(where) || phase.loop.kind === "open"),
    );
    const own = named.length > 0 ? named : pooled;
    const first = own.find(({ faults }) => faults.length > 0) ?? own[0];
    if (first === undefined) return [];
    const waitNs = WAITS.includes(measure) ? (threshold.value ?? 0) : 0;
    if (AFTER_HEAL.includes(measure) && healsNs.length > 0) {
      const after = healsNs.map((startNs) => ({ startNs, endNs: startNs + waitNs }));
      return { threshold, time: new SpanSet([...own, ...after]), atNs: healsNs.at(-1) as number };
    }
    const interval = new SpanSet(own);
    const [worst] = incidentsOf(what, measure, samples).filter((incident) => interval.overlaps(incident));
    const time = new SpanSet(worst !== undefined && waitNs > 0 ? [...own, worst] : own);
    const shownNs = interval.partsIn(worst ?? first)[0]?.startNs ?? first.startNs;
    const cause = own.findLast(({ faults, startNs }) => faults.length > 0 && startNs <= shownNs);
    const isOfCause = cause !== undefined && shownNs - cause.startNs <= DEADLINE_USUAL_MAX_NS;
    return { threshold, time, atNs: isOfCause ? cause.startNs : shownNs };
  });
}

/** The periods that may have set the value of a measure, the worst first. */
function incidentsOf(
  what: string,
  measure: string,
  { applications = [], overview, timeline }: Samples,
): readonly Span[] {
  const longestFirst = (spans: readonly Span[]) =>
    spans.toSorted((a, b) => b.endNs - b.startNs - (a.endNs - a.startNs));
  const periods = applications.find(({ app }) => app === what)?.periods;
  if (periods !== undefined && measure === "view-lag") return longestFirst(periods.flatMap(({ lags }) => lags));
  if (periods !== undefined && measure.startsWith("call-")) {
    const outages = longestFirst(periods.flatMap((one) => one.outages));
    const failures = periods.flatMap((one) => one.failures).sort((a, b) => b.count - a.count);
    return WAITS.includes(measure) ? [...outages, ...failures] : [...failures, ...outages];
  }
  const failing = (timeline?.buckets ?? []).filter(({ errors }) => errors.some((count) => count > 0));
  if (measure === "errors") return longestFirst(new SpanSet(failing).spans);
  if (measure === "outage") return longestFirst([overview?.writeOutage ?? [], overview?.faultOutages ?? []].flat());
  if (measure !== "max" && !/^p\d/.test(measure)) return [];
  const slowestNs = ({ members }: Timeline["buckets"][number]): number =>
    Math.max(0, ...members.flatMap(({ p99Ns }) => p99Ns ?? []));
  return (timeline?.buckets ?? []).toSorted((a, b) => slowestNs(b) - slowestNs(a));
}
