/** Chooses which trends the dashboard plots when there are too many. */
import type { Trend } from "../../metrics/trends/trends.ts";

/**
 * Picks up to `max` trends. Every metric of a suite's latest run gets a chart before any gets a second one for another
 * plan; metrics that are no longer tracked come last. Ties go to the trend with the most change points.
 */
export function plottedTrends(trends: readonly Trend[], max: number): ReadonlySet<Trend> {
  const newest = new Map<string, string>();
  for (const trend of trends) {
    const last = lastSeen(trend);
    if (last > (newest.get(trend.suite) ?? "")) newest.set(trend.suite, last);
  }
  const plansOfMetric = new Map<string, number>();
  const ranked = [...trends]
    .sort((a, b) => stepsIn(b) - stepsIn(a))
    .map((trend) => {
      const key = JSON.stringify([trend.suite, trend.metric.name]);
      const rank = plansOfMetric.get(key) ?? 0;
      plansOfMetric.set(key, rank + 1);
      return { trend, rank: lastSeen(trend) === newest.get(trend.suite) ? rank : Number.POSITIVE_INFINITY };
    });
  const chosen = ranked.sort((a, b) => (a.rank === b.rank ? 0 : a.rank - b.rank)).slice(0, max);
  return new Set(chosen.map(({ trend }) => trend));
}

/** The start time of the latest suite run that has this metric. */
function lastSeen({ lines }: Trend): string {
  return lines.map(({ points }) => points.at(-1)?.suiteRun.startedAt ?? "").reduce((a, b) => (b > a ? b : a), "");
}

function stepsIn({ lines }: Trend): number {
  return lines.reduce((sum, { steps }) => sum + steps.length, 0);
}
