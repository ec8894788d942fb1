/** Puts the change of a cost into words, for a comparison, a suite and a bisection. */
import { type CostMeasureName, splitCostMetric } from "../../model/costs.ts";

/** What a case does, where TIMES stands for a factor such as "3 times". */
const PREDICATES: Readonly<Record<CostMeasureName, string>> = {
  cpu: "takes TIMES the CPU",
  latency: "takes TIMES as long",
  allocated: "allocates TIMES as much memory",
  "peer-bytes": "sends TIMES as many bytes between the members",
  "wal-bytes": "writes TIMES as many bytes to the WAL",
  syncs: "syncs the WAL TIMES as often",
  duration: "takes TIMES as long",
  "put-latency": "makes other clients' puts take TIMES as long",
  "get-latency": "makes other clients' gets take TIMES as long",
  heap: "retains TIMES as much heap",
  goroutines: "retains TIMES as many goroutines",
  "open-files": "keeps TIMES as many descriptors open",
};

/** A ratio with the two digits that a few pairs support: "0.21", "1.5", "150". */
export function factorText(ratio: number): string {
  return Number(ratio.toPrecision(2)).toLocaleString("en-US", { maximumSignificantDigits: 2 });
}

/** For example "a user's keepalive takes 150 times the CPU". The ratio is a lower bound if A's value is a floor. */
export function costSentence(metric: string, ratio: number, isLowerBound = false): string {
  const times = `${isLowerBound ? "at least " : ""}${factorText(ratio)} times`;
  const parts = splitCostMetric(metric);
  if (parts === null) return `${metric} is ${times} as high`;
  return `${parts.costCase.label} ${PREDICATES[parts.measure].replace("TIMES", times)}`;
}
