/** Counts a run's elections from its `leader` events. */
import type { RunEvent } from "../model/events.ts";
import type { TimedPhase } from "./intervals.ts";

/** The terms that had begun since the previous leader, when the next one was seen. */
export interface Elections {
  readonly atNs: number;
  readonly count: number;
}

/**
 * The elections from the first measured phase on, except during phases that are not measured. Each Raft term is one
 * election, so split votes count, and so do leaders that came and went between two polls. Returns null if no leader
 * was ever known, as in a store without one. `events` and `phases` must be sorted by time.
 */
export function electionsOf(events: readonly RunEvent[], phases: readonly TimedPhase[]): readonly Elections[] | null {
  const leaders = events.filter((event) => event.kind === "leader");
  if (leaders.length === 0) return null;
  return leaders.flatMap(({ atNs, term }, i) => {
    const previous = leaders[i - 1];
    // A leader is seen only after its election, which may have ended the last phase.
    const isMeasured = phases.findLast(({ startNs }) => startNs <= atNs)?.phase.measured === true;
    return previous === undefined || !isMeasured ? [] : [{ atNs, count: term - previous.term }];
  });
}

export function countElections(elections: readonly Elections[], counts: (atNs: number) => boolean): number {
  return elections.reduce((sum, { atNs, count }) => sum + (counts(atNs) ? count : 0), 0);
}
