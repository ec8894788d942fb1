/** A threshold's result with each kind of qualifier, and what every way of combining runs makes of such a result. */
import { stepOf } from "../../../src/harness/bench/capacity/step.ts";
import { conclude as concludeComparison } from "../../../src/harness/bench/compare/conclude.ts";
import { conclude as concludeVariants } from "../../../src/harness/bench/vary/conclude.ts";
import { evaluateRunThresholds } from "../../../src/harness/metrics/thresholds.ts";
import { type Evidence, evidenceOf } from "../../../src/harness/model/outcome.ts";
import type { Samples } from "../../../src/harness/model/samples.ts";
import type { ThresholdResult } from "../../../src/harness/model/threshold.ts";
import { evaluateSeries } from "../../../src/harness/policy/series.ts";
import { concludeThreshold } from "../../../src/harness/run/evaluate/gate.ts";
import { pairsWith } from "../bench/compare/comparisons.ts";
import { findingsOf } from "../bench/compare/simulated.ts";
import { fault, S, scripted } from "./scripted-run.ts";
import { PLAN } from "./simulated-store.ts";

const HEALTHY = scripted({ every: 0.5 });
const { total } = HEALTHY;

function resultOf(samples: Samples, figure: string, comparison: "<" | ">", limit: number): ThresholdResult {
  const threshold = { text: `${figure} ${comparison} ${limit}`, figure, comparison, limit };
  return evaluateRunThresholds([threshold], samples, { staleness: [] })[0];
}

function withRequests(facts: object, more: object = {}): Samples {
  return { ...HEALTHY, total: { ...total, requests: { ...total.requests, ...facts } }, ...more };
}

function throttled(environment: object): Samples {
  const starvation = [{ startNs: 0, endNs: 30 * S, resource: "cpu", cause: "throttling" }];
  return withRequests({ unthrottledPerSecond: 100 }, { starvation, environment });
}

function withUnseenCalls(facts: object): Samples {
  const unseen = { ns: 5 * S, reason: "had no connection" };
  const instances = [{ instance: "app1", ok: 9, errors: 0, outage: { ns: 0 }, unseen, ...facts }];
  const latency = { count: 9, unanswered: 0, latenciesNs: {} };
  return { ...HEALTHY, applications: [{ app: "app", intervals: [{ name: "run", perSecond: 1, latency, instances }] }] };
}

const UNSCRAPED = { ...HEALTHY, withoutMetrics: ["n2"] };
const STALLED = withRequests({ latency: { ...total.requests.latency, outsideStalls: { count: 9, latenciesNs: {} } } });
const FAILS_AT_END = scripted({ every: 0.5, serve: (_, at) => (at > 28 ? "error" : undefined) });
const WITH_FAULT = scripted({ every: 0.5, events: fault("cut", 20, 25, { members: ["n3"] }) });

/** The results as one run evaluates them, before a waiver applies. */
export const RESULTS: Readonly<Record<string, ThresholdResult>> = {
  "few samples": resultOf(HEALTHY, "put.run.p99", "<", S),
  "lower bound": resultOf(withRequests({ unfinishedNs: S }), "request.run.max", "<", 2 * S),
  "unended outage": resultOf(FAILS_AT_END, "put.run.outage", "<", 9 * S),
  "unreported member": resultOf({ ...UNSCRAPED, total: { ...total, dbBytes: 1 } }, "member.run.db-size", "<", 9),
  "idle gap": resultOf(scripted({ every: 3, via: ["n1"] }), "put.run.outage", "<", 2 * S),
  "unseen calls": resultOf(withUnseenCalls({}), "app.run.call-outage", "<", S),
  "hidden calls": resultOf(withUnseenCalls({ hidesCalls: true }), "app.run.call-rate", ">", 9),
  "no metrics": resultOf(UNSCRAPED, "member.run.db-size", "<", 9),
  "only in stalls": resultOf(STALLED, "request.run.max", "<", 1),
  "CPU limit": resultOf(throttled({ cores: 8, usableCores: 0.25 }), "request.run.throughput", ">", 50),
  "hidden CPU limit": resultOf(throttled({ cores: 8, hiddenCpuLimit: 0.24 }), "request.run.throughput", ">", 50),
  "before faults": resultOf(WITH_FAULT, "put.steady.max", "<", S),
};

const LABELS = { "too-few-samples": "few", "lower-bound": "bound", "host-stall": "stall", threshold: "fail" };

/** The cause of a doubt, or else the kind of the evidence. */
function labelOf({ kind, cause }: Evidence): string {
  const name = kind === "inconclusive" ? cause : kind;
  return LABELS[name] ?? name;
}

const FINDINGS = { ...findingsOf(pairsWith({})), limits: [] };

/** What a comparison makes of a threshold on `figure`. In `pattern`, q is the result, + a pass and - a miss. */
function compared(result: ThresholdResult, figure: string, pattern: string): string {
  const threshold = { text: "limit", figure, comparison: "<", limit: 10 } as const;
  const plain = (verdict: string) => ({ ...threshold, verdict, value: verdict === "missed" ? 20 : 5, unit: "ns" });
  const runs = { q: { ...result, ...plain(result.verdict) }, "+": plain("met"), "-": plain("missed") };
  const thresholdRuns = [...pattern].map((run) => [{ samples: 1, ...runs[run] }]);
  const { outcome, thresholds } = concludeComparison({ ...FINDINGS, thresholds: [threshold], thresholdRuns });
  const evidence = evidenceOf(outcome).find(({ source }) => source?.type === "threshold");
  const isMetInDoubt = thresholds[0].verdict === "met" && evidence.kind === "inconclusive";
  return labelOf(evidence) + (isMetInDoubt ? "*" : "");
}

export function inComparison(result: ThresholdResult): readonly string[] {
  const patterns = ["q+++", "qq+", "qq", "q-"];
  return ["put.run.p50", "put.run.max"].flatMap((figure) => patterns.map((one) => compared(result, figure, one)));
}

export function inOtherSeries(raw: ThresholdResult): readonly string[] {
  const { result, evidence } = concludeThreshold(raw);
  const runs = [{ evidence: [evidence] }, { evidence: [], times: 3 }];
  const waived = ["unlucky-seeds", "generated-plans", "replaced-runs"].map((waiver) => evaluateSeries(waiver, runs));
  const varied = [result, { ...result, verdict: "met" }].map((one) => ({
    thresholds: [one],
    evidence: [],
    metrics: [],
  }));
  const variant = { cell: {}, plan: { ...PLAN, thresholds: [result.text] } };
  const verdict = { outcome: { reasons: [] }, thresholds: [{ ...result, figure: "put.run.max" }] };
  return [
    labelOf(evidence),
    ...waived.map((series) => labelOf(series.runs[0].evidence[0])),
    concludeVariants([variant], [varied], { rounds: 2, metrics: [] }, null).combinations[0].thresholds,
    stepOf(1, PLAN, { samples: { ...HEALTHY, unsent: 0 }, verdict, resources: { memberCores: {} } }).verdict,
  ];
}
