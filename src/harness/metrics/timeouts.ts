/**
 * Latencies that count timeouts as the slowest requests. Whatever decides or compares uses these: otherwise a store
 * whose slow requests time out would look fast.
 */
import { percentileOf } from "../model/metric.ts";
import { listDeadlineMsOf, type Plan } from "../model/plan.ts";
import { latenciesOf, rankOf, samplesNeeded } from "./percentiles.ts";
import type { Population, Scope } from "./scopes.ts";
import { pagesPerList } from "./workload-rates.ts";

/**
 * What a timeout counts as when runs are compared: the longest that a success could take. Each page has the whole
 * deadline, so with less, a list whose first page hangs would be faster than one that completes.
 */
export function timeoutNsOf({ what }: Pick<Scope, "what">, plan: Pick<Plan, "clients" | "keys">): number {
  if (what === "list") return pagesPerList(plan) * listDeadlineMsOf(plan) * 1e6;
  return (what === "list-unpaged" ? listDeadlineMsOf(plan) : plan.clients.deadlineMs) * 1e6;
}

/**
 * The latency `measure` ("p99", "mean", "max") in nanoseconds, if each timeout ranks above every success and took
 * `timeoutNs`, which may be infinite. Other errors have no latency. Undefined if there are too few samples.
 */
export function latencyWithTimeouts(measure: string, population: Population, timeoutNs: number): number | undefined {
  const { ok, timeouts = 0, latency, withTimeoutsNs } = population;
  const ofSuccessesNs = latenciesOf(latency).get(measure);
  if (timeouts === 0) return ofSuccessesNs;
  const samples = ok + timeouts;
  if (samples < samplesNeeded(measure)) return undefined;
  // A latency starts at the scheduled time, so a success can take longer than the deadline.
  const slowestNs = Math.max(ofSuccessesNs ?? 0, timeoutNs);
  // Too few successes have no mean of their own, and count with their maximum.
  if (measure === "mean") return ((ofSuccessesNs ?? latency.maxNs ?? 0) * ok + slowestNs * timeouts) / samples;
  return rankOf(percentileOf(measure) ?? 100, samples) > ok ? slowestNs : withTimeoutsNs?.[measure];
}
