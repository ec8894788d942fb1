/** Finds the overlaps of two drawn faults in which one would keep the other from taking effect. */
import type { FaultRanges, MemberPool } from "../../plan/ranges.ts";

/** A member that a fault took down needs about this long to serve again. */
const RESTART_MS = 500;
/** Followers go on naming a leader that is down for about this long. */
const ELECTION_MS = 1500;

/** One injection, with its times from the start of its phase. */
export interface Placement {
  readonly ranges: Pick<FaultRanges, "takesDown" | "needsRunning" | "countsOn">;
  readonly usesUp: readonly MemberPool[];
  /** The role of a target file that it acts on. Undefined for the store's members. */
  readonly role: unknown;
  /** Its setting `member`. Undefined if it has none. */
  readonly member: unknown;
  readonly startMs: number;
  readonly endMs: number;
}

/** Whether one of the injections prevents the other in a cluster of this size. Any other overlap is wanted. */
export function areInConflict(a: Placement, b: Placement, members: number): boolean {
  return a.role === b.role && (prevents(a, b, members) || prevents(b, a, members));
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
