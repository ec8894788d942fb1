/**
 * The head of a result: its status, one sentence, the proof, and what to do next. The terminal ends on it, and Markdown
 * and pages begin with it. What is derived here is bounded, so that the head fits one screen.
 */

import type { Caveat } from "../../model/caveats.ts";
import { DOUBTS } from "../../model/doubts.ts";
import { plural } from "../../model/format.ts";
import {
  type Evidence,
  type EvidenceKind,
  evidenceOf,
  isFailure,
  isOfLogs,
  type Outcome,
  type Status,
  statusOf,
} from "../../model/outcome.ts";
import { caveatDetails, caveatLine, qualifiedSummary, valueCaveats } from "../text/caveats.ts";
import { holdsCommand } from "../text/pasted.ts";
import { causesOf, itemized, policyLines } from "../text/policy.ts";
import { distinctWarnings } from "../text/series-warnings.ts";
import { isActionable } from "../text/warnings.ts";
import {
  listedEvidence,
  type NextStep,
  type ResultDocument,
  type ResultSection,
  type Success,
  sectionsFor,
  type TextBlock,
} from "./result.ts";

/** The part of a document that its head is derived from. */
export type HeadSource = Pick<
  ResultDocument,
  | "outcome"
  | "headline"
  | "success"
  | "caveats"
  | "choosesCaveats"
  | "proof"
  | "measured"
  | "explainsDoubts"
  | "isInterim"
  | "isAboutFaults"
  | "measuresAvailability"
  | "countsKnown"
  | "next"
  | "warnings"
  | "evidence"
  | "report"
  | "page"
>;

export interface Head {
  readonly status: Status | Success;
  readonly sentence: string;
  /** The first reasons against a pass, unless `proof` stands for them. */
  readonly reasons: readonly Reason[];
  readonly proof: readonly TextBlock[];
  readonly measured: readonly string[];
  /** Whether the next steps precede `measured`, because the speed of a broken store is not what its reader needs. */
  readonly isNextFirst: boolean;
  /** Sentences on why the result is inconclusive, what was waived, and how much was checked. */
  readonly waivers: readonly string[];
  /** The sentences of that kind that do not change the next step. A renderer shows them outside the head. */
  readonly notes: readonly string[];
  /** The number of waivers among the notes. */
  readonly notedWaivers: number;
  /** All caveats as one line, which begins with "Caveat:". Null if there are none. */
  readonly caveat: string | null;
  /** The facts behind that line. A renderer shows them outside the head. */
  readonly caveatDetails: readonly string[];
  readonly warnings: readonly string[];
  readonly next: readonly NextStep[];
  readonly report: string | undefined;
  /** The listed evidence that the head leaves out. A renderer shows it outside the head. */
  readonly rest: readonly Evidence[];
}

interface Reason {
  readonly status: Status;
  /** Null if the head's sentence already says it. */
  readonly text: string | null;
  readonly details: readonly string[];
}

const REASONS_MAX = 3;
const DETAILS_MAX = 8;
const WARNINGS_MAX = 3;

const INTERRUPTED = "Run the command again, and let it finish.";
const LOGGED = "Search the member's log for the full error report, and for the events that led up to it.";
const ADVICE: Readonly<Partial<Record<EvidenceKind, string>>> = {
  violation: "Read the counterexample in the report of the run, and repeat the failure to debug it.",
  crash: "Read the end of the crashed member's log, which is in the report of its run.",
  liveness: "Read the errors and the members' logs from that time, which are in the report of the run.",
  test: "Compare the test's events with the faults and the elections in the report's timeline.",
  threshold: "Find out why the limit was missed, or change it if the measured value is acceptable.",
  regression: "Find the commit that caused the regression with `faultline bisect`.",
  bug: "This is a bug in faultline. Please report it with this output.",
  environment: "Remove that cause, and run again. `faultline doctor` checks this machine.",
  SIGHUP: INTERRUPTED,
  SIGINT: INTERRUPTED,
  SIGTERM: INTERRUPTED,
};

export function headOf(document: HeadSource): Head {
  const { outcome, headline: sentence, proof, next = nextStepsOf(outcome), report, success = "PASS" } = document;
  const { measured = [] } = document;
  const caveats = caveatsOf(document);
  const listed = listedEvidence(document);
  // An error or a signal can be added after the proof was written.
  const reasons = listed.filter(
    ({ kind }) => statusOf(kind) !== "PASS" && (proof === undefined || !(isFailure(kind) || kind === "inconclusive")),
  );
  const shown = reasons.slice(0, REASONS_MAX);
  const omitted = reasons.slice(REASONS_MAX);
  const warnings = warningsOf(document, listed);
  const more = [
    ...(omitted.length > 0 ? [plural(omitted.length, "more reason")] : []),
    ...(warnings.length > WARNINGS_MAX ? [plural(warnings.length - WARNINGS_MAX, "more warning")] : []),
  ];
  const blocks = [...(proof ?? []), more.length === 0 ? null : `The details have ${more.join(" and ")}.`];
  const shownReasons = shown.map((one, i) => reasonOf(one, i === 0 ? sentence : ""));
  const above = [
    sentence,
    ...shownReasons.flatMap(({ text }) => text ?? []),
    ...blocks.filter((block) => typeof block === "string"),
  ].join("\n");
  const policy = policyLines(outcome, document, above);
  return {
    status: outcome.status === "PASS" ? success : outcome.status,
    sentence,
    reasons: shownReasons,
    proof: sectionsFor("terminal", [{ blocks }]).flatMap((section) => section.blocks),
    measured,
    isNextFirst: measured.length > 0 && hasBroken(outcome),
    waivers: policy.head,
    notes: policy.details,
    notedWaivers: policy.waiversInDetails,
    caveat: caveatLine(caveats.filter((caveat) => !caveat.isDetail && !isCauseOf(outcome, caveat))),
    caveatDetails: caveatDetails(caveats),
    warnings: warnings.slice(0, WARNINGS_MAX).map(evidenceText),
    next,
    report,
    rest: [
      ...(document.evidence === undefined
        ? omitted
        : listed.filter((one) => one.kind !== "warning" && !shown.includes(one))),
      ...warnings.slice(WARNINGS_MAX),
    ],
  };
}

/** Whether the store violated a guarantee or crashed. */
export function hasBroken({ reasons }: Outcome): boolean {
  return reasons.some(({ kind }) => kind === "violation" || kind === "crash");
}

/** The details of the caveats, for the part of an output that is outside its head. */
export function caveatSection(head: Head): ResultSection {
  return { title: "Caveats", verbose: true, folded: true, blocks: head.caveatDetails };
}

/** The general advice for an outcome: that for the causes of its doubts, or for its worst reason. None for a pass. */
export function nextStepsOf(outcome: Outcome): readonly NextStep[] {
  const [first] = outcome.reasons;
  if (first?.kind === "environment" && first.advice !== undefined) return [{ text: first.advice }];
  const advice = first?.kind === "crash" && isOfLogs(first) ? LOGGED : ADVICE[first?.kind ?? "pass"];
  if (advice !== undefined) return [{ text: advice }];
  const texts = causesOf(outcome).flatMap((cause) =>
    outcome.reasons.filter((reason) => reason.cause === cause).map((reason) => reason.advice ?? DOUBTS[cause].advice),
  );
  return [...new Set(texts)].map((text) => ({ text }));
}

/** The document's own caveats, and those of the thresholds that have decided its outcome. */
function caveatsOf({ outcome, caveats = [], choosesCaveats = false }: HeadSource): readonly Caveat[] {
  const decisive = outcome.status === "PASS" ? outcome.notes : outcome.reasons;
  const isDetail = choosesCaveats && outcome.status === "PASS";
  const ofValues = valueCaveats(decisive.map(({ subject, qualifiers }) => ({ name: subject, qualifiers })));
  return [...caveats, ...ofValues.map((caveat) => ({ ...caveat, isDetail }))];
}

/** A stall or a lower bound that has made the result inconclusive is its reason, and is not said again as a caveat. */
function isCauseOf(outcome: Outcome, { doubt }: Caveat): boolean {
  return doubt !== undefined && causesOf(outcome).includes(doubt);
}

/** The warnings that the user can act on, each once. */
function warningsOf({ warnings = [] }: HeadSource, listed: readonly Evidence[]): readonly Evidence[] {
  const given = warnings.map((summary): Evidence => ({ subject: summary, kind: "warning", summary }));
  return distinctWarnings([...given, ...listed]);
}

function reasonOf(evidence: Evidence, sentence: string): Reason {
  const status = statusOf(evidence.kind);
  const { summary, details = [] } = evidence;
  return {
    status,
    text: sentence.includes(summary) ? null : withSubject(evidence, summary),
    details: details.filter((line, i) => i < DETAILS_MAX || i === details.length - 1 || holdsCommand(line)),
  };
}

/** The summary as it is shown beside its status. It follows its subject, unless it mentions that subject. */
export function evidenceText(evidence: Evidence): string {
  return withSubject(evidence, qualifiedSummary(evidence));
}

function withSubject({ subject, source, kind }: Evidence, summary: string): string {
  const name = source !== undefined && "name" in source ? source.name : subject;
  const hasPrefix = (kind === "pass" && source?.type === "check") || !mentions(summary, name);
  return hasPrefix ? `${name}: ${summary}` : summary;
}

/** Whether `summary` contains `name` at the end of a word: "1 watcher" does not mention the check "watch". */
function mentions(summary: string, name: string): boolean {
  const [, ...following] = summary.toLowerCase().split(name.toLowerCase());
  return following.some((text) => !/^[a-z]/.test(text));
}

/** All evidence that a full listing shows. A search's own pass would only repeat its headline, under the wrong word. */
export function allEvidence({ outcome, success }: HeadSource): readonly Evidence[] {
  const isSearch = success === "REPRODUCED" || success === "FOUND";
  return itemized(evidenceOf(outcome)).filter(({ kind }) => !isSearch || kind !== "pass");
}

/** The word that precedes a piece of evidence in a list. */
export function evidenceLabel(evidence: Evidence): Status | "KNOWN" | "WARNING" | "NOTE" {
  if (evidence.kind === "warning") return isActionable(evidence) ? "WARNING" : "NOTE";
  return evidence.kind === "known" ? "KNOWN" : statusOf(evidence.kind);
}

/** Splits a step's text at its `code spans`, which get the odd indexes. */
export function splitAtCode(text: string): readonly string[] {
  return text.split(/(?<!`)`([^`\r\n]+)`(?!`)/);
}
