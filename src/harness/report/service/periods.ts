/** Divides the time of a run's faults by the faults that were active, and chooses the part that says most. */

import { getOrAdd } from "../../../base/get-or-add.ts";
import type { Samples } from "../../model/samples.ts";
import { baselineOf, isLoaded } from "./baseline.ts";
import { compareHarm, groupsOf, harmOf, type ServiceGroup } from "./groups.ts";
import { type FaultSummary, memberServicesOf, type ReadFindings } from "./members.ts";

const TRANSITION_SHARE_MAX = 0.2;

/** All time in which the same faults were active. What several of them did together is true of none alone. */
export interface FaultPeriod {
  readonly summary: FaultSummary;
  /** The groups that fared worst come first. */
  readonly groups: readonly ServiceGroup[];
  /** Set if each of its faults has a far longer period, as for the moment between two heals. */
  readonly isTransition: boolean;
}

/** In the order of their first starts. */
export function faultPeriodsOf(samples: Samples, verdict: ReadFindings): readonly FaultPeriod[] {
  const summaries = faultSummariesOf(samples);
  const longest = new Map<string, { ns: number }>();
  for (const { faults, durationNs } of summaries)
    for (const own of faults.map((fault) => getOrAdd(longest, fault, () => ({ ns: 0 }))))
      own.ns = Math.max(own.ns, durationNs);
  return summaries.map((summary) => {
    const { faults, durationNs } = summary;
    const isBrief = (fault: string): boolean => durationNs < TRANSITION_SHARE_MAX * (longest.get(fault)?.ns ?? 0);
    const groups = groupsOf(memberServicesOf(summary, samples, verdict), summary);
    return { summary, groups, isTransition: faults.length > 0 && faults.every(isBrief) };
  });
}

function faultSummariesOf({ stretches, windows }: Samples): readonly FaultSummary[] {
  if (stretches !== undefined) return stretches.filter(({ faults }) => faults.length > 0);
  return windows.flatMap((window) =>
    window.name === "during" ? { ...window, loop: "open", faults: [], durationNs: window.endNs - window.startNs } : [],
  );
}

/** The period that did the most harm, other than the one that stands in for a time without faults. */
export function leadingPeriodOf(periods: readonly FaultPeriod[], samples: Samples): FaultPeriod | null {
  const baseline = baselineOf(samples)?.summary;
  const ranked = periods
    .filter(({ summary }) => summary !== baseline)
    .map((period) => {
      const [violation = 0, ...harm] = harmOf(period.groups.flatMap(({ members }) => members));
      const hasStop = period.groups.some(({ stopped }) => stopped.length > 0);
      const isTelling = hasStop || isLoaded(period.summary);
      return { period, rank: [violation, Number(!period.isTransition), Number(isTelling), ...harm] };
    })
    .sort((a, b) => compareHarm(b.rank, a.rank));
  return ranked[0]?.period ?? null;
}
