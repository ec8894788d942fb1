/** Counts a run's elections from its `election` and `leader` events. */
import { partitionPoint } from "../../base/partition-point.ts";
import { clusterLostNs, type RunEvent } from "../model/events.ts";
import type { TimedPhase } from "./intervals.ts";
import type { SpanSet } from "./span-set.ts";

/** The terms that were first seen in one poll of the members. */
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
  const [first, ...sightings] = events.filter((event) => event.kind === "leader" || event.kind === "election");
  if (first === undefined) return null;
  const elections: Elections[] = [];
  let highestTerm = first.term;
  const lostNs = clusterLostNs(events);
  const firstRestored = sightings.find(({ atNs }) => atNs >= lostNs);
  for (const sighting of sightings) {
    const { atNs, term } = sighting;
    // The terms of a restored cluster may start anew.
    if (sighting === firstRestored) highestTerm = term - 1;
    if (term <= highestTerm) continue;
    // A term is seen only after it began, which may have been at the end of the last phase.
    const isMeasured = phases[partitionPoint(phases, ({ startNs }) => startNs <= atNs) - 1]?.phase.measured === true;
    if (isMeasured) elections.push({ atNs, count: term - highestTerm });
    highestTerm = term;
  }
  return elections;
}

export function countElections(elections: readonly Elections[], counts: (atNs: number) => boolean): number {
  return elections.reduce((sum, { atNs, count }) => sum + (counts(atNs) ? count : 0), 0);
}

/**
 * The elections outside `disrupted`, which is all time in faults and their recovery. A leader that a fault has killed
 * needs one successor, however late a poll finds it, as when the only member is slow to restart.
 */
export function countWithoutFault(
  elections: readonly Elections[],
  events: readonly RunEvent[],
  disrupted: SpanSet,
): number {
  const successorsNs = new Set<number>();
  let leader: string | undefined;
  let isKilled = false;
  for (const event of events) {
    if (event.kind === "leader") {
      if (isKilled) successorsNs.add(event.atNs);
      [leader, isKilled] = [event.member, false];
    } else if (event.kind === "member-started" && event.member === leader && event.downSinceNs !== undefined)
      isKilled ||= disrupted.touches(event.downSinceNs, event.downSinceNs);
  }
  const outside = elections.filter(({ atNs }) => !disrupted.touches(atNs, atNs));
  return outside.reduce((sum, { atNs, count }) => sum + count - Number(successorsNs.has(atNs)), 0);
}
