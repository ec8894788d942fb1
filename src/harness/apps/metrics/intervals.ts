/** Assigns an application's calls and waits to the intervals that its metrics are named after. */
import { getOrAdd } from "../../../base/get-or-add.ts";
import { partitionPoint } from "../../../base/partition-point.ts";
import { HealthyTime, hasHealthyInterval } from "../../metrics/healthy.ts";
import { type Interval, isWithin, type Span } from "../../metrics/intervals.ts";
import { hasOpenLoopInterval } from "../../metrics/open-loop.ts";
import { Periods } from "../../metrics/periods.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { RunEvent } from "../../model/events.ts";
import { HEALTHY, OPEN_LOOP, WHOLE_RUN } from "../../model/metric.ts";
import type { Plan } from "../../model/plan.ts";
import type { Wait } from "../model/calls.ts";
import { faultEffects, faultTimes } from "./holds.ts";

/** A run up to `durationNs`. */
export interface RunSoFar {
  readonly plan: Pick<Plan, "phases" | "faults" | "isOfTest">;
  /** Sorted by time. */
  readonly events: readonly RunEvent[];
  readonly durationNs: number;
  /** All time in the store's faults and their recovery. */
  readonly disrupted: readonly Span[];
  readonly recoveryNs: number;
}

/** The part of a wait that counts in the interval `name`. */
interface CountedWait {
  readonly name: string;
  readonly ns: number;
  readonly isUnended: boolean;
}

export class AppIntervals {
  /** The time of each interval: those of the phases and faults, and then those that pool them. */
  readonly byName: ReadonlyMap<string, SpanSet>;
  /** The intervals of the phases and faults, which are disjoint. */
  readonly named: readonly Interval[];
  readonly #periods: Periods;
  readonly #healthy: HealthyTime;
  readonly #hasOpenLoop: boolean;
  readonly #faults: ReturnType<typeof faultTimes>;

  constructor({ plan, events, durationNs, disrupted, recoveryNs }: RunSoFar) {
    this.#periods = new Periods(plan.phases, events, durationNs);
    this.#faults = faultTimes(events);
    this.named = prolonged(this.#periods, this.#faults, durationNs);
    this.#hasOpenLoop = hasOpenLoopInterval(plan);
    // A fault on an instance does not disrupt the store, but the application is not healthy in it.
    const ofAllFaults = faultEffects(events).map(({ startNs, endNs }) => ({ startNs, endNs: endNs + recoveryNs }));
    const unhealthy = new SpanSet([...disrupted, ...ofAllFaults, ...this.named.filter(({ isRelist }) => isRelist)]);
    this.#healthy = new HealthyTime(hasHealthyInterval(plan) ? this.#periods.open : [], unhealthy);

    const spans = new Map<string, Span[]>();
    const add = (name: string, span: Span): void => void getOrAdd(spans, name, () => []).push(span);
    for (const interval of [...this.named, ...this.#healthy.intervals]) add(interval.name, interval);
    for (const interval of this.named) for (const name of this.#namesOf(interval).slice(1)) add(name, interval);
    this.byName = new Map([...spans].map(([name, all]) => [name, new SpanSet(all)]));
  }

  /** The intervals of a call. As with the load's requests, one that is in flight when a fault starts is the fault's. */
  ofCall({ startNs, endNs }: Span): readonly string[] {
    const index = this.#periods.latestAt(startNs);
    const first = this.named[index];
    if (first === undefined || !isWithin(startNs, first)) return [];
    const isAfterPhase = !isWithin(startNs, this.#periods.intervals[index] as Interval);
    if (isAfterPhase) return this.#namesOf(first);
    const phase = first.phase.name;
    const names = this.#namesOf(this.named[this.#periods.intervalOf(startNs, endNs, phase)] as Interval);
    return this.#healthy.intervalOf(startNs, endNs, phase) < 0 ? names : [...names, HEALTHY];
  }

  at(atNs: number): readonly string[] {
    return this.ofCall({ startNs: atNs, endNs: atNs });
  }

  /**
   * In each interval that it overlaps, a wait counts from the interval's start at the earliest, and until it ends. So a
   * short fault gets all of the long wait that it caused. Only a further fault cuts the wait short, or else the time
   * before a fault would be blamed for a call that was in flight.
   */
  *ofWait(wait: Wait): Generator<CountedWait> {
    for (const interval of overlapping(this.named, wait))
      for (const name of this.#namesOf(interval)) yield this.#counted(wait, interval, name);
    for (const interval of overlapping(this.#healthy.intervals, wait)) yield this.#counted(wait, interval, HEALTHY);
  }

  #counted(wait: Wait, interval: Interval, name: string): CountedWait {
    const own = this.byName.get(name) as SpanSet;
    const isInPool = name !== interval.name;
    const first = partitionPoint(this.#faults, ({ startNs }) => startNs < interval.endNs);
    const last = partitionPoint(this.#faults, ({ startNs }) => startNs < wait.endNs);
    // A fault at the very start of a phase is injected just before it, and yet belongs to the pooled intervals.
    const isOwn = ({ name: fault, ...span }: Span & { readonly name: string }): boolean =>
      isInPool ? own.overlaps(span) : interval.faults.includes(fault);
    const further = this.#faults.slice(first, last).find((fault) => !isOwn(fault));
    return {
      name,
      ns: (further?.startNs ?? wait.endNs) - Math.max(wait.startNs, interval.startNs),
      isUnended: wait.isUnended === true && (further === undefined || interval.faults.length > 0),
    };
  }

  #namesOf({ name, phase }: Interval): readonly string[] {
    return this.#hasOpenLoop && phase.loop.kind === "open" ? [name, OPEN_LOOP, WHOLE_RUN] : [name, WHOLE_RUN];
  }
}

/**
 * The intervals of the load, of which the last in a phase lasts until its faults have healed. The load pauses while a
 * fault outlasts its phase, as with `until: lease-expired`, but an application goes on, and loses its lease just then.
 */
function prolonged(
  { intervals, timed }: Periods,
  faults: ReturnType<typeof faultTimes>,
  durationNs: number,
): readonly Interval[] {
  return intervals.map((interval, i) => {
    const { endNs } = interval;
    if (intervals[i + 1]?.startNs === endNs) return interval;
    const nextPhaseNs = timed.find(({ startNs }) => startNs >= endNs)?.startNs ?? durationNs;
    const own = faults.filter(({ name, startNs }) => interval.faults.includes(name) && startNs < endNs);
    const healedNs = own.reduce((latest, fault) => Math.max(latest, fault.endNs), endNs);
    return { ...interval, endNs: Math.min(healedNs, nextPhaseNs) };
  });
}

/** `intervals` must be disjoint and sorted by time. */
export function overlapping(intervals: readonly Interval[], span: Span): readonly Interval[] {
  return intervals.slice(
    partitionPoint(intervals, ({ endNs }) => endNs <= span.startNs),
    partitionPoint(intervals, ({ startNs }) => startNs < span.endNs),
  );
}
