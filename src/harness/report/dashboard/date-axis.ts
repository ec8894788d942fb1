/** Places suite runs on the horizontal axis of the dashboard's charts. */
import type { SuiteRun } from "../../model/suite-run.ts";
import type { Axis, Mark } from "../plot/model.ts";
import { DAY_MS } from "../plot/scale.ts";
import { shortLabel } from "./text.ts";

/** A line with at most this many points has a dot at each. As many of the latest points can have a halo. */
export const DOTS_MAX = 30;
/** The room on each side of the points, as a share of their range. */
const MARGIN = 0.02;

interface DatedPoint {
  readonly suiteRun: Pick<SuiteRun, "startedAt" | "label">;
}

/** An axis that covers `points`, and names each by its suite run's label. */
export function dateAxis(id: string, points: readonly DatedPoint[], marks: readonly Mark[]): Axis {
  const days = points.map(dayOf).sort((a, b) => a - b);
  const [first, last] = [days[0] ?? 0, days.at(-1) ?? 0];
  const margin = MARGIN * (last - first) || 1;
  const labels = new Map<number, string>();
  for (const point of points)
    if (point.suiteRun.label !== undefined) labels.set(dayOf(point), shortLabel(point.suiteRun.label));
  return { id, unit: "date", from: first - margin, to: last + margin, marks, names: [...labels] };
}

export function dayOf({ suiteRun }: DatedPoint): number {
  return Number((Date.parse(suiteRun.startedAt) / DAY_MS).toFixed(4));
}

export function between(a: DatedPoint, b: DatedPoint): number {
  return (dayOf(a) + dayOf(b)) / 2;
}
