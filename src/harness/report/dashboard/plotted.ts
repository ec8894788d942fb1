/** Chooses which trends the dashboard plots when there are too many. */
import type { Trend } from "../../metrics/trends/trends.ts";

/**
 * Picks up to `max` trends, in the order of display. Those in `regressed` come first, and get up to half the charts.
 * Then every metric of a suite's latest run gets a chart before any gets a second one for another plan; metrics that
 * are no longer tracked come last. Ties go to the trend with the most change points.
 */
export function plottedTrends(trends: readonly Trend[], regressed: readonly Trend[], max: number): readonly Trend[] {
  const first = [...new Set(regressed)].slice(0, max / 2);
  const newest = new Map<string, string>();
  for (const trend of trends) {
    const last = lastSeen(trend);
    if (last > (newest.get(trend.suite) ?? "")) newest.set(trend.suite, last);
  }
  const isMeasured = (trend: Trend): boolean => lastSeen(trend) === newest.get(trend.suite);
  const plansOfMetric = new Map<string, number>();
  const ranked = [
    ...first,
    ...trends.filter((trend) => !first.includes(trend)).sort((a, b) => stepsIn(b) - stepsIn(a)),
  ].map((trend) => {
    if (!isMeasured(trend)) return { trend, rank: Number.POSITIVE_INFINITY };
    const key = JSON.stringify([trend.suite, trend.metric.name]);
    const rank = plansOfMetric.get(key) ?? 0;
    plansOfMetric.set(key, rank + 1);
    return { trend, rank };
  });
  const others = ranked.slice(first.length).sort((a, b) => (a.rank === b.rank ? 0 : a.rank - b.rank));
  const chosen = new Set(others.slice(0, max - first.length).map(({ trend }) => trend));
  const rest = trends.filter((trend) => chosen.has(trend));
  return [...first, ...rest.filter(isMeasured), ...rest.filter((trend) => !isMeasured(trend))];
}

/** The start time of the latest suite run that has this metric. */
function lastSeen({ lines }: Trend): string {
  const latest = lines.flatMap(({ points, stalled }) => [...points.slice(-1), ...stalled.slice(-1)]);
  return latest.map(({ suiteRun }) => suiteRun.startedAt).reduce((a, b) => (b > a ? b : a), "");
}

function stepsIn({ lines }: Trend): number {
  return lines.reduce((sum, { steps }) => sum + steps.length, 0);
}
