/** Collects a run's episodes, and places each among the faults. */
import type { Episodes, LeaseOverrun, LostLeases } from "../model/episodes.ts";
import type { RunEvent } from "../model/events.ts";
import type { ServerSamples } from "../model/server.ts";
import { catchUpOf } from "./catch-up.ts";
import { depositionOf } from "./deposition.ts";
import { type DisabledMembers, withoutQuorumNs } from "./disabled.ts";
import { lengthOf, mainInterval } from "./intervals.ts";
import { leaderOverlapOf } from "./leader-overlap.ts";
import type { LeaseTallies } from "./lease-tallies.ts";
import type { Periods } from "./periods.ts";

interface ObservedRun {
  /** The members at the start. */
  readonly members: readonly string[];
  readonly events: readonly RunEvent[];
  readonly periods: Periods;
  readonly server: ServerSamples;
  readonly leases: LeaseTallies;
  readonly disabled: DisabledMembers;
  readonly electionTimeoutNs: number;
  readonly hasAbandonedTtl: boolean;
}

export function episodesOf(run: ObservedRun): Episodes {
  const { members, events, periods, server } = run;
  const leaderOverlap = leaderOverlapOf(server, events, periods.intervals);
  const leaseOverrun = leaseOverrunOf(run);
  const lostLeases = lostLeasesOf(run);
  const catchUp = catchUpOf(members, events, periods.timed.at(-1)?.endNs ?? 0);
  const deposition = depositionOf(events, periods.intervals, run.disabled, run.electionTimeoutNs);
  return {
    ...(leaderOverlap && { leaderOverlap }),
    ...(leaseOverrun && { leaseOverrun }),
    ...(lostLeases && { lostLeases }),
    ...(catchUp && { catchUp }),
    ...(deposition && { deposition }),
  };
}

function leaseOverrunOf({ leases, members, events, periods, hasAbandonedTtl }: ObservedRun): LeaseOverrun | undefined {
  const { longestOverrun: overrun } = leases;
  if (overrun === undefined) return undefined;
  return {
    durationNs: lengthOf([overrun]),
    ttlSeconds: overrun.ttlSeconds,
    withoutQuorumNs: withoutQuorumNs(overrun, members, events),
    ...(hasAbandonedTtl && { isAskedFor: true }),
    ...(leases.hasOverdue && { isUnended: true }),
    ...mainInterval(overrun, periods.intervals),
  };
}

function lostLeasesOf({ leases, disabled, periods }: ObservedRun): LostLeases | undefined {
  const { lossCount: count, losses, unansweredCount: unanswered } = leases;
  if (count === undefined) return undefined;
  const loss = losses.find((one) => !disabled.in([one]).includes(one.member));
  return {
    count,
    ...(unanswered > 0 && { unanswered }),
    ...(loss && { unexpected: { member: loss.member, ...mainInterval(loss, periods.intervals) } }),
  };
}
