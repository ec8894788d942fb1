/** Matches a run's violations and crashes against the suite's `known` list. */

import { about, type Evidence, sourceName } from "../model/outcome.ts";
import type { Registry } from "../registry.ts";
import { type Anomaly, type Failure, siteOf } from "../reproduce/trials/failure.ts";
import type { Attempt } from "./attempt.ts";
import type { KnownFailure } from "./suite.ts";

/**
 * The watch guarantees that known etcd issues violate, by issue number. Used for `known` entries that name an issue but
 * no rule.
 */
const RULES_OF_ISSUE: ReadonlyMap<string, readonly string[]> = new Map([
  ["15220", ["Bookmarkable"]],
  ["15271", ["Ordered", "Unique"]],
  ["17529", ["Reliable"]],
  ["18089", ["Resumable", "Reliable"]],
  ["19179", ["Resumable", "Reliable"]],
  ["20221", ["Resumable"]],
]);

/**
 * The watch rules whose violation means lost events. A `known` entry must name them explicitly, because it may have
 * been written for a lesser bug.
 */
const LOSS_RULES: readonly string[] = ["Reliable", "Resumable"];

/** Checks whose rules a `known` entry of release e8000bac could not name. Such an entry draws no warning. */
const RULE_IS_OPTIONAL: readonly string[] = ["lease", "lock"];

/** Stands for a check in the `known` entries of a hunt. */
export const LIVENESS = "liveness";

/** The rules of a check, or an empty list if the check is a single rule. */
export function rulesOfCheck(check: string, { checks }: Registry): readonly string[] {
  return checks.find(({ name }) => name === check)?.rules ?? [];
}

/** The suite's known failures for one plan on one target. */
export function knownOf(
  known: readonly KnownFailure[],
  { plan, target }: Pick<Attempt, "plan" | "target">,
): readonly KnownFailure[] {
  return known.filter((one) => one.plan === plan && one.target === target);
}

/** Describes an entry: "watch, issue 15220" or 'crash "index out of range"'. */
export function knownText({ check, crash, issue }: KnownFailure): string {
  return `${check ?? `crash "${crash}"`}${issue === null ? "" : `, issue ${issue}`}`;
}

/** The run's evidence, with each violation and crash that the entries cover in full turned into a known failure. */
export function withKnown(attempt: Attempt, known: readonly KnownFailure[], registry: Registry): readonly Evidence[] {
  const entries = knownOf(known, attempt);
  const { causes } = attempt;
  if (causes !== undefined)
    return attempt.evidence.map((one) => {
      const matches = entries.filter((entry) => coversFinding(entry, causes[one.subject], registry));
      return matches.length > 0 ? asKnown(one, matches) : one;
    });
  const crash = knownCrashes(attempt, entries);
  return attempt.evidence.flatMap((one): readonly Evidence[] => {
    if (one.kind === "violation") return matchViolation(one, attempt, entries, registry);
    if (crash === null) return [one];
    if (one.kind === "crash") return [asKnown(one, crash)];
    // After a known crash, the member can be neither faulted nor checked. Unless the resulting inconclusive evidence is
    // excused, no such run could pass.
    const followsFromCrash = one.source?.type === "run" || one.source?.type === "check";
    return [one.kind === "inconclusive" && followsFromCrash ? { ...one, kind: "warning" } : one];
  });
}

/** Whether the entry names a hunt's finding. A hunt has no plan to correct, so a stuck cluster can be named too. */
function coversFinding(entry: KnownFailure, found: Failure | Anomaly | undefined, registry: Registry): boolean {
  if (found?.kind === "crash") return entry.crash !== null && found.site?.includes(siteOf(entry.crash)) === true;
  if (found?.kind === "liveness") return entry.check === LIVENESS;
  if (found?.kind !== "violation" || entry.check !== found.check) return false;
  const rules = rulesCovered(entry, rulesOfCheck(found.check, registry));
  return (found.rule === undefined || rules.includes(found.rule)) && entry.class?.includes(found.class ?? "") !== false;
}

/** The entries that match the run's crashes. Returns null unless there was a crash and every crash is listed. */
function knownCrashes({ crashes }: Attempt, entries: readonly KnownFailure[]): readonly KnownFailure[] | null {
  const matches = crashes.flatMap(
    (signature) => entries.find(({ crash }) => crash !== null && signature?.includes(crash)) ?? [],
  );
  return crashes.length > 0 && matches.length === crashes.length ? matches : null;
}

function matchViolation(
  violation: Evidence,
  attempt: Attempt,
  all: readonly KnownFailure[],
  registry: Registry,
): readonly Evidence[] {
  const check = sourceName(violation, "check");
  const entries = all.filter((one) => one.check === check);
  if (check === null || entries.length === 0) return [violation];
  const rules = rulesOfCheck(check, registry);
  if (rules.length === 0) return [asKnown(violation, entries)];
  const violated = attempt.rules[check] ?? rules;
  const unlisted = violated.filter((rule) => !entries.some((one) => rulesCovered(one, rules).includes(rule)));
  if (unlisted.length > 0) {
    const summary = `Consistency violation (${check}: ${unlisted.join(", ")}), which is not listed as known`;
    return [{ ...violation, summary, details: [violation.summary, ...(violation.details ?? [])] }];
  }
  const matches = entries.filter((one) => rulesCovered(one, rules).some((rule) => violated.includes(rule)));
  const advice = `The known failure of ${check} names no rule and may hide other bugs: add \`rule: [${violated.join(", ")}]\``;
  const isVague = !RULE_IS_OPTIONAL.includes(check) && matches.some((one) => rulesNamed(one) === undefined);
  const warnings = isVague ? [{ ...about("check", check), kind: "warning", summary: advice } as const] : [];
  return [asKnown(violation, matches), ...warnings];
}

/** The rules that an entry names, directly or through its issue ("15220", "#15220" or a URL). */
function rulesNamed({ check, rules, issue }: KnownFailure): readonly string[] | undefined {
  if (rules.length > 0) return rules;
  return check === "watch" ? RULES_OF_ISSUE.get(/\d+$/.exec(issue ?? "")?.[0] ?? "") : undefined;
}

function rulesCovered(entry: KnownFailure, all: readonly string[]): readonly string[] {
  return rulesNamed(entry) ?? all.filter((rule) => !LOSS_RULES.includes(rule));
}

function asKnown(failure: Evidence, entries: readonly KnownFailure[]): Evidence {
  const issues = [...new Set(entries.flatMap(({ issue }) => issue ?? []))];
  const note = issues.length === 0 ? "known" : `known, issue ${issues.join(", ")}`;
  return { ...failure, kind: "known", summary: `${failure.summary} (${note})` };
}
