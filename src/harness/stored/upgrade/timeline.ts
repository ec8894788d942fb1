/** Gives the samples of any release a timeline. */
import { sum } from "../../../base/sum.ts";
import { timedPhases } from "../../metrics/intervals.ts";
import type { Samples, TimeBucket } from "../../model/samples.ts";
import type { StoredRun } from "../../model/stored-run.ts";

/** The share of an open-loop bucket that must precede the end of the load. */
const WHOLE_SHARE = 0.99;

/** Releases up to 2d1094b stored only a series by class, so their timeline has no phases, members or heat map. */
export function timelinesOf({
  plan,
  events,
  samples,
}: Pick<StoredRun, "plan" | "events" | "samples">): Pick<StoredRun, "timeline" | "charted"> {
  if (samples.timeline !== undefined) return { timeline: samples.timeline, charted: samples.timeline };
  const { windows, bucketNs, durationNs } = samples;
  const phases = timedPhases(plan.phases, events, durationNs);
  const isWhole = ({ loop, startNs, endNs }: TimeBucket): boolean =>
    loop === "open"
      ? startNs >= (windows[0]?.startNs ?? 0) && startNs + WHOLE_SHARE * bucketNs <= (windows.at(-1)?.endNs ?? 0)
      : phases.some((phase) => startNs >= phase.startNs && endNs <= phase.endNs);
  const timeline = { members: [], reasons: ["unknown outcome", "failed"], buckets: bucketsOf(samples) };
  return { timeline, charted: { ...timeline, buckets: timeline.buckets.filter(isWhole) } };
}

function bucketsOf({ series, windows, bucketNs }: Samples): readonly TimeBucket[] {
  return [...Map.groupBy(series, ({ atNs }) => atNs)].map(([startNs, points]) => ({
    startNs,
    endNs: startNs + bucketNs,
    phase: "",
    loop: windows.length > 0 ? "open" : "closed",
    classes: Object.fromEntries(
      points.map(({ class: name, ok, failed, unknown, p50Ns, p99Ns }) => [
        name,
        { ok, errors: failed + unknown, p50Ns, p99Ns },
      ]),
    ),
    members: [],
    errors: [sum(points.map(({ unknown }) => unknown)), sum(points.map(({ failed }) => failed))],
    latencies: [],
    latencyRow: 0,
  }));
}
