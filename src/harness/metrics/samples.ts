/** Computes a run's `Samples` (throughput, latency, outages and time series) from its history, whole or in segments. */

import type { Operations } from "../history/operations.ts";
import type { WatchEvents } from "../history/watch-events.ts";
import type { AccountEntry } from "../model/account.ts";
import type { RunEvent } from "../model/events.ts";
import type { LeaseRecord, WatcherRecord } from "../model/history.ts";
import type { Samples } from "../model/samples.ts";
import type { Timing } from "../model/timings.ts";
import { RecentPuts } from "./puts.ts";
import { type Disturbances, RunTallies, type SamplesSettings } from "./run-tallies.ts";
import { type RunFacts, summarizeRun } from "./summaries.ts";
import { WatchLag } from "./watch-lag.ts";

/**
 * How long a segment waits before it is counted. A fault is reported only once it is fully injected, and a watch event
 * may arrive before its put ends.
 */
const HELD_NS = 15e9;

/** The records that one part of a run added to its history. They must not change afterwards. */
interface MeasuredSegment extends Disturbances {
  /** Finished operations. None may have ended before an operation of an earlier segment started. */
  readonly operations: Operations;
  readonly watchEvents: WatchEvents;
  /** Without them, the timeline has no `behindNs`. */
  readonly watchers?: readonly WatcherRecord[] | undefined;
  /** The account of requests. Absent in runs of earlier versions. */
  readonly entries?: readonly AccountEntry[] | undefined;
  /** Without them, keepalives and the lives of leases are not measured. */
  readonly leases?: readonly LeaseRecord[] | undefined;
  /** None may end after the segment. Only a live run has them. */
  readonly timings?: readonly Timing[] | undefined;
  /** All events of the run so far, sorted by time. */
  readonly events: readonly RunEvent[];
  /** When the segment ended. */
  readonly untilNs: number;
}

export type SamplesInput = SamplesSettings &
  RunFacts &
  Pick<MeasuredSegment, "watchers" | "entries" | "leases" | "timings">;

/** Summarizes the measured phases of a whole history. */
export function samplesOf(input: SamplesInput, operations: Operations, watchEvents: WatchEvents): Samples {
  const accumulator = new SamplesAccumulator(input);
  const { watchers, entries, leases, timings, events, durationNs } = input;
  accumulator.add({ operations, watchEvents, watchers, entries, leases, timings, events, untilNs: durationNs });
  return accumulator.samples(input);
}

/** Summarizes a history segment by segment, in memory that does not grow with the number of records. */
export class SamplesAccumulator {
  readonly #tallies: RunTallies;
  readonly #puts: RecentPuts;
  readonly #watchLag: WatchLag;
  readonly #held: (MeasuredSegment & { readonly earliestNs: number })[] = [];
  #countedNs = 0;

  constructor(settings: SamplesSettings) {
    this.#tallies = new RunTallies(settings);
    this.#puts = new RecentPuts(settings.phases, settings.granularityNs);
    this.#watchLag = new WatchLag(this.#tallies);
  }

  add(segment: MeasuredSegment): void {
    this.#puts.add(segment.operations, segment.untilNs);
    this.#watchLag.addPuts(segment.operations);
    this.#held.push({ ...segment, earliestNs: earliestStartNs(segment.operations) });
    const due = this.#held.findIndex(({ untilNs }) => untilNs > segment.untilNs - HELD_NS);
    if (due === 0) return;
    this.#tallies.cover(segment, segment.untilNs);
    this.#count(this.#held.splice(0, due));
    // A request of a later segment may have waited in a gap of these, which makes that gap an outage.
    this.#tallies.settle(Math.min(this.#tallies.latestStartNs, ...this.#held.map(({ earliestNs }) => earliestNs)));
  }

  /** The samples of a run that goes on. They end with the last segment that has been counted. */
  interim(facts: Omit<RunFacts, "durationNs">): Samples {
    const events = facts.events.filter(({ atNs }) => atNs <= this.#countedNs);
    return summarizeRun(this.#tallies, { ...facts, events, durationNs: this.#countedNs });
  }

  /** The samples of a run whose last segment has been added. */
  samples(facts: RunFacts): Samples {
    this.#tallies.cover(facts, facts.durationNs);
    this.#count(this.#held.splice(0));
    this.#tallies.settle(Infinity);
    return summarizeRun(this.#tallies, facts);
  }

  #count(segments: readonly MeasuredSegment[]): void {
    for (const segment of segments) {
      const { operations, watchEvents, entries, leases = [], timings = [], untilNs } = segment;
      this.#tallies.addOperations(operations);
      this.#tallies.addWatchEvents(watchEvents, this.#puts);
      this.#watchLag.replay(segment);
      this.#tallies.addLeases(leases);
      for (const timing of timings) this.#tallies.addTiming(timing);
      if (entries !== undefined) this.#tallies.addEntries(entries);
      this.#puts.release(untilNs);
      this.#countedNs = untilNs;
    }
  }
}

function earliestStartNs({ length, intendedNs }: Operations): number {
  let earliestNs = Infinity;
  for (let row = 0; row < length; row++) earliestNs = Math.min(earliestNs, intendedNs.get(row));
  return earliestNs;
}
