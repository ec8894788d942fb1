/**
 * Decides when the sweep of the file sites gets a plan, and for which activity. The order follows from the findings
 * alone, so a later hunt goes on where this one ends.
 */
import type { Prng } from "../../../../base/prng.ts";
import { KILL_AT_LOCK } from "../../../faults/kinds/stop-at-lock.ts";
import { activitiesOf, sourcesOf, supportedFeatures } from "../generate/directed/activities.ts";
import { type CrashGoal, isQuick } from "../generate/directed/crash-scenario.ts";
import type { Goal } from "../generate/goal.ts";
import type { SearchSpace } from "../generate/search-space.ts";
import { TIERS } from "./crash-order.ts";
import { MISSES_PER_TURN } from "./site-surveys.ts";
import { nextCrashes, type Sweep, sweptActivityOf } from "./site-sweep.ts";

/** An activity leaves the queue when it has gone to the back this often in a row. */
const SETBACKS_MAX = 3;
/** While the queue is empty, this share of the plans repeats a survey, since the build may have changed. */
const RESURVEY_SHARE = 0.02;

interface Entry {
  readonly goal: CrashGoal;
  readonly tier: number;
  readonly setbacks: number;
}

export class SweepQueue {
  readonly #shard: number;
  /** The activities whose plan is running. A second plan would wait for the same sites. */
  readonly #running = new Set<string>();
  /** The time of the other plans, minus that of the sweep's. */
  #creditMs = 0;

  /** Hunts that run side by side learn nothing from each other, so each `shard` begins with another activity. */
  constructor(shard = 0) {
    this.#shard = shard;
  }

  /**
   * The goal that replaces a seed's own, or null if the sweep has had its half of the time. The first plan of a hunt is
   * never replaced, so that `--seed N --plans 1` repeats a finding.
   */
  nextGoal(sweep: Sweep, space: SearchSpace, prng: Prng): CrashGoal | null {
    if (this.#creditMs <= 0 || !hasSites(space)) return null;
    const idle = activitiesOf(space).filter((activity) => !this.#running.has(activity));
    // A call that several activities reach costs least in a quick one.
    const isSlow = (activity: string): boolean => !sourcesOf(activity, space).some(isQuick);
    const queue = idle
      .toSorted((a, b) => Number(isSlow(a)) - Number(isSlow(b)))
      .flatMap((activity) => entryOf(activity, sweep, space) ?? [])
      .sort(compareEntries);
    const [first] = queue;
    if (first === undefined) return idle.length > 0 && prng.float() < RESURVEY_SHARE ? surveyOf(prng.pick(idle)) : null;
    const front = queue.filter((entry) => compareEntries(entry, first) === 0);
    return (front[this.#shard % front.length] ?? first).goal;
  }

  /** Records that a plan starts, and returns the function to call with the time that it has really taken. */
  start(goal: Goal, plannedMs: number): (tookMs: number) => void {
    const activity = sweptActivityOf(goal);
    const sign = activity === null ? 1 : -1;
    this.#creditMs += sign * plannedMs;
    if (activity !== null) this.#running.add(activity);
    return (tookMs) => {
      this.#creditMs += sign * (tookMs - plannedMs);
      if (activity !== null) this.#running.delete(activity);
    };
  }
}

function hasSites(space: SearchSpace): boolean {
  return (
    space.template.apps === undefined && supportedFeatures(space).crashes.some(({ name }) => name === KILL_AT_LOCK.name)
  );
}

function surveyOf(activity: string): CrashGoal {
  return { kind: "crash", activity, crashesAtSites: 0 };
}

/** A survey waits in the tier of the crashes that it is expected to find, so these come right after it. */
function entryOf(activity: string, sweep: Sweep, space: SearchSpace): Entry | null {
  const { surveys = 0, misses = 0 } = sweep.surveys?.activities[activity] ?? {};
  const setbacks = Math.floor(misses / MISSES_PER_TURN);
  if (setbacks >= SETBACKS_MAX) return null;
  if (surveys === 0) {
    const isEarly = sourcesOf(activity, space).some((source) => (source.automatic ?? source.activity).changesDirectory);
    return { goal: surveyOf(activity), tier: isEarly ? TIERS.directoryCalls : TIERS.otherCalls, setbacks };
  }
  const crashes = nextCrashes(sweep, activity, space);
  if (crashes[0] === undefined) return null;
  return { goal: { kind: "crash", activity, crashesAtSites: crashes.length }, tier: crashes[0].tier, setbacks };
}

/** Each setback sends an activity to the back of the next tier. Behind all tiers, it would wait for hours. */
function compareEntries(a: Entry, b: Entry): number {
  return a.tier + a.setbacks - (b.tier + b.setbacks) || a.setbacks - b.setbacks;
}
