/** The outcome of a suite run, from its lines and from evidence about the whole: shards, history, a signal. */

import {
  decideOutcome,
  type Evidence,
  evidenceOfPart,
  headlineOf,
  kindOfExitCode,
  type Outcome,
} from "../../model/outcome.ts";
import { runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import { RUN_SUBJECT } from "../../model/verdict.ts";

/** A suite run before it has an outcome. */
export type UndecidedNight = Omit<SuiteRun, "outcome" | "exitCode" | "headline">;
export type DecidedNight = SuiteRun & { readonly outcome: Outcome };

/** Random seeds now and then give a run that proves nothing. A search needs this many conclusive runs for each. */
const CONCLUSIVE_PER_TOLERATED = 2;

/** `expected` and `evidence` are about the suite run as a whole; every line is expected, too. */
export function decideNight(
  night: UndecidedNight,
  expected: readonly string[],
  evidence: readonly Evidence[],
): DecidedNight {
  const { runs } = night;
  const ofRuns = runs.flatMap((run) => evidenceOfLine(run, runs));
  const outcome = decideOutcome([...expected, ...runs.map(runSubject)], [...evidence, ...ofRuns]);
  const counts = countsText(runs, outcome);
  const headline = outcome.status === "PASS" ? counts : `${headlineOf(outcome, "")}; ${counts}`;
  return { ...night, exitCode: outcome.exitCode, headline, outcome };
}

/** The outcome of runs that did take place, given their evidence other than passes. */
export function outcomeOfLine(evidence: readonly Evidence[]): Outcome {
  return decideOutcome([RUN_SUBJECT], [{ subject: RUN_SUBJECT, kind: "pass", summary: "" }, ...evidence]);
}

function evidenceOfLine(run: SuiteEntry, runs: readonly SuiteEntry[]): readonly Evidence[] {
  const { headline, command, times, tookMs } = run;
  const part = {
    subject: runSubject(run),
    summary: times === undefined ? headline : `${headline} (${times} runs)`,
    details: [`repeat: ${command}`],
    ...(tookMs === undefined ? {} : { durationMs: tookMs }),
  };
  const evidence = run.isTolerable === true ? [toleratedEvidence(run, runs)] : (run.evidence ?? bareEvidence(run));
  const all = evidenceOfPart(part, outcomeOfLine(evidence));
  if (run.outcome === "passed") return all;
  // Only a line that passed is shown as a pass. Its duration moves to what is left.
  const [first, ...rest] = all.filter(({ kind }) => kind !== "pass");
  return first === undefined ? [] : [{ ...first, durationMs: tookMs ?? 0 }, ...rest];
}

/** Of a skipped line, or one of an earlier release. */
function bareEvidence({ outcome, exitCode, headline }: SuiteEntry): readonly Evidence[] {
  if (outcome === "passed") return [];
  return [{ subject: RUN_SUBJECT, kind: outcome === "known" ? "known" : kindOfExitCode(exitCode), summary: headline }];
}

function toleratedEvidence(run: SuiteEntry, runs: readonly SuiteEntry[]): Evidence {
  const count = (isCounted: (line: SuiteEntry) => boolean): number =>
    runs
      .filter((line) => runSubject(line) === runSubject(run) && isCounted(line))
      .reduce((sum, { times = 1 }) => sum + times, 0);
  const inconclusive = count(({ outcome }) => outcome === "inconclusive");
  const conclusive = count(({ outcome }) => outcome !== "inconclusive" && outcome !== "skipped");
  return {
    subject: RUN_SUBJECT,
    kind: conclusive >= CONCLUSIVE_PER_TOLERATED * inconclusive ? "warning" : "inconclusive",
    summary: `${inconclusive} of ${inconclusive + conclusive} search runs were inconclusive: ${run.headline}`,
  };
}

/** "19 of 21 passed, 2 known, 1 warning" */
function countsText(runs: readonly SuiteEntry[], { notes }: Outcome): string {
  const count = (outcome: SuiteEntry["outcome"]): number => runs.filter((one) => one.outcome === outcome).length;
  const others = (["failed", "inconclusive", "skipped", "known"] as const).filter((outcome) => count(outcome) > 0);
  const warnings = notes.filter(({ kind }) => kind === "warning").length;
  return [
    `${count("passed")} of ${runs.length} passed`,
    ...others.map((outcome) => `${count(outcome)} ${outcome}`),
    ...(warnings === 0 ? [] : [`${warnings} warning${warnings === 1 ? "" : "s"}`]),
  ].join(", ");
}
