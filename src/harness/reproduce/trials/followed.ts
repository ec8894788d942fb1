/** Decides what `shrink`, `fixed` and `bisect` follow from run to run: a failure, or a missed threshold. */
import { assert } from "../../../base/assert.ts";
import { shellWord } from "../../../base/shell-word.ts";
import { knownMetrics, unitOf, whyTooShort } from "../../metrics/known.ts";
import { readThresholds, unknownMetricText } from "../../metrics/thresholds.ts";
import { type Failure, failureText, followedName } from "../../model/failure.ts";
import { standardName } from "../../model/metric.ts";
import { sourceName } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import type { Threshold, ThresholdResult } from "../../model/threshold.ts";
import { includesFailure } from "../../policy/match.ts";
import { measuredText } from "../../report/text/threshold.ts";
import { RunError } from "../../run/error.ts";
import { requireSelectable, selectFailure, splitName } from "./selection.ts";
import {
  asMissedIn,
  type Failed,
  type FollowedThreshold,
  limitsText,
  missedIn,
  reproductionIn,
  resultIn,
} from "./thresholds.ts";

export type Followed = Failure | FollowedThreshold;

/** A metric's name, which a limit may follow. */
const THRESHOLD_NAME = /^(?:threshold )?([^\s(<>.]+\.[^\s(<>]+\.[^\s(<>]+)\s*([<>].*)?$/;

export function hasFollowed(run: Failed, followed: Followed): boolean {
  return followed.kind === "threshold"
    ? reproductionIn(run, followed).verdict === "missed"
    : includesFailure(run.failures, followed);
}

/** Whether the threshold with this text is followed. */
export function isFollowedLimit(followed: Followed | null, text: string): boolean {
  return followed?.kind === "threshold" && followed.limits.some((limit) => limit.text === text);
}

/** What to follow after `run`. The first run that misses a threshold decides which other misses are the same. */
export function followedAfter(run: Failed, followed: Followed): Followed {
  return followed.kind === "threshold" && hasFollowed(run, followed) ? asMissedIn(run, followed) : followed;
}

/** The name in JSON and in messages. */
export function nameOf(followed: Followed): string {
  return followed.kind === "threshold" ? `threshold ${limitsText(followed)}` : followedName(followed);
}

/** Like `nameOf`, with a violation's class and shape. */
export function textOf(followed: Followed): string {
  return followed.kind === "threshold" ? nameOf(followed) : failureText(followed);
}

/**
 * What to follow, given the value of `--check` and the run in `source`, which is null for a plan file or a pack. A
 * threshold is chosen only if `name` asks for it, or if that run has no other failure. Returns null if nothing is
 * recorded, so that new runs must show a failure first. Throws `RunError` if `name` cannot be followed.
 */
export function chooseFollowed(
  source: string,
  recorded: Failed | null,
  plan: Plan,
  name: string | undefined,
): Followed | null {
  if (name !== undefined && THRESHOLD_NAME.test(name) && !plan.checks.includes(name))
    return chooseThreshold(source, recorded, plan, name);
  if (recorded === null) {
    const metrics = readThresholds(plan).thresholds.map(({ figure }) => figure);
    if (name !== undefined) requireSelectable(name, plan.checks, metrics);
    return null;
  }
  const failure = selectFailure(recorded.failures, name);
  if (failure !== null) return failure;
  const missed = missedIn(recorded).map(({ figure }) => figure);
  if (name === undefined) {
    const undecided = recorded.evidence?.find(({ waived }) => waived?.by === "killed-member");
    const result = recorded.thresholds?.find(({ text }) => undecided && text === sourceName(undecided, "threshold"));
    if (result !== undefined) throw undecidedError(source, result.text, result);
    // `--set` may have removed the threshold.
    const kept = missed.find((metric) => thresholdsNamed(metric, readThresholds(plan).thresholds).length > 0);
    return kept === undefined ? null : chooseThreshold(source, recorded, plan, kept);
  }
  const names = new Set([...recorded.failures.map(splitName(name).class ? failureText : followedName), ...missed]);
  throw new RunError(`${source} has no failure "${name}"; it has ${[...names].join(", ") || "none"}`, "usage");
}

/** Follows only the limits that the run has missed: another one could be missed for the opposite reason. */
export function narrowedTo(run: Failed, followed: FollowedThreshold): FollowedThreshold {
  const isMissed = (limit: Threshold): boolean => resultIn(run, { ...followed, limits: [limit] }).verdict === "missed";
  const [first, ...others] = followed.limits.filter(isMissed);
  assert(first !== undefined, "the run has missed the threshold");
  return asMissedIn(run, { ...followed, limits: [first, ...others] });
}

/** The thresholds that `name` selects by their metric, or by their whole text. */
export function thresholdsNamed<One extends Threshold>(name: string, thresholds: readonly One[]): readonly One[] {
  const [, metric = "", limit] = THRESHOLD_NAME.exec(name) ?? [];
  const unspaced = (text: string): string => text.replaceAll(/\s/g, "");
  return thresholds.filter(
    ({ figure, text }) =>
      figure === standardName(metric) &&
      (limit === undefined || unspaced(text.slice(text.search(/[<>]/))) === unspaced(limit)),
  );
}

function chooseThreshold(source: string, recorded: Failed | null, plan: Plan, name: string): FollowedThreshold {
  // `--threshold` may have repeated one of the plan's.
  const planned = [...new Map(readThresholds(plan).thresholds.map((one) => [one.text, one])).values()];
  const [first, ...others] = thresholdsNamed(name, planned);
  if (first === undefined)
    throw new RunError(whyImpossible(name, plan) ?? `${source} ${lackText(name, planned)}`, "usage");
  const followed: FollowedThreshold = { kind: "threshold", limits: [first, ...others] };
  if (recorded === null) return followed;
  const result = resultIn(recorded, followed);
  if (result.verdict === "missed") return narrowedTo(recorded, followed);
  // The run says nothing about a limit that `--set` has added or changed since.
  const isRecorded = ({ text }: Threshold): boolean => (recorded.thresholds ?? []).some((one) => one.text === text);
  if (!followed.limits.every(isRecorded)) return followed;
  if (result.verdict !== "met") throw undecidedError(source, limitsText(followed), result);
  throw new RunError(`${source} met the ${nameOf(followed)}: ${measuredText(result)}`, "usage");
}

function undecidedError(source: string, limits: string, result: ThresholdResult): RunError {
  return new RunError(`${source} could not decide the threshold ${limits}: ${measuredText(result)}`, "usage");
}

/** Why the plan cannot have the threshold that `name` selects, so that adding it would be refused. Null if it can. */
function whyImpossible(name: string, plan: Plan): string | null {
  const [, metric = "", limit] = THRESHOLD_NAME.exec(name) ?? [];
  const known = knownMetrics(plan);
  if (unitOf(metric, known) === undefined) return `--check: ${unknownMetricText(metric, known)}`;
  const thresholds = limit === undefined ? [] : [`${metric} ${limit}`];
  const why = readThresholds({ ...plan, thresholds }).errors[0]?.message ?? whyTooShort(standardName(metric), plan);
  return why === null ? null : `--check: ${why}`;
}

function lackText(name: string, planned: readonly Threshold[]): string {
  const [, metric, limit] = THRESHOLD_NAME.exec(name) ?? [];
  const lacking = limit === undefined ? `on ${metric}` : `${metric} ${limit}`;
  const has = planned.length === 0 ? "" : ` (it has ${planned.map(({ text }) => text).join(", ")})`;
  const setting = shellWord(`thresholds.+=${metric} ${limit ?? "< LIMIT"}`);
  return `has no threshold ${lacking}${has}; add it with --set ${setting}`;
}
