/** Tells what each member's watchers got during some faults, as far as the run has measured it. */

import { sum } from "../../../base/sum.ts";
import { HELD_MIN_NS, provingTimeOf } from "../../metrics/fault-service.ts";
import type { LatencySummary, MemberWatch, NamedIntervalSummary, Samples, TimeBucket } from "../../model/samples.ts";
import type { Side } from "../../model/sides.ts";

/** A `MemberWatch`, with null for what a run of an earlier version does not tell. */
export interface Watch extends Pick<MemberWatch, "member" | "state"> {
  readonly side: Side | null;
  readonly delivery: LatencySummary | null;
  readonly behindNs: number | null;
}

type Watched = Pick<NamedIntervalSummary, "startNs" | "durationNs" | "occurrences" | "sides" | "memberWatches">;

/** A run without `memberWatches` has the silence of a whole side, and the events of each member over time. */
export function watchesOf(summary: Watched, samples: Samples): readonly Watch[] {
  const { sides = [], memberWatches } = summary;
  if (memberWatches !== undefined) return memberWatches;
  const buckets = bucketsWithin(summary, samples);
  return Object.keys(samples.timeline?.buckets[0]?.watch ?? {}).flatMap((member) => {
    const own = buckets.flatMap(({ watch }) => watch?.[member] ?? []);
    const [side, otherSide] = sides.filter(({ members }) => members.includes(member));
    const agesNs = own.flatMap(({ behindNs }) => behindNs ?? []);
    const behindNs = agesNs.length === 0 ? null : Math.max(...agesNs);
    const watch = { member, side: null, delivery: null, behindNs };
    if (side?.isWatchSilent && otherSide === undefined) return { ...watch, state: "stopped" };
    if (sum(own.map(({ ok }) => ok)) > 0) return { ...watch, state: "served" };
    return behindNs !== null && behindNs >= HELD_MIN_NS ? { ...watch, state: "stopped" } : [];
  });
}

/** Empty if the interval recurs, because only its first start is stored. */
function bucketsWithin({ startNs, durationNs, occurrences }: Watched, samples: Samples): readonly TimeBucket[] {
  const { stretches = [], initialMembers, timeline } = samples;
  const endNs = startNs + durationNs;
  // The releases that stored no members did not count the occurrences either.
  const isWhole = initialMembers === undefined ? stretches.some((next) => next.startNs === endNs) : !occurrences;
  const proving = provingTimeOf({ startNs, endNs });
  const buckets = isWhole ? (timeline?.buckets ?? []) : [];
  return buckets.filter((bucket) => bucket.startNs >= proving.startNs && bucket.endNs <= proving.endNs);
}
