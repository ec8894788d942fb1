/** The periods that a run's metrics are reported for: its measured phases, their intervals, and the fault windows. */
import { getOrAdd } from "../../base/get-or-add.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import { type RunEvent, serviceLostNs } from "../model/events.ts";
import { isIdle, type Phase } from "../model/plan.ts";
import type { WindowSummary } from "../model/samples.ts";
import { type Interval, isWithin, type Span, splitIntoIntervals, type TimedPhase, timedPhases } from "./intervals.ts";

type Window = Span & Pick<WindowSummary, "name">;

/** Time in which a phase's lack of successes is an outage. */
export interface LoadedTime extends TimedPhase {
  /** Set for the time from the loss of the cluster to its restore, which may outlast the phase. */
  readonly isClusterLost?: true;
}

/** Disjoint intervals into which requests are counted. Unlike those of `Periods`, they may leave measured time out. */
export type Division = Pick<Periods, "intervals" | "groups" | "loaded" | "injectionsNs" | "latestAt" | "intervalOf">;

/** The periods according to the events so far. Each list is sorted by time. */
export class Periods {
  /** All phases, measured or not. The other lists have only the measured ones. */
  readonly timed: readonly TimedPhase[];
  readonly measured: readonly TimedPhase[];
  readonly open: readonly TimedPhase[];
  /** The open-loop phases that send requests, and a restore that began in one. No other time can show an outage. */
  readonly loaded: readonly LoadedTime[];
  readonly closed: readonly TimedPhase[];
  /** The phases that the charts cover: the open-loop ones, or the closed-loop ones if there are none. */
  readonly charted: readonly TimedPhase[];
  /** From the first injection to the last heal within the open-loop phases. */
  readonly fault: Span | null;
  readonly windows: readonly Window[];
  /** When faults began, in measured time or not. */
  readonly injectionsNs: readonly number[];
  /** Every other period that is summarized consists of whole intervals. */
  readonly intervals: readonly Interval[];
  /**
   * For each interval, the start of the first one that no summary tells apart from it. Such a group shares its tallies,
   * so a fault that repeats needs no more of them than one for each set of members that it hits.
   */
  readonly groups: readonly number[];

  /** `events` must be sorted by time. A phase that is still running ends at `untilNs`. Sides need `members`. */
  constructor(phases: readonly Phase[], events: readonly RunEvent[], untilNs: number, members: readonly string[] = []) {
    this.timed = timedPhases(phases, events, untilNs);
    this.measured = this.timed.filter(({ phase }) => phase.measured);
    this.open = this.measured.filter(({ phase }) => phase.loop.kind === "open");
    this.loaded = [...this.open, ...lostTime(this.timed, events)]
      .filter(({ phase }) => phase.measured && phase.loop.kind === "open" && !isIdle(phase))
      .sort((a, b) => a.startNs - b.startNs);
    this.closed = this.measured.filter(({ phase }) => phase.loop.kind === "closed");
    this.charted = this.open.length > 0 ? this.open : this.closed;
    this.fault = faultSpan(events, Math.max(0, ...this.open.map(({ endNs }) => endNs)));
    this.windows = windowsAround(this.open, this.fault);
    this.injectionsNs = events.flatMap(({ kind, atNs }) => (kind === "fault-injected" ? atNs : []));
    this.intervals = splitIntoIntervals(this.measured, events, members);
    this.groups = groupsOf(this.intervals, events);
  }

  /** The index of the last interval that had begun at `atNs`, or -1. */
  latestAt(atNs: number): number {
    return partitionPoint(this.intervals, ({ startNs }) => startNs <= atNs) - 1;
  }

  /**
   * The index of the interval of a request in flight from `startNs` to `endNs`; -1 if `phase` is not measured. A
   * request that was scheduled just after the end of its phase belongs to the phase's last interval.
   */
  intervalOf(startNs: number, endNs: number, phase: string): number {
    const { intervals } = this;
    let index = this.latestAt(startNs);
    const latest = intervals[index];
    if (latest?.phase.name !== phase || !isWithin(startNs, latest)) {
      const last = this.measured.findLast((timed) => timed.phase.name === phase && timed.endNs > timed.startNs);
      if (last === undefined) return -1;
      index = this.latestAt(last.endNs - 1);
    }
    while (
      endNs > (intervals[index] as Interval).endNs &&
      addsFault(intervals[index] as Interval, intervals[index + 1])
    )
      index++;
    return index;
  }
}

/** The next phase waits for a restore. No request is sent meanwhile, but none could have succeeded. */
function lostTime(timed: readonly TimedPhase[], events: readonly RunEvent[]): readonly LoadedTime[] {
  const startNs = serviceLostNs(events);
  const endNs = events.find(({ kind }) => kind === "cluster-restored")?.atNs;
  const phase = timed.findLast((one) => one.startNs <= startNs)?.phase;
  return phase === undefined || endNs === undefined ? [] : [{ phase, startNs, endNs, isClusterLost: true }];
}

function groupsOf(intervals: readonly Interval[], events: readonly RunEvent[]): readonly number[] {
  const lastHealNs = events.findLast(({ kind }) => kind === "fault-healed")?.atNs ?? Infinity;
  const firstStarts = new Map<string, number>();
  return intervals.map(({ phase, name, startNs, split, isAllHit }) => {
    // Slices are compared one by one, and the window `after` begins at the last heal.
    if (phase.slices !== undefined || startNs >= lastHealNs) return startNs;
    return getOrAdd(firstStarts, `${name} ${phase.name} ${split?.hit.toSorted() ?? isAllHit}`, () => startNs);
  });
}

/** Whether `next` continues the phase with all faults of `interval` and at least one more. */
function addsFault(interval: Interval, next: Interval | undefined): boolean {
  if (next?.phase !== interval.phase || next.faults.length <= interval.faults.length) return false;
  return interval.faults.every((fault) => next.faults.includes(fault));
}

/** The span from the first injection to the last heal, or to `endNs` if a fault was not healed. */
function faultSpan(events: readonly RunEvent[], endNs: number): Span | null {
  const injected = events.filter((event) => event.kind === "fault-injected");
  const healed = events.filter((event) => event.kind === "fault-healed");
  const first = injected[0];
  if (first === undefined || first.atNs >= endNs) return null;
  const last = healed.at(-1);
  return { startNs: first.atNs, endNs: last !== undefined && healed.length >= injected.length ? last.atNs : endNs };
}

function windowsAround(open: readonly TimedPhase[], fault: Span | null): readonly Window[] {
  const first = open[0];
  const last = open.at(-1);
  if (first === undefined || last === undefined) return [];
  const { startNs } = first;
  const { endNs } = last;
  if (fault === null) return [{ name: "before", startNs, endNs }];
  const injectedNs = Math.max(startNs, fault.startNs);
  const healedNs = Math.min(endNs, Math.max(injectedNs, fault.endNs));
  const windows = [
    { name: "before" as const, startNs, endNs: injectedNs },
    { name: "during" as const, startNs: injectedNs, endNs: healedNs },
    { name: "after" as const, startNs: healedNs, endNs },
  ];
  return windows.filter((window) => window.endNs > window.startNs);
}
