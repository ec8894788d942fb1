/** Decides a suite run's outcome from its entries and from evidence about the whole run: shards, history, signals. */

import { EXIT } from "../../model/exit.ts";
import { plural } from "../../model/format.ts";
import {
  ABOUT_RUN,
  classified,
  decideOutcome,
  type Evidence,
  evidenceOfPart,
  headlineOf,
  isNotable,
  kindOfExitCode,
  type Outcome,
  withPrefix,
} from "../../model/outcome.ts";
import { caveatNote } from "../../model/qualifier-fields.ts";
import { runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import { evaluateSeries } from "../../policy/series.ts";
import { waive } from "../../policy/waivers.ts";
import { distinctWarnings } from "../../report/text/series-warnings.ts";
import { undecidedEvidence } from "./requests.ts";

/** The subject of the warnings about what a target promises less than the previous build. */
export const CONCESSION_SUBJECT = "promise";

/** A suite run before it has an outcome. */
export type UndecidedSuiteRun = Omit<SuiteRun, "outcome" | "exitCode" | "headline">;
export type DecidedSuiteRun = SuiteRun & { readonly outcome: Outcome };

/**
 * Decides a suite run's outcome. `expected` and `evidence` concern the suite run as a whole; each of its entries needs
 * a result as well, unless a waiver lets it be skipped.
 */
export function decideSuiteRun(
  suiteRun: UndecidedSuiteRun,
  expected: readonly string[],
  evidence: readonly Evidence[],
): DecidedSuiteRun {
  const { runs } = suiteRun;
  const ofRuns = runs.flatMap((run) => evidenceOfEntry(run, runs));
  const required = runs.filter((run) => !run.isBugPlan && (run.outcome !== "skipped" || run.exitCode !== EXIT.pass));
  const outcome = decideOutcome(
    [...expected, ...required.map(runSubject)],
    [
      ...evidence,
      ...ofRuns,
      ...partialEvidence(suiteRun),
      ...requestEvidence(suiteRun),
      ...unfitEvidence(suiteRun),
      ...noiseWarning(runs),
    ],
  );
  return {
    ...suiteRun,
    exitCode: outcome.exitCode,
    headline: suiteHeadline(runs, outcome),
    outcome,
  };
}

function suiteHeadline(runs: readonly SuiteEntry[], outcome: Outcome): string {
  const counts = countsText(runs, outcome);
  return outcome.status === "PASS" ? counts : `${reasonsText(runs, outcome).replace(/[.:]$/, "")}; ${counts}`;
}

/**
 * Counts regressions apart from other problems, because "and 1 more" after a regression reads as another regression.
 * That the user has chosen the entries is no further problem.
 */
function reasonsText(runs: readonly SuiteEntry[], outcome: Outcome): string {
  const reasons = outcome.reasons.filter(({ cause }, i) => i === 0 || cause !== "partial-suite");
  if (reasons[0]?.kind !== "regression") return headlineOf({ ...outcome, reasons }, "");
  const entries = new Set(runs.map(runSubject));
  const others = reasons.filter(({ kind, subject }) => kind !== "regression" && !entries.has(subject));
  const text = headlineOf({ ...outcome, reasons: reasons.filter(({ kind }) => kind === "regression") }, "");
  return others.length === 0 ? text : `${text}; ${plural(others.length, "other problem")}`;
}

/** The outcome of an entry whose runs took place, given their notable evidence. */
export function outcomeOfEntry(evidence: readonly Evidence[]): Outcome {
  return decideOutcome([ABOUT_RUN.subject], [{ ...ABOUT_RUN, kind: "pass", summary: "" }, ...evidence]);
}

/** As evidence, a full disk prevents a pass without hiding the failures found so far. */
export function storageEvidence({ message }: Error): Evidence {
  return { subject: "output", kind: "environment", summary: `cannot store the suite run: ${message}` };
}

/** A script that reads only the exit code or the JUnit file must not take chosen entries for the whole gate. */
function partialEvidence({ only }: UndecidedSuiteRun): readonly Evidence[] {
  if (only === undefined) return [];
  const summary = `A partial run (only ${only.join(", ")}) does not count as the whole suite`;
  return [{ subject: "whole suite", kind: "inconclusive", cause: "partial-suite", summary }];
}

/** A lone shard leaves the suite's thresholds and metrics to `merge`, because another shard may decide them. */
function requestEvidence({ runs, gate, shard, only }: UndecidedSuiteRun): readonly Evidence[] {
  return only !== undefined || (shard?.of ?? 1) > 1 ? [] : undecidedEvidence(gate?.expected ?? [], runs);
}

/** A pass would say little about a target that skipped most entries. A later shard has only a part of them. */
function unfitEvidence({ runs, shard }: UndecidedSuiteRun): readonly Evidence[] {
  if ((shard?.index ?? 1) > 1) return [];
  // An optional entry that had no time has tested nothing either, so it cannot make up for a skipped one.
  const isOutOfTime = (run: SuiteEntry): boolean =>
    run.outcome === "skipped" && run.exitCode === EXIT.pass && run.isUnfit !== true;
  const counted = runs.filter((run) => run.part !== "mustFail" && !run.isBugPlan && !isOutOfTime(run));
  return mostlySkipped(counted).map(({ target, text }) => ({
    subject: `coverage of ${target}`,
    kind: "inconclusive",
    cause: "mostly-skipped",
    summary: text,
  }));
}

/** The targets for which more than half of the entries are unfit. The lines of one search count as one entry. */
export function mostlySkipped(
  entries: readonly Pick<SuiteEntry, "plan" | "target" | "isUnfit">[],
): readonly { readonly target: string; readonly text: string }[] {
  return [...Map.groupBy(entries, ({ target }) => target)].flatMap(([target, own]) => {
    const total = new Set(own.map(({ plan }) => plan)).size;
    const unfit = new Set(own.filter(({ isUnfit }) => isUnfit).map(({ plan }) => plan)).size;
    const which =
      total === 1 ? "the only entry" : unfit === total ? `all ${total} entries` : `${unfit} of the ${total} entries`;
    const text = `${which} for ${target} ${total === 1 ? "tests" : "test"} what it does not have`;
    return 2 * unfit > total ? [{ target, text }] : [];
  });
}

function noiseWarning(runs: readonly SuiteEntry[]): readonly Evidence[] {
  const noisy = new Set(runs.filter(({ noisyFigures }) => noisyFigures !== undefined).map(runSubject));
  if (noisy.size === 0) return [];
  const summary = `Timed on a shared node, so thresholds on timing do not gate and metrics enter no baseline: ${[...noisy].join(", ")}`;
  return [caveatNote("shared-node", "shared node", summary)];
}

function evidenceOfEntry(run: SuiteEntry, runs: readonly SuiteEntry[]): readonly Evidence[] {
  const { headline, command, times, tookMs } = run;
  const part = {
    subject: runSubject(run),
    summary: times === undefined ? headline : `${headline} (${times} runs)`,
    details: [`repeat: ${command}`],
    ...(tookMs === undefined ? {} : { durationMs: tookMs }),
  };
  const all = evidenceOfPart(part, outcomeOfEntry(waivedEvidence(run, runs)));
  if (run.outcome === "passed") return all;
  // Only an entry that passed is shown as a pass. Otherwise its duration moves to its first remaining evidence.
  const [first, ...rest] = all.filter(isNotable);
  return first === undefined ? [] : [{ ...first, durationMs: tookMs ?? 0 }, ...rest];
}

/** An entry's evidence under the waivers of the search. */
function waivedEvidence(run: SuiteEntry, runs: readonly SuiteEntry[]): readonly Evidence[] {
  if (run.isBugPlan) return recordedEvidence(run).map((evidence) => waive("bug-plan", evidence, run.times));
  return run.isTolerable === true ? searchEvidence(run, runs) : recordedEvidence(run);
}

/** An entry's evidence. If it has none, as in earlier releases, its exit code decides. */
function recordedEvidence({ evidence, outcome, exitCode, headline }: SuiteEntry): readonly Evidence[] {
  if (evidence !== undefined || outcome === "passed") return evidence ?? [];
  const base = { ...ABOUT_RUN, summary: headline };
  // Those releases could list only violations as known.
  if (outcome === "known") return [waive("known-failure", { ...base, kind: "violation" })];
  return [{ ...base, ...classified(kindOfExitCode(exitCode), outcome === "skipped" ? "no-result" : "unrecorded") }];
}

/** The evidence of an inconclusive entry of a search, given all runs of its plan on its target. */
function searchEvidence(run: SuiteEntry, runs: readonly SuiteEntry[]): readonly Evidence[] {
  const entries = runs.filter((entry) => runSubject(entry) === runSubject(run) && entry.outcome !== "skipped");
  const series = evaluateSeries(
    "unlucky-seeds",
    entries.map((entry) => ({ ...entry, evidence: recordedEvidence(entry) })),
  );
  const count = `${series.inconclusive} of ${series.total} search runs were inconclusive`;
  return (series.runs[entries.indexOf(run)]?.evidence ?? []).map((evidence) =>
    evidence.cause === undefined ? evidence : withPrefix(count, evidence),
  );
}

/** For example "19 of 21 passed, 2 known, 1 warning". */
export function countsText(runs: readonly SuiteEntry[], { notes }: Outcome): string {
  const warnings = distinctWarnings(notes).length;
  const count = (outcome: SuiteEntry["outcome"]): number => runs.filter((one) => one.outcome === outcome).length;
  const others = (["failed", "inconclusive", "skipped", "known"] as const).filter((outcome) => count(outcome) > 0);
  return [
    `${count("passed")} of ${runs.length} passed`,
    ...others.map((outcome) => `${count(outcome)} ${outcome}`),
    ...(warnings === 0 ? [] : [plural(warnings, "warning")]),
  ].join(", ");
}
