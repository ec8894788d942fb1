/** The one rule for how many inconclusive runs a series may contain, and of which causes. */
import { addCoverage, coverageText } from "../model/coverage.ts";
import { plural } from "../model/format.ts";
import { byHarm } from "../model/harm.ts";
import { type Evidence, failuresIn, harmOf, statusOf, withPrefix } from "../model/outcome.ts";
import { rowOf } from "../model/qualifier-kinds.ts";
import { WAIVER_LIMITS, waive } from "./waivers.ts";

/** The waivers that apply to a series. One without any, such as `run --repeat`, needs every run to be conclusive. */
export type SeriesWaiver = keyof typeof WAIVER_LIMITS.inconclusiveRuns;

/** Merged evidence keeps no more distinct failures than this. */
const MERGED_FAILURES_MAX = 100;

/** One run, or several that ended alike. */
export interface SeriesRun {
  /** Passes may be left out. */
  readonly evidence: readonly Evidence[];
  /** The number of runs. Default: 1. */
  readonly times?: number;
  /** Whether a waived bug ended or masked the run, so it cannot make up for an inconclusive one. Default: false. */
  readonly isMasked?: boolean;
}

export interface EvaluatedSeries {
  /** The runs in the given order, with all of their evidence, waived as far as the waiver allows. */
  readonly runs: readonly SeriesRun[];
  readonly total: number;
  /** The number of runs with a doubt or an error, whether or not they also failed. */
  readonly inconclusive: number;
  /** The number of the other runs that are masked. The limit is a share of the total without them. */
  readonly masked: number;
  readonly isWithinLimit: boolean;
  /** Whether no doubt or error is left. Failures are never waived here, and do not affect it. */
  readonly isConclusive: boolean;
}

/** Waives the doubts that `waiver` covers, unless more runs are inconclusive than its limit allows. */
export function evaluateSeries(waiver: SeriesWaiver, given: readonly SeriesRun[]): EvaluatedSeries {
  const total = countRuns(given);
  const inconclusive = countRuns(given.filter(isInconclusive));
  const masked = countRuns(given.filter((run) => run.isMasked === true && !isInconclusive(run)));
  const limit = WAIVER_LIMITS.inconclusiveRuns[waiver];
  const isWithinLimit = inconclusive <= ("oneIn" in limit ? (total - masked) / limit.oneIn : limit.count);
  const stands = (evidence: Evidence): boolean => waiver === "unlucky-seeds" && mayHideFailure(evidence);
  const waived = (run: SeriesRun): SeriesRun => ({
    ...run,
    evidence: run.evidence.map((evidence) => (stands(evidence) ? evidence : waive(waiver, evidence, run.times))),
  });
  const runs = isWithinLimit ? given.map(waived) : given;
  return { runs, total, inconclusive, masked, isWithinLimit, isConclusive: !runs.some(isInconclusive) };
}

/** Whether other seeds cannot make up for this doubt. A qualifier counts only if it is the doubt's cause. */
function mayHideFailure({ cause, qualifiers = [] }: Evidence): boolean {
  return qualifiers.map(rowOf).some((row) => row.overRuns === "blocks" && row.cause === cause);
}

export function isInconclusive({ evidence }: Pick<SeriesRun, "evidence">): boolean {
  return evidence.some(({ kind }) => statusOf(kind) === "INCONCLUSIVE");
}

function countRuns(runs: readonly SeriesRun[]): number {
  return runs.reduce((sum, { times = 1 }) => sum + times, 0);
}

/** Evidence with the same key is treated alike by every decision, so one piece can stand for that of several runs. */
export function evidenceKey(evidence: Evidence): string {
  const { subject, kind, cause, waived } = evidence;
  return JSON.stringify([subject, kind, cause, waived?.by, mayHideFailure(evidence)]);
}

/** The first of the most harmful pieces with each key. It also has the failures and waivers of the others. */
export function mergeEvidence(all: readonly Evidence[]): readonly Evidence[] {
  const merged = new Map<string, Evidence>();
  for (const evidence of all) {
    const key = evidenceKey(evidence);
    const first = merged.get(key);
    merged.set(key, first === undefined ? evidence : mergePair(first, evidence));
  }
  return [...merged.values()];
}

function mergePair(first: Evidence, later: Evidence): Evidence {
  const failures = failuresIn([first, later]).slice(0, MERGED_FAILURES_MAX);
  const count = (first.waived?.count ?? 1) + (later.waived?.count ?? 1);
  const coverage = first.coverage && later.coverage && addCoverage(first.coverage, later.coverage);
  const [worst = first] = byHarm([first, later], harmOf);
  return {
    ...worst,
    ...(coverage && { coverage, summary: coverageText(coverage) }),
    ...(failures.length > 0 && { failures }),
    ...(first.waived && { waived: { ...first.waived, count } }),
  };
}

/** Puts before one run's summary how many runs had such a result. The others may concern another fault or member. */
export function withRunCount(evidence: Evidence, count: number, total: number): Evidence {
  const counted = `In ${count} of ${plural(total, "run")}${count > 1 ? ", for example" : ""}`;
  return { ...withPrefix(counted, evidence), example: evidence.summary };
}
