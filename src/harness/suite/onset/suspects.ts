/** Looks up in the history when each failure of a suite run began, and which builds passed before it. */
import { type OpenLimit, openLimitsOf } from "../../metrics/trends/open-limits.ts";
import { withLatestNames } from "../../metrics/trends/renames.ts";
import { earlierSuiteRuns, type SeriesRun, seriesSubject, standingsOf } from "../../metrics/trends/standing.ts";
import { Successions } from "../../metrics/trends/successions.ts";
import type { Failure } from "../../model/failure.ts";
import type { TestedCommit } from "../../model/onset.ts";
import { type Evidence, evidenceOf, harmOf, isFailure, sourceName } from "../../model/outcome.ts";
import {
  baselineSubject,
  limitSubject,
  runSubject,
  type SuiteEntry,
  type SuiteMetric,
  type SuiteRun,
} from "../../model/suite-run.ts";
import { includesFailure } from "../../policy/match.ts";
import { openLimitSubject } from "../../report/text/open-limit.ts";
import { leadingChange } from "../../report/text/paired-headline.ts";
import { isSourceTarget } from "../../targets/source/spec.ts";
import { type DecidedSuiteRun, outcomeOfEntry } from "../result/outcome.ts";

/** One entry in one suite run. */
export interface Point {
  readonly suiteRun: SeriesRun;
  readonly run: SuiteEntry;
}

/** What a bisection would search for. */
type Symptom =
  | { readonly kind: "failure"; readonly failure: Failure }
  | { readonly kind: "threshold"; readonly text: string }
  | { readonly kind: "limit"; readonly open: OpenLimit }
  /** A tracked metric that got worse than its baseline, `before`. */
  | { readonly kind: "metric"; readonly after: SuiteMetric; readonly before: number }
  /** A failure without an identity, such as a run that is grossly worse than on the previous build. */
  | { readonly kind: "other" };

/** A failure of the current suite run, with its past. */
export interface Suspect {
  readonly run: SuiteEntry;
  /** The suite run's reason that reports it. */
  readonly reason: Evidence;
  readonly symptom: Symptom;
  /** The points that passed before `firstBad`, the latest first. */
  readonly passed: readonly Point[];
  readonly firstBad: Point;
  /** The last point with the same failure before the last pass. */
  readonly seenBefore?: Point | undefined;
}

/** The failures of the targets that are built from git, the gravest first. */
export function suspectsOf(current: DecidedSuiteRun, history: readonly SuiteRun[]): readonly Suspect[] {
  // An unresolved regression that this suite run has not measured may be only a warning.
  const reasons = evidenceOf(current.outcome).filter(
    ({ kind, waived }) => isFailure(kind) || waived?.kind === "regression",
  );
  const runs = current.runs.filter(({ target }) => isSourceTarget(target));
  if (reasons.length === 0 || runs.length === 0) return [];
  const earlier = withLatestNames([...earlierSuiteRuns(current, history), current]).slice(0, -1);
  const successions = new Successions([...earlier, current]);
  const open = openLimitsOf(current, history);
  const standings = standingsOf(current, history, current.gate?.accepted ?? []);
  const suspects = runs.flatMap((run) => {
    const targets = successions.targetsOver(earlier, { suite: current.suite, plan: run.plan, target: run.target });
    // A search has an entry for each way in which its runs ended.
    const nights = earlier.map((suiteRun, i) =>
      suiteRun.runs
        .filter(({ plan, target }) => plan === run.plan && target === targets[i])
        .map((one) => ({ suiteRun, run: one })),
    );
    const context = { now: { suiteRun: current, run }, nights, reasons };
    return [
      ...ownFailures(context),
      ...failedLimits(
        context,
        open.filter((one) => one.run === run),
      ),
      ...standings
        .filter(({ series }) => runSubject(series) === runSubject(run))
        .flatMap((one) => worseMetric(context, one)),
    ];
  });
  // The command for a comparison's failure needs a run folder, so that of another entry is preferred.
  const rank = ({ reason, run, symptom }: Suspect): number =>
    run.part === "compare" && symptom.kind === "failure"
      ? reasons.findLastIndex(({ kind }) => kind === reason.kind) + 0.5
      : reasons.indexOf(reason);
  return suspects.toSorted((a, b) => rank(a) - rank(b));
}

interface EntryContext {
  readonly now: Point;
  /** The entry's points in each earlier suite run, oldest first. */
  readonly nights: readonly (readonly Point[])[];
  /** The suite run's failures, the gravest first, and then its waived regressions. */
  readonly reasons: readonly Evidence[];
}

function ownFailures({ now, nights, reasons }: EntryContext): readonly Suspect[] {
  const { run } = now;
  const limits = run.comparison?.changes.map(({ limit }) => limitSubject(limit)) ?? [];
  return outcomeOfEntry(run.evidence ?? []).reasons.flatMap((evidence) => {
    const reason = reasons.find(({ subject, kind }) => subject === runSubject(run) && kind === evidence.kind);
    if (reason === undefined || evidence.isOfPreviousBuild || limits.includes(evidence.subject)) return [];
    return symptomsIn(evidence).map((symptom) => {
      const isSame = (one: Evidence): boolean =>
        symptom.kind === "failure"
          ? includesFailure(one.failures ?? [], symptom.failure)
          : one.subject === evidence.subject && one.kind === evidence.kind;
      const fails = (point: Point): boolean => (point.run.evidence ?? []).some(isSame);
      const passes = ({ run: then }: Point): boolean =>
        then.outcome === "passed" || then.outcome === "known" || (symptom.kind === "failure" && wasOnlySlow(then));
      return { run, reason, symptom, ...pastOf(now, nights, fails, passes) };
    });
  });
}

/** Whether the entry ran and failed only on its metrics, which hide no violation, crash or liveness failure. */
function wasOnlySlow({ outcome, version, evidence = [] }: SuiteEntry): boolean {
  return outcome === "failed" && version !== null && evidence.every((one) => harmOf(one) === null);
}

function symptomsIn(evidence: Evidence): readonly Symptom[] {
  const { failures = [] } = evidence;
  const text = sourceName(evidence, "threshold");
  if (text !== null) return [{ kind: "threshold", text }];
  return failures.length === 0 ? [{ kind: "other" }] : failures.map((failure) => ({ kind: "failure", failure }));
}

/** A suite run that neither `fails` nor `passes` was undecided, or had another failure that may hide this one. */
function pastOf(
  now: Point,
  nights: EntryContext["nights"],
  fails: (point: Point) => boolean,
  passes: (point: Point) => boolean,
): Pick<Suspect, "passed" | "firstBad" | "seenBefore"> {
  const passIn = (night: readonly Point[]): Point | undefined =>
    night.some((point) => fails(point) || (point.run.outcome === "failed" && !passes(point)))
      ? undefined
      : night.find(passes);
  const end = nights.findLastIndex((night) => passIn(night) !== undefined) + 1;
  const [before, since] = [nights.slice(0, end), nights.slice(end)];
  return {
    passed: before.flatMap((night) => passIn(night) ?? []).reverse(),
    firstBad: since.flat().find(fails) ?? now,
    seenBefore: before.flat().findLast(fails),
  };
}

/** The limit that the entry's headline names comes first. */
function failedLimits({ now: { run }, nights, reasons }: EntryContext, open: readonly OpenLimit[]): readonly Suspect[] {
  const lead = leadingChange(run.comparison?.changes ?? [], outcomeOfEntry(run.evidence ?? []).reasons);
  return open
    .toSorted((a, b) => Number(b.current === lead) - Number(a.current === lead))
    .flatMap((one) => {
      const wanted = one.current?.status === "FAIL" ? runSubject(run) : openLimitSubject(one);
      const reason = reasons.find(
        ({ subject, kind }) => subject === wanted && (kind === "regression" || one.current?.status !== "FAIL"),
      );
      const passed = one.lastGood === null ? [] : withEarlierPasses(one.lastGood, nights);
      return reason ? [{ run, reason, symptom: { kind: "limit", open: one }, passed, firstBad: one.firstBad }] : [];
    });
}

/** The metric's confirmed regression, and its missed thresholds that refer to the baseline. */
function worseMetric(
  { now, nights, reasons }: EntryContext,
  { series, regression }: ReturnType<typeof standingsOf>[number],
): readonly Suspect[] {
  const { run, suiteRun } = now;
  const valueIn = (point: Point | undefined) => point?.run.figures.find(({ name }) => name === series.metric);
  const suspects: Suspect[] = [];
  const reason = reasons.find(({ subject, kind }) => subject === seriesSubject(series) && isFailure(kind));
  if (reason !== undefined && regression !== null) {
    const { last, first, driftedTo, before, after } = regression;
    const symptom = { kind: "metric", before, after: { ...first.measured, value: after } } as const;
    suspects.push({ run, reason, symptom, passed: withEarlierPasses(last, nights), firstBad: driftedTo ?? first });
  }
  for (const threshold of suiteRun.gate?.thresholds.filter(({ metric }) => metric === series.metric) ?? []) {
    const missed = reasons.find(({ subject }) => subject === baselineSubject(run, threshold));
    if (missed === undefined) continue;
    const kindIn = ({ suiteRun: { outcome }, run: then }: Point) =>
      outcome && evidenceOf(outcome).find(({ subject }) => subject === baselineSubject(then, threshold))?.kind;
    const fails = (point: Point): boolean => kindIn(point) === "threshold";
    // The first value of a series has no baseline to meet, and is the baseline of the next.
    const past = pastOf(now, nights, fails, (point) => valueIn(point) !== undefined);
    const [before, after] = [valueIn(past.passed[0]), valueIn(past.firstBad)];
    const symptom: Symptom = before && after ? { kind: "metric", before: before.value, after } : { kind: "other" };
    suspects.push({ run, reason: missed, symptom, ...past });
  }
  return suspects;
}

function withEarlierPasses(last: Point, nights: EntryContext["nights"]): readonly Point[] {
  const isEarlierPass = ({ suiteRun, run }: Point): boolean =>
    suiteRun.startedAt < last.suiteRun.startedAt && run.outcome === "passed";
  return [last, ...nights.flat().filter(isEarlierPass).reverse()];
}

/** Null if the commit is unknown. A hunt, an upgrade and the conformance test report no build of their own. */
export function testedCommit({ suiteRun, run }: Point): TestedCommit | null {
  const build = run.build ?? suiteRun.runs.find((one) => one.target === run.target && one.build !== undefined)?.build;
  const commit = build?.commit ?? new Map(Object.entries(suiteRun.commits ?? {})).get(run.target);
  if (commit === undefined) return null;
  return { commit, startedAt: suiteRun.startedAt, ...(build?.dirty && { dirtyTree: build.tree ?? "" }) };
}
