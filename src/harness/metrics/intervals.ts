/** Splits a run's phases into named intervals at every fault injection and heal, and around every relist. */

import { partitionPoint } from "../../base/partition-point.ts";
import { phaseGroups } from "../model/alternation.ts";
import { isSliceEvent, type RunEvent } from "../model/events.ts";
import { RELIST } from "../model/metric.ts";
import type { Phase } from "../model/plan.ts";
import type { Condition } from "../model/samples.ts";
import type { Side, Split } from "../model/sides.ts";
import { SplitTracker } from "./splits.ts";

/** A nemesis names each of its faults. Those beyond this number share one name, and so their metrics. */
const FAULT_NAMES_MAX = 300;
const LATER_FAULTS = "later-faults";
const BOUNDARIES: readonly RunEvent["kind"][] = ["fault-injected", "fault-healed", "relist-started", "relist-ended"];

/** The half-open time range [startNs, endNs). */
export interface Span {
  readonly startNs: number;
  readonly endNs: number;
}

export interface TimedPhase extends Span {
  readonly phase: Phase;
  /** Set if the phase's rate is 0 for a part of its time: when it is not. The other end of this span is infinite. */
  readonly scheduled?: Span;
}

/** A part of a phase with constant load and a constant set of active faults. */
export interface Interval extends TimedPhase {
  /**
   * The interval's name in metrics: the phase until its first fault; then the active faults, joined by "+"; or, while
   * none is active, "after-" and the fault that healed last. Intervals with the same faults share a name. A relist is
   * named like a fault, but explains no error.
   */
  readonly name: string;
  /** The active faults, in order of injection. */
  readonly faults: readonly string[];
  /** The part in which none of those faults was being injected or healed, which may be empty. Absent without faults. */
  readonly inPlace?: Span;
  /** Set if those faults hit some members, but not all. Intervals of one name may differ in it. */
  readonly split?: Split;
  /** Set if each member is hit by one of those faults, although none of them hits all. */
  readonly isAllHit?: true;
  readonly isRelist?: true;
}

/**
 * When each phase ran, according to the run's events, sorted by time. A phase that alternated with others has one span
 * for each slice. An interrupted phase ends with the run.
 */
export function timedPhases(phases: readonly Phase[], events: readonly RunEvent[], runNs: number): TimedPhase[] {
  return phases
    .flatMap((phase) => {
      // Under `--profile`, phases with slices run one after the other.
      const isSliced = phase.slices !== undefined && events.some(isSliceEvent);
      return spansOf(isSliced ? "slice" : "phase", phase, events, runNs);
    })
    .sort((a, b) => a.startNs - b.startNs);
}

/** Like `timedPhases`, but phases that alternated are one span, under the first of them and all their names. */
export function timedGroups(
  phases: readonly Phase[],
  events: readonly RunEvent[],
  runNs: number,
): (TimedPhase & { readonly label: string })[] {
  const timed = timedPhases(phases, events, runNs);
  return phaseGroups(phases).flatMap((group) => {
    const spans = timed.filter(({ phase }) => group.includes(phase));
    const [first, last] = [spans[0], spans.at(-1)];
    if (first === undefined || last === undefined) return [];
    return [{ ...first, endNs: last.endNs, label: group.map(({ name }) => name).join(" / ") }];
  });
}

function spansOf(what: "phase" | "slice", phase: Phase, events: readonly RunEvent[], runNs: number): TimedPhase[] {
  const timesOf = (kind: RunEvent["kind"]): number[] =>
    events
      .filter((event) => event.kind === kind && "phase" in event && event.phase === phase.name)
      .map(({ atNs }) => atNs);
  const ends = timesOf(`${what}-ended`);
  return timesOf(`${what}-started`).map((startNs, i) => {
    const scheduled = scheduledTime(phase, startNs);
    return { phase, startNs, endNs: ends[i] ?? runNs, ...(scheduled && { scheduled }) };
  });
}

/**
 * When a ramp that began at `startNs` schedules requests; null if it always does. A ramp is monotonic, so only its
 * first or its last step can be idle. One that has fallen to 0 also stays idle while its phase is prolonged.
 */
export function scheduledTime({ loop, durationMs }: Phase, startNs: number): Span | null {
  if (loop.kind === "closed" || loop.to === undefined) return null;
  const durationNs = durationMs * 1e6;
  const stepNs = loop.steps === undefined ? 0 : Math.round(durationNs / loop.steps);
  if (loop.to === 0) return { startNs: -Infinity, endNs: startNs + durationNs - stepNs };
  return loop.ratePerSecond === 0 && stepNs > 0 ? { startNs: startNs + stepNs, endNs: Infinity } : null;
}

/** Whether the instant is in an idle step of the phase's ramp. */
export function isInIdleStep(atNs: number, { scheduled }: Pick<TimedPhase, "scheduled">): boolean {
  return scheduled !== undefined && (atNs < scheduled.startNs || atNs > scheduled.endNs);
}

/** The intervals of the measured phases. */
export function measuredIntervals(
  phases: readonly Phase[],
  events: readonly RunEvent[],
  runNs: number,
): readonly Interval[] {
  const measured = timedPhases(phases, events, runNs).filter(({ phase }) => phase.measured);
  return splitIntoIntervals(measured, events);
}

/** Each relist from its start to its end, or to `runNs`. */
export function relistSpans(events: readonly RunEvent[], runNs: number): readonly Span[] {
  const ends = events.filter((event) => event.kind === "relist-ended");
  return events
    .filter(({ kind }) => kind === "relist-started")
    .map(({ atNs }, i) => ({ startNs: atNs, endNs: ends[i]?.stoppedNs ?? ends[i]?.atNs ?? runNs }));
}

/** How much of the span lies between phases, when there is no load. `phases` must be sorted by time. */
export function idleNs(phases: readonly Span[], { startNs, endNs }: Span): number {
  return phases.slice(1).reduce((sum, next, i) => {
    const previous = phases[i] as Span;
    return sum + Math.max(0, Math.min(endNs, next.startNs) - Math.max(startNs, previous.endNs));
  }, 0);
}

/**
 * Splits phases at every injection and heal, and around every relist. `phases` and `events` must be sorted by time. The
 * sides of the faults need the initial `members`.
 */
export function splitIntoIntervals(
  phases: readonly TimedPhase[],
  events: readonly RunEvent[],
  members: readonly string[] = [],
): readonly Interval[] {
  const tracker = new SplitTracker(members);
  const names = namesOf(phases, events);
  const inPlace = inPlaceSpans(events);
  const faults = new Map<string, Span>();
  const nameOf = faultNamer();
  const intervals: Interval[] = [];
  let sides = tracker.state;
  let isRelist = false;
  let next = 0;
  for (const { phase, startNs, endNs, scheduled } of phases) {
    let name = names.get(phase.name) as string;
    let fromNs = startNs;
    const close = (untilNs: number): void => {
      if (untilNs > fromNs) {
        const active = [...faults.keys()].map(nameOf);
        const causes = isRelist ? [...active, RELIST] : active;
        const interval = { phase, name: causes.join("+") || name, faults: active, startNs: fromNs, endNs: untilNs };
        const placed = faults.size > 0 && { inPlace: intersectionOf([interval, ...faults.values()]) };
        intervals.push({
          ...interval,
          ...placed,
          ...sides,
          ...(isRelist && { isRelist }),
          ...(scheduled && { scheduled }),
        });
      }
      fromNs = Math.max(fromNs, untilNs);
    };
    for (; next < events.length && (events[next] as RunEvent).atNs < endNs; next++) {
      const event = events[next] as RunEvent;
      tracker.onEvent(event);
      if (!BOUNDARIES.includes(event.kind)) continue;
      close(event.atNs);
      sides = tracker.state;
      if (event.kind === "fault-injected") faults.set(event.fault, inPlace.get(event) as Span);
      else if (event.kind === "fault-healed") {
        if (faults.delete(event.fault) && event.atNs > startNs) name = `after-${nameOf(event.fault)}`;
      } else {
        isRelist = event.kind === "relist-started";
        if (!isRelist && event.atNs > startNs) name = `after-${RELIST}`;
      }
    }
    close(endNs);
  }
  return intervals;
}

/** For each injection, the time from its completion to the start of its heal. On a slow host, both take seconds. */
function inPlaceSpans(events: readonly RunEvent[]): ReadonlyMap<RunEvent, Span> {
  const spans = new Map<RunEvent, Span>();
  const nextHealsNs = new Map<string, number>();
  for (const event of events.toReversed()) {
    if (event.kind === "fault-healed") nextHealsNs.set(event.fault, event.sinceNs ?? event.atNs);
    else if (event.kind === "fault-injected")
      spans.set(event, { startNs: event.placedNs ?? event.atNs, endNs: nextHealsNs.get(event.fault) ?? Infinity });
  }
  return spans;
}

function intersectionOf(spans: readonly Span[]): Span {
  const startNs = Math.max(...spans.map((span) => span.startNs));
  const endNs = Math.min(...spans.map((span) => span.endNs));
  return { startNs, endNs: Math.max(startNs, endNs) };
}

/** Returns a function from a fault to its name in metrics. Only a nested fault can lose its own. */
function faultNamer(): (fault: string) => string {
  const named = new Set<string>();
  return (fault) => {
    if (named.has(fault)) return fault;
    if (named.size >= FAULT_NAMES_MAX && [...named].some((outer) => fault.startsWith(`${outer}-`))) return LATER_FAULTS;
    named.add(fault);
    return fault;
  };
}

/** Each phase's name in metrics: its slug, with a numeric suffix if a fault, another phase or "run" has that name. */
function namesOf(phases: readonly TimedPhase[], events: readonly RunEvent[]): ReadonlyMap<string, string> {
  const taken = new Set(["run"]);
  for (const event of events) if (event.kind === "fault-injected") taken.add(event.fault);
  return new Map(
    [...new Set(phases.map(({ phase }) => phase))].map((phase) => {
      const plain = slugOf(phase.name);
      let name = plain;
      for (let i = 2; taken.has(name); i++) name = `${plain}-${i}`;
      taken.add(name);
      return [phase.name, name];
    }),
  );
}

/** The name in lower case with dashes. Keeps letters of any script, since users choose the names. */
export function slugOf(name: string): string {
  const words = name.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? [];
  return words.join("-") || "phase";
}

/** The total duration of the spans, in nanoseconds. */
export function lengthOf(spans: readonly Span[]): number {
  return spans.reduce((sum, { startNs, endNs }) => sum + endNs - startNs, 0);
}

/** The time that two spans share, in nanoseconds. */
export function overlapNs(a: Span, b: Span): number {
  return Math.max(0, Math.min(a.endNs, b.endNs) - Math.max(a.startNs, b.startNs));
}

/**
 * Names the one of the sorted intervals that has most of the span. One with faults takes precedence, since it may have
 * the cause.
 */
export function mainInterval(span: Span, intervals: readonly Interval[]): { readonly interval?: string } {
  const touched = intervals
    .slice(
      partitionPoint(intervals, ({ endNs }) => endNs <= span.startNs),
      partitionPoint(intervals, ({ startNs }) => startNs < span.endNs),
    )
    .filter((interval) => overlapNs(interval, span) > 0);
  const faulted = touched.filter(({ faults }) => faults.length > 0);
  const sharedNs = new Map<string, number>();
  for (const one of faulted.length > 0 ? faulted : touched)
    sharedNs.set(one.name, (sharedNs.get(one.name) ?? 0) + overlapNs(one, span));
  const [[interval] = []] = [...sharedNs].sort((a, b) => b[1] - a[1]);
  return interval === undefined ? {} : { interval };
}

/** The condition of the cluster in an interval. */
export function conditionOf(
  { faults, startNs }: Pick<Interval, "faults" | "startNs">,
  events: readonly RunEvent[],
): Condition {
  if (faults.length > 0) return "faults";
  return events.some(({ kind, atNs }) => kind === "fault-injected" && atNs <= startNs) ? "recovery" : "healthy";
}

export function isHitIn({ split, isAllHit }: Interval, member: string): boolean {
  return split === undefined ? isAllHit === true : split.hit.includes(member);
}

/** Unlike `sideOf`, it also covers the faults that hit all members or none. */
export function sideIn(interval: Interval, member: string): Side {
  return isHitIn(interval, member) ? "hit" : "others";
}

export function isWithin(atNs: number, { startNs, endNs }: Span): boolean {
  return atNs >= startNs && atNs < endNs;
}
