/** Finds the overlaps of two drawn faults in which one would keep the other from taking effect. */
import { LEADER_CHANGE, SNAPSHOT, TRIGGER_MEMBER } from "../../../../model/plan.ts";
import type { FaultRanges, MemberPool } from "../../../../plan/ranges.ts";

/** A member that a fault took down needs about this long to serve again. */
const RESTART_MS = 500;
/** Followers go on naming a leader that is down for about this long. */
const ELECTION_MS = 1500;
/** The distance between the times at which a trigger is assumed to fire. It is shorter than any outage. */
const FIRING_STEP_MS = 100;

/** One injection, with its times from the start of its phase. */
export interface Placement {
  readonly ranges: Pick<FaultRanges, "takesDown" | "needsRunning" | "countsOn">;
  readonly usesUp: readonly MemberPool[];
  readonly claim?: string | undefined;
  /** The role of a target file that it acts on. Undefined for the store's members. */
  readonly role: unknown;
  /** Its setting `member`. Undefined if it has none. */
  readonly member: unknown;
  readonly startMs: number;
  readonly endMs: number;
}

/** Whether one of the injections prevents the other in a cluster of this size. Any other overlap is wanted. */
export function areInConflict(a: Placement, b: Placement, members: number): boolean {
  const haveSameClaim = a.claim !== undefined && a.claim === b.claim;
  return a.role === b.role && (haveSameClaim || prevents(a, b, members) || prevents(b, a, members));
}

/** A trigger that a drawn fault will fire. */
export interface ExpectedTrigger {
  readonly name: string;
  /** The injection during which it first fires. Undefined for a background fault, which fires it at once. */
  readonly cause: Placement | undefined;
}

/** Whether `triggered`, whose times count from its trigger, conflicts with one of `placed` at any time of firing. */
export function mayConflictAfter(
  { name, cause }: ExpectedTrigger,
  triggered: Placement,
  placed: readonly Placement[],
  members: number,
): boolean {
  // A snapshot is sent only after the fault that left its receiver behind has ended.
  const others = placed.filter((other) => name !== SNAPSHOT || other !== cause);
  const concerned = name === LEADER_CHANGE ? "leader" : "follower";
  const member = triggered.member === TRIGGER_MEMBER ? concerned : triggered.member;
  const { startMs, endMs } = cause ?? { startMs: 0, endMs: ELECTION_MS };
  for (let firedMs = startMs; firedMs <= endMs; firedMs += FIRING_STEP_MS) {
    const placement = { ...triggered, member, startMs: firedMs + triggered.startMs, endMs: firedMs + triggered.endMs };
    if (others.some((other) => areInConflict(placement, other, members))) return true;
  }
  return false;
}

function prevents(fault: Placement, other: Placement, members: number): boolean {
  // Membership changes take as long as the store needs, so their planned end says nothing.
  const hasUsedUp = fault.startMs <= other.startMs && fault.usesUp.some((pool) => pool === other.ranges.countsOn);
  return hasUsedUp || takesDownNeededMember(fault, other, members);
}

function takesDownNeededMember(outage: Placement, other: Placement, members: number): boolean {
  const { needsRunning } = other.ranges;
  if (outage.ranges.takesDown !== true || needsRunning === undefined) return false;
  const sharesMember = members === 1 || outage.member === "all" || other.member === "all";
  if (outage.startMs <= other.startMs) {
    // Except before an election, a role is resolved to a running member, so an earlier outage of it does no harm.
    const isSameLeader =
      outage.member === "leader" && other.member === "leader" && other.startMs < outage.startMs + ELECTION_MS;
    return (sharesMember || isSameLeader) && other.startMs < outage.endMs + RESTART_MS;
  }
  const mayShareMember = sharesMember || (outage.member ?? other.member) === other.member;
  if (needsRunning === "at-start" || !mayShareMember || outage.startMs >= other.endMs) return false;
  return needsRunning === "throughout" || other.endMs < outage.endMs + RESTART_MS;
}
