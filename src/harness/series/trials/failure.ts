import { isMembershipTimeout } from "../../faults/members/membership.ts";
import { isRestartTimeout } from "../../faults/members/rolling.ts";
import type { Verdict } from "../../model/verdict.ts";

/** The promise by whose name a finding begins, where a check has several: "Ordered: watcher 3 on n1 ...". */
const PROMISE = /^([A-Z][A-Za-z]*): /;

/**
 * A broken promise by its check and, where that watches over several, its own name: "lease", "watch (Ordered)". Or a crash by what the
 * member said last: "crash (index out of range)".
 */
export type Failure = string;

const CRASH = "crash";
const CRASH_NAME_MAX_CHARACTERS = 160;

/** Which promises a run broke, each once, those found first before the others; then how members crashed. */
export function failuresOf(verdict: Pick<Verdict, "checks" | "crashed" | "crashReasons">): readonly Failure[] {
  const { checks, crashed = [], crashReasons = [] } = verdict;
  const broken = checks.filter(({ verdict }) => verdict === "invalid");
  const failures = broken.flatMap(({ check, findings }) => {
    const promises = findings.flatMap(({ text }) => PROMISE.exec(text)?.[1] ?? []);
    return promises.length === 0 ? [check] : promises.map((promise) => `${check} (${promise})`);
  });
  const reasons = crashReasons.map((reason) => `${CRASH} (${alike(reason)})`);
  const crashes = crashed.length > 0 && reasons.length === 0 ? [CRASH] : reasons;
  return [...new Set([...failures, ...crashes])];
}

/** Without what differs from run to run: numbers, ids and paths. */
function alike(reason: string): string {
  const same = reason.replace(/(?:\/[^\s/]+)+/g, "PATH").replace(/\b(?:0x)?[0-9a-f]*\d[0-9a-f]*\b/g, "N");
  return same.length > CRASH_NAME_MAX_CHARACTERS ? `${same.slice(0, CRASH_NAME_MAX_CHARACTERS)}...` : same;
}

/** Whether a member ended by itself, which breaks no promise of what it answered. */
export function isCrashFailure(failure: Failure): boolean {
  return checkOf(failure) === CRASH;
}

/** The check that found it, or "crash". */
export function checkOf(failure: Failure): string {
  return failure.split(" ")[0] as string;
}

/** That checks had nothing to judge for want of answers: the store hung, or the machine has no time for a cluster. */
export const TOO_QUIET = "too little was answered";

const NOT_BACK = "a member did not come back";
const NOT_CHANGED = "a change of members did not come about";
const NOT_LIVE = "liveness failure";

/** Whether an oddity shows that the cluster was stuck, rather than that the run decided nothing. */
export function isLivenessFailure(oddity: string): boolean {
  return [NOT_BACK, NOT_CHANGED, NOT_LIVE].includes(oddity);
}

/** What needs a look besides violations and crashes: a stuck cluster first, then checks that did not decide. */
export function odditiesOf(
  { checks, silentPhases = [], outcome }: Pick<Verdict, "checks" | "silentPhases"> & Partial<Pick<Verdict, "outcome">>,
  unproven: readonly string[] = [],
): readonly string[] {
  const stuck = [
    ...(unproven.some(isRestartTimeout) ? [NOT_BACK] : []),
    ...(unproven.some(isMembershipTimeout) ? [NOT_CHANGED] : []),
    ...(outcome?.reasons.some(({ kind }) => kind === "liveness") ? [NOT_LIVE] : []),
  ];
  const unknown = checks.filter(({ verdict }) => verdict === "unknown");
  const undecided = unknown.filter(({ judged }) => judged !== 0).map(({ check }) => `${check} undecided`);
  const idle = idleChecksOf({ checks }).length;
  const isQuiet = idle > 0 && (idle === checks.length || silentPhases.length > 0);
  return [...stuck, ...undecided, ...(isQuiet ? [TOO_QUIET] : [])];
}

/** Those that had nothing to judge. A store that answers may leave one so: a plan of a second need not ask for what each check reads. */
export function idleChecksOf({ checks }: Pick<Verdict, "checks">): readonly string[] {
  return checks.filter(({ verdict, judged }) => verdict === "unknown" && judged === 0).map(({ check }) => check);
}
