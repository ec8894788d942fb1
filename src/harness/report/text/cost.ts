/** Puts the change of a cost into words, for a comparison, a suite and a bisection. */
import { type CostMeasureName, type RatioBound, splitCostMetric } from "../../model/costs.ts";

/** What a case does, where TIMES stands for a factor such as "3 times". */
const PREDICATES: Readonly<Record<CostMeasureName, string>> = {
  cpu: "takes TIMES the CPU",
  latency: "takes TIMES as long",
  allocated: "allocates TIMES as much memory",
  "peer-bytes": "sends TIMES as many bytes between the members",
  "wal-bytes": "writes TIMES as many bytes to the WAL",
  syncs: "syncs the WAL TIMES as often",
  commits: "commits the database TIMES as often",
  duration: "takes TIMES as long",
  "put-latency": "makes other clients' puts take TIMES as long",
  "get-latency": "makes other clients' gets take TIMES as long",
  "keepalive-latency": "makes other clients' keepalives take TIMES as long",
  "watch-latency": "makes other clients' watch events take TIMES as long",
  heap: "retains TIMES as much heap",
  goroutines: "retains TIMES as many goroutines",
  "open-files": "keeps TIMES as many descriptors open",
};

const BOUND_WORDS: Readonly<Record<RatioBound, string>> = { lower: "at least ", upper: "at most " };

/** A ratio with the two digits that a few pairs support: "0.21", "1.5", "150". */
function factorText(ratio: number): string {
  return Number(ratio.toPrecision(2)).toLocaleString("en-US", { maximumSignificantDigits: 2 });
}

/** A change for a table: "1.5 times", "at least 14 times", "at least 89 % less". */
export function ratioText(ratio: number, bound?: RatioBound): string {
  if (Number(ratio.toPrecision(2)) >= 1) return timesText(ratio, bound);
  // An upper bound of the ratio is a lower bound of the saving.
  const words = bound === undefined ? "" : BOUND_WORDS[bound === "upper" ? "lower" : "upper"];
  return `${words}${shortRatioText(ratio).slice(1)} less`;
}

/** A change for a small cell, beside the two values, which show whether it is only a bound: "1.5x", "-89 %". */
export function shortRatioText(ratio: number): string {
  if (Number(ratio.toPrecision(2)) >= 1) return `${factorText(ratio)}x`;
  return `-${Math.min(99, Math.round(100 * (1 - ratio)))} %`;
}

/** A ratio for a sentence: "1.5 times", "at least 14 times". */
function timesText(ratio: number, bound?: RatioBound): string {
  return `${bound === undefined ? "" : BOUND_WORDS[bound]}${factorText(ratio)} times`;
}

/** For example "a user's keepalive takes 150 times the CPU". */
export function costSentence(metric: string, ratio: number, bound?: RatioBound): string {
  const times = timesText(ratio, bound);
  const parts = splitCostMetric(metric);
  if (parts === null) return `${metric} is ${times} as high`;
  return `${parts.costCase.label} ${PREDICATES[parts.measure].replace("TIMES", times)}`;
}
