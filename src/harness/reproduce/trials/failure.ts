/** Names the ways in which a run failed, so that `hunt`, `shrink` and `fixed` can recognize the same failure again. */
import { isMembershipTimeout } from "../../faults/members/membership.ts";
import { isRestartTimeout } from "../../faults/members/rolling.ts";
import type { Verdict } from "../../model/verdict.ts";

/** Matches the rule name that starts a finding of a check with several rules: "Ordered: watcher 3 on n1 ...". */
const RULE_PREFIX = /^([A-Z][A-Za-z]*): /;

/**
 * A violation is named by its check and, if that has several, its rule: "lease", "watch (Ordered)". A crash is named by
 * its signature: "crash (index out of range)".
 */
export type Failure = string;

const CRASH = "crash";
const CRASH_NAME_MAX_CHARACTERS = 160;

/** A run's distinct failures: its violations in the order of the verdict, then its crashes. */
export function failuresOf(verdict: Pick<Verdict, "checks" | "crashed" | "crashReasons">): readonly Failure[] {
  const { checks, crashed = [], crashReasons = [] } = verdict;
  const broken = checks.filter(({ verdict }) => verdict === "invalid");
  const failures = broken.flatMap(({ check, findings }) => {
    const rules = findings.flatMap(({ text }) => RULE_PREFIX.exec(text)?.[1] ?? []);
    return rules.length === 0 ? [check] : rules.map((rule) => `${check} (${rule})`);
  });
  const reasons = crashReasons.map((reason) => `${CRASH} (${normalized(reason)})`);
  const crashes = crashed.length > 0 && reasons.length === 0 ? [CRASH] : reasons;
  return [...new Set([...failures, ...crashes])];
}

/** Normalizes a crash signature by replacing what differs from run to run: numbers, ids and paths. */
function normalized(reason: string): string {
  const same = reason.replace(/(?:\/[^\s/]+)+/g, "PATH").replace(/\b(?:0x)?[0-9a-f]*\d[0-9a-f]*\b/g, "N");
  return same.length > CRASH_NAME_MAX_CHARACTERS ? `${same.slice(0, CRASH_NAME_MAX_CHARACTERS)}...` : same;
}

/** Whether the failure is a crash rather than a consistency violation. */
export function isCrashFailure(failure: Failure): boolean {
  return checkOf(failure) === CRASH;
}

/** The check that found the failure, or "crash". */
export function checkOf(failure: Failure): string {
  return failure.split(" ")[0] as string;
}

/** The checks had nothing to check because too few requests succeeded: the store hung, or the host is overloaded. */
export const TOO_FEW_RESPONSES = "too little was answered";

const RESTART_TIMEOUT = "a member did not come back";
const MEMBERSHIP_TIMEOUT = "a change of members did not come about";
const NOT_LIVE = "liveness failure";

/** Clearer wording for the terminal. The names themselves are values in `hunt --json`, and must stay as they are. */
const DISPLAY_TEXTS: ReadonlyMap<string, string> = new Map([
  [TOO_FEW_RESPONSES, "too few successful requests"],
  [MEMBERSHIP_TIMEOUT, "a membership change timed out"],
]);

/** A failure or an anomaly as it is shown to the user. */
export function failureText(failure: Failure): string {
  return DISPLAY_TEXTS.get(failure) ?? failure;
}

/** Whether an anomaly shows that the cluster was stuck, rather than that the run was inconclusive. */
export function isLivenessFailure(anomaly: string): boolean {
  return [RESTART_TIMEOUT, MEMBERSHIP_TIMEOUT, NOT_LIVE].includes(anomaly);
}

/** What needs attention besides violations and crashes: first a stuck cluster, then inconclusive checks. */
export function anomaliesOf(
  { checks, silentPhases = [], outcome }: Pick<Verdict, "checks" | "silentPhases"> & Partial<Pick<Verdict, "outcome">>,
  unproven: readonly string[] = [],
): readonly string[] {
  const stuck = [
    ...(unproven.some(isRestartTimeout) ? [RESTART_TIMEOUT] : []),
    ...(unproven.some(isMembershipTimeout) ? [MEMBERSHIP_TIMEOUT] : []),
    ...(outcome?.reasons.some(({ kind }) => kind === "liveness") ? [NOT_LIVE] : []),
  ];
  const unknown = checks.filter(({ verdict }) => verdict === "unknown");
  const undecided = unknown.filter(({ judged }) => judged !== 0).map(({ check }) => `${check} undecided`);
  const idle = idleChecksOf({ checks }).length;
  const isQuiet = idle > 0 && (idle === checks.length || silentPhases.length > 0);
  return [...stuck, ...undecided, ...(isQuiet ? [TOO_FEW_RESPONSES] : [])];
}

/** The checks that had nothing to check. That is normal for a short random plan, which may not exercise every check. */
export function idleChecksOf({ checks }: Pick<Verdict, "checks">): readonly string[] {
  return checks.filter(({ verdict, judged }) => verdict === "unknown" && judged === 0).map(({ check }) => check);
}
