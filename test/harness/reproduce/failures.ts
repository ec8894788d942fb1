/** Failures and verdicts for scripted runs. */
import { combine, guarded, type VerdictInput } from "../../../src/harness/checks/verdict.ts";
import type { DoubtCause } from "../../../src/harness/model/doubts.ts";
import type { Failure } from "../../../src/harness/model/failure.ts";
import { ABOUT_RUN, type Evidence } from "../../../src/harness/model/outcome.ts";
import type { CheckResult, Verdict } from "../../../src/harness/model/verdict.ts";
import type { TrialDoubt } from "../../../src/harness/reproduce/trials/problems.ts";

export const EXPIRY: Failure = { kind: "violation", check: "lease", rule: "Expiry" };
export const WRONG_TTL: Failure = { kind: "violation", check: "lease", rule: "TTL" };
export const UNORDERED: Failure = { kind: "violation", check: "watch", rule: "Ordered" };
export const CRASH: Failure = { kind: "crash", site: "no room" };
export const UNDECIDED: TrialDoubt = { kind: "inconclusive", cause: "undecided", check: "watch" };
export const UNRESPONSIVE: TrialDoubt = { kind: "inconclusive", cause: "unresponsive" };

export const VALID: CheckResult = {
  check: "watch",
  verdict: "valid",
  summary: "",
  findings: [],
  findingsTotal: 0,
  tookMs: 0,
};
export const THREW: CheckResult = guarded(
  "own",
  () => 0,
  () => {
    throw new Error("a bug in the check");
  },
);
export const OUTAGE: Evidence = { subject: "liveness", kind: "liveness", summary: "every put failed" };

export function doubt(cause: DoubtCause): Evidence {
  return { ...ABOUT_RUN, kind: "inconclusive", cause, summary: cause };
}

/** The verdict of a run that differs in these facts from one that passed. */
export function verdictOf(facts: Partial<VerdictInput>): Verdict {
  return combine({
    run: "run",
    planned: [],
    checks: [VALID],
    silentPhases: [],
    staleness: [],
    serializableAsLinearizable: "valid",
    interruptedBy: null,
    crashed: [],
    doubts: [],
    ...facts,
  });
}

/** The evidence that `what` was stuck for ten seconds from the second `since` on. */
export function outageOf(what: string, text = `${what} failed`, since = 5): Evidence {
  return { ...OUTAGE, summary: text, outages: [{ what, text, sinceNs: since * 1e9, untilNs: (since + 10) * 1e9 }] };
}
