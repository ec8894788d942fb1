/** Combines the results of a run's checks with its crashes, signals and liveness into its verdict and outcome. */

import { type Divergence, divergenceTitle } from "../model/divergence.ts";
import type { Doubt, DoubtCause } from "../model/doubts.ts";
import type { DeniedCheck, LoggedFailure, StopSignal } from "../model/events.ts";
import { plural } from "../model/format.ts";
import { byHarm, type Harm, harmField, worstHarm } from "../model/harm.ts";
import {
  ABOUT_RUN,
  about,
  decideOutcome,
  type Evidence,
  headlineOf,
  interruptEvidence,
  type Outcome,
  withEvidence,
} from "../model/outcome.ts";
import { type OutsideKill, outsideKillWarnings } from "../model/outside-kills.ts";
import type { CheckName } from "../model/plan.ts";
import { deviationNote, type HasTraits, traitsField, traitsOf } from "../model/store-traits.ts";
import { passedTestsText } from "../model/tests.ts";
import type { CheckResult, StalenessSummary, UnresponsivePhase, Verdict, VerdictKind } from "../model/verdict.ts";
import { doubtBesideFindings } from "../policy/accepted-doubts.ts";
import { harmOfAnomaly } from "../policy/anomaly-classes.ts";
import { withFailures } from "../policy/identify.ts";
import { waive } from "../policy/waivers.ts";
import { loggedEvidence } from "./logs.ts";

export interface VerdictInput extends HasTraits {
  readonly run: string;
  /** The checks that the plan requires. One without a result is inconclusive. */
  readonly planned: readonly CheckName[];
  readonly checks: readonly CheckResult[];
  readonly divergence?: Divergence | undefined;
  /** The checks that could not collect their data for lack of a right. */
  readonly denied?: readonly DeniedCheck[];
  readonly silentPhases: readonly UnresponsivePhase[];
  readonly staleness: readonly StalenessSummary[];
  readonly stretchStaleness?: readonly StalenessSummary<string>[];
  readonly sideStaleness?: readonly StalenessSummary<string>[];
  readonly serializableAsLinearizable: VerdictKind;
  /** The signal that interrupted the run; null if it completed. */
  readonly interruptedBy: StopSignal | null;
  /** Members that crashed. A crash fails the run whatever the checks found. */
  readonly crashed: readonly string[];
  /** The crash signatures: the fatal log message of each crashed member. */
  readonly crashReasons?: readonly string[];
  /** Default: none. */
  readonly outsideKills?: readonly OutsideKill[];
  /** The failures that members logged without crashing. Each fails the run like a crash. Default: none. */
  readonly logged?: readonly LoggedFailure[];
  /** Reasons why the run cannot pass, such as a fault without effect or a failure of the harness. */
  readonly doubts: readonly Doubt[];
  /** The result of the liveness check; absent for a standalone history. */
  readonly liveness?: readonly Evidence[];
  /** The run only hosted the user's own clients, so liveness is all that it can show. */
  readonly isUnobserved?: boolean;
  /** The results of the user's tests that used the cluster. Default: none. */
  readonly tests?: readonly Evidence[];
}

/** The worst verdict: `invalid`, then `unknown`, then `valid`. An empty list is `unknown`. */
export function worstOf(verdicts: readonly VerdictKind[]): VerdictKind {
  if (verdicts.includes("invalid")) return "invalid";
  return verdicts.length === 0 || verdicts.includes("unknown") ? "unknown" : "valid";
}

/** The verdict of a run before its thresholds are applied. */
export function combine(input: VerdictInput): Verdict {
  const missing = input.planned.filter((name) => !input.checks.some((result) => result.check === name));
  const checks = [
    ...input.checks.map((result) => (hasStoreFailed(input) ? excused(result) : result)),
    ...missing.map((name) => inconclusive(name, "no-result", "The check was planned but did not run.")),
  ].flatMap((result) => unlessDenied(withUndecidedCount(result), input));
  const kinds = checks.map((result) => result.verdict);
  const verdict = worstOf(input.doubts.length > 0 ? [...kinds, "unknown"] : kinds);
  const interrupted = input.interruptedBy !== null;
  const reasons = [...new Set(input.crashReasons)];
  const outcome = decideOutcome(
    input.isUnobserved ? ["liveness"] : checks.map(({ check }) => about("check", check).subject),
    [
      ...runEvidence(input),
      ...outsideKillWarnings(input.outsideKills ?? []),
      ...(input.logged ?? []).map(loggedEvidence),
      ...checksByHarm(checks).flatMap((result) => checkEvidence(result, harmOfCheck(result, checks))),
      ...(input.liveness ?? []),
      ...(input.tests ?? []),
      ...declaredEvidence(input),
      ...leftOutEvidence(input),
    ],
  );
  return {
    run: input.run,
    ...traitsField(traitsOf(input)),
    verdict,
    ...decided(withFailures(outcome, { ...input, checks }), checks, input.divergence),
    ...(input.divergence && { divergence: input.divergence }),
    interrupted,
    crashed: input.crashed,
    ...(reasons.length > 0 ? { crashReasons: reasons } : {}),
    checks,
    silentPhases: input.silentPhases,
    staleness: input.staleness,
    stretchStaleness: input.stretchStaleness ?? [],
    ...(input.sideStaleness?.length ? { sideStaleness: input.sideStaleness } : {}),
    serializableAsLinearizable: input.serializableAsLinearizable,
  };
}

/** Healthy runs have undecided responses too, so they pass. But the summary must not claim more than was shown. */
function withUndecidedCount(result: CheckResult): CheckResult {
  const { verdict, undecided } = result;
  if (verdict !== "valid" || undecided === undefined) return result;
  return { ...result, summary: `${result.summary} ${plural(undecided, "response")} could not be decided.` };
}

/** The most harmful check first. Among equals, one that only follows from another's finding comes last. */
function checksByHarm(checks: readonly CheckResult[]): readonly CheckResult[] {
  const hasProof = ({ verdict, findings }: CheckResult): boolean => verdict === "invalid" && findings.length > 0;
  const ordered = [...checks.filter(hasProof), ...checks.filter((result) => !hasProof(result))];
  return byHarm(ordered, (result) => harmOfCheck(result, checks));
}

/** Null unless the check has failed. One without findings has the harm of those that may stand for its anomalies. */
function harmOfCheck({ verdict, findings, unlisted }: CheckResult, all: readonly CheckResult[]): Harm | null {
  if (verdict !== "invalid") return null;
  if (findings.length > 0) return worstHarm(findings.map(harmOfAnomaly));
  const causes = all
    .flatMap((other) => other.findings)
    .filter((finding) => unlisted?.some((kind) => kind.class === finding.class) ?? true);
  return worstHarm(causes.map(harmOfAnomaly)) ?? "data";
}

/** A denied check names the missing right or call, or is left out if the plan does not list it. */
function unlessDenied(result: CheckResult, { denied = [] }: VerdictInput): readonly CheckResult[] {
  const denial = denied.find(({ check }) => check === result.check);
  if (denial === undefined || result.cause !== "missing-data") return [result];
  const { isDefault, reason, cause = "missing-right" } = denial;
  return isDefault ? [] : [{ ...result, cause, summary: `Not checked: ${reason}.` }];
}

function leftOutEvidence({ denied = [] }: VerdictInput): readonly Evidence[] {
  return denied
    .filter(({ isDefault }) => isDefault)
    .map((denial) => {
      const { check, reason, cause = "missing-right" } = denial;
      const summary = `The check ${check} was left out: ${reason}`;
      return waive("default-check", { ...ABOUT_RUN, kind: "inconclusive", cause, summary });
    });
}

function hasStoreFailed({ checks, crashed, liveness = [] }: VerdictInput): boolean {
  const isViolated = checks.some(({ subject, verdict }) => subject === undefined && verdict === "invalid");
  return isViolated || crashed.length > 0 || liveness.some(({ kind }) => kind === "liveness");
}

/** An application relies on the store's guarantees, so what it does on a failed store proves nothing against it. */
function excused(result: CheckResult): CheckResult {
  if (result.subject === undefined || result.verdict !== "invalid") return result;
  return {
    ...result,
    summary: `The store failed, which may explain this. ${result.summary}`,
    verdict: "unknown",
    cause: "store-failed",
  };
}

/** Runs a check and records its duration. A check that throws is inconclusive. */
export function guarded(check: CheckName, nowMs: () => number, run: () => CheckResult): CheckResult {
  const startedMs = nowMs();
  const result = attempt(check, run);
  return { ...result, tookMs: nowMs() - startedMs };
}

function attempt(check: CheckName, run: () => CheckResult): CheckResult {
  try {
    return run();
  } catch (error) {
    return inconclusive(
      check,
      "check-threw",
      `The check itself failed: ${error instanceof Error ? error.message : String(error)}`,
    );
  }
}

function inconclusive(check: CheckName, cause: DoubtCause, summary: string): CheckResult {
  return { check, verdict: "unknown", cause, summary, findings: [], findingsTotal: 0, tookMs: 0 };
}

/** Adds evidence to a verdict, and recomputes its outcome, headline and exit code. */
export function amendVerdict(verdict: Verdict, more: readonly Evidence[]): Verdict {
  const outcome = withFailures(withEvidence(verdict.outcome, more), verdict);
  return { ...verdict, ...decided(outcome, verdict.checks, verdict.divergence) };
}

function decided(
  outcome: Outcome,
  checks: readonly CheckResult[],
  divergence: Divergence | undefined,
): Pick<Verdict, "outcome" | "headline" | "exitCode"> {
  const naming = (words: string, wanted: VerdictKind, among = checks): string => {
    const names = among.filter(({ verdict }) => verdict === wanted).map(({ check }) => check);
    return names.length === 0 ? "" : `${words}: ${names.join(", ")}`;
  };
  const { status, reasons, exitCode } = outcome;
  // Inconclusive results next to a failure are usually caused by it, so they are left out of the headline.
  const others = reasons.filter(
    ({ source, kind }) => source?.type !== "check" && (status !== "FAIL" || kind !== "inconclusive"),
  );
  const ofStore = checksByHarm(checks).filter(({ subject }) => subject === undefined);
  const ofApps = checks.filter(({ subject }) => subject !== undefined);
  const isStoreAtFault =
    ofStore.some(({ verdict }) => verdict === "invalid") ||
    reasons.some(({ kind }) => kind === "crash" || kind === "liveness");
  const violations = [
    naming("Consistency violation", "invalid", ofStore),
    naming("The application failed", "invalid", ofApps),
  ];
  const other = headlineOf({ ...outcome, reasons: others }, "");
  const sentences = [
    divergence === undefined ? "" : divergenceTitle(divergence),
    ofApps.length > 0 && isStoreAtFault ? "The store failed" : "",
    ...(reasons[0] === others[0] ? [other, ...violations] : [...violations, other]),
    status === "INCONCLUSIVE" ? naming("Inconclusive checks", "unknown") : "",
    status === "PASS" ? naming("All checks passed", "valid") || passedTestsText(outcome) : "",
  ];
  return { outcome, headline: sentences.filter((text) => text !== "").join(". "), exitCode };
}

function checkEvidence(result: CheckResult, harm: Harm | null): readonly Evidence[] {
  const { check, warnings = [], tolerated = [], waived } = result;
  const topic = about("check", check);
  return [
    { ...verdictEvidence(result), ...harmField(harm) },
    ...doubtBesideFindings(result),
    ...tolerated.map(({ deviation, count, summary }) =>
      waive("deviation", { ...topic, kind: "violation", summary: `Deviation ${deviation}: ${summary}` }, count),
    ),
    ...(waived ? [waive(waived.by, { ...topic, kind: "violation", summary: waived.summary }, waived.count)] : []),
    ...warnings
      .filter((summary) => summary !== waived?.summary)
      .map((summary): Evidence => ({ ...topic, kind: "warning", summary })),
  ];
}

function verdictEvidence(result: CheckResult): Evidence {
  const { check, subject, verdict, summary, advice, cause = "unrecorded" } = result;
  const topic = about("check", check);
  if (verdict === "valid") return { ...topic, kind: "pass", summary };
  if (verdict === "invalid") {
    const failure = subject === undefined ? "Consistency violation" : "The application failed";
    const declarable = result.findings.flatMap(({ class: finding = check, deviation }) =>
      deviation === undefined ? [] : { finding, deviation },
    );
    return {
      ...topic,
      kind: "violation",
      summary: `${failure} (${check}): ${summary}`,
      ...(declarable.length > 0 && { declarable }),
    };
  }
  const doubt = { ...topic, summary: `${check}: ${summary}` };
  return cause === "store-failed"
    ? waive("failed-store", { ...doubt, kind: "violation" })
    : { ...doubt, kind: "inconclusive", cause, ...(advice !== undefined && { advice }) };
}

/** A rule that is switched off finds no violations to count, so the declaration stands for them. */
function declaredEvidence(target: HasTraits): readonly Evidence[] {
  return traitsOf(target).deviations.map((name) =>
    waive("declared-deviation", { subject: `deviation ${name}`, kind: "violation", summary: deviationNote(name) }),
  );
}

function runEvidence({ crashed, crashReasons: [reason] = [], doubts, interruptedBy }: VerdictInput): Evidence[] {
  const crash = `${[...new Set(crashed)].join(", ")} crashed${reason === undefined ? "" : ` (${reason})`}`;
  const evidence: Evidence[] = [
    ...(crashed.length > 0 ? [{ ...ABOUT_RUN, kind: "crash", summary: crash } as const] : []),
    ...interruptEvidence(ABOUT_RUN, interruptedBy),
    ...doubts.map(
      ({ cause, fault, details, text }): Evidence => ({
        ...ABOUT_RUN,
        kind: "inconclusive",
        cause,
        summary: text,
        ...(details && { details }),
        ...(fault !== undefined && { fault }),
      }),
    ),
  ];
  return evidence.length > 0 ? evidence : [{ ...ABOUT_RUN, kind: "pass", summary: "No member crashed" }];
}
