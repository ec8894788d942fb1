/** The result of one run or history, as far as its verdict tells it: the proof, the warnings and the next steps. */

import { join } from "node:path";
import { findingLines } from "../../harness/checks/findings.ts";
import { clip, plural } from "../../harness/model/format.ts";
import { type Evidence, isFailure, sourceName } from "../../harness/model/outcome.ts";
import { traitNotes, traitsOf } from "../../harness/model/store-traits.ts";
import type { CheckResult, Verdict } from "../../harness/model/verdict.ts";
import { nextStepsOf } from "../../harness/report/document/head.ts";
import type { NextStep, ResultDocument, ResultSection } from "../../harness/report/document/result.ts";
import { besideStatus } from "../../harness/report/text/status.ts";
import { thresholdSentence } from "../../harness/report/text/threshold.ts";
import { unresponsiveText } from "../../harness/report/text/unresponsive.ts";
import { redact } from "../../harness/secrets/known.ts";
import { RUN_FILES } from "../../harness/stored/run-files.ts";
import { commandText } from "../shared/program-text.ts";

/** With these limits, the head fits a screen of 80 by 30. */
const REASONS_MAX = 3;
const FINDING_LINES_MAX = 3;
const LINE_CHARACTERS_MAX = 400;
const PROOF_CHARACTERS_MAX = 900;

interface VerdictContext {
  /** The run folder; null for a history on its own. */
  readonly folder: string | null;
  /** The proof of a pass. */
  readonly ifPassed: readonly string[];
  /** Whether `faultline shrink` can launch the run's store. */
  readonly canShrink?: boolean;
}

export function verdictDocument(verdict: Verdict, context: VerdictContext): ResultDocument {
  const { run, outcome, headline, silentPhases = [] } = verdict;
  return {
    name: run,
    outcome,
    headline,
    proof: outcome.status === "PASS" ? context.ifPassed : proofOf(verdict),
    next: stepsOf(verdict, context),
    warnings: silentPhases.map(unresponsiveText),
    json: verdict,
    sections: limitSections(verdict),
    terminal: { isVerdict: true },
  };
}

/** The result of `faultline check`. `folder` is null for a history on its own. */
export function checkDocument(verdict: Verdict, folder: string | null): ResultDocument {
  const document = verdictDocument(verdict, { folder, ifPassed: verdict.checks.map(checkText) });
  const blocks = verdict.checks.flatMap(({ check, findings }) =>
    findings.map((finding) => `${check}: ${findingLines(finding).join("\n")}`),
  );
  const findings: ResultSection = { title: "Findings", only: ["terminal"], verbose: true, blocks };
  const steps =
    folder === null || verdict.outcome.status !== "FAIL"
      ? []
      : [{ text: "Write the report for this verdict:", command: commandText(["report", folder]) }];
  return { ...document, next: [...steps, ...(document.next ?? [])], sections: [findings, ...document.sections] };
}

export function checkText({ check, summary }: CheckResult): string {
  return `${check}: ${summary}`;
}

/** What the checks could not cover. */
function limitSections(verdict: Verdict): readonly ResultSection[] {
  const { checks, outcome } = verdict;
  const unchecked = new Set(checks.flatMap((check) => check.unchecked ?? []));
  const idle = checks.flatMap(({ check, notExercised }) =>
    notExercised ? `${check} (${notExercised.join(", ")})` : [],
  );
  const traits = traitNotes(traitsOf(verdict)).filter((note) => !outcome.notes.some(({ summary }) => summary === note));
  return [
    { verbose: true, blocks: [idle.length === 0 ? null : `Not exercised: ${idle.join("; ")}.`] },
    { blocks: [...traits, ...[...unchecked].map((note) => `Note: ${note}`)] },
  ];
}

/** Doubts beside a failure or a signal usually follow from it, so they are only counted. */
function proofOf(verdict: Verdict): readonly string[] {
  const reasons = verdict.outcome.reasons.filter(({ kind }) => isFailure(kind) || kind === "inconclusive");
  const hasOnlyDoubts = verdict.outcome.reasons.every(({ kind }) => kind === "inconclusive");
  const proofs: (readonly string[])[] = [];
  for (const reason of reasons.filter(({ kind }) => hasOnlyDoubts || isFailure(kind)).slice(0, REASONS_MAX)) {
    // A secret that was cut could no longer be redacted.
    const lines = reasonLines(reason, verdict).map((line) =>
      clip(redact(line).replaceAll("\n", " "), LINE_CHARACTERS_MAX),
    );
    if (proofs.length > 0 && [...proofs.flat(), ...lines].join("").length > PROOF_CHARACTERS_MAX) break;
    proofs.push(lines);
  }
  const omitted = reasons.length - proofs.length;
  return [
    ...proofs.flat(),
    ...(omitted > 0 ? [`${plural(omitted, "more result")} did not pass; --verbose lists all.`] : []),
  ];
}

function reasonLines(reason: Evidence, verdict: Verdict): readonly string[] {
  const { kind, summary, details = [] } = reason;
  const check = verdict.checks.find((one) => one.check === sourceName(reason, "check"));
  if (check !== undefined) return checkLines(check);
  const threshold = verdict.thresholds?.find(({ text }) => text === sourceName(reason, "threshold"));
  if (threshold !== undefined) return [thresholdSentence(threshold)];
  const more = kind === "crash" ? (verdict.crashReasons ?? []).slice(1) : details;
  return [
    ...(verdict.headline.includes(summary) ? [] : [besideStatus("INCONCLUSIVE", summary)]),
    ...more.slice(0, 1).map((line) => `Also: ${line}`),
  ];
}

/** The check's summary, and its first finding. */
function checkLines(check: CheckResult): readonly string[] {
  const lines = check.findings.slice(0, 1).flatMap(findingLines);
  const shown = lines.filter(
    (line, i) => (i < FINDING_LINES_MAX - 1 || i === lines.length - 1) && !check.summary.includes(line),
  );
  return [checkText(check), ...shown.map((line) => `  ${line.trimStart()}`)];
}

function stepsOf(verdict: Verdict, { folder, canShrink = false }: VerdictContext): readonly NextStep[] {
  const kind = verdict.outcome.reasons[0]?.kind;
  if (folder === null)
    return kind === "violation"
      ? [{ text: "Look up these requests in the store's logs. `--verbose` lists every finding." }]
      : nextStepsOf(verdict.outcome);
  const shrink = canShrink
    ? [{ text: "Then find the smallest plan that fails in this way:", command: commandText(["shrink", folder]) }]
    : [];
  switch (kind) {
    case "violation":
      return [{ text: "Open the report for the counterexample and the logs around it." }, ...shrink];
    case "crash":
      return [
        { text: `Read the crashed member's log, in the report or in ${join(folder, RUN_FILES.logs)}` },
        ...shrink,
      ];
    case "liveness":
      return [{ text: "Open the report for the errors and the members' logs at that time." }];
    case "threshold":
      return [{ text: "Look for the cause in the report's charts. If the value is acceptable, change the threshold." }];
    default:
      return nextStepsOf(verdict.outcome);
  }
}
