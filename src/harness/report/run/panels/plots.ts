/** The small charts of each read mode, the writes and the watches, with a line for each group of members. */

import { sum } from "../../../../base/sum.ts";
import type { Span } from "../../../metrics/intervals.ts";
import type { OperationClass } from "../../../model/operations.ts";
import type { Successes, TimeBucket, Timeline } from "../../../model/samples.ts";
import type { LinePlot, PlotSeries } from "../../plot/model.ts";
import { lagFieldOf, rounded } from "../request-plots.ts";
import type { MemberGroup } from "./groups.ts";

/** More points than this in a narrow chart would show only the randomness of arrivals. */
const POINTS_MAX = 48;
const USUAL_QUANTILE = 0.85;
const HEADROOM = 1.3;
const SMALL = { kind: "lines", height: 130 } as const;

/** The result of `loadedSpans`. */
type Spans = ReadonlyMap<string, Span>;

/** The throughput and the latency of one class. A rate is per member, so that healthy sides of any size coincide. */
export function classPlots(
  name: OperationClass,
  timeline: Timeline,
  groups: readonly MemberGroup[],
  spans: Spans,
): readonly LinePlot[] {
  const sent = timeline.buckets.filter(({ classes }) => classes[name] !== undefined);
  const totalOf = (field: keyof Successes, slice: Slice, members: readonly string[]): number => {
    const indexes = members.map((member) => timeline.members.indexOf(member));
    return sum(
      slice.buckets.flatMap(({ completed }) => indexes.map((i) => completed?.successes?.[name]?.[i]?.[field] ?? 0)),
    );
  };
  const loaded = among(timeline.members, groups);
  const rates = linesOf(sent, loaded, (slice, members) => rateOf(totalOf("ok", slice, members), slice, members, spans));
  const latencies = linesOf(sent, loaded, (slice, members) => {
    const ok = totalOf("ok", slice, members);
    return ok === 0 ? null : totalOf("totalNs", slice, members) / ok;
  });
  return [
    ratePlot(`${name}-rate`, "successes per member", rates),
    { ...SMALL, id: `${name}-mean`, title: "mean latency", unit: "ns", log: true, series: latencies },
  ];
}

/** The rate of events and the watchers' lag. */
export function deliveryPlots(
  { buckets }: Timeline,
  groups: readonly MemberGroup[],
  spans: Spans = new Map(),
): readonly LinePlot[] {
  const watched = among(Object.keys(buckets[0]?.watch ?? {}), groups);
  const lagField = lagFieldOf(buckets);
  const lagTitle = lagField === "behindNs" ? "age of oldest undelivered put" : "highest p99 lag";
  const valuesOf = (field: "ok" | typeof lagField, slice: Slice, members: readonly string[]): readonly number[] =>
    slice.buckets.flatMap(({ watch }) => members.flatMap((member) => watch?.[member]?.[field] ?? []));
  const rates = linesOf(buckets, watched, (slice, members) =>
    rateOf(sum(valuesOf("ok", slice, members)), slice, members, spans),
  );
  const lags = linesOf(buckets, watched, (slice, members) => {
    const lagsNs = valuesOf(lagField, slice, members);
    return lagsNs.length === 0 ? null : Math.max(...lagsNs);
  });
  return [
    ratePlot("delivery-rate", "events per member", rates),
    { ...SMALL, id: "delivery-lag", title: lagTitle, unit: "ns", series: lags },
  ];
}

/** A backlog ends in a burst of many times the usual rate. On an axis that held it, an outage would be a slight dip. */
function ratePlot(id: string, title: string, series: readonly PlotSeries[]): LinePlot {
  const rates = series.flatMap(({ points }) => points.flatMap(([, rate]) => rate || [])).sort((a, b) => a - b);
  const usual = rates[Math.floor(USUAL_QUANTILE * rates.length)] ?? 0;
  return { ...SMALL, id, title, unit: "per-second", series, ceiling: HEADROOM * usual };
}

/** A member without clients would lower its side's rate, or look unavailable. */
function among(used: readonly string[], groups: readonly MemberGroup[]): readonly MemberGroup[] {
  return groups.map((group) => ({ ...group, members: group.members.filter((member) => used.includes(member)) }));
}

/** Adjacent buckets of one phase, which make one point. */
interface Slice {
  readonly startNs: number;
  endNs: number;
  readonly buckets: TimeBucket[];
}

/** A member counts only for the time in which it took the load. Null if none of them did. */
function rateOf(count: number, slice: Slice, members: readonly string[], spans: Spans): number | null {
  const loadedNs = sum(
    members.map((member) => {
      const { startNs, endNs } = spans.get(member) ?? slice;
      return Math.max(0, Math.min(endNs, slice.endNs) - Math.max(startNs, slice.startNs));
    }),
  );
  return loadedNs === 0 ? null : (count * 1e9) / loadedNs;
}

function linesOf(
  buckets: readonly TimeBucket[],
  groups: readonly MemberGroup[],
  measure: (slice: Slice, members: readonly string[]) => number | null,
): readonly PlotSeries[] {
  const slices = slicesOf(buckets);
  return groups.map(({ label, colour, members }) => ({
    label,
    colour,
    points: slices.flatMap((slice, i) => {
      const { startNs, endNs } = slice;
      const middleNs = Math.round((startNs + endNs) / 2);
      const value = members.length === 0 ? null : measure(slice, members);
      const point = [middleNs, value === null ? null : rounded(value)] as const;
      // Phases are a few milliseconds apart. Only a pause with room for a point breaks the line.
      const pauseNs = startNs - (slices[i - 1]?.endNs ?? startNs);
      const follows = pauseNs < endNs - startNs;
      return follows ? [point] : [[startNs, null] as const, point];
    }),
  }));
}

function slicesOf(buckets: readonly TimeBucket[]): readonly Slice[] {
  const size = Math.ceil(buckets.length / POINTS_MAX);
  const slices: Slice[] = [];
  for (const bucket of buckets) {
    const { startNs, endNs, phase } = bucket;
    const last = slices.at(-1);
    if (last?.endNs === startNs && last.buckets[0]?.phase === phase && last.buckets.length < size) {
      last.buckets.push(bucket);
      last.endNs = endNs;
    } else slices.push({ startNs, endNs, buckets: [bucket] });
  }
  return slices;
}
