/** Majority arithmetic for commits, elections and reads. */
import { assert } from "../../base/assert.ts";
import type { LogIndex, MemberId } from "../../base/ids.ts";

export type VoteResult = "won" | "lost" | "pending";
/** `majority`, unless a mutant replaces it. */
export type QuorumSize = (count: number) => number;

/** The quorum size for `count` voters. Any two majorities share a member. */
export function majority(count: number): number {
  assert(count > 0, "a majority needs voters", { count });
  return Math.floor(count / 2) + 1;
}

/** The largest index that a majority has reached, given each voter's match index. */
export function majorityIndex(reached: readonly LogIndex[], quorumOf: QuorumSize = majority): LogIndex {
  const ascending = [...reached].sort((a, b) => a - b);
  const index = ascending[ascending.length - quorumOf(ascending.length)];
  assert(index !== undefined, "a majority index is one of the indexes given", { count: reached.length });
  return index;
}

/** Whether `present` contains a majority of `voters`. Non-voters in `present` do not count. */
export function isMajority(
  voters: readonly MemberId[],
  present: ReadonlySet<MemberId>,
  quorumOf: QuorumSize = majority,
): boolean {
  let count = 0;
  for (const voter of voters) if (present.has(voter)) count++;
  return count >= quorumOf(voters.length);
}

/** Tallies the votes of an election among `voters` voters. It is `lost` as soon as a majority has become impossible. */
export function voteResult(
  voters: number,
  votes: ReadonlyMap<MemberId, boolean>,
  quorumOf: QuorumSize = majority,
): VoteResult {
  let granted = 0;
  for (const vote of votes.values()) if (vote) granted++;
  const refused = votes.size - granted;
  if (granted >= quorumOf(voters)) return "won";
  return voters - refused < quorumOf(voters) ? "lost" : "pending";
}
