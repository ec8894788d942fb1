/** Puts a metric and its change into words, for a reader who does not know the grammar of metrics' names. */

import { isOfApplication, measureOf } from "../../metrics/measures.ts";
import { splitCostMetric } from "../../model/costs.ts";
import { formatChange, formatMetric } from "../../model/format.ts";
import { HEALTHY, type MetricUnit, splitMetricName, WHOLE_RUN } from "../../model/metric.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../../model/operations.ts";
import { isSide } from "../../model/sides.ts";
import type { PairedChange } from "../../model/suite-run.ts";
import { statusText, type Text } from "../document/result.ts";
import { SIDE_NAMES } from "./sides.ts";

/** The words for subjects that are neither an operation class nor an application. An empty string omits the subject. */
const SUBJECTS: ReadonlyMap<string, string> = new Map([
  ["request", ""],
  ["member", ""],
  ["cluster", ""],
  ["harness", "faultline's own"],
  ["watch-lag", "watch lag"],
]);

/** A metric without its interval: "median put latency" for `put.steady.p50`. An unknown name is returned as it is. */
export function metricWords(name: string): string {
  const parts = splitMetricName(name);
  const row = measureOf(name);
  if (parts === null || row === undefined) return name;
  const cost = splitCostMetric(name);
  if (cost !== null)
    return `${row.label} ${cost.measure.endsWith("-latency") ? "beside" : "of"} ${cost.costCase.label}`;
  const { what, place, measure } = parts;
  if (isOfApplication(name)) return `${what} ${row.label}`;
  const operation = OPERATION_CLASSES.find((known) => known === what);
  const subject = operation === undefined ? (SUBJECTS.get(what) ?? what) : OPERATIONS[operation].label;
  const words = row.isLatency
    ? [measure === "p50" ? "median" : measure, subject, what === "watch-lag" ? "" : "latency"]
    : [subject, row.label.replace("/", " per ")];
  const members = isSide(place) ? SIDE_NAMES[place] : place;
  const preposition = what === "member" ? "of" : "through";
  return [...words, members === undefined ? "" : `${preposition} ${members}`].filter((word) => word !== "").join(" ");
}

/** For example "rose from 2.40 ms to 303 ms (126 times)". */
export function movementText(before: number, after: number, unit: MetricUnit): string {
  const from = formatMetric({ value: before, unit });
  const to = formatMetric({ value: after, unit });
  const ratio = before > 0 && after > 0 ? ` (${formatChange(after / before)})` : "";
  if (from === to) return `stayed at ${to}${ratio}`;
  return `${after > before ? "rose" : "fell"} from ${from} to ${to}${ratio}`;
}

/** `metricWords` with the interval, unless that is the whole run: "median put latency in steady". */
export function metricPhrase(name: string): string {
  const { where = WHOLE_RUN } = splitMetricName(name) ?? {};
  if (where === WHOLE_RUN || measureOf(name) === undefined || splitCostMetric(name) !== null) return metricWords(name);
  return `${metricWords(name)} ${where === HEALTHY ? "while healthy" : `in ${where}`}`;
}

export function resultText({ status }: PairedChange): Text {
  return status === "INCONCLUSIVE" ? { text: "undecided", style: "warning" } : statusText(status);
}
