/** What moved in the server between two runs of one phase: its costs per request, its leader and its profiles. */
import { sum } from "../../../base/sum.ts";
import type { RunEvent } from "../../model/events.ts";
import { formatRate, isLarge } from "../../model/format.ts";
import type { MemberProfile } from "../../model/profile.ts";
import type { TimeBucket } from "../../model/samples.ts";
import type { MemberSamples, MetricsSample, ServerSamples } from "../../model/server.ts";
import type { Topology } from "../../model/topology.ts";
import { lengthOf, overlapNs, type Span } from "../intervals.ts";
import { type Leadership, leadershipIn, unlikeLeadership } from "./leadership.ts";
import { type ProfileDifference, profileDifference, type WeightedStack } from "./profiles.ts";

/** The frames under which V8 and Go collect garbage. */
const COLLECTOR = /^(\(garbage collector\)|runtime\.(gcBgMarkWorker|gcAssistAlloc|bgsweep|bgscavenge))$/;

/** One phase of a run, with the records of the whole run. */
export interface ObservedPhase {
  readonly span: Span;
  readonly events: readonly RunEvent[];
  readonly buckets: readonly Pick<TimeBucket, "startNs" | "endNs" | "classes">[];
  readonly server: ServerSamples;
  readonly topology: Topology | undefined;
  /** The profiles of this phase. */
  readonly profiles: readonly MemberProfile[];
}

/** All but the two means are per successful request. A cost is null if the server did not report it in time. */
export type ServerCost =
  | "cpuNs"
  | "leaderCpuNs"
  | "followerCpuNs"
  | "walSyncs"
  | "walSyncMeanNs"
  | "commits"
  | "commitMeanNs"
  | "walBytes"
  | "peerSentBytes"
  | "clientSentBytes"
  | "allocatedBytes"
  | "gcCpuNs"
  | "gcCycles"
  | "gcPauseNs";

interface ServerWork {
  readonly requestsPerSecond: number;
  readonly leader: Leadership;
  readonly costs: Readonly<Record<ServerCost, number | null>>;
}

export interface ServerDifference {
  readonly a: ServerWork;
  readonly b: ServerWork;
  /** The ways in which the runs did unlike work, each as a clause. */
  readonly unlike: readonly string[];
  /** Null unless both runs have profiles of the same runtime. */
  readonly profile: ProfileDifference | null;
}

/** Null if no request succeeded in one of the runs. */
export function serverDifference(inA: ObservedPhase, inB: ObservedPhase): ServerDifference | null {
  if (requestsIn(inA) === 0 || requestsIn(inB) === 0) return null;
  const stacks = { a: weightedStacks(inA), b: weightedStacks(inB) };
  const a = workIn(inA, stacks.a);
  const b = workIn(inB, stacks.b);
  const formats = new Set([...inA.profiles, ...inB.profiles].map(({ format }) => format.extension));
  const unlike = [
    unlikeLeadership(a.leader, b.leader),
    // At a higher rate, more requests share each sync and each message.
    isLarge(b.requestsPerSecond / a.requestsPerSecond)
      ? `A served ${formatRate(a.requestsPerSecond)} and B ${formatRate(b.requestsPerSecond)}`
      : null,
    membersIn(inA).length === membersIn(inB).length
      ? null
      : `the number of members was ${membersIn(inA).length} in A and ${membersIn(inB).length} in B`,
    inA.profiles.length === inB.profiles.length
      ? null
      : `the profiler ran in ${inA.profiles.length} of A's members and in ${inB.profiles.length} of B's`,
    formats.size > 1 ? "one server runs on Go and the other on Node, so their profiles share no function" : null,
  ].filter((reason) => reason !== null);
  const hasProfiles = formats.size === 1 && stacks.a.length > 0 && stacks.b.length > 0;
  return { a, b, unlike, profile: hasProfiles ? profileDifference(stacks) : null };
}

function workIn(phase: ObservedPhase, stacks: readonly WeightedStack[]): ServerWork {
  const { span, events, topology } = phase;
  const requests = requestsIn(phase);
  const members = membersIn(phase);
  const leader = leadershipIn(events, [span], topology);
  const cpuNs = (chosen: readonly MemberSamples[]): number | null =>
    chosen.length === 0 ? null : sum(chosen.map((member) => cpuNsOf(member, span))) / requests;
  // A total without one of the members would look like less work.
  const areAllScraped = members.every((member) => scrapesIn(member, span).length > 0);
  const perRequest = (read: (sample: MetricsSample) => number | undefined, scale = 1): number | null => {
    const totals = members.flatMap((member) => scrapedTotal(member, span, read) ?? []);
    return areAllScraped && totals.length > 0 ? (scale * sum(totals)) / requests : null;
  };
  const meanNs = (name: "walFsync" | "backendCommit"): number | null => {
    const count = perRequest((sample) => sample[name]?.count) ?? 0;
    return count === 0 ? null : perRequest((sample) => sample[name]?.sumSeconds, 1e9 / count);
  };
  const withRoles = leader.member !== null && leader.changes === 0 && members.length > 1 ? members : [];
  const collecting = stacks.filter(({ frames }) => frames.some(({ name }) => COLLECTOR.test(name)));
  const costs = {
    cpuNs: cpuNs(members),
    leaderCpuNs: cpuNs(withRoles.filter(({ member }) => member === leader.member)),
    followerCpuNs: cpuNs(withRoles.filter(({ member }) => member !== leader.member)),
    walSyncs: perRequest(({ walFsync }) => walFsync?.count),
    walSyncMeanNs: meanNs("walFsync"),
    commits: perRequest(({ backendCommit }) => backendCommit?.count),
    commitMeanNs: meanNs("backendCommit"),
    walBytes: perRequest(({ counters }) => counters?.walBytes),
    peerSentBytes: perRequest(({ counters }) => counters?.peerSentBytes),
    clientSentBytes: perRequest(({ counters }) => counters?.clientSentBytes),
    allocatedBytes: perRequest(({ counters }) => counters?.allocatedBytes),
    gcCpuNs: stacks.length === 0 ? null : sum(collecting.map(({ samples, sampleNs }) => samples * sampleNs)),
    gcCycles: perRequest(({ counters }) => counters?.gcCycles),
    gcPauseNs: perRequest(({ counters }) => counters?.gcPauseSeconds, 1e9),
  };
  return { requestsPerSecond: requests / (lengthOf([span]) / 1e9), leader, costs };
}

/**
 * Divides each member's measured CPU time among its samples. Their number alone would mislead: profiles have gaps, and
 * V8 samples by the wall clock, also while the process waits for a core. It samples only the event loop, so the time of
 * etcd-ts's other threads is spread over the loop's functions.
 */
function weightedStacks(phase: ObservedPhase): readonly WeightedStack[] {
  const requests = requestsIn(phase);
  return membersIn(phase).flatMap((sampled) => {
    const stacks = phase.profiles.find(({ member }) => member === sampled.member)?.profile.stacks() ?? [];
    const sampleNs = cpuNsOf(sampled, phase.span) / requests / sum(stacks.map(({ samples }) => samples));
    return sampleNs > 0 && Number.isFinite(sampleNs) ? stacks.map((stack) => ({ ...stack, sampleNs })) : [];
  });
}

function requestsIn({ buckets, span }: ObservedPhase): number {
  return totalIn(buckets, span, ({ classes }) => sum(Object.values(classes).map(({ ok }) => ok)));
}

function membersIn({ server, span }: ObservedPhase): readonly MemberSamples[] {
  return server.members.filter(({ process }) => coveredNs(process, span) > 0);
}

function cpuNsOf({ process }: MemberSamples, span: Span): number {
  return totalIn(process, span, ({ cpuSeconds }) => cpuSeconds * 1e9);
}

/** Leaves out a sample that lies mostly outside the span, because it has the load of another phase. */
function scrapesIn({ metrics }: MemberSamples, span: Span): readonly MetricsSample[] {
  return metrics.filter((sample) => overlapNs(sample, span) > lengthOf([sample]) / 2);
}

/** Extrapolates to the whole time in which the member ran, so that a missed scrape does not look like less work. */
function scrapedTotal(
  member: MemberSamples,
  span: Span,
  read: (sample: MetricsSample) => number | undefined,
): number | null {
  const samples = scrapesIn(member, span).filter((sample) => read(sample) !== undefined);
  const scrapedNs = coveredNs(samples, span);
  if (scrapedNs === 0) return null;
  return totalIn(samples, span, (sample) => read(sample) ?? 0) * (coveredNs(member.process, span) / scrapedNs);
}

/** A sample that lies partly in the span counts in proportion. */
function totalIn<Sample extends Span>(
  samples: readonly Sample[],
  span: Span,
  read: (sample: Sample) => number,
): number {
  const inside = samples.filter((sample) => overlapNs(sample, span) > 0);
  return sum(inside.map((sample) => read(sample) * (overlapNs(sample, span) / lengthOf([sample]))));
}

function coveredNs(samples: readonly Span[], span: Span): number {
  return sum(samples.map((sample) => overlapNs(sample, span)));
}
