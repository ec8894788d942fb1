/** Compares the latency of the operation mix and of watch delivery after the last fault with that before the first. */
import type { Recorder } from "../history/recorder.ts";
import type { Slowdown } from "../model/account.ts";
import type { RunEvent } from "../model/events.ts";
import type { Phase, Plan } from "../model/plan.ts";
import { longestRttMs } from "../model/topology.ts";
import { median } from "../stats/median.ts";
import { type Latency, latenciesOf, latestRows, recordedDeliveries, timedWatchers } from "./latest-latencies.ts";

/** A latency is slow if it is this many times its subject's healthy median, plus the margin and the allowance. */
const SLOW_FACTOR = 3;
const SLOW_MARGIN_NS = 100e6;
/** A request may cross between sites from its client to its member, from there to the leader, and on to a quorum. */
const SITE_ROUND_TRIPS = 3;
/** The share of slow requests that makes a slowdown. The pauses of a busy host delay fewer. */
const SLOW_SHARE = 0.75;
/** The current latency is that of the requests of this period, or of the last `SAMPLES_MIN` if it has fewer. */
const RECENT_NS = 2e9;
/** The period doubles up to this length while its median is uncertain, as when about half the requests are slow. */
const RECENT_MAX_NS = 8e9;
const SAMPLES_MIN = 5;
/** A request that has been in flight for this long counts with its age. It is half of the shortest recovery time. */
const IN_FLIGHT_MAX_NS = 10e9;

/** The load and the latency just before the first fault. */
export interface HealthyPeriod {
  /** The phase that was running. An open loop has the constant rate that was served. */
  readonly phase: Phase;
  /** The median of each class, and of watch delivery on each member, that had enough successes. */
  readonly mediansNs: ReadonlyMap<string, number>;
  /** The member of each of those subjects that is a watch delivery. */
  readonly watchedMembers: ReadonlyMap<string, string>;
  /** The latency that a leader in another site explains. */
  readonly allowanceNs: number;
}

/** The current median of a subject beside its healthy one. */
export interface LatencyChange extends Slowdown {
  /** The upper confidence bound of `afterNs`. */
  readonly upperNs: number;
  /** Whether so many of its latencies are slow that it draws a warning. */
  readonly isSlowdown: boolean;
}

/** Returns null if too few operations succeeded before `faultNs`. The operations must be sorted by start time. */
export function healthyPeriodOf(
  { operations, watchEvents }: Pick<Recorder, "operations" | "watchEvents">,
  faultNs: number,
  plan: Pick<Plan, "phases" | "topology" | "members" | "clients">,
): HealthyPeriod | null {
  const { endNs } = operations;
  const rttMs = longestRttMs(plan.topology);
  for (const phase of plan.phases.toReversed()) {
    const rows = latestRows(
      operations,
      0,
      (row, name) => name === phase.name && endNs.get(row) < faultNs && operations.isOk(row),
    );
    if (rows.length < SAMPLES_MIN) continue;
    const latencies = latenciesOf(operations, rows, recordedDeliveries(watchEvents, timedWatchers(plan)), faultNs);
    const mediansNs = new Map<string, number>();
    const watchedMembers = new Map<string, string>();
    for (const [subject, own] of Map.groupBy(latencies, (latency) => latency.subject)) {
      if (own.length < SAMPLES_MIN) continue;
      mediansNs.set(subject, median(own.map(({ ns }) => ns)));
      if (own[0]?.isDelivery) watchedMembers.set(subject, own[0].member);
    }
    if (mediansNs.size === 0) continue;
    const period = { phase, mediansNs, watchedMembers, allowanceNs: SITE_ROUND_TRIPS * rttMs * 1e6 };
    if (phase.loop.kind === "closed") return period;
    const seconds = (endNs.get(rows[0] as number) - operations.intendedNs.get(rows.at(-1) as number)) / 1e9;
    const loop = { kind: "open", ratePerSecond: rows.length / seconds, arrivals: phase.loop.arrivals } as const;
    return { ...period, phase: { ...phase, loop } };
  }
  return null;
}

/**
 * Compares the latest of `latencies`, which are sorted newest first, with the healthy period: by subject, and the
 * requests also by member and by both. Groups with fewer than `samplesMin` latencies are left out.
 */
export function latencyChanges(
  latencies: readonly Latency[],
  healthy: HealthyPeriod,
  samplesMin: number = SAMPLES_MIN,
): readonly LatencyChange[] {
  const healthyNs = ({ subject }: Latency): number => healthy.mediansNs.get(subject) as number;
  const known = latencies.filter(({ subject }) => healthy.mediansNs.has(subject));
  const requests = known.filter(({ isDelivery }) => !isDelivery);
  const groups = [
    ...Map.groupBy(known, ({ subject }) => subject),
    ...Map.groupBy(requests, ({ member }) => member),
    // A class that is slow on only some members may reach `SLOW_SHARE` neither in the class nor on any member.
    ...Map.groupBy(requests, ({ subject, member }) => pairName(subject, member)),
  ];
  return groups.flatMap(([subject, all]) => {
    // Of the requests after one that is in flight, only the fast ones have ended, which would lower the median.
    const own = all.slice(1 + all.findLastIndex(({ isInFlight, ns }) => isInFlight && ns < IN_FLIGHT_MAX_NS));
    if (own.length < samplesMin) return [];
    const { recent, upperNs } = recentOf(own, RECENT_NS);
    const slow = recent.filter((latency) => latency.ns > slowLimitNs(healthyNs(latency), healthy));
    const beforeNs = median(recent.map(healthyNs));
    const afterNs = median(recent.map(({ ns }) => ns));
    return [{ subject, beforeNs, afterNs, upperNs, isSlowdown: slow.length >= SLOW_SHARE * recent.length }];
  });
}

/** The latest latencies that settle their median, and its upper confidence bound. */
function recentOf(
  latencies: readonly Latency[],
  periodNs: number,
): { readonly recent: readonly Latency[]; readonly upperNs: number } {
  const fromNs = (latencies[0] as Latency).startNs - periodNs;
  const recent = latencies.filter(({ startNs }, i) => i < SAMPLES_MIN || startNs >= fromNs);
  const sorted = Float64Array.from(recent, ({ ns }) => ns).sort();
  // The number of samples below the true median is binomial, and the square root is two of its standard deviations.
  const outside = Math.max(0, Math.floor(sorted.length / 2 - Math.sqrt(sorted.length)));
  const upperNs = sorted.at(-1 - outside) as number;
  const lowerNs = sorted[outside] as number;
  // Older samples blur a trend, so they are added only if one bound is slow compared with the other.
  const isSettled = upperNs <= SLOW_FACTOR * lowerNs + SLOW_MARGIN_NS;
  return isSettled || periodNs >= RECENT_MAX_NS ? { recent, upperNs } : recentOf(latencies, 2 * periodNs);
}

/** The latency above which a request is slow, given its healthy median. */
export function slowLimitNs(beforeNs: number, { allowanceNs }: HealthyPeriod): number {
  return SLOW_FACTOR * beforeNs + SLOW_MARGIN_NS + allowanceNs;
}

/**
 * The largest rise of a median, less the topology's allowance, in nanoseconds and at least 0. The requests of a single
 * member count only as a slowdown, because a member that has lost the leadership is slower by design.
 */
export function largestRiseNs(changes: readonly LatencyChange[], { mediansNs, allowanceNs }: HealthyPeriod): number {
  const counted = changes.filter(({ subject, isSlowdown }) => isSlowdown || mediansNs.has(subject));
  return Math.max(0, ...counted.map(({ beforeNs, afterNs }) => afterNs - beforeNs - allowanceNs));
}

/** Leaves out the change of a class on one member if `changes` has that of the whole class or the whole member. */
export function broadestChanges(
  changes: readonly LatencyChange[],
  members: readonly string[],
  { mediansNs }: HealthyPeriod,
): readonly LatencyChange[] {
  const subjects = new Set(changes.map(({ subject }) => subject));
  for (const name of mediansNs.keys())
    for (const member of members)
      if (subjects.has(name) || subjects.has(member)) subjects.delete(pairName(name, member));
  return changes.filter(({ subject }) => subjects.has(subject));
}

function pairName(name: string, member: string): string {
  return `${name} on ${member}`;
}

/** A run's degradation in nanoseconds, or null if it was not measured. */
export function degradationNsOf(events: readonly RunEvent[]): number | null {
  const latency = events.find((event) => event.kind === "recovery-probed")?.latency;
  if (latency === undefined) return null;
  return latency.degradationNs ?? Math.max(0, ...latency.slowdowns.map(({ beforeNs, afterNs }) => afterNs - beforeNs));
}
