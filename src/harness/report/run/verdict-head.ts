/** The head of a run's result, which the terminal, Markdown and the run's page share. */

import { sum } from "../../../base/sum.ts";
import { PASS_ENV_ADVICE } from "../../apps/model/environment.ts";
import { findingLines } from "../../checks/findings.ts";
import { measureOf } from "../../metrics/measures.ts";
import { divergenceLines } from "../../model/divergence.ts";
import { failureText } from "../../model/failure.ts";
import { clip, formatDuration, plural } from "../../model/format.ts";
import { issueUrl, type KnownBug, matchText } from "../../model/known-bug.ts";
import { type Evidence, failuresIn, isFailure, isOfLogs, leadingReason, sourceName } from "../../model/outcome.ts";
import { qualifierOf } from "../../model/qualifiers.ts";
import type { Samples } from "../../model/samples.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import type { CheckResult, Verdict } from "../../model/verdict.ts";
import { compareVersions } from "../../policy/known-issues.ts";
import { redact } from "../../secrets/known.ts";
import type { NextStep, ResultDocument } from "../document/result.ts";
import { thresholdSentence } from "../text/threshold.ts";
import { unresponsiveText } from "../text/unresponsive.ts";

interface VerdictHead extends Pick<ResultDocument, "outcome" | "headline" | "isAboutFaults"> {
  readonly proof: readonly string[];
  readonly warnings: readonly string[];
}

/** With these limits, the head fits a screen of 80 by 30. */
const REASONS_MAX = 3;
const FINDING_LINES_MAX = 3;
const LINE_CHARACTERS_MAX = 400;
const PROOF_CHARACTERS_MAX = 900;

/** `more` says where to find the reasons that do not fit: "--verbose lists all results". A pass has no proof here. */
export function verdictHead(verdict: Verdict, more: string): VerdictHead {
  const { outcome, headline, silentPhases = [] } = verdict;
  return {
    outcome,
    headline,
    proof: proofOf(verdict, more),
    warnings: silentPhases.map(unresponsiveText),
    isAboutFaults: true,
  };
}

/** How much a run that passed has exercised. `where` follows the number of requests. */
export function extentText({ durationNs, total }: Samples, { outcome, checks }: Verdict, where = ""): string {
  const requests = sum((total?.classes ?? []).map(({ ok, failed, unknown }) => ok + failed + unknown));
  const load = requests === 0 ? "" : ` and ${plural(requests, "measured request")}`;
  const isAnyWaived = outcome.notes.some(({ waived }) => waived?.kind === "violation");
  const undecided = sum(checks.map((check) => check.undecided ?? 0));
  const rest = undecided === 0 ? "" : `; ${plural(undecided, "response")} could not be decided`;
  return `${isAnyWaived ? "Only waived violations" : "No violation"} in ${formatDuration(durationNs)}${load}${where}${rest}`;
}

/**
 * Describes a known bug. If only some failures match it, it names one, so that the bug does not seem to explain all.
 */
export function knownBugText(bug: KnownBug, { outcome }: Verdict): string {
  const failures = failuresIn(outcome.reasons).length;
  const [first] = bug.symptoms;
  const subject =
    first === undefined || bug.symptoms.length === failures ? "This" : `Of these failures, "${failureText(first)}"`;
  return `${subject} ${matchText(bug)}: ${bug.summary}`;
}

/** Each known bug that the run matches, followed by the address of its issue if it has one. */
export function knownBugLines(verdict: Verdict): readonly string[] {
  return (verdict.knownBugs ?? [])
    .flatMap((bug) => [knownBugText(bug, verdict), issueUrl(bug.bug)])
    .filter((line) => line !== null);
}

/** Names the release that has the fixes of all known bugs that have one. */
export function fixSteps({ knownBugs = [] }: Verdict): readonly NextStep[] {
  const releases = knownBugs.flatMap(({ isAffected, fixedIn }) => (isAffected ? (fixedIn ?? []) : []));
  const newest = releases.toSorted(compareVersions).at(-1);
  const fixes = releases.length === 1 ? "fix" : "fixes";
  return newest === undefined ? [] : [{ text: `Run the plan on etcd ${newest} to confirm the ${fixes}.` }];
}

/** The advice for a run in which an application has failed. */
export function appSteps({ checks }: Verdict): readonly NextStep[] {
  const hasFailed = checks.some(({ subject, verdict }) => subject !== undefined && verdict === "invalid");
  return hasFailed ? [{ text: PASS_ENV_ADVICE }] : [];
}

export function checkText(result: CheckResult): string {
  const { check, summary } = result;
  return `${check}: ${summary}`;
}

/** Doubts beside a failure or a signal usually follow from it, so they are only counted. */
function proofOf(verdict: Verdict, more: string): readonly string[] {
  const reasons = verdict.outcome.reasons.filter(({ kind }) => isFailure(kind) || kind === "inconclusive");
  const hasOnlyDoubts = verdict.outcome.reasons.every(({ kind }) => kind === "inconclusive");
  const { divergence } = verdict;
  const proofs: (readonly string[])[] = divergence === undefined ? [] : [divergenceLines(divergence).map(fitted)];
  const leading = leadingReason(verdict.outcome);
  const proven = [...reasons.filter((reason) => reason === leading), ...reasons.filter((reason) => reason !== leading)]
    // Each outage that a stall excused would describe that stall again.
    .filter((reason) => reason.waived?.by !== "stalled-host" || reason === leading)
    .filter(({ kind }) => hasOnlyDoubts || isFailure(kind))
    // Once members have diverged, the other checks may blame the responses of a healthy one.
    .filter(({ kind }) => divergence === undefined || kind !== "violation");
  for (const reason of proven.slice(0, REASONS_MAX)) {
    const lines = reasonLines(reason, verdict).map(fitted);
    if (proofs.length > 0 && [...proofs.flat(), ...lines].join("").length > PROOF_CHARACTERS_MAX) break;
    proofs.push(lines);
  }
  const omitted = reasons.length - proofs.length;
  return [...proofs.flat(), ...(omitted > 0 ? [`${plural(omitted, "more result")} did not pass; ${more}.`] : [])];
}

/** Redacts before truncating, because a truncated secret would no longer be recognized. */
function fitted(line: string): string {
  return clip(redact(line).replaceAll("\n", " "), LINE_CHARACTERS_MAX);
}

function reasonLines(reason: Evidence, verdict: Verdict): readonly string[] {
  const { kind, summary, details = [] } = reason;
  const check = verdict.checks.find((one) => one.check === sourceName(reason, "check"));
  if (check !== undefined) return checkLines(check);
  const threshold = verdict.thresholds?.find(({ text }) => text === sourceName(reason, "threshold"));
  if (threshold !== undefined) return thresholdLines(threshold, reason);
  if (isOfLogs(reason)) return loggedLines(reason, verdict);
  const more = kind === "crash" ? (verdict.crashReasons ?? []).slice(1) : details;
  return [
    ...(verdict.headline.includes(summary) ? [] : [summary]),
    ...more.slice(0, 1).map((line) => (reason.cause === "fault-unverified" ? line : `Also: ${line}`)),
  ];
}

/** A result names a CPU limit, but no other stall: the headline or the line "Undecided" reports that once. */
function thresholdLines(threshold: ThresholdResult, { waived }: Evidence): readonly string[] {
  if (waived?.by !== "stalled-metric" || qualifierOf(threshold, "cpu-limit")) return [thresholdSentence(threshold)];
  const { reason: _stall, ...measured } = threshold;
  if (measured.value === null) return [];
  const reason =
    measureOf(measured.figure)?.aggregation === "rate"
      ? "the run lacked CPU that the host gave to others"
      : "too few samples missed the limit outside the host's stalls";
  return [thresholdSentence(qualifierOf(measured, "only-in-stalls") ? { ...measured, reason } : measured)];
}

/** The first lines of a logged failure if the headline names it, and otherwise only its summary. */
function loggedLines({ summary, details = [] }: Evidence, { headline }: Verdict): readonly string[] {
  if (!headline.includes(summary)) return [summary];
  const lines = details.filter((line) => line.trim() !== "");
  return lines.slice(0, FINDING_LINES_MAX).map((line) => `  ${line}`);
}

/** The check's summary, and its first finding. */
function checkLines(check: CheckResult): readonly string[] {
  const lines = check.findings.slice(0, 1).flatMap(findingLines);
  const shown = lines.filter(
    (line, i) => (i < FINDING_LINES_MAX - 1 || i === lines.length - 1) && !check.summary.includes(line),
  );
  return [checkText(check), ...shown.map((line) => `  ${line.trimStart()}`)];
}

/**
 * The options with which `shrink` follows the threshold that is all that has failed; none for any other run. The run's
 * folder would not need them, but its pack does, and a CI job keeps only that.
 */
export function followingOptions({ outcome, thresholds = [] }: Verdict): readonly string[] {
  const missed = thresholds.find(({ verdict }) => verdict === "missed");
  return outcome.reasons[0]?.kind === "threshold" && missed !== undefined ? ["--check", missed.figure] : [];
}
