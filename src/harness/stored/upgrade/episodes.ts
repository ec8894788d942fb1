/** Derives the stalls and the watchers' lags of a run of 0.9.0 from its intervals, which lack the times of both. */
import type { Stall, WatcherLag } from "../../model/episodes.ts";
import { longestFailoverNs } from "../../model/failover.ts";
import type { NamedIntervalSummary, Samples } from "../../model/samples.ts";

const STALL_FACTOR = 3;

/** Releases before 0.9.0 did not record which members the faults had disabled, so their runs get neither. */
export function withMemberEpisodes(samples: Samples): Samples {
  const { electionTimeoutNs, stretches = [] } = samples;
  if (samples.stalls !== undefined || electionTimeoutNs === undefined) return samples;
  const failoverNs = longestFailoverNs(electionTimeoutNs);
  const faulted = stretches.filter(({ faults }) => faults.length > 0);
  const worstOf = <One extends Stall | WatcherLag>(all: One[]): One[] =>
    all.sort((a, b) => b.durationNs - a.durationNs).slice(0, 1);
  const stalls = worstOf(faulted.flatMap((interval) => stallsIn(interval, samples, failoverNs)));
  const watcherLags = worstOf(faulted.flatMap((interval) => lagsIn(interval, samples, failoverNs)));
  return stalls.length + watcherLags.length === 0 ? samples : { ...samples, stalls, watcherLags };
}

function stallsIn(interval: NamedIntervalSummary, samples: Samples, failoverNs: number): readonly Stall[] {
  const { initialMembers = [], stretches = [] } = samples;
  const able = (interval.places ?? []).filter(
    ({ name }) => initialMembers.includes(name) && !interval.disabled?.includes(name),
  );
  // An outage counts in full in every interval that it overlaps, so it may belong to any fault that disabled a member.
  const spared = able.filter(({ name }) => !stretches.some(({ disabled }) => disabled?.includes(name)));
  return spared.flatMap(({ name: member, classes, outagesNs }) =>
    classes.flatMap(({ class: what, latency }) => {
      const durationNs = outagesNs[what] ?? 0;
      const bestNs = Math.min(...able.map((peer) => peer.outagesNs[what] ?? Infinity));
      const isLong = Math.min(durationNs - bestNs, latency.maxNs ?? 0) >= failoverNs;
      if (!isLong || durationNs < STALL_FACTOR * bestNs) return [];
      return { member, what, durationNs, unexplainedNs: durationNs, interval: interval.name };
    }),
  );
}

function lagsIn(interval: NamedIntervalSummary, { overview }: Samples, failoverNs: number): readonly WatcherLag[] {
  const others = interval.sides?.find(({ name }) => name === "others");
  if (others === undefined || others.members.some((member) => interval.disabled?.includes(member))) return [];
  const durationNs = others.watchLag.maxNs ?? 0;
  const outage = overview?.faultOutages.find(({ fault }) => interval.faults.includes(fault));
  if (durationNs - (outage === undefined ? 0 : outage.endNs - outage.startNs) < failoverNs) return [];
  return [
    { members: others.members, durationNs, unexplainedNs: durationNs, interval: interval.name, isOfOthers: true },
  ];
}
