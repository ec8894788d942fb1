/** Counts the records of a run into everything that its samples are made of. Keeps no record. */

import { shapeTotals } from "../history/account.ts";
import type { Operations } from "../history/operations.ts";
import type { WatchEvents } from "../history/watch-events.ts";
import type { AccountEntry, ShapeTotal } from "../model/account.ts";
import { isOfLoad } from "../model/account.ts";
import type { RunEvent } from "../model/events.ts";
import { CANCELLED_REASON, type LeaseRecord } from "../model/history.ts";
import { OPERATIONS, type OperationClass } from "../model/operations.ts";
import type { Phase } from "../model/plan.ts";
import type { Timing } from "../model/timings.ts";
import { DivisionTallies } from "./division-tallies.ts";
import { FailedFailovers } from "./failed-failovers.ts";
import { forEachFanOut } from "./fan-outs.ts";
import { HealthyTime } from "./healthy.ts";
import type { Span } from "./intervals.ts";
import { LeaseTallies } from "./lease-tallies.ts";
import { MemberWatches } from "./member-watches.ts";
import { obstaclesOf } from "./obstacles.ts";
import { Periods } from "./periods.ts";
import type { RecentPuts } from "./puts.ts";
import { QuorumlessReadTally } from "./quorumless-reads.ts";
import { Recovery } from "./recovery.ts";
import { SeriesTallies } from "./series.ts";
import { SpanSet } from "./span-set.ts";
import { type PeriodTally, requestsOf } from "./tally.ts";
import { TimelineTallies } from "./timeline.ts";
import { SuccessCounts } from "./warm-up.ts";
import { LongWaits } from "./watcher-lags.ts";

/** What the plan says about a run's metrics. */
export interface SamplesSettings {
  readonly phases: readonly Phase[];
  /** Without it, ranges do not count towards the hit rate. */
  readonly keysPerRange?: number;
  /** Percentiles to record in addition to the standard ones: see `percentilesIn`. */
  readonly percentiles?: readonly number[];
  /** The places in which a request to this member counts. Default: none. */
  readonly placesOf?: (member: string) => readonly string[];
  /** The members that serve clients at the start. Without them, no fault has sides. */
  readonly members?: readonly string[];
  /** The longest round trip that the plan puts between two sites. Default: 0. */
  readonly siteRttMs?: number;
  /**
   * The least round trip that the plan's topology puts between two members, or a member and `CLIENTS`. Absent if the
   * members that serve clients form no quorum among themselves.
   */
  readonly minRttMsBetween?: (one: string, other: string) => number;
  /** The number of the plan's own watchers, whose ids precede those of workloads. Default: 0. */
  readonly watcherCount?: number;
  /** The members whose first watcher is owed every event, in the order of the watchers' numbers. Default: none. */
  readonly watchedMembers?: readonly string[];
  /** Whether to measure the interval `healthy`. Default: false. */
  readonly hasHealthyInterval?: boolean;
  /** Whether to measure the interval `open-loop`. Default: false. */
  readonly hasOpenLoopInterval?: boolean;
  /** Whether the plan sets the TTL of its abandoned leases. Default: false. */
  readonly hasAbandonedTtl?: boolean;
  /** The intervals that a threshold can name. Default: all. */
  readonly plannedIntervals?: readonly string[];
  /** The scheduling delay that latencies leave out. Default: `TIMER_GRANULARITY_NS`. */
  readonly granularityNs?: number;
}

/** What disturbed a run so far. */
export interface Disturbances {
  /** All time in faults and their recovery. Without it, there is no `healthy` and no `electionsWithoutFault`. */
  readonly disrupted?: readonly Span[] | undefined;
  /** The stalls of the host, with their aftermath. Default: none. */
  readonly stalled?: readonly Span[] | undefined;
  /** The stalls by the host's CPU quota that can explain a low throughput. Default: none. */
  readonly throttled?: readonly Span[] | undefined;
}

export class RunTallies {
  readonly settings: SamplesSettings;
  /** The intervals that are named after phases and faults. */
  readonly named: DivisionTallies;
  readonly healthy: DivisionTallies;
  readonly series: SeriesTallies = new SeriesTallies();
  readonly timeline: TimelineTallies = new TimelineTallies();
  readonly watcherWaits: LongWaits = new LongWaits();
  readonly memberWatches: MemberWatches = new MemberWatches();
  readonly successes: SuccessCounts = new SuccessCounts();
  readonly recovery: Recovery = new Recovery();
  readonly failedFailovers: FailedFailovers = new FailedFailovers();
  readonly leases: LeaseTallies = new LeaseTallies();
  readonly quorumlessReads: QuorumlessReadTally = new QuorumlessReadTally();
  /** Absent in runs of earlier versions, which have no account. */
  account: readonly ShapeTotal[] | undefined;
  /** The start of the latest operation. */
  latestStartNs = 0;

  constructor(settings: SamplesSettings) {
    this.settings = settings;
    this.named = new DivisionTallies(settings.placesOf, settings.watchedMembers);
    this.healthy = new DivisionTallies(settings.placesOf);
  }

  /** Sets the events and disturbances up to `untilNs`, which must cover the records that are added next. */
  cover(run: Disturbances & { readonly events: readonly RunEvent[] }, untilNs: number): void {
    const periods = new Periods(this.settings.phases, run.events, untilNs, this.settings.members);
    const stalled = new SpanSet(run.stalled ?? []);
    const throttled = new SpanSet(run.throttled ?? []);
    this.named.cover(periods, stalled, throttled);
    this.healthy.cover(this.healthyTimeIn(periods, run), stalled, throttled);
    this.memberWatches.cover(periods);
    this.series.cover(periods.charted);
    this.timeline.cover(periods.measured);
    const obstacles = obstaclesOf(this.settings.members ?? [], run.events);
    this.recovery.cover(run.events, obstacles);
    this.failedFailovers.cover(run.events, obstacles);
    const { members, minRttMsBetween } = this.settings;
    if (members && minRttMsBetween) this.quorumlessReads.cover(members, minRttMsBetween, run.events);
  }

  /** Empty if the run does not measure the interval. */
  healthyTimeIn({ open, intervals }: Periods, { disrupted }: Disturbances): HealthyTime {
    const isMeasured = this.settings.hasHealthyInterval === true && disrupted !== undefined;
    const relists = intervals.filter(({ isRelist }) => isRelist);
    return new HealthyTime(isMeasured ? open : [], new SpanSet([...(disrupted ?? []), ...relists]));
  }

  addOperations(operations: Operations): void {
    const requestAt = requestsOf(operations, this.settings.granularityNs);
    for (let row = 0; row < operations.length; row++) {
      const request = requestAt(row);
      this.latestStartNs = Math.max(this.latestStartNs, request.startNs);
      if (request.outcome !== "ok" && operations.reason(row) === CANCELLED_REASON) continue;
      this.series.add(request);
      this.timeline.add(request);
      this.recovery.add(request);
      const tally = this.named.addScheduled(request);
      const healthyTally = this.healthy.addScheduled(request);
      if (tally !== null) this.failedFailovers.add(request);
      if (tally === null || request.outcome !== "ok") continue;
      this.successes.add(request.endNs);
      this.named.addCompleted(request);
      this.healthy.addCompleted(request);
      if (OPERATIONS[request.name].request !== "get") continue;
      if (!OPERATIONS[request.name].serializable) this.quorumlessReads.add(request);
      this.#addRead(operations, row, tally);
      if (healthyTally !== null) this.#addRead(operations, row, healthyTally);
    }
  }

  addWatchEvents(events: WatchEvents, puts: RecentPuts): void {
    const { watchedMembers = [] } = this.settings;
    forEachFanOut(events, watchedMembers.length, ({ row, timesNs, toFirstWatchers }) => {
      const put = puts.behind(events, row);
      const member = events.texts.members.text(events.member.get(row));
      this.timeline.addDeliveries(member, timesNs, put);
      this.memberWatches.addDeliveries(member, timesNs, put);
      if (put === null) return;
      this.named.addDeliveries(put, member, timesNs);
      this.healthy.addDeliveries(put, member, timesNs);
      for (let count = 0; count < toFirstWatchers; count++) this.named.addReceived(put, member);
    });
  }

  /** The history has all keepalives, so they need no timings of their own. Probes of permissions are not load. */
  addLeases(leases: readonly LeaseRecord[]): void {
    for (const record of leases) {
      const { action, member, startNs, endNs, outcome, isProbe } = record;
      this.leases.add(record);
      if (action === "keepalive" && !isProbe) this.addTiming({ subject: action, member, startNs, endNs, outcome });
    }
  }

  addTiming(timing: Timing): void {
    const { outcome } = timing;
    // A request that `clients.cancel` has cancelled is no error of the store.
    if (outcome.kind !== "ok" && outcome.reason === CANCELLED_REASON) return;
    const isMeasured = this.named.addTiming(timing);
    this.healthy.addTiming(timing);
    if (!isMeasured || outcome.kind !== "ok") return;
    this.named.addCompletedTiming(timing);
    this.healthy.addCompletedTiming(timing);
  }

  addEntries(entries: readonly AccountEntry[]): void {
    this.account = shapeTotals(entries, this.account);
    for (const entry of entries.filter(isOfLoad)) {
      this.recovery.addEntry(entry);
      if (entry.heldUpBy !== "store") continue;
      if (this.named.addDropped(entry))
        this.series.addDropped(entry.shape as OperationClass, entry.startNs, entry.count);
      this.healthy.addDropped(entry);
    }
  }

  /** Finds the outages up to `untilNs`. Every operation that had begun by then must have been added. */
  settle(untilNs: number): void {
    this.named.settle(untilNs);
    this.healthy.settle(untilNs);
  }

  /** Counts a successful read towards the hit rate. */
  #addRead(operations: Operations, row: number, { reads }: PeriodTally): void {
    const isRange = operations.form(row) === "range";
    const wanted = isRange ? this.settings.keysPerRange : 1;
    const found = isRange ? operations.details(row)?.range?.count : Number(operations.hasValue(row));
    if (wanted === undefined || found === undefined) return;
    reads.count++;
    reads.hits += found / wanted;
  }
}
