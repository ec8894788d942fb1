/** Describes an unresolved regression, for a suite's outcome and for the trend dashboard. */

import { type MarkedValue, UNMARKED_MIN } from "../../metrics/trends/baseline.ts";
import { hostKind } from "../../metrics/trends/host-kinds.ts";
import type { MetricPoint, Regression, SeriesRun } from "../../metrics/trends/standing.ts";
import { floorOf } from "../../metrics/trends/trends.ts";
import { isSameSource } from "../../model/build.ts";
import { formatChange, formatMetric } from "../../model/format.ts";
import { type Acceptance, runSubject, type SuiteEntry, type SuiteMetric, testedBuild } from "../../model/suite-run.ts";
import { MARK } from "./indicative.ts";
import { metricPhrase } from "./metric-change.ts";

type Levels = Pick<Regression, "first" | "before" | "isBeforeMarked" | "after">;

/** Explains the mark of a baseline. */
export const MARKED_BASELINE_TEXT: string = `a baseline with ${MARK} includes values that may be distorted, because it has fewer than ${UNMARKED_MIN} others`;

/** A value or a baseline, with its mark if it has one. */
export function markedText({ value, isMarked }: MarkedValue, { unit }: Pick<SuiteMetric, "unit">): string {
  return `${isMarked ? MARK : ""}${formatMetric({ value, unit })}`;
}

/** The logarithmic size, for sorting. */
export function regressionSize({ before, after }: Pick<Regression, "before" | "after">): number {
  return Math.abs(Math.log(after / before));
}

/** The baseline or the current level. */
export function levelText(regression: Levels, which: "before" | "after"): string {
  const value = regression[which];
  const { measured } = regression.first;
  // Tiny values, such as no errors at all, were raised to their floor, so show them as "at most". The margin
  // covers the logarithm's rounding.
  const bound = value < floorOf(measured) * 1.001 ? "at most " : "";
  return bound + markedText({ value, isMarked: which === "before" && regression.isBeforeMarked }, measured);
}

/** For example "median get latency rose from 2.00 ms to 6.00 ms (3.00 times)". */
export function levelChangeText(metric: string, change: Levels): string {
  const { before, after } = change;
  const levels = `from ${levelText(change, "before")} to ${levelText(change, "after")}`;
  return `${metricPhrase(metric)} ${after > before ? "rose" : "fell"} ${levels} (${formatChange(after / before)})`;
}

/** For example "reads on ts has regressed: median get latency rose from 2.00 ms to 6.00 ms (3.00 times)". */
export function regressionHeadline(run: SuiteEntry, metric: string, regression: Regression): string {
  const finding = hasMeasured(run, metric)
    ? `${doubtText(regression) === "" ? "has" : "may have"} regressed`
    : "was not measured, so an earlier regression remains unresolved";
  return `${runSubject(run)} ${finding}: ${levelChangeText(metric, regression)}`;
}

/** The builds between which the regression began, and the Node versions if they differ too. */
export function onsetText({ last, first, driftedTo }: Regression): string {
  const end = driftedTo ?? first;
  // Binaries that were built without their commit differ only in their paths.
  const isToldByTarget = buildOf(last) === buildOf(end) && last.run.target !== end.run.target;
  const from = isToldByTarget ? last.run.target : buildOf(last);
  const to = isToldByTarget ? end.run.target : buildOf(end);
  const where = from === to ? `on the same build, ${to}` : `between ${from} and ${to}`;
  const builds = driftedTo === null ? where : `a gradual drift ${where}`;
  const [nodeBefore, nodeAfter] = [last.suiteRun.machine.node, end.suiteRun.machine.node];
  return nodeBefore === nodeAfter ? builds : `${builds}; Node changed too, from ${nodeBefore} to ${nodeAfter}`;
}

/** Why it is uncertain that the build under test has this regression. Returns "" if it is certain. */
export function doubtText({ first, host, inheritedAcross, ownBaseline }: Regression): string {
  if (inheritedAcross === null || ownBaseline !== null) {
    if (host?.isCause !== true) return "";
    return `; the host's ${host.probe} probe changed too, ${speedText(host.ratio)}`;
  }
  const foundOn = hostKind(first.suiteRun.machine);
  if (inheritedAcross === "plan")
    return "; it was open when the plan changed, and the present plan has no baseline from before the regression";
  if (inheritedAcross === "method")
    return "; it was open when the method of measurement changed, and the present one has no baseline from before the regression";
  return `; it is open on another kind of host (${foundOn}), and this host has no baseline from before the regression`;
}

/** Where an inherited regression was confirmed, if the present series has a baseline from before it. Otherwise "". */
export function inheritanceText({ first, inheritedAcross, ownBaseline }: Regression): string {
  if (ownBaseline === null) return "";
  const where =
    inheritedAcross === "host"
      ? `on another kind of host (${hostKind(first.suiteRun.machine)})`
      : `with another ${inheritedAcross === "plan" ? "version of the plan" : "method of measurement"}`;
  const baseline = markedText(ownBaseline, first.measured);
  return `; it was confirmed ${where}, and this one is not back at its own baseline of ${baseline}`;
}

/** Describes the ratio of two times for the same work: "12 % slower", "92 % faster" or "4.00 times slower". */
export function speedText(ratio: number): string {
  const factor = Math.max(ratio, 1 / ratio);
  return `${formatChange(factor).replace("+", "")} ${ratio > 1 ? "slower" : "faster"}`;
}

/** How to find the cause of a regression. */
export function regressionAdvice(regression: Regression): string {
  const { last, first, driftedTo } = regression;
  if (haveSameBuild(last, driftedTo ?? first))
    return "The build is the same, so find out what else changed on that day.";
  if (doubtText(regression) !== "") return "Measure both builds under the same conditions with `faultline compare`.";
  return "Find the commit between these builds with `faultline bisect --limit`.";
}

/** A label may change every night, so it counts only if the builds were not recorded. */
function haveSameBuild(a: MetricPoint, b: MetricPoint): boolean {
  if (a.run.target !== b.run.target) return false;
  if (a.run.build !== undefined && b.run.build !== undefined) return isSameSource(a.run.build, b.run.build);
  return testedBuild(a.run, a.suiteRun) === testedBuild(b.run, b.suiteRun);
}

/** The suite run from which a regression's level is the new baseline, if it is accepted. A drift has no earlier one. */
export function levelStartOf({ first, driftedTo }: Regression): SeriesRun {
  return (driftedTo ?? first).suiteRun;
}

/** For example "the plan changed (phases, keys)". */
export function planChangeText(keys: readonly string[]): string {
  return `the plan changed ${keys.length === 0 ? "with this version of faultline" : `(${keys.join(", ")})`}`;
}

/** The hint with the `accepted` entry that starts a new baseline at the given suite run. */
export function acceptanceText(series: Omit<Acceptance, "since">, since: SeriesRun): string {
  return `to accept it, add to \`accepted\`: ${acceptanceEntry(series, since)}`;
}

/** The entry of `acceptanceText`, as YAML. */
export function acceptanceEntry({ plan, target, metric }: Omit<Acceptance, "since">, { startedAt }: SeriesRun): string {
  const fields = Object.entries({ plan, target, metric, since: startedAt.replace(/\.\d+Z$/, "Z") });
  const yaml = (text: string): string => (/^\w[\w./@=:-]*\w$/.test(text) ? text : JSON.stringify(text));
  return `{ ${fields.flatMap(([key, value]) => (value === undefined ? [] : `${key}: ${yaml(value)}`)).join(", ")} }`;
}

/** The day of a suite run in UTC, such as "2026-01-07". */
export function dateOf({ startedAt }: SeriesRun): string {
  return startedAt.slice(0, 10);
}

function buildOf({ run, suiteRun }: MetricPoint): string {
  return testedBuild(run, suiteRun) ?? "an unknown build";
}

export function hasMeasured({ figures }: SuiteEntry, metric: string): boolean {
  return figures.some(({ name }) => name === metric);
}

/** The subject of the warning about suspected regressions. */
export const SUSPECTED_SUBJECT = "unconfirmed values";

/** The subject of the warning that metrics were not checked for regressions. */
export const UNCHECKED_SUBJECT = "regressions";
