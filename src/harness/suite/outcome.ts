/** Decides a suite run's outcome from its entries and from evidence about the whole run: shards, history, signals. */
import { plural } from "../model/format.ts";
import {
  ABOUT_RUN,
  classified,
  decideOutcome,
  type Evidence,
  evidenceOfPart,
  headlineOf,
  kindOfExitCode,
  type Outcome,
} from "../model/outcome.ts";
import { runSubject, type SuiteEntry, type SuiteRun } from "../model/suite-run.ts";

/** A suite run before it has an outcome. */
export type UndecidedSuiteRun = Omit<SuiteRun, "outcome" | "exitCode" | "headline">;
export type DecidedSuiteRun = SuiteRun & { readonly outcome: Outcome };

/**
 * A random seed sometimes gives an inconclusive run. A plan in the `search` list may have one for every this many
 * conclusive runs.
 */
const CONCLUSIVE_PER_TOLERATED = 2;

/**
 * Decides a suite run's outcome. `expected` and `evidence` concern the suite run as a whole; each of its entries needs
 * a result as well.
 */
export function decideSuiteRun(
  suiteRun: UndecidedSuiteRun,
  expected: readonly string[],
  evidence: readonly Evidence[],
): DecidedSuiteRun {
  const { runs } = suiteRun;
  const ofRuns = runs.flatMap((run) => evidenceOfEntry(run, runs));
  const outcome = decideOutcome(
    [...expected, ...runs.map(runSubject)],
    [...evidence, ...ofRuns, ...noiseWarning(runs)],
  );
  const counts = countsText(runs, outcome);
  const headline = outcome.status === "PASS" ? counts : `${headlineOf(outcome, "").replace(/\.$/, "")}; ${counts}`;
  return { ...suiteRun, exitCode: outcome.exitCode, headline, outcome };
}

/** The outcome of an entry whose runs took place, given their evidence other than passes. */
export function outcomeOfEntry(evidence: readonly Evidence[]): Outcome {
  return decideOutcome([ABOUT_RUN.subject], [{ ...ABOUT_RUN, kind: "pass", summary: "" }, ...evidence]);
}

/** As evidence, a full disk prevents a pass without hiding the failures found so far. */
export function storageEvidence({ message }: Error): Evidence {
  return { subject: "output", kind: "environment", summary: `cannot store the suite run: ${message}` };
}

function noiseWarning(runs: readonly SuiteEntry[]): readonly Evidence[] {
  const noisy = new Set(runs.filter(({ noisyFigures }) => noisyFigures !== undefined).map(runSubject));
  const summary = `Timed on a noisy node, so thresholds on timing do not gate and metrics enter no baseline: ${[...noisy].join(", ")}`;
  return noisy.size === 0 ? [] : [{ subject: "noisy node", kind: "warning", summary }];
}

function evidenceOfEntry(run: SuiteEntry, runs: readonly SuiteEntry[]): readonly Evidence[] {
  const { headline, command, times, tookMs } = run;
  const part = {
    subject: runSubject(run),
    summary: times === undefined ? headline : `${headline} (${times} runs)`,
    details: [`repeat: ${command}`],
    ...(tookMs === undefined ? {} : { durationMs: tookMs }),
  };
  const evidence = run.isTolerable === true ? [toleratedEvidence(run, runs)] : (run.evidence ?? impliedEvidence(run));
  const all = evidenceOfPart(part, outcomeOfEntry(evidence));
  if (run.outcome === "passed") return all;
  // Only an entry that passed is shown as a pass. Otherwise its duration moves to its first remaining evidence.
  const [first, ...rest] = all.filter(({ kind }) => kind !== "pass");
  return first === undefined ? [] : [{ ...first, durationMs: tookMs ?? 0 }, ...rest];
}

/** The evidence for an entry that records none: it was skipped, or written by an earlier release. */
function impliedEvidence({ outcome, exitCode, headline }: SuiteEntry): readonly Evidence[] {
  if (outcome === "passed") return [];
  return [
    {
      ...ABOUT_RUN,
      ...classified(
        outcome === "known" ? "known" : kindOfExitCode(exitCode),
        outcome === "skipped" ? "no-result" : "unrecorded",
      ),
      summary: headline,
    },
  ];
}

function toleratedEvidence(run: SuiteEntry, runs: readonly SuiteEntry[]): Evidence {
  const count = (isCounted: (entry: SuiteEntry) => boolean): number =>
    runs
      .filter((entry) => runSubject(entry) === runSubject(run) && isCounted(entry))
      .reduce((sum, { times = 1 }) => sum + times, 0);
  const inconclusive = count(({ outcome }) => outcome === "inconclusive");
  const conclusive = count(({ outcome }) => outcome !== "inconclusive" && outcome !== "skipped");
  return {
    ...ABOUT_RUN,
    ...classified(conclusive >= CONCLUSIVE_PER_TOLERATED * inconclusive ? "warning" : "inconclusive", "too-few-runs"),
    summary: `${inconclusive} of ${inconclusive + conclusive} search runs were inconclusive: ${run.headline}`,
  };
}

/** For example "19 of 21 passed, 2 known, 1 warning". */
function countsText(runs: readonly SuiteEntry[], { notes }: Outcome): string {
  const count = (outcome: SuiteEntry["outcome"]): number => runs.filter((one) => one.outcome === outcome).length;
  const others = (["failed", "inconclusive", "skipped", "known"] as const).filter((outcome) => count(outcome) > 0);
  const warnings = notes.filter(({ kind }) => kind === "warning").length;
  return [
    `${count("passed")} of ${runs.length} passed`,
    ...others.map((outcome) => `${count(outcome)} ${outcome}`),
    ...(warnings === 0 ? [] : [plural(warnings, "warning")]),
  ].join(", ");
}
