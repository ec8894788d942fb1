import type { Trend } from "../../metrics/trends/trends.ts";

/**
 * The trends that get a chart: each figure of a suite's newest nights has one before any has two, then those of other plans follow; where
 * there is a choice, the one that changed its level most often.
 */
export function drawnTrends(trends: readonly Trend[], most: number): ReadonlySet<Trend> {
  const newest = new Map<string, string>();
  for (const trend of trends) {
    const last = lastNight(trend);
    if (last > (newest.get(trend.suite) ?? "")) newest.set(trend.suite, last);
  }
  const plansOfFigure = new Map<string, number>();
  const places = [...trends]
    .sort((a, b) => stepsIn(b) - stepsIn(a))
    .map((trend) => {
      const key = JSON.stringify([trend.suite, trend.metric.name]);
      const place = plansOfFigure.get(key) ?? 0;
      plansOfFigure.set(key, place + 1);
      return { trend, place: lastNight(trend) === newest.get(trend.suite) ? place : Number.POSITIVE_INFINITY };
    });
  const chosen = places.sort((a, b) => (a.place === b.place ? 0 : a.place - b.place)).slice(0, most);
  return new Set(chosen.map(({ trend }) => trend));
}

/** When the newest night with this figure began. */
function lastNight({ lines }: Trend): string {
  return lines.map(({ points }) => points.at(-1)?.suiteRun.startedAt ?? "").reduce((a, b) => (b > a ? b : a), "");
}

function stepsIn({ lines }: Trend): number {
  return lines.reduce((sum, { steps }) => sum + steps.length, 0);
}
