/** Decides which combinations of `run --vary` meet the thresholds, and the outcome of the whole series. */

import type { Cell } from "../../model/capacity.ts";
import type { StopSignal } from "../../model/events.ts";
import { decideOutcome, type Evidence, interruptEvidence, type Outcome, statusOf } from "../../model/outcome.ts";
import { type NetworkPath, onSamePath, plannedPath } from "../../model/proxies.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import { isInconclusive } from "../../policy/series.ts";
import { waive } from "../../policy/waivers.ts";
import { type MetricSummary, summarize } from "./metrics.ts";
import { ROUNDS, runName, type Variant, type VariedRun, variantName } from "./rounds.ts";

/** The subject of the evidence on whether any combination meets the thresholds. */
export const THRESHOLDS_SUBJECT = "thresholds";

export interface Combination {
  readonly settings: Cell;
  /** `met` if every run was conclusive and met every threshold, `missed` if any missed one. Null without thresholds. */
  readonly thresholds: ThresholdResult["verdict"] | null;
  /** Whether a run had a violation, a crash or a liveness failure. */
  readonly hasFailed: boolean;
  readonly runs: readonly VariedRun[];
}

/** The content of vary.json. */
export interface VaryResult {
  readonly outcome: Outcome;
  readonly combinations: readonly Combination[];
  /** What the runs' traffic passed through. There are several only if the proxy or the kind of target was varied. */
  readonly networkPaths: readonly NetworkPath[];
  /** Each has an estimate for each combination. */
  readonly metrics: readonly MetricSummary[];
  /** The chosen metrics that no run has measured. */
  readonly unmeasured: readonly string[];
}

/** `runs` has the runs of each variant. `rounds` is the number that was asked for, if any. */
export function conclude(
  variants: readonly Variant[],
  runs: readonly (readonly VariedRun[])[],
  { rounds, metrics: names }: { readonly rounds: number | null; readonly metrics: readonly string[] },
  signal: StopSignal | null,
): VaryResult {
  const needed = rounds ?? ROUNDS.min;
  const combinations = variants.map((variant, i) => combinationOf(variant, runs[i] ?? [], needed));
  const metrics = summarize(
    names,
    runs.map((own) => own.map((run) => run.metrics)),
  );
  const plans = variants.map(({ plan }) => plan);
  const networkPaths = [...new Set(plans.map((plan) => plannedPath(onSamePath(plan, plans))))];
  const unmeasured = names.filter((name) => !metrics.some((one) => one.name === name));
  const isStopped = signal !== null || runs.flat().some((run) => run.evidence.some(({ isDiskFull }) => isDiskFull));
  const short = variants.flatMap((variant, i): readonly Evidence[] => {
    const [subject, own = []] = [variantName(variant), runs[i]];
    if (own.length >= needed || own.length === 0 || own[0]?.run === null || isStopped) return [];
    return [
      {
        subject,
        kind: "inconclusive",
        cause: "too-few-runs",
        summary: `The budget allowed ${own.length} of ${needed} runs of ${subject}`,
      },
    ];
  });
  const evidence = [
    ...interruptEvidence("vary", signal),
    ...runs.flat().flatMap((run) => run.evidence),
    ...short,
    ...thresholdEvidence(combinations),
    // Runs without a verdict have given their own cause.
    ...(runs.flat().some(({ run }) => run !== null) ? unmeasured : []).map((name) => {
      const summary = `No run has enough samples for ${name}`;
      const doubt: Evidence = { subject: name, kind: "inconclusive", cause: "too-few-samples", summary };
      return metrics.length === 0 ? doubt : waive("ungated-metric", doubt);
    }),
  ];
  return {
    outcome: decideOutcome(
      variants.map((variant) => runName(variant, 1)),
      evidence,
    ),
    combinations,
    metrics,
    unmeasured,
    networkPaths,
  };
}

/** Whether the combination can be recommended. */
export function isSuitable({ thresholds, hasFailed }: Combination): boolean {
  return thresholds === "met" && !hasFailed;
}

function combinationOf({ cell, plan }: Variant, runs: readonly VariedRun[], needed: number): Combination {
  const evaluated = runs.filter(({ thresholds }) => thresholds.length > 0);
  const verdicts = evaluated.flatMap(({ thresholds }) => thresholds.map(({ verdict }) => verdict));
  // A run whose fault had no effect meets its thresholds too easily.
  const isMet =
    evaluated.length >= needed && verdicts.every((verdict) => verdict === "met") && !evaluated.some(isInconclusive);
  const verdict = verdicts.includes("missed") ? "missed" : isMet ? "met" : "inconclusive";
  return {
    settings: cell,
    thresholds: (plan.thresholds ?? []).length === 0 ? null : verdict,
    hasFailed: runs.some(({ evidence }) => evidence.some(({ kind }) => statusOf(kind) === "FAIL")),
    runs,
  };
}

function thresholdEvidence(combinations: readonly Combination[]): readonly Evidence[] {
  const subject = THRESHOLDS_SUBJECT;
  const gated = combinations.filter(({ thresholds }) => thresholds !== null);
  const suitable = gated.filter(isSuitable).map(({ settings }) => variantName({ cell: settings }));
  if (gated.length === 0) return [];
  if (suitable.length > 0)
    return [{ subject, kind: "pass", summary: `The thresholds are met by ${suitable.join("; ")}` }];
  return gated.every(({ thresholds, hasFailed }) => thresholds === "missed" || hasFailed)
    ? [{ subject, kind: "threshold", summary: "No combination meets the thresholds in every run" }]
    : [
        {
          subject,
          kind: "inconclusive",
          cause: "too-few-runs",
          summary: "No combination was shown to meet the thresholds",
        },
      ];
}
