/** Waives the failures of a run or a hunt that the suite's `known` list names. */

import { cutShortWarning } from "../../conformance/cut-short.ts";
import {
  CONFORMANCE_CHECKS,
  type Failure,
  failureText,
  narrowestClass,
  ODD_ERROR_SHAPE,
  ROW_CHECK,
  severestKind,
  shapeInRowClass,
  siteOf,
  splitClass,
  stuckOfLabel,
  unavailable,
  type Violation,
} from "../../model/failure.ts";
import { harmField, harmRank } from "../../model/harm.ts";
import {
  about,
  type Evidence,
  failuresIn,
  harmOf,
  isFailure,
  isOfLogs,
  sourceName,
  withSuffix,
} from "../../model/outcome.ts";
import { withoutOfficial } from "../../model/plan.ts";
import { withDoubtsOfAccepted } from "../../policy/accepted-doubts.ts";
import { harmOfFailures } from "../../policy/anomaly-classes.ts";
import { watchRulesOf } from "../../policy/known-issues.ts";
import { type FailurePattern, matchesAny } from "../../policy/match.ts";
import { waive } from "../../policy/waivers.ts";
import type { Registry } from "../../registry.ts";
import type { Attempt } from "../attempt.ts";
import type { KnownFailure } from "../suite.ts";
import { afterKnownEnds } from "./early-ends.ts";

/**
 * The watch rules whose violation means lost events. A `known` entry must name them explicitly, because it may have
 * been written for a lesser bug.
 */
const LOSS_RULES: readonly string[] = ["Reliable", "Resumable"];

/** Checks whose rules a `known` entry of release e8000bac could not name. Such an entry draws no warning. */
const RULE_IS_OPTIONAL: readonly string[] = ["lease", "lock"];

/** The number of classes, and of reasons, that the summary of a known failure names. */
const NAMED_MAX = 3;

/** Stands for a check in `known` entries. */
export const LIVENESS = "liveness";

/** The `target` of an entry for a bug that every build of Go etcd has, however the suite or `--target` names it. */
export const ANY_GO_ETCD = "etcd@*";

/** The rules of a check, or an empty list if the check is a single rule. */
export function rulesOfCheck(check: string, { checks }: Registry): readonly string[] {
  return checks.find(({ name }) => name === check)?.rules ?? [];
}

/** The suite's known failures for one plan on one target. A release has the same ones with and without `+official`. */
export function knownOf(
  known: readonly KnownFailure[],
  { plan, target }: Pick<Attempt, "plan" | "target">,
): readonly KnownFailure[] {
  return known.filter((one) => one.plan === plan && withoutOfficial(one.target) === withoutOfficial(target));
}

/** Describes an entry: "watch, issue 15220" or 'crash "index out of range"'. */
export function knownText({ check, crash, stuck, limit, issue }: KnownFailure): string {
  const what = stuck === undefined ? "" : ` (${stuck.join(", ")})`;
  return `${limit ?? check ?? `crash "${crash}"`}${what}${issue === null ? "" : `, issue ${issue}`}`;
}

/** A hunt's evidence, with each finding that the entries cover in full turned into a known one. */
export function withKnownFindings(
  attempt: Attempt,
  entries: readonly KnownFailure[],
  registry: Registry,
): readonly Evidence[] {
  const findings = attempt.evidence.map((evidence) => matchFinding(evidence, entries, registry));
  const found = failuresIn(attempt.evidence.filter(({ kind }) => isFailure(kind)));
  return [...withDoubtsOfAccepted(findings), ...classWarnings(entries, found, registry)];
}

/** Like `withKnownFindings`, for the conformance test. */
export function withKnownRows(
  attempt: Attempt,
  entries: readonly KnownFailure[],
  registry: Registry,
): readonly Evidence[] {
  const rows = attempt.evidence.map((evidence) => matchConformance(evidence, entries, registry));
  return [...rows, ...cutShortWarning(rows, "known-failure")];
}

/** Like `withKnownFindings`, for the run of a plan. */
export function withKnownOfRun(
  attempt: Attempt,
  entries: readonly KnownFailure[],
  registry: Registry,
): readonly Evidence[] {
  const ofCrashes = knownCrashes(attempt, entries);
  const matched = attempt.evidence.flatMap((evidence) => {
    if (evidence.kind === "violation") return matchViolation(evidence, attempt, entries, registry);
    if (isOfLogs(evidence)) return matchFinding(evidence, entries, registry);
    if (evidence.kind === "crash") return asKnown(evidence, ofCrashes);
    if (evidence.kind === "liveness") {
      const named = entries.filter(({ stuck }) => stuck !== undefined);
      return matchFinding(evidence, named, registry);
    }
    return ofCrashes.length > 0 ? afterKnownCrashes(evidence, attempt) : evidence;
  });
  return afterKnownEnds(withDoubtsOfAccepted(matched), attempt);
}

/** Waives a doubt that the run's crashes explain. All of them must be known. */
export function afterKnownCrashes(evidence: Evidence, { doubtsBesideCrashes }: Attempt): Evidence {
  const isUnrelated = doubtsBesideCrashes?.some((cause) => cause === evidence.cause);
  return isUnrelated ? evidence : waive("after-known-crash", evidence);
}

/** A row that was not tested carries the failures of the rows that explain why. */
function matchConformance(evidence: Evidence, entries: readonly KnownFailure[], registry: Registry): Evidence {
  if (evidence.kind !== "inconclusive") return matchFinding(evidence, entries, registry);
  const { failures = [] } = evidence;
  const isListed = (failure: Failure): boolean => entries.some((entry) => coversFailure(entry, failure, registry));
  return failures.length > 0 && failures.every(isListed) ? waive("after-known-row", evidence) : evidence;
}

/** A finding or an outage is known only if each of its symptoms is. Otherwise it is as severe as those that are not. */
function matchFinding(finding: Evidence, entries: readonly KnownFailure[], registry: Registry): Evidence {
  const symptoms = finding.failures ?? [];
  const matches = entries.filter((entry) => symptoms.some((symptom) => coversFailure(entry, symptom, registry)));
  if (matches.length === 0 || !isFailure(finding.kind)) return finding;
  const unlisted = symptoms.filter((symptom) => !matches.some((entry) => coversFailure(entry, symptom, registry)));
  if (unlisted.length === 0) return asKnown(finding, matches);
  const note = `not listed as known: ${unlisted.map(failureText).join("; ")}`;
  return { ...finding, summary: `${finding.summary} (${note})`, kind: severestKind(unlisted) };
}

/** Whether the entry covers the failure. If a violation names no rule, the entry must cover all rules of its check. */
export function coversFailure(entry: KnownFailure, failure: Failure, registry: Registry): boolean {
  const patterns = patternsOf(entry, registry);
  const possible = failure.kind === "violation" ? perRule(failure, rulesOfCheck(failure.check, registry)) : [failure];
  return possible.every((candidate) => matchesAny(candidate, patterns));
}

/**
 * What an entry covers in a hunt or the conformance test, which keep only the sites of crashes.
 * The crashes of a plan's run are not matched with these patterns.
 */
function patternsOf(entry: KnownFailure, registry: Registry): readonly FailurePattern[] {
  const { check, crash, class: classes = [undefined] } = entry;
  if (check === null) return crash === null ? [] : [{ crash: siteOf(crash) }];
  if (entry.stuck !== undefined) return entry.stuck.map(stuckOfLabel).map(unavailable);
  const declared = CONFORMANCE_CHECKS.includes(check) ? entry.rules : rulesOfCheck(check, registry);
  const rules = declared.length === 0 ? [undefined] : rulesCovered(entry, declared);
  const violations = rules.flatMap((rule) =>
    classes.map((name) => {
      const shape = check === ROW_CHECK ? shapeInRowClass(name ?? "") : undefined;
      if (shape !== undefined) return { check, rule, class: "wrong", shape };
      if (check === "converged" && name) return { check, rule, ...splitClass(name) };
      return { check, rule, class: name === "" ? null : name };
    }),
  );
  // Up to 0.5.0, a row with a single unexpected error had the class `unsupported`, so that class still covers it.
  if (check === ROW_CHECK && entry.class?.includes("unsupported"))
    return [...violations, ...rules.map((rule) => ({ check, rule, shape: ODD_ERROR_SHAPE }))];
  return check === LIVENESS ? [{ kind: "liveness" }, ...violations] : violations;
}

/** Expands a violation that names no rule into one for each of `rules`, since it may belong to any of them. */
function perRule(violation: Violation, rules: readonly string[]): readonly Violation[] {
  return violation.rule === undefined && rules.length > 0 ? rules.map((rule) => ({ ...violation, rule })) : [violation];
}

/**
 * The entries that match the crashes of a plan's run, as logged or as a hunt prints them. An entry's own numbers and
 * paths count here. Empty unless every crash is listed.
 */
function knownCrashes({ crashes }: Attempt, entries: readonly KnownFailure[]): readonly KnownFailure[] {
  const matches = crashes.flatMap((signature) => {
    const spellings = signature === null ? [] : [signature, siteOf(signature)];
    const isListed = ({ crash }: KnownFailure): boolean =>
      crash !== null && spellings.some((site) => matchesAny({ kind: "crash", site }, [{ crash }]));
    return entries.find(isListed) ?? [];
  });
  return matches.length === crashes.length ? matches : [];
}

function matchViolation(
  violation: Evidence,
  attempt: Attempt,
  all: readonly KnownFailure[],
  registry: Registry,
): readonly Evidence[] {
  const check = sourceName(violation, "check");
  const entries = all.filter((entry) => entry.check === check);
  if (check === null || entries.length === 0) return [violation];
  const found = violationsIn(violation, check, attempt.rules[check] ?? rulesOfCheck(check, registry));
  const unlisted = found.filter((failure) => !entries.some((entry) => coversFailure(entry, failure, registry)));
  if (unlisted.length > 0) {
    const isByClass = entries.some((entry) => entry.class !== undefined);
    const names = unlisted.map((failure) =>
      [failure.rule ?? [], isByClass ? (narrowestClass(failure) ?? "no class") : []].flat().join(", "),
    );
    const summary = `Consistency violation (${check}: ${[...new Set(names)].join("; ")}), which is not listed as known`;
    // Rank by the unlisted failures only, so that a known lost write does not move a minor difference to the top.
    const harm = harmOfFailures(unlisted);
    const open = harmRank(harm) > harmRank(harmOf(violation)) ? { ...violation, ...harmField(harm) } : violation;
    return [{ ...open, summary, details: [open.summary, ...(open.details ?? [])] }];
  }
  const matches = entries.filter((entry) => found.some((failure) => coversFailure(entry, failure, registry)));
  const needsRule = rulesOfCheck(check, registry).length > 0 && !RULE_IS_OPTIONAL.includes(check);
  const lacksRule = needsRule && matches.some((entry) => rulesNamed(entry) === undefined);
  return [
    asKnown(
      violation,
      matches,
      found.flatMap((failure) => narrowestClass(failure) ?? []),
    ),
    ...(lacksRule ? [vagueEntryWarning(check, "rule", new Set(found.flatMap(({ rule }) => rule ?? [])))] : []),
    ...classWarnings(matches, found, registry),
  ];
}

/** The violations that a failed check found. One that names no rule may be of any that the check `violated`. */
function violationsIn({ failures = [] }: Evidence, check: string, violated: readonly string[]): readonly Violation[] {
  const recorded = failures.filter((failure) => failure.kind === "violation");
  const found: readonly Violation[] = recorded.length > 0 ? recorded : [{ kind: "violation", check }];
  return found.flatMap((violation) => perRule(violation, violated));
}

/** Warns of each entry without `class` that covers several classes, which are probably several bugs. */
function classWarnings(
  entries: readonly KnownFailure[],
  found: readonly Failure[],
  registry: Registry,
): readonly Evidence[] {
  const violations = found.filter((failure) => failure.kind === "violation");
  return entries.flatMap((entry) => {
    if (entry.check === null || entry.class !== undefined) return [];
    const covered = violations.filter((failure) => coversFailure(entry, failure, registry));
    const classes = new Set(covered.flatMap((failure) => failure.class ?? []));
    return classes.size > 1 ? vagueEntryWarning(entry.check, "class", classes) : [];
  });
}

function vagueEntryWarning(check: string, key: "rule" | "class", seen: ReadonlySet<string>): Evidence {
  const summary = `The known failure of ${check} names no ${key} and may hide other bugs: add \`${key}: [${[...seen].join(", ")}]\`, without those that its bug does not cause`;
  return { ...about("check", check), kind: "warning", summary };
}

/** The rules that an entry names, directly or through its issue ("15220", "#15220" or a URL). */
function rulesNamed({ check, rules, issue }: KnownFailure): readonly string[] | undefined {
  if (rules.length > 0) return rules;
  return check === "watch" ? watchRulesOf(/\d+$/.exec(issue ?? "")?.[0] ?? "") : undefined;
}

function rulesCovered(entry: KnownFailure, all: readonly string[]): readonly string[] {
  return rulesNamed(entry) ?? all.filter((rule) => !LOSS_RULES.includes(rule));
}

/**
 * The failure, waived for the entries that match it. It is unchanged if there are none. The shown summary also names
 * the `classes` that were found, and the entries' reasons.
 */
export function asKnown(
  failure: Evidence,
  entries: readonly KnownFailure[],
  classes: readonly string[] = [],
): Evidence {
  if (entries.length === 0) return failure;
  const issues = [...new Set(entries.flatMap(({ issue }) => issue ?? []))];
  const reasons = entries.flatMap(({ reason }) => reason || []);
  const known = issues.length === 0 ? "known" : `known, issue ${issues.join(", ")}`;
  const note = [known, ...labelled("class", classes), ...labelled("reason", reasons)].join("; ");
  const linked = issues.length === 0 ? failure : { ...failure, issues: [...(failure.issues ?? []), ...issues] };
  return waive("known-failure", withSuffix(linked, ` (${note})`));
}

function labelled(label: string, texts: readonly string[]): readonly string[] {
  const distinct = [...new Set(texts)];
  const named = distinct.slice(0, NAMED_MAX).map((text) => `${label}: ${text}`);
  return distinct.length > NAMED_MAX ? [...named, `and ${distinct.length - NAMED_MAX} more`] : named;
}
