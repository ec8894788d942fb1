/** Tells whether an instance has called the store steadily, at what rate, and how much that rate varied. */
import { sum } from "../../../base/sum.ts";

/** The calls of an instance in one slot of time. All slots are equally long. */
export interface SlotOfCalls {
  /** Those that began in it. */
  readonly calls: number;
  /** The time for which any were open in it, added up. */
  readonly openNs: number;
}

export interface Pace {
  readonly callsPerSlot: number;
  /** The usual time for which a call is open. */
  readonly latencyNs: number;
  /** The most calls by which the instance has fallen behind this pace without a cause. At least 1. */
  readonly noise: number;
  /** The share by which `callsPerSlot` may be too high. */
  readonly tolerance: number;
}

const CALLS_MIN = 3;
const SLOTS_MIN = 4;
/** A part of the history with fewer calls says too little about a change of the rate. */
const RECENT_CALLS_MIN = 20;
/**
 * A short history of random calls may happen to have no lull. So the noise is at least their deviation over this many
 * slots and calls.
 */
const CHANCE_SLOTS = 32;
const CHANCE_CALLS = 100;
const DENSE_CALLS = 2;
const WINDOW_CALLS = 3;
/** Fewer slots cannot tell calls on a schedule from random ones. */
const SCHEDULE_SLOTS_MIN = 16;
/** The host is busiest while it starts the instances, and their first calls have waited for a connection. */
const START_SLOTS = 8;
/** Of n random calls, the usual backlog exceeds this share of the square root of n in 97 or more of 100 histories. */
const RANDOM_BACKLOG = 0.25;
const TOLERANCE_MIN = 0.1;
const TOLERANCE_MAX = 0.5;

/** Null unless the calls in `history`, oldest first, were steady up to its end. */
export function paceOf(history: readonly SlotOfCalls[]): Pace | null {
  const slots = sinceRampUp(history);
  if (slots.length < SLOTS_MIN) return null;
  const counts = withoutStalls(slots.map(({ calls }) => calls));
  if (hasStopped(counts)) return null;
  // The lowest rate of any part, so that neither a burst at the start nor a recent slowdown raises the expectation.
  const half = Math.ceil(counts.length / 2);
  const recent = counts.slice(-Math.ceil(half / 2));
  const parts = [counts.slice(0, half), counts.slice(-half)];
  if (meanOf(counts) * recent.length >= RECENT_CALLS_MIN) parts.push(recent);
  const callsPerSlot = Math.min(...parts.map(meanOf));
  if (callsPerSlot === 0) return null;

  const chanceSlots = Math.max(CHANCE_SLOTS, CHANCE_CALLS / callsPerSlot);
  let behind = 0;
  let noise = Math.max(1, Math.sqrt(chanceSlots * varianceOf(counts, callsPerSlot)));
  for (const count of counts) {
    behind = Math.max(0, behind + callsPerSlot - count);
    noise = Math.max(noise, behind);
  }
  noise = Math.min(noise, jitterOf(slots.map(({ calls }) => calls)));
  const latenciesNs = slots.flatMap(({ calls, openNs }) => (calls > 0 ? openNs / calls : []));
  const tolerance = (2 * noise) / (callsPerSlot * counts.length);
  return {
    callsPerSlot,
    latencyNs: medianOf(latenciesNs),
    noise,
    tolerance: Math.min(TOLERANCE_MAX, Math.max(TOLERANCE_MIN, tolerance)),
  };
}

/** Leaves out the time before the instance first reached half of its latest rate, as when it waited for a lock. */
function sinceRampUp(history: readonly SlotOfCalls[]): readonly SlotOfCalls[] {
  const callsIn = (from: number, length: number): number =>
    sum(history.slice(from, from + length).map(({ calls }) => calls));
  let length = 0;
  let latest = 0;
  for (const { calls } of history.toReversed()) {
    if (length >= SLOTS_MIN && latest >= CALLS_MIN) break;
    latest += calls;
    length++;
  }
  if (latest < CALLS_MIN) return [];
  const first = history.findIndex(({ calls }, i) => calls > 0 && callsIn(i, length) >= latest / 2);
  return history.slice(first);
}

/** A busy host holds dense calls up and then delivers them at once. This moves them back to where they were due. */
function withoutStalls(counts: readonly number[]): readonly number[] {
  const usual = medianOf(counts);
  if (usual < DENSE_CALLS) return counts;
  const evened = [...counts];
  let stalled = 0;
  for (const [i, count] of counts.entries()) {
    if (stalled > 0 && count > 1.5 * usual) {
      const from = Math.max(0, i - stalled - 1);
      evened.fill(meanOf(evened.slice(from, i + 1)), from, i + 1);
    }
    stalled = count < usual / 2 ? stalled + 1 : 0;
  }
  return evened;
}

/**
 * The usual backlog of calls that keep a schedule, or infinity for any others. A busy host makes their counts vary as
 * much as random ones. But it only delays them, so their running total keeps returning to a straight line from below,
 * whereas that of random calls wanders off.
 */
function jitterOf(allCounts: readonly number[]): number {
  if (allCounts.length < SCHEDULE_SLOTS_MIN) return Number.POSITIVE_INFINITY;
  const counts = allCounts.slice(Math.min(START_SLOTS, allCounts.length - SCHEDULE_SLOTS_MIN));
  const totals: number[] = [];
  for (const count of counts) totals.push((totals.at(-1) ?? 0) + count);
  const line = lineAbove(totals);
  const backlogs = totals.map((value, i) => line(i) - value).sort((a, b) => a - b);
  const usual = backlogs[Math.floor(0.75 * (backlogs.length - 1))] as number;
  // The calls of the first slot only set the height of the line, however many they are.
  return usual <= RANDOM_BACKLOG * Math.sqrt(sum(counts.slice(1))) ? Math.max(1, usual) : Number.POSITIVE_INFINITY;
}

/** The closest straight line that no value exceeds, which is the middle edge of their upper convex hull. */
function lineAbove(values: readonly number[]): (index: number) => number {
  const slope = (from: number, to: number): number => ((values[to] as number) - (values[from] as number)) / (to - from);
  const hull: number[] = [];
  const corner = (index: number): number => hull.at(index) as number;
  for (const i of values.keys()) {
    while (hull.length > 1 && slope(corner(-2), corner(-1)) <= slope(corner(-1), i)) hull.pop();
    hull.push(i);
  }
  const middle = hull.findIndex((i) => i >= values.length / 2);
  const [from, to] = [corner(middle - 1), corner(middle)];
  return (index) => (values[from] as number) + slope(from, to) * (index - from);
}

/** Whether the pause at the end is much longer than any before it. */
function hasStopped(counts: readonly number[]): boolean {
  let pause = 0;
  let longest = 0;
  for (const count of counts) {
    if (count > 0) longest = Math.max(longest, pause);
    pause = count > 0 ? 0 : pause + 1;
  }
  return pause > 2 * (longest + 1);
}

/**
 * The variance of the calls in a slot, beyond the rounding that regular calls have too. Only the windows with too few
 * calls tell it, because a burst is no noise.
 */
function varianceOf(counts: readonly number[], callsPerSlot: number): number {
  const width = Math.min(Math.ceil(WINDOW_CALLS / callsPerSlot), counts.length >> 1);
  // The pace is the lowest of several rates, and so lies a little below the mean of random calls.
  const expected = Math.min(1.25 * callsPerSlot, meanOf(counts)) * width;
  const shortfalls = counts.slice(width - 1).map((_, i) => expected - sum(counts.slice(i, i + width)));
  return (2 * meanOf(shortfalls.map((shortfall) => (shortfall > 1 ? shortfall ** 2 : 0)))) / width;
}

function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[(values.length - 1) >> 1] as number;
}

function meanOf(counts: readonly number[]): number {
  return sum(counts) / counts.length;
}
