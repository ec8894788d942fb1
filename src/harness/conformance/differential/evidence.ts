/** What the differential test contributes to the outcome. */

import { siteOf } from "../../model/failure.ts";
import { clip, formatCount, plural } from "../../model/format.ts";
import { about, type Evidence, withDetails } from "../../model/outcome.ts";
import { crashWith } from "../../policy/identify.ts";
import { waive } from "../../policy/waivers.ts";
import type { BuildDifference, ChangedField, DifferentialResult } from "./differential.ts";

export const DIFFERENTIAL_CHECK = "differential";

const VALUE_MAX_CHARACTERS = 100;
const STACK_LINES_MAX = 4;
const DETAILS_MAX = 8;
const NAMED_METRICS_MAX = 10;

function comparedRequests({ scenarios }: DifferentialResult): number {
  return scenarios.reduce((sum, { compared }) => sum + compared, 0);
}

/** "12,000 requests compared with etcd@3.7.3: no difference". */
export function differentialText(result: DifferentialResult): string {
  const counts = [
    [crashesOf(result).length, "crash", "crashes"],
    [changesOf(result).length, "difference", "differences"],
    [result.unrepeated.length + result.noise.length, "unconfirmed change", "unconfirmed changes"],
  ] as const;
  const found =
    counts.flatMap(([count, one, many]) => (count === 0 ? [] : plural(count, one, many))).join(", ") || "no difference";
  const caveat = result.isSameStore ? "" : " (another store, so differences only warn)";
  return `${plural(comparedRequests(result), "request")} compared with ${result.against}${caveat}: ${found}`;
}

/** The differences other than crashes. */
export function changesOf({ differences }: DifferentialResult): readonly BuildDifference[] {
  return differences.filter(({ crash }) => crash === undefined);
}

/** For each site of a crash, the calls that it has interrupted. */
function crashesOf({ differences }: DifferentialResult): readonly (readonly BuildDifference[])[] {
  const crashes = differences.filter(({ crash }) => crash !== undefined);
  return [...Map.groupBy(crashes, ({ actual }) => siteOf(actual)).values()];
}

export function changeText({ rule, previous, actual, replays }: ChangedField): string {
  const text = `${rule} was ${clip(previous, VALUE_MAX_CHARACTERS)}, and is now ${clip(actual, VALUE_MAX_CHARACTERS)}`;
  if (replays === undefined || (replays.actual === replays.total && replays.previous === 0)) return text;
  return `${text} (in ${replays.actual} of ${plural(replays.total, "replay")}, and in ${replays.previous} of the previous build)`;
}

export function stepLines({ steps, omittedSteps }: BuildDifference): readonly string[] {
  return omittedSteps === 0 ? steps : [`(${plural(omittedSteps, "earlier step")})`, ...steps];
}

/** With `isOfExtraSeed`, each failure names its seed, which the user needs in order to reproduce it. */
export function evidenceOfDifferential(
  target: string,
  result: DifferentialResult,
  isOfExtraSeed = false,
): readonly Evidence[] {
  const where = isOfExtraSeed ? `${target} with seed ${result.seed}` : target;
  const topic = { ...about("check", DIFFERENTIAL_CHECK), subject: `differential test of ${where}` };
  const crashes = crashesOf(result).map((calls) => evidenceOfCrash(where, calls));
  // Rank changed responses below any crash, because a change may be intended and a crash never is.
  const harm = crashes.length > 0 ? "difference" : "response";
  const changes = changesOf(result).map((difference): Evidence => ({ ...evidenceOfChange(where, difference), harm }));
  const differences = [...crashes, ...changes]
    .map((evidence) => (isOfExtraSeed ? ofExtraSeed(evidence, result.seed) : evidence))
    .map((evidence) => (result.isSameStore ? evidence : waive("different-stores", evidence)));
  const warnings = warningsOf(result).map((summary): Evidence => ({ ...topic, kind: "warning", summary }));
  const doubt = doubtOf(result);
  const own: Evidence =
    doubt === null
      ? { ...topic, kind: "pass", summary: differentialText(result), durationMs: result.durationMs }
      : { ...topic, kind: "inconclusive", cause: "no-result", ...doubt };
  return [...differences, ...warnings, own];
}

function evidenceOfChange(where: string, difference: BuildDifference): Evidence {
  const { rule, rules, classes, isVarying, missingInGateway } = difference;
  return {
    ...about("check", DIFFERENTIAL_CHECK),
    subject: `${rule} on ${where}`,
    kind: "violation",
    summary: `Changed response: ${changeText(difference)}`,
    details: stepLines(difference),
    failures: classes.map((name) => ({ kind: "violation", check: DIFFERENTIAL_CHECK, rule, class: name })),
    difference: { rules, ...(isVarying && { isVarying }) },
    ...(missingInGateway !== undefined && { missingInGateway }),
  };
}

function evidenceOfCrash(where: string, calls: readonly BuildDifference[]): Evidence {
  const shortest = calls[0] as BuildDifference;
  const { signature, stack = [], logs } = shortest.crash ?? {};
  return {
    ...about("check", DIFFERENTIAL_CHECK),
    subject: `${shortest.rule} on ${where}`,
    kind: "crash",
    summary: `A member of ${where} crashed during ${shortest.call} in the differential test: ${signature ?? shortest.actual}`,
    details: [
      ...stepLines(shortest),
      ...stack.slice(0, STACK_LINES_MAX),
      ...(logs === undefined ? [] : [`logs: ${logs}`]),
    ],
    failures: [crashWith(signature ?? undefined)],
    difference: { rules: calls.map(({ rule }) => rule) },
  };
}

function ofExtraSeed(evidence: Evidence, seed: number): Evidence {
  const difference = { rules: [], ...evidence.difference, isOfExtraSeed: true } as const;
  return withDetails({ ...evidence, difference }, [`to send these requests again, use --differential --seed ${seed}`]);
}

/** The end of a finding's details, which has the request that differs. */
export function lastDetails(details: readonly string[]): readonly string[] {
  return details.length <= DETAILS_MAX
    ? details
    : ["(the report has the earlier steps)", ...details.slice(1 - DETAILS_MAX)];
}

/**
 * Why the test is inconclusive, or null. An accepted difference may cut some scenarios short, but a pass requires that
 * most requests were compared and that no change is undecided.
 */
function doubtOf(result: DifferentialResult): Pick<Evidence, "summary" | "details" | "isOfPreviousBuild"> | null {
  const { scenarios, isSameStore } = result;
  const compared = comparedRequests(result);
  const uncompared = scenarios.reduce((sum, scenario) => sum + scenario.uncompared, 0);
  if (compared === 0 || (isSameStore && compared < uncompared)) {
    const summary = `The differential test compared only ${formatCount(compared)} of ${plural(compared + uncompared, "request")}`;
    const failed = scenarios.filter(({ hasPreviousFailed }) => hasPreviousFailed);
    const lost = failed.reduce((sum, scenario) => sum + scenario.uncompared, 0);
    if (2 * lost <= uncompared) return { summary };
    return { summary, details: failed.slice(0, 1).flatMap(({ reason }) => reason ?? []), isOfPreviousBuild: true };
  }
  const undecided = scenarios.find(({ isUndecided }) => isUndecided);
  if (undecided === undefined || !isSameStore) return null;
  return { summary: `The differential test did not finish the scenario ${undecided.name}: ${undecided.reason}` };
}

function warningsOf({ against, scenarios, unrepeated, noise, lostMetrics }: DifferentialResult): readonly string[] {
  const lost = (change: "vanished" | "stopped", text: string): readonly string[] => {
    const names = lostMetrics.filter((metric) => metric.change === change).map(({ name }) => name);
    const listed = `${names.slice(0, NAMED_METRICS_MAX).join(", ")}${names.length > NAMED_METRICS_MAX ? ", …" : ""}`;
    return names.length === 0 ? [] : [`${plural(names.length, "metric has", "metrics have")} ${text}: ${listed}`];
  };
  return [
    ...unrepeated.map((change) => `A change did not repeat in every replay: ${changeText(change)}`),
    ...noise.map((rule) => `${rule} also varies between runs of ${against}, so chance may explain its change`),
    ...lost("vanished", "vanished"),
    ...lost("stopped", "stopped counting"),
    ...scenarios.flatMap(({ name, uncompared, reason, hasPreviousFailed }) => {
      const where = hasPreviousFailed ? ` on ${against}` : "";
      return uncompared === 0
        ? []
        : `The scenario ${name} ended ${plural(uncompared, "request")} early${where}: ${reason}`;
    }),
  ];
}
