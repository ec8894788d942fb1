/** How long a healthy failover takes. What it shows is no impact, neither on the store nor on an application. */

/** Raft campaigns within this many election timeouts. */
export const CAMPAIGN_ELECTIONS = 2;
/** The clients need one more to notice. */
const USUAL_ELECTIONS = CAMPAIGN_ELECTIONS + 1;
const SPLIT_VOTE_ELECTIONS = 2;
/** A short election timeout speeds up neither a restart nor the clients' deadlines. */
const LONGEST_MIN_NS = 5e9;

/** The time from a change until the cluster has a leader and the clients have reconnected, if one vote decides. */
export function usualFailoverNs(electionTimeoutNs: number): number {
  return USUAL_ELECTIONS * electionTimeoutNs;
}

/** The longest that a healthy failover disturbs the clients. */
export function longestFailoverNs(electionTimeoutNs: number): number {
  return Math.max(LONGEST_MIN_NS, usualFailoverNs(electionTimeoutNs) + SPLIT_VOTE_ELECTIONS * electionTimeoutNs);
}
