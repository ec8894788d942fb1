/** Measures pairwise coverage: a pair is covered only if a run's records show that its two parts overlapped. */

import type { FaultKind } from "../../../faults/fault.ts";
import type { PlannedFault } from "../../../model/plan.ts";
import { type ActivitySource, disablesMember, supportedFeatures } from "../generate/directed/activities.ts";
import {
  holdsOf,
  operationShape,
  type Pair,
  pairKey,
  possiblePairs,
  workloadShape,
} from "../generate/directed/pairs.ts";
import { activityOf } from "../generate/directed/scenario.ts";
import type { SearchSpace } from "../generate/search-space.ts";
import {
  type ActivitySpan,
  activitySpans,
  injectionsOf,
  isVerified,
  loadSpans,
  type MemberSpan,
  type RunRecords,
} from "./activity-spans.ts";

/** A shorter state covers no pair, because too few requests fall into it. */
const STATE_MIN_NS = 1e9;

/** One run's contribution to the pairwise coverage. */
export interface RunPairs {
  /** All pairs of the search space. */
  readonly possible: readonly Pair[];
  /** The plan's goal, if that was a pair. */
  readonly tried?: Pair | undefined;
  readonly met: readonly Pair[];
}

/** Those of the possible pairs that the run's records show, whatever its plan's goal was. */
export function coveredPairs(run: RunRecords, space: SearchSpace): readonly Pair[] {
  const { classes, workloads } = supportedFeatures(space);
  const spans = activitySpans(run, space);
  const shapes = [
    ...classes.filter((name) => isVerified("operation", name, run)).map(operationShape),
    ...workloads.flatMap(({ name }) => (isVerified("workload", name, run) ? workloadShape(name) : [])),
  ];
  const covered = spans.flatMap((first) => {
    const others = spans.filter((span) => span !== first);
    const seconds = first.source.isState
      ? coveredInState(first, others, shapes, run)
      : coveredWhileHeld(first, others, run, space);
    return seconds.map((second) => pairKey({ first: first.source.name, second }));
  });
  const keys = new Set(covered);
  return possiblePairs(space).filter((pair) => keys.has(pairKey(pair)));
}

function coveredInState(
  state: ActivitySpan,
  others: readonly ActivitySpan[],
  shapes: readonly string[],
  run: RunRecords,
): readonly string[] {
  if (!loadSpans(run.events).some((load) => sharedNs(state, load) >= STATE_MIN_NS)) return [];
  const absent = disablesMember(state.source) ? state.members : [];
  if (2 * absent.length >= run.plan.members) return [];
  // A disabled member, a learner and a state whose member cannot be chosen affect the whole cluster.
  const { shownBy, settings } = state.source.activity;
  const isOfCluster = absent.length > 0 || shownBy === "learner" || settings === undefined;
  const isAffected = (member: string): boolean =>
    isOfCluster ? !absent.includes(member) : state.members.includes(member);
  const inState = others.filter((span) => sharedNs(state, span) > 0 && span.members.some(isAffected));
  return [...inState.map(({ source }) => source.name), ...shapes];
}

function coveredWhileHeld(
  first: ActivitySpan,
  others: readonly ActivitySpan[],
  run: RunRecords,
  space: SearchSpace,
): readonly string[] {
  const holds: readonly MemberSpan[] = first.source.activity.holdsItself
    ? [first]
    : holdsOf(first.source, space).flatMap((kind) =>
        injectionsOf(kind, run).filter(({ planned }) => isHold(kind, planned, first.source, space)),
      );
  const overlaps = (second: MemberSpan, hold: MemberSpan): boolean =>
    sharedNs(first, second, hold) > 0 &&
    hold.members.some((member) => first.members.includes(member) && second.members.includes(member));
  return others.filter((second) => holds.some((hold) => overlaps(second, hold))).map(({ source }) => source.name);
}

/** A fault at one site holds only the activity whose sites it was directed at. */
function isHold({ ranges }: FaultKind, planned: PlannedFault, held: ActivitySource, space: SearchSpace): boolean {
  if (ranges?.sweep !== undefined && activityOf(planned, space) !== held.name) return false;
  return ranges?.hold?.isIn?.(planned.fault) ?? true;
}

/** Negative if the spans have no time in common. */
function sharedNs(...spans: readonly MemberSpan[]): number {
  return Math.min(...spans.map(({ endNs }) => endNs)) - Math.max(...spans.map(({ startNs }) => startNs));
}
