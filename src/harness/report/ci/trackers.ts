/** Writes metrics in the JSON formats of two trackers of benchmark results: Bencher and Kubernetes' perfdash. */

import { assert } from "../../../base/assert.ts";
import { getOrAdd } from "../../../base/get-or-add.ts";
import { type MetricName, percentileOf, splitMetricName } from "../../model/metric.ts";
import { runSubject } from "../../model/suite-run.ts";
import type { ExportedMetric } from "../document/result.ts";

/** Each unit's label on perfdash's axis, and how many of ours make one of those. etcd's own results are in ms. */
const PERFDASH_UNITS: Readonly<Record<ExportedMetric["unit"], readonly [label: string, size: number]>> = {
  ns: ["ms", 1e6],
  share: ["%", 0.01],
  "per-second": ["1/s", 1],
  bytes: ["MiB", 2 ** 20],
  count: ["", 1],
  "bytes-per-hour": ["MiB/h", 2 ** 20],
  "count-per-hour": ["1/h", 1],
  "ns-per-hour": ["ms/h", 1e6],
  ratio: ["ratio", 1],
};

interface BencherMetric {
  readonly value: number;
  readonly lower_value?: number | undefined;
  readonly upper_value?: number | undefined;
}

interface PerfdashItem {
  readonly data: Record<string, number>;
  readonly unit: string;
  readonly labels: Readonly<Record<string, string>>;
}

/**
 * Version 0 of the Bencher Metric Format, which every Bencher project can read. Bencher has one unit and one threshold
 * for each of its measures, so those are our measures, and the rest of a metric's name goes into the benchmark's.
 */
export function bencherJson(metrics: readonly ExportedMetric[]): string {
  const benchmarks = new Map<string, Record<string, BencherMetric>>();
  for (const metric of metrics) {
    const { value, interval } = metric;
    const parts = partsOf(metric);
    const measures = getOrAdd(
      benchmarks,
      `${runSubject(metric)}: ${subjectOf(parts)}.${parts.where}`,
      () => ({}) as Record<string, BencherMetric>,
    );
    measures[parts.measure] = { value, ...(interval && { lower_value: interval.low, upper_value: interval.high }) };
  }
  return jsonText(Object.fromEntries(benchmarks));
}

/**
 * perfdash draws the item whose labels match all of its menus, with a line for each key of `data`. So every item has
 * the same labels, no two have the same values, and the percentiles of a latency share an item.
 */
export function perfdashJson(metrics: readonly ExportedMetric[]): string {
  const items = new Map<string, PerfdashItem>();
  for (const metric of metrics) {
    const parts = partsOf(metric);
    const percentile = metric.unit === "ratio" ? null : percentileOf(parts.measure);
    const [unit, size] = PERFDASH_UNITS[metric.unit];
    const labels = {
      Plan: metric.plan,
      Target: metric.target,
      Operation: subjectOf(parts),
      Interval: parts.where,
      Measure: percentile === null ? parts.measure : "latency",
    };
    const { data } = getOrAdd(items, JSON.stringify(labels), (): PerfdashItem => ({ data: {}, unit, labels }));
    data[percentile === null ? "Value" : percentileKey(percentile)] = metric.value / size;
    if (metric.unit === "ratio") Object.assign(data, { Low: metric.interval?.low, High: metric.interval?.high });
  }
  return jsonText({ version: "v1", dataItems: [...items.values()] });
}

/** etcd writes "Perc999" for 99.9. A percentile below 10 keeps its dot, or 9.99 would have that key too. */
function percentileKey(percentile: number): string {
  return `Perc${percentile < 10 ? percentile : String(percentile).replace(".", "")}`;
}

function partsOf({ name, unit }: ExportedMetric): MetricName {
  const parts = splitMetricName(name);
  assert(parts !== null, "a metric's name has three parts", { name });
  // A ratio needs a measure of its own, because a tracker has one unit for each.
  return unit === "ratio" ? { ...parts, measure: `${parts.measure}-ratio` } : parts;
}

function subjectOf({ what, place }: MetricName): string {
  return place === undefined ? what : `${what}@${place}`;
}

function jsonText(value: object): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}
