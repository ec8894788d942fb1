/** Turns one run into a step of the search: whether its rate was sustained, and if not, why. */
import type { RateStep, ResourceUse, StepLatency } from "../../model/capacity.ts";
import { formatCount, formatDuration } from "../../model/format.ts";
import { type Evidence, statusOf } from "../../model/outcome.ts";
import type { Phase, Plan } from "../../model/plan.ts";
import { qualifierOf } from "../../model/qualifiers.ts";
import type { LatencySummary, Samples } from "../../model/samples.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import type { Verdict } from "../../model/verdict.ts";
import { measuredText } from "../../report/text/threshold.ts";
import { median } from "../../stats/median.ts";
import { isRequirement, OVERLOAD_THRESHOLD } from "./design.ts";
import { hostOf, limiterOf } from "./limiter.ts";

/** A backlog is growing if the median latency rises by this share of the elapsed time, and by this much in total. */
const BACKLOG = { slope: 0.02, riseNs: 50e6 } as const;
/** A class with a smaller share of the requests has too few in each time bucket to show a backlog. */
const CLASS_SHARE_MIN = 0.05;

export interface StepRun {
  readonly samples: Samples;
  readonly verdict: Pick<Verdict, "outcome" | "thresholds" | "interrupted">;
  readonly resources: ResourceUse;
}

/** The reasons of a run's outcome other than its thresholds. */
export function checkReasons({ outcome }: StepRun["verdict"]): readonly Evidence[] {
  return outcome.reasons.filter(({ source }) => source?.type !== "threshold");
}

/** `plan` is that of the run, whose last phase had the given rate. */
export function stepOf(rate: number, plan: Plan, { samples, verdict, resources }: StepRun): RateStep {
  const phase = plan.phases.at(-1) as Phase;
  const thresholds = (verdict.thresholds ?? []).filter(({ text }) => text !== OVERLOAD_THRESHOLD);
  // The search repeats a miss and names what limited it, whereas an undecided step would make it raise the rate.
  const verdictOf = (one: ThresholdResult): string => (qualifierOf(one, "only-in-stalls") ? "missed" : one.verdict);
  const having = (wanted: ThresholdResult["verdict"]): readonly ThresholdResult[] =>
    thresholds.filter((one) => verdictOf(one) === wanted && !isRequirement(one));
  const [problem] = checkReasons(verdict);
  const checks = statusOf(problem?.kind ?? "pass");
  const backlog = backlogOf(samples);
  const misses = [
    ...(problem !== undefined && checks === "FAIL" ? [problem.summary] : []),
    ...having("missed").map(resultText),
    ...(backlog === null ? [] : [`a backlog grew: the median latency rose by ${formatDuration(backlog.riseNs)}`]),
    ...(samples.unsent > 0 ? [`${formatCount(samples.unsent)} requests were dropped`] : []),
  ];
  const doubts = having("inconclusive").map(resultText);
  const { ok = 0, failed = 0, unknown = 0, perSecond = 0, latency } = samples.total?.requests ?? {};
  const miss = {
    phase: phase.name,
    timeoutNs: plan.clients.deadlineMs * 1e6,
    samples,
    resources,
    missed: having("missed"),
    onlyDropped: samples.unsent > 0 && misses.length === 1,
  };
  const limiter = checks === "FAIL" ? "server" : limiterOf(miss, hostOf(samples.environment, plan));
  return {
    rate,
    durationMs: phase.durationMs,
    verdict: misses.length > 0 ? "missed" : doubts.length > 0 ? "undecided" : "held",
    limiter: misses.length > 0 ? limiter : null,
    reasons: misses.length > 0 ? misses : doubts,
    throughput: perSecond,
    errorRate: (failed + unknown) / Math.max(1, ok + failed + unknown),
    latency: latencyOf(latency),
    classes: (samples.total?.classes ?? []).map((one) => ({ class: one.class, ...latencyOf(one.latency) })),
    schedulingDelayP99Ns: samples.startLag.p99Ns,
    thresholds,
    resources,
    checks,
    checksReason: problem?.summary ?? null,
    run: samples.run,
  };
}

function latencyOf(latency: LatencySummary | undefined): StepLatency {
  const { p50Ns = null, p99Ns = null, indicative } = latency ?? {};
  return { p50Ns, p99Ns, ...(indicative === undefined ? {} : { indicative }) };
}

function resultText(result: ThresholdResult): string {
  return `${result.text}, measured: ${measuredText(result)}`;
}

/**
 * The growth of the median latency from the first third of the step to the last, in the class where it is largest. A
 * store that falls behind may meet a generous threshold during a short step, but not for long. Null if there is none.
 */
function backlogOf({ series, total }: Samples): { readonly riseNs: number } | null {
  const growths = (total?.classes ?? []).flatMap(({ class: name, ok }) => {
    if (ok < CLASS_SHARE_MIN * (total?.requests?.ok ?? 0)) return [];
    const points = series.flatMap(({ atNs, p50Ns, ...point }) =>
      point.class === name && p50Ns !== null ? { atNs, p50Ns } : [],
    );
    const third = Math.floor(points.length / 3);
    if (third === 0) return [];
    const change = (field: "atNs" | "p50Ns"): number =>
      median(points.slice(-third).map((point) => point[field])) -
      median(points.slice(0, third).map((point) => point[field]));
    const growth = { riseNs: change("p50Ns"), slope: change("p50Ns") / change("atNs") };
    return growth.riseNs >= BACKLOG.riseNs && growth.slope >= BACKLOG.slope ? [growth] : [];
  });
  return growths.sort((a, b) => b.slope - a.slope)[0] ?? null;
}
