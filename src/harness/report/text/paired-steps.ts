/** The next step that a comparison, its suite and the dashboard share, and the limits that would accept a change. */

import { isDeepStrictEqual } from "node:util";
import { parseDurationMs } from "../../../base/duration.ts";
import { shellWord, shellWords } from "../../../base/shell-word.ts";
import { editedCommand, extendedCommand } from "../../invocation.ts";
import { splitCostMetric } from "../../model/costs.ts";
import { LIMIT_MAX } from "../../model/limit.ts";
import { type EntryComparison, PAIRS_MAX, type PairedChange, type SuiteEntry } from "../../model/suite-run.ts";
import type { NextStep } from "../document/result.ts";
import { repeatingCase } from "./cost-changes.ts";
import { metricWords } from "./metric-change.ts";
import { isSurelyWorse } from "./paired-headline.ts";

/** The sections of a comparison's report that show its profiled pair. */
export const DIAGNOSIS_TITLES = { server: "What moved in the server", profile: "Where the CPU time went" } as const;

/** Enough for `PAIRS_MAX` pairs of the default length, or for all repeats of one cost. */
const DEFAULT_FULL_BUDGET_MS = 30 * 60_000;
/** A bisection measures the change again, and stops if it is within the limit. It must be this many times the limit. */
const BISECT_MARGIN = 1.5;
/** Half the width of a confidence interval at the last interim analysis, in standard errors. */
const HALF_WIDTH = 3.2;

type StepFacts = Pick<EntryComparison, "changes" | "bisect" | "isProfiled" | "fullBudgetMs">;

/** What to do about a comparison's leading change. `command` repeats the comparison. */
export function pairedStep(lead: PairedChange, facts: StepFacts, command: string): NextStep {
  if (isSurelyWorse(lead)) return causeStep(lead, facts);
  const budget = largerBudget(facts, command);
  const longer = budget === null ? command : withBudget(command, budget);
  const cost = splitCostMetric(lead.metric);
  if (cost !== null) return { text: "Repeat this case alone:", command: repeatingCase(longer, cost.costCase) };
  if (lacksSamples(lead, facts))
    return { text: "Raise `--duration` or the plan's rate, so that each run has enough samples of this metric." };
  if (!mayMorePairsHelp(lead))
    return {
      text: "The runs vary too much for this limit, whatever the budget. Repeat the comparison on a quieter host:",
      command: longer,
    };
  if (budget === null) return { text: "Repeat the comparison, if possible on a quieter host:", command };
  const prospect = lead.spread === undefined ? "" : "More pairs of runs are likely to decide this metric. ";
  return { text: `${prospect}Repeat the comparison with a larger budget:`, command: longer };
}

/** The undecided change that prevents a pass, if `lead` itself does not. */
export function blockingChange(lead: PairedChange, { changes }: StepFacts): PairedChange | undefined {
  if (lead.status === "FAIL" || lead.limit.required || splitCostMetric(lead.metric) !== null) return undefined;
  return changes.find(({ status, limit }) => status === "INCONCLUSIVE" && limit.required);
}

/** The step for the `blockingChange`. Empty if there is none, or if `lead` has the same step. */
export function blockingSteps(lead: PairedChange, facts: StepFacts, command: string): readonly NextStep[] {
  const blocking = blockingChange(lead, facts);
  if (blocking === undefined) return [];
  const step = pairedStep(blocking, facts, command);
  if (isDeepStrictEqual(step, pairedStep(lead, facts, command))) return [];
  return [{ ...step, text: `The undecided ${metricWords(blocking.metric)} prevents a pass. ${step.text}` }];
}

/** Where a suite sets the larger budget that `pairedStep` advises. Empty if it advises none. */
export function entryBudgetSteps(
  lead: PairedChange,
  facts: StepFacts,
  { plan, command }: SuiteEntry,
): readonly NextStep[] {
  const budget = largerBudget(facts, command);
  const needsTime = splitCostMetric(lead.metric) !== null || (!lacksSamples(lead, facts) && mayMorePairsHelp(lead));
  if (budget === null || isSurelyWorse(lead) || !needsTime) return [];
  return [
    { text: `If this happens often, set \`budget: ${budget}\` for "${plan}", and raise the suite's budget to match.` },
  ];
}

/** How to find out why a build is worse, or why it is worse than after the `earlier` change. */
export function causeStep(
  change: PairedChange,
  { bisect, isProfiled }: Partial<StepFacts>,
  earlier?: PairedChange,
): NextStep {
  const limit = earlier === undefined ? bisectLimit(change) : limitBetween(earlier, change);
  const goal = earlier === undefined ? "Find the commit" : "Find the commit that made the regression larger";
  if (bisect !== undefined) {
    const why =
      earlier !== undefined || limit === change.limit.text ? "" : ", with a limit that the change clearly exceeds";
    return { text: `${goal}${why}:`, command: extendedCommand(bisect, ["--limit", limit]) };
  }
  const section = splitCostMetric(change.metric) === null ? DIAGNOSIS_TITLES.server : DIAGNOSIS_TITLES.profile;
  if (isProfiled)
    return {
      text: `Look for the cause under "${section}" in the comparison's HTML report.`,
      onPage: { text: "Look for the cause under", section },
    };
  return {
    text: `${goal}: run \`faultline bisect\` on the commits of both builds, with \`--limit ${shellWord(limit)}\`.`,
  };
}

/** The change's own limit if it is clearly exceeded, and otherwise half of the change. */
function bisectLimit({ metric, change, limit, status }: PairedChange): string {
  const isClear = limit.factor !== undefined || change / limit.share >= BISECT_MARGIN;
  return status === "FAIL" && isClear ? limit.text : halfOfChange(metric, change, limit.share > 0);
}

/** A limit that the relative `change` clearly exceeds. */
export function halfOfChange(metric: string, change: number, isHigherWorse: boolean): string {
  const percent = 100 * Math.min(Math.abs(change) / 2, LIMIT_MAX.share);
  return `${metric} ${isHigherWorse ? "+" : "-"}${Number(percent.toPrecision(2))}%`;
}

/** A limit that only the `later` change exceeds, so that a bisection does not stop at the earlier one. */
function limitBetween(earlier: PairedChange, later: PairedChange): string {
  const ratio = Math.sqrt((1 + earlier.change) * (1 + later.change));
  if (ratio >= 2 || splitCostMetric(later.metric) !== null)
    return `${later.metric} ${Number(Math.min(ratio, LIMIT_MAX.factor).toFixed(1))}x`;
  return `${later.metric} ${ratio > 1 ? "+" : ""}${Number((100 * (ratio - 1)).toPrecision(2))}%`;
}

/** A pair without the metric counts against a factor, whereas a percentage only needs enough other pairs. */
function lacksSamples({ pairs, limit }: PairedChange, { changes }: StepFacts): boolean {
  const allPairs = Math.max(...changes.map((change) => change.pairs));
  return pairs <= allPairs / 2 || (limit.factor !== undefined && pairs < allPairs);
}

/** Whether the interval of `PAIRS_MAX` pairs would exclude either no change or the limit, if the estimate stayed. */
function mayMorePairsHelp({ pairs, change, limit, spread = 0 }: PairedChange): boolean {
  const estimate = Math.sign(limit.share) * Math.log1p(change);
  const margin = Math.max(estimate, Math.abs(Math.log1p(limit.share)) - estimate);
  return pairs < PAIRS_MAX && (HALF_WIDTH * spread) / Math.sqrt(PAIRS_MAX) < margin;
}

/** The budget for all pairs, such as "30m". Null if `command` already has that much. */
function largerBudget({ fullBudgetMs = DEFAULT_FULL_BUDGET_MS }: StepFacts, command: string): string | null {
  const words = shellWords(command) ?? [];
  const given = words.findLast((word, i) => words[i - 1] === "--budget" || word.startsWith("--budget=")) ?? "";
  const givenMs = parseDurationMs(given.replace("--budget=", "")) ?? 0;
  return givenMs >= fullBudgetMs ? null : `${Math.ceil(fullBudgetMs / 60_000)}m`;
}

function withBudget(command: string, budget: string): string {
  return editedCommand(command, (words) => {
    const index = words.lastIndexOf("--budget");
    return index < 0 ? [...words, "--budget", budget] : words.toSpliced(index + 1, 1, budget);
  });
}

/** The changes that prevent a pass until they are fixed or accepted: the failed ones, or else the surely worse. */
export function changesToAccept(changes: readonly PairedChange[]): readonly PairedChange[] {
  const failed = changes.filter(({ status }) => status === "FAIL");
  return failed.length > 0 ? failed : changes.filter((change) => change.limit.required && isSurelyWorse(change));
}

/** The limits that accept all `changes`. Null if one of them is larger than any limit can be. */
export function raisedLimits(changes: readonly PairedChange[]): readonly string[] | null {
  const raised = changes.flatMap((change) => raisedLimit(change) ?? []);
  return raised.length === changes.length ? raised : null;
}

/**
 * A limit that accepts the measured change: the old limit applied on top of it. A limit close to the change would stay
 * undecided. Null if the result exceeds `LIMIT_MAX`.
 */
function raisedLimit({ metric, change, limit }: PairedChange): string | null {
  const ratio = (1 + change) * (1 + limit.share);
  if (limit.factor !== undefined) {
    const factor = Math.round(Math.max(ratio, 1 / ratio));
    return factor > LIMIT_MAX.factor ? null : `${metric} ${factor}x`;
  }
  const percent = Math.ceil(Math.abs(ratio - 1) * 100);
  if (limit.share < 0) return percent >= 100 ? null : `${metric} -${percent}%`;
  return percent > LIMIT_MAX.share * 100 ? null : `${metric} +${percent}%`;
}
