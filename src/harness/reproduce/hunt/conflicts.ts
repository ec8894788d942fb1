/** Finds the overlaps of two drawn faults in which one would keep the other from taking effect. */
import type { FaultRanges } from "../../plan/ranges.ts";

/** A member that a fault took down needs about this long to serve again. */
const RESTART_MS = 500;

/** One injection, with its times from the start of its phase. */
export interface Placement {
  readonly ranges: Pick<FaultRanges, "takesDown" | "needsRunning">;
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

function prevents(outage: Placement, other: Placement, members: number): boolean {
  const { needsRunning } = other.ranges;
  if (outage.ranges.takesDown !== true || needsRunning === undefined) return false;
  const sharesMember = members === 1 || outage.member === "all" || other.member === "all";
  // A role is resolved to a member that is running, so an earlier outage of the same role does no harm.
  if (outage.startMs <= other.startMs) return sharesMember && other.startMs < outage.endMs + RESTART_MS;
  const mayShareMember = sharesMember || (outage.member ?? other.member) === other.member;
  return needsRunning === "throughout" && mayShareMember && outage.startMs < other.endMs;
}
