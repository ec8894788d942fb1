/** The series of a suite's paired changes. Both builds share a host, so one series spans all kinds of host. */

import { getOrAdd } from "../../../base/get-or-add.ts";
import { seriesOriginOf } from "../../model/build.ts";
import type { Acceptance, EntryComparison, PairedChange, SuiteRun } from "../../model/suite-run.ts";
import { BaselineTracker, type ConfirmedRegression } from "./baseline.ts";
import { changesWith, costRevision, movedCosts } from "./cost-changes.ts";
import { isSamePin, isWorse, type LimitPoint, type OpenLimit, openLimitsOf } from "./open-limits.ts";
import { withLatestNames } from "./renames.ts";
import { earlierSuiteRuns, type MetricSeries, type SeriesRun, seriesSubject } from "./standing.ts";
import { Successions } from "./successions.ts";
import { acceptsMetric } from "./trends.ts";

/** One metric of one comparison. Its target is the latest one, if paths or checkouts have replaced each other. */
export interface PairedTrend extends MetricSeries {
  /** Oldest first, and never empty. */
  readonly points: readonly LimitPoint[];
}

/** A lasting change for the worse that no limit has caught. `before` and `after` are ratios to the previous build. */
export interface RatioRegression extends Pick<ConfirmedRegression, "before" | "after"> {
  readonly trend: PairedTrend;
  /** The last value at the earlier level, and the first at the present one. A drift lies between them. */
  readonly last: LimitPoint;
  readonly first: LimitPoint;
}

/**
 * One change for each measured metric, with its tightest limit. It counts as failed if any of its limits did. A
 * comparison of costs gives only those named in `costs`.
 */
export function measuredChanges(comparison: EntryComparison, costs: readonly string[]): readonly PairedChange[] {
  const changes = changesWith(comparison, costs).filter(
    ({ metric }) => comparison.costs === undefined || costs.includes(metric),
  );
  const measured = changes.filter(({ pairs, change }) => pairs > 0 && change > -1);
  return [...Map.groupBy(measured, ({ metric }) => metric)].map(([metric, same]) => {
    const tightest = same.reduce((a, b) => (Math.abs(b.limit.share) < Math.abs(a.limit.share) ? b : a));
    const failed = [tightest, ...same].find(({ status }) => status === "FAIL");
    return { ...(failed ?? tightest), metric, limit: tightest.limit };
  });
}

/** The trends of one suite up to `current`. `history` holds every suite run of the reports directory. */
export function pairedTrendsOf(current: SeriesRun, history: readonly SuiteRun[]): readonly PairedTrend[] {
  // A shard result that was merged twice counts as one measurement.
  const distinct = new Map(earlierSuiteRuns(current, history).map((one) => [one.startedAt, one]));
  const suiteRuns = withLatestNames([...distinct.values(), current]);
  const successions = new Successions(suiteRuns);
  const costs = movedCosts(suiteRuns.flatMap(({ runs }) => runs.flatMap(({ comparison }) => comparison ?? [])));
  const trends = new Map<string, MetricSeries & { readonly points: LimitPoint[] }>();
  for (const suiteRun of suiteRuns)
    for (const run of suiteRun.runs) {
      const { plan, comparison } = run;
      if (comparison === undefined) continue;
      const target = successions.latestTarget(suiteRun.suite, run);
      for (const change of measuredChanges(comparison, costs)) {
        const series = { plan, target, metric: change.metric };
        const { points } = getOrAdd(trends, JSON.stringify(series), () => ({ ...series, points: [] as LimitPoint[] }));
        points.push({ suiteRun, run, comparison, change });
      }
    }
  return [...trends.values()];
}

/** The `seriesSubject` of the limit's trend. */
export function trendSubjectOf({ run: { plan, target }, lastBad }: OpenLimit): string {
  return seriesSubject({ plan, target, metric: lastBad.change.metric });
}

/**
 * The regressions in the ratios that `current` measured, largest first. After an improvement, a build can lose all of
 * it again and stay within its limit. A metric with an unresolved regression is left out, because that is reported
 * already.
 */
export function ratioRegressionsOf(
  current: SeriesRun,
  history: readonly SuiteRun[],
  accepted: readonly Acceptance[],
): readonly RatioRegression[] {
  if (current.runs.every(({ comparison }) => comparison === undefined)) return [];
  const open = new Set(openLimitsOf(current, history).map(trendSubjectOf));
  const successions = new Successions([...earlierSuiteRuns(current, history), current]);
  const size = ({ before, after }: RatioRegression): number => Math.abs(Math.log(after / before));
  return pairedTrendsOf(current, history)
    .filter((trend) => trend.points.at(-1)?.suiteRun === current && !open.has(seriesSubject(trend)))
    .flatMap((trend) => {
      const restartsMs = accepted
        .filter(
          (one) =>
            acceptsMetric(one, trend.metric) && successions.isAcceptedBy(one, { ...trend, suite: current.suite }),
        )
        .map(({ since }) => Date.parse(since))
        .filter((sinceMs) => sinceMs <= Date.parse(current.startedAt));
      return regressionIn(trend, Math.max(0, ...restartsMs)) ?? [];
    })
    .sort((a, b) => size(b) - size(a));
}

/** Watches the values from `sinceMs` on that have the latest previous build, origin, method and version of the plan. */
function regressionIn(trend: PairedTrend, sinceMs: number): RatioRegression | null {
  const latest = trend.points.at(-1) as LimitPoint;
  const points = trend.points.filter(
    ({ suiteRun, run, comparison }) =>
      Date.parse(suiteRun.startedAt) >= sinceMs &&
      isSamePin(comparison, latest.comparison) &&
      costRevision(comparison, trend.metric) === costRevision(latest.comparison, trend.metric) &&
      seriesOriginOf(run.build) === seriesOriginOf(latest.run.build) &&
      run.fingerprint?.id === latest.run.fingerprint?.id,
  );
  const tracker = new BaselineTracker(latest.change.limit.share > 0 ? "lower" : "higher");
  for (const [i, point] of points.entries()) {
    const { change, limit } = point.change;
    // Raising a limit is how a paired change is accepted.
    if (isWorse(limit.share, (points[i - 1] ?? point).change.limit.share, limit)) tracker.restart();
    tracker.add(1 + change);
  }
  if (tracker.regression === null) return null;
  const { since, before, after, driftRuns } = tracker.regression;
  // Most values of a cost come from one pair, so a step within its limit is noise.
  if (latest.comparison.costs !== undefined && after / before <= 1 + latest.change.limit.share) return null;
  const [last, first] = points.slice(since - 1) as [LimitPoint, LimitPoint];
  return { trend, before, after, last, first: driftRuns === null ? first : latest };
}
