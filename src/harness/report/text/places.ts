/** Names the member or site whose requests fared much worse than the pooled metrics show. */

import { metricsOf } from "../../metrics/metrics.ts";
import { formatMetric } from "../../model/format.ts";
import { HEALTHY, joinMetricName, splitMetricName, WHOLE_RUN } from "../../model/metric.ts";
import type { Samples } from "../../model/samples.ts";
import { isWorkloadSubject } from "../../model/timings.ts";
import { withCaveat } from "./indicative.ts";
import { metricWords } from "./metric-change.ts";
import { OUTSIDE_FAULTS } from "./requests.ts";

/** A place stands out if its value is this many times the pooled one, and higher by the measure's margin. */
const FACTOR = 1.5;
const MARGINS = { outage: 1e9, errors: 0.01, p50: 10e6 } as const;
/** With fewer requests, the gaps between them and single errors would stand out. */
const SAMPLES_MIN = 100;

/**
 * A line for each of outage, error rate and median latency in which a place stands out over the whole run. A place
 * whose members are all among `hitMembers` must stand out in the time outside faults instead. `qualify` adds a
 * value's caveat to its text.
 */
export function worstPlaceTexts(
  samples: Samples,
  measures: readonly (keyof typeof MARGINS)[] = ["outage", "errors", "p50"],
  hitMembers: readonly string[] = [],
  qualify: typeof withCaveat = withCaveat,
): readonly string[] {
  const metrics = metricsOf(samples, { staleness: [] });
  const byName = new Map(metrics.map((metric) => [metric.name, metric]));
  const places = samples.total?.places ?? [];
  const intervalByPlace = new Map(
    places.map(({ name, members }) => [
      name,
      members.every((member) => hitMembers.includes(member)) ? HEALTHY : WHOLE_RUN,
    ]),
  );
  const sites = places.flatMap(({ name, members }) => (members.includes(name) ? [] : name));
  return measures.flatMap((measure) => {
    const outliers = metrics.flatMap((metric) => {
      const parts = splitMetricName(metric.name);
      if (parts?.place === undefined || parts.measure !== measure) return [];
      // A workload's clients send at their own pace, so the members' samples are from different times.
      if (isWorkloadSubject(parts.what)) return [];
      // This also leaves out the sides of the faults, which cover only a part of the run.
      if (parts.where !== intervalByPlace.get(parts.place)) return [];
      // A place that is cut off serves only the fast classes, which would make a healthy one look slow.
      if (measure === "p50" && parts.what === "request") return [];
      const pooled = byName.get(joinMetricName({ what: parts.what, where: parts.where, measure }));
      if (pooled === undefined || metric.samples < SAMPLES_MIN) return [];
      const standsOut = metric.value >= Math.max(FACTOR * pooled.value, pooled.value + MARGINS[measure]);
      return standsOut ? { metric, pooled, where: parts.where, isSite: sites.includes(parts.place) } : [];
    });
    const [worst] = outliers.sort((a, b) => b.metric.value - a.metric.value || Number(b.isSite) - Number(a.isSite));
    if (worst === undefined) return [];
    const { metric, pooled, where } = worst;
    const when = where === HEALTHY ? ` ${OUTSIDE_FAULTS}` : "";
    // Without its subject, the pooled outage would seem to contradict a longer one of a single class, such as puts.
    const { what, place } = splitMetricName(metric.name) ?? {};
    const isTotal = measure === "outage" && what === "request";
    const words = isTotal ? `longest time without any successful request through ${place}` : metricWords(metric.name);
    const overall = measure === "outage" && pooled.value === 0 ? "none" : formatMetric(pooled);
    return `The ${words} was ${qualify(formatMetric(metric), metric.caveat)}${when}, against ${overall} over all members`;
  });
}
