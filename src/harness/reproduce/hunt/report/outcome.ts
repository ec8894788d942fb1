/** The outcome of a hunt, and its JSON. Each group of failures is evidence, and a pass needs enough conclusive runs. */
import type { StopSignal } from "../../../model/events.ts";
import { failureName, failureText, severestKind } from "../../../model/failure.ts";
import { formatDuration, plural } from "../../../model/format.ts";
import { harmField } from "../../../model/harm.ts";
import { matchText } from "../../../model/known-bug.ts";
import {
  classified,
  decideOutcome,
  type Evidence,
  type FailureKind,
  fullDiskEvidence,
  interruptEvidence,
  isFailure,
  type Outcome,
} from "../../../model/outcome.ts";
import { REMARK, withQualifiers } from "../../../model/qualifiers.ts";
import { withDoubtsOfAccepted } from "../../../policy/accepted-doubts.ts";
import { harmOfFailures } from "../../../policy/anomaly-classes.ts";
import { type EvaluatedSeries, evaluateSeries } from "../../../policy/series.ts";
import { waive } from "../../../policy/waivers.ts";
import { isDoubt, isViolationOrCrash, problemName, problemText } from "../../trials/problems.ts";
import { summarizeSeries } from "../../trials/tally.ts";
import type { TrialRecord } from "../../trials/trial.ts";
import type { FailureGroup, HuntResult } from "../hunt.ts";
import { type CauseGroup, type GroupSymptom, titleOf } from "../triage/groups.ts";

const SUBJECT = "hunt";
/** The symptoms that a finding names, besides those that its bug does not list. The JSON has all. */
const SYMPTOMS_SHOWN_MAX = 5;

interface HuntFacts {
  readonly interruptedBy: StopSignal | null;
  readonly durationMs: number;
  /** The warnings about the hunt as a whole. Default: none. */
  readonly warnings?: readonly Evidence[];
  /** The lines that say how to reproduce a group's failure. */
  readonly detailsOf: (group: Pick<FailureGroup, "first" | "shrunk">) => readonly string[];
}

export function outcomeOfHunt(result: HuntResult, facts: HuntFacts): Outcome {
  const { plans, passed, groups, kinds, idle, drawnOnce, runs } = result;
  const failures = groups.flatMap((group) => evidenceOfGroup(group, plans, facts));
  // The runs' own doubts decide the outcome. These warnings only say how to repeat such a run.
  const doubts = kinds
    .filter(({ failure }) => isDoubt(failure))
    .map(
      (kind): Evidence => ({
        subject: problemText(kind.failure),
        kind: "warning",
        ...REMARK,
        summary: `${problemText(kind.failure)}: ${rateText(kind, plans)}`,
        details: reproductionOf(kind, facts),
      }),
    );
  // A short hunt may pass without drawing a check at all, so a single run in which it was idle cannot prevent a pass.
  const repeatedlyIdle = idle.filter((check) => !drawnOnce.includes(check));
  const unexercised = repeatedlyIdle.map(
    (check): Evidence => ({
      subject: `coverage of ${check}`,
      kind: "inconclusive",
      cause: "nothing-to-check",
      summary: `The check ${check} had nothing to check in most of its runs`,
    }),
  );
  const series = evaluateSeries("generated-plans", runs);
  const grouped = new Set<FailureKind>(groups.flatMap(({ symptoms }) => symptoms.map(({ failure }) => failure.kind)));
  const others = summarizeSeries(series)
    .filter(({ kind }) => !(isFailure(kind) && grouped.has(kind)))
    .map(asRemark);
  // A waived bug ends or masks its run, so such runs alone are no evidence for a pass.
  const isCovered = series.isWithinLimit && (passed > 0 || failures.some(({ kind }) => isFailure(kind)));
  const coverage: Evidence = {
    subject: SUBJECT,
    ...classified(isCovered ? "pass" : "inconclusive", "too-few-runs"),
    summary: isCovered ? `${passed} of ${plural(plans, "run")} passed` : whyNotCovered(series, plans),
    durationMs: facts.durationMs,
  };
  const outcome = decideOutcome(
    [SUBJECT],
    withDoubtsOfAccepted([
      ...failures,
      ...doubts,
      ...interruptEvidence(SUBJECT, facts.interruptedBy),
      ...fullDiskEvidence(result.fullDisk ?? null),
      coverage,
      ...unexercised,
      ...others,
      ...(facts.warnings ?? []),
    ]),
  );
  // The groups keep their order, so that an unknown crash is not listed below a known violation.
  const rank = (reason: Evidence): number => (failures.includes(reason) ? failures.indexOf(reason) : failures.length);
  return { ...outcome, reasons: outcome.reasons.toSorted((a, b) => rank(a) - rank(b)) };
}

/** The user cannot follow advice on a plan that the hunt has drawn. */
function asRemark(evidence: Evidence): Evidence {
  return evidence.kind === "warning" ? withQualifiers(evidence, REMARK.qualifiers) : evidence;
}

function whyNotCovered({ isWithinLimit, inconclusive, masked }: EvaluatedSeries, plans: number): string {
  const runs = plural(plans, "run");
  if (isWithinLimit) return `None of ${runs} passed`;
  const others = masked > 0 ? `, and ${masked} more had a waived bug` : "";
  return `${inconclusive} of ${runs} ${inconclusive === 1 ? "was" : "were"} inconclusive${others}`;
}

/** A failure for the symptoms that count, and a note for those that are waived. */
function evidenceOfGroup(group: CauseGroup, plans: number, facts: HuntFacts): readonly Evidence[] {
  const { cause, match, count } = group;
  const describe = (symptoms: readonly GroupSymptom[], summary: string): Evidence => ({
    subject: cause,
    kind: severestKind(symptoms.map(({ failure }) => failure)),
    failures: symptoms.map(({ failure }) => failure),
    ...harmOfSymptoms(symptoms),
    ...(match && { issues: [match.bug] }),
    summary,
    details: [
      ...reproductionOf(group, facts),
      ...proofLines(group),
      ...symptomLines(symptoms, group),
      // Markdown shortens the details, but keeps the last.
      ...(match === null ? [] : [`plan     ${match.plans.join(", ")}`, `evidence ${match.evidence}`]),
    ],
  });
  const rate = rateText(group, plans);
  const explained = match === null ? `${titleOf(group)}: ${rate}` : `${matchText(match)}: ${rate}. ${match.summary}`;
  const waived = group.symptoms.filter(({ isWaived }) => isWaived);
  const failing = group.symptoms.filter(({ isWaived }) => !isWaived);
  if (waived.length === 0) return [describe(failing, explained)];
  const note = waive("known-bug", describe(waived, explained), count);
  if (failing.length === 0) return [note];
  const unlisted = failing.map(({ failure }) => failureText(failure)).join("; ");
  const unexplained = `${unlisted}: followed ${cause}, but is not one of its known symptoms`;
  return [describe(failing, unexplained), note];
}

function proofLines({ text, divergence }: CauseGroup): readonly string[] {
  if (divergence !== undefined) return [`compared ${divergence.text}`];
  return text === "" ? [] : [`earliest ${text}`];
}

function harmOfSymptoms(symptoms: readonly GroupSymptom[]): Pick<Evidence, "harm"> {
  const failures = symptoms.map(({ failure }) => failure);
  return severestKind(failures) === "violation" ? harmField(harmOfFailures(failures)) : {};
}

function symptomLines(symptoms: readonly GroupSymptom[], { cause, match }: CauseGroup): readonly string[] {
  const counted = ({ failure, count }: GroupSymptom): string => `${failureText(failure)} (${plural(count, "run")})`;
  const unlisted = symptoms.filter(({ isListed }) => match !== null && !isListed);
  const isInTitle = ({ failure }: GroupSymptom): boolean =>
    symptoms.length === 1 && cause.startsWith(failureText(failure));
  const others = symptoms.filter((symptom) => !unlisted.includes(symptom) && !isInTitle(symptom));
  const hidden = others.length - SYMPTOMS_SHOWN_MAX;
  return [
    ...unlisted.map((symptom) => `unlisted ${counted(symptom)}, first in ${symptom.first.folder}`),
    ...others.slice(0, SYMPTOMS_SHOWN_MAX).map((symptom) => `symptom  ${counted(symptom)}`),
    ...(hidden > 0 ? [`symptom  and ${hidden} more`] : []),
  ];
}

function rateText({ count, isNew }: FailureGroup | CauseGroup, plans: number): string {
  return `in ${count} of ${plural(plans, "run")}${isNew ? "" : " (found by an earlier hunt too)"}`;
}

function reproductionOf(group: FailureGroup | CauseGroup, { detailsOf }: HuntFacts): readonly string[] {
  return [...detailsOf(group), `after    ${formatDuration(group.foundAfterMs * 1e6)}`];
}

/** What `hunt --json` prints. A kind's `failure` is the name of its failure, and its `cause` is that as a value. */
export function huntJson({ runs: _runs, drawnOnce: _drawnOnce, ...result }: HuntResult): object {
  const groups = result.groups.map((group) => ({
    ...group,
    symptoms: group.symptoms.map(({ first, ...symptom }) => ({ ...symptom, folder: first.folder })),
    first: runJson(group.first),
  }));
  const kinds = result.kinds.map((kind) => ({
    ...kind,
    failure: problemName(kind.failure),
    first: runJson(kind.first),
    cause: kind.failure,
  }));
  return { ...result, groups, kinds };
}

function runJson({ plan, folder, status, failures, doubts, unproven, idle }: TrialRecord): object {
  const broken = failures.filter(isViolationOrCrash).map(failureName);
  const odd = [...failures.filter((failure) => !isViolationOrCrash(failure)), ...doubts].map(problemName);
  return { plan, folder, broken, odd: [...new Set(odd)], unproven, idle, passed: status === "PASS" };
}
