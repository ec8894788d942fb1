/** The pairs that a hunt draws, which of them met in a run, and which it has yet to see. */

import type { FaultKind } from "../../../../faults/fault.ts";
import type { PlannedFault } from "../../../../model/plan.ts";
import {
  type ActivitySpan,
  activitySpans,
  injectionsOf,
  isVerified,
  loadSpans,
  type MemberSpan,
  type RunRecords,
} from "../../feedback/activity-spans.ts";
import type { Ground } from "../search-space.ts";
import { repeats, repertoireOf, type Source, takesOut } from "./activities.ts";
import { activityOf } from "./scenario.ts";

/** Little runs in a state that is shorter than this. */
const STATE_MIN_NS = 1e9;
/** By the faults of a ground, which its copies for each plan share. */
const POSSIBLE = new WeakMap<Ground["faults"], readonly Pair[]>();

/** A state and an activity or a request shape, or an activity that is held open and another of the same member. */
export interface Pair {
  readonly first: string;
  readonly second: string;
}

/** What one run adds to the record of the pairs. */
export interface RunPairs {
  /** All that the hunt can draw. */
  readonly possible: readonly Pair[];
  /** The one that the plan was to have. */
  readonly tried?: Pair | undefined;
  readonly met: readonly Pair[];
}

export function pairKey({ first, second }: Pair): string {
  return `${second} during ${first}`;
}

export function operationShape(name: string): string {
  return `operation ${name}`;
}

export function workloadShape(name: string): string {
  return `workload ${name}`;
}

/** The faults that can hold this activity open. */
export function holdsOf({ activity }: Source, ground: Ground): readonly FaultKind[] {
  return repertoireOf(ground).holds.filter(({ onlyDelays }) => onlyDelays !== true || activity.usesLinks === true);
}

/** Whether `second` can run while `first` lasts, as far as their declarations tell. */
export function canFollow(first: Source, second: Source): boolean {
  if (second.isState || first.activity.excludes?.includes(second.name)) return false;
  // It would take all the load that a host can bear.
  if ([first, second].some(({ own }) => own?.afterMs !== undefined)) return false;
  // Faults that count on the same members take turns.
  const changesMembers = ({ fault }: Source): boolean =>
    (fault?.ranges?.countsOn ?? fault?.ranges?.usesUp) !== undefined;
  if (first.fault?.ranges?.usesUp !== undefined && changesMembers(second)) return false;
  if (first.isState) return !losesItsMember(first, second);
  if ([first, second].every(({ activity }) => activity.isOncePerLeader)) return false;
  // The end of a member's process also ends what it was doing.
  if (second.fault?.ranges?.takesDown === true) return false;
  // Nothing can hold a member that is down, and no event would tell when it is back.
  if (first.fault?.ranges?.takesDown === true && first.activity.shownBy === undefined) return false;
  // A member sends snapshots as the leader, and receives them as a follower.
  const signs = [first.activity.shownBy, second.activity.shownBy];
  if (signs.includes("snapshot-sent") && signs.some((sign) => sign === "snapshot-received" || sign === "start"))
    return false;
  // A plan has a workload, or the build's own work, only once.
  return first.name !== second.name || !repeats(second) || second.fault !== undefined;
}

/** Whether `second` may have the member down when the state's fault needs it at its end. A start is soon over. */
function losesItsMember({ fault }: Source, second: Source): boolean {
  const isLongDown = second.fault?.ranges?.takesDown === true && second.activity.shownBy !== "start";
  return isLongDown && fault?.ranges?.needsRunning === "at-start-and-end";
}

export function possiblePairs(ground: Ground): readonly Pair[] {
  const pairs = POSSIBLE.get(ground.faults) ?? listPairs(ground);
  POSSIBLE.set(ground.faults, pairs);
  return pairs;
}

function listPairs(ground: Ground): readonly Pair[] {
  const { sources, classes, workloads } = repertoireOf(ground);
  const shapes = [...classes.map(operationShape), ...workloads.map(({ name }) => workloadShape(name))];
  const lasts = (source: Source): boolean =>
    source.isState || source.activity.holdsItself === true || holdsOf(source, ground).length > 0;
  const pairs = sources.filter(lasts).flatMap((source) => {
    const activities = sources.filter((second) => canFollow(source, second)).map(({ name }) => name);
    return [...activities, ...(source.isState ? shapes : [])].map((second) => ({ first: source.name, second }));
  });
  return [...new Map(pairs.map((pair) => [pairKey(pair), pair])).values()];
}

/** Those of the possible pairs that the run's records show, whether its plan aimed at them or not. */
export function metPairs(run: RunRecords, ground: Ground): readonly Pair[] {
  const { classes, workloads } = repertoireOf(ground);
  const spans = activitySpans(run, ground);
  const shapes = [
    ...classes.filter((name) => isVerified("operation", name, run)).map(operationShape),
    ...workloads.flatMap(({ name }) => (isVerified("workload", name, run) ? workloadShape(name) : [])),
  ];
  const met = spans.flatMap((first) => {
    const others = spans.filter((span) => span !== first);
    const seconds = first.source.isState
      ? metInState(first, others, shapes, run)
      : metWhileHeld(first, others, run, ground);
    return seconds.map((second) => pairKey({ first: first.source.name, second }));
  });
  const keys = new Set(met);
  return possiblePairs(ground).filter((pair) => keys.has(pairKey(pair)));
}

function metInState(
  state: ActivitySpan,
  others: readonly ActivitySpan[],
  shapes: readonly string[],
  run: RunRecords,
): readonly string[] {
  if (!loadSpans(run.events).some((load) => sharedNs(state, load) >= STATE_MIN_NS)) return [];
  const absent = takesOut(state.source) ? state.members : [];
  if (2 * absent.length >= run.plan.members) return [];
  // A member that is out, a learner and a state that cannot be aimed at a member change things for the whole cluster.
  const { shownBy, settings } = state.source.activity;
  const isOfCluster = absent.length > 0 || shownBy === "learner" || settings === undefined;
  const isAffected = (member: string): boolean =>
    isOfCluster ? !absent.includes(member) : state.members.includes(member);
  const inState = others.filter((span) => sharedNs(state, span) > 0 && span.members.some(isAffected));
  return [...inState.map(({ source }) => source.name), ...shapes];
}

function metWhileHeld(
  first: ActivitySpan,
  others: readonly ActivitySpan[],
  run: RunRecords,
  ground: Ground,
): readonly string[] {
  const holds: readonly MemberSpan[] = first.source.activity.holdsItself
    ? [first]
    : holdsOf(first.source, ground).flatMap((kind) =>
        injectionsOf(kind, run).filter(({ planned }) => isHold(kind, planned, first.source, ground)),
      );
  const meets = (second: MemberSpan, hold: MemberSpan): boolean =>
    sharedNs(first, second, hold) > 0 &&
    hold.members.some((member) => first.members.includes(member) && second.members.includes(member));
  return others.filter((second) => holds.some((hold) => meets(second, hold))).map(({ source }) => source.name);
}

/** A fault at one site holds only the activity whose sites it was aimed at. */
function isHold({ ranges }: FaultKind, planned: PlannedFault, held: Source, ground: Ground): boolean {
  if (ranges?.sweep !== undefined && activityOf(planned, ground) !== held.name) return false;
  return ranges?.hold?.isIn?.(planned.fault) ?? true;
}

/** Negative if the spans have no time in common. */
function sharedNs(...spans: readonly MemberSpan[]): number {
  return Math.min(...spans.map(({ endNs }) => endNs)) - Math.max(...spans.map(({ startNs }) => startNs));
}
