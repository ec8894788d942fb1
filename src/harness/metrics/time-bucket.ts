/** The tallies behind one bucket of the report's timeline. */
import { getOrAdd } from "../../base/get-or-add.ts";
import { OPERATION_CLASSES, type OperationClass } from "../model/operations.ts";
import type { Phase } from "../model/plan.ts";
import {
  type BucketSummary,
  LATENCY_ROWS_PER_DECADE,
  type RequestCounts,
  type Successes,
  type TimeBucket,
} from "../model/samples.ts";
import { ClassTallies, type MeasuredRequest, quantile, Tally } from "./tally.ts";

/** Shorter latencies count as this, which bounds the number of rows. */
const LATENCY_MIN_NS = 1000;

/** What every bucket of a timeline lists, so that whatever is silent in one shows as zero. */
export interface Legend {
  readonly members: readonly string[];
  /** A reason that is not listed counts towards the last. */
  readonly reasons: readonly string[];
  /** The members whose watchers received an event, or waited for one. */
  readonly watched: readonly string[];
}

/** Requests by class, by member and by error. */
class Breakdown {
  readonly byClass: ClassTallies = new ClassTallies();
  readonly byMember: Map<string, Tally> = new Map();
  readonly #byReason = new Map<string, number>();

  /** Counts the request, and records the latency of a success if there is one. */
  add({ name, member, outcome }: MeasuredRequest, reason: string, latencyNs: number | null): void {
    const ofClass = this.byClass.of(name);
    const ofMember = tallyOf(this.byMember, member);
    ofClass[outcome]++;
    ofMember[outcome]++;
    if (outcome !== "ok") increase(this.#byReason, reason, 1);
    else if (latencyNs !== null) {
      ofClass.latency.record(latencyNs);
      ofMember.latency.record(latencyNs);
    }
  }

  merge(other: Breakdown): void {
    this.byClass.merge(other.byClass);
    for (const [member, tally] of other.byMember) tallyOf(this.byMember, member).merge(tally);
    for (const [reason, count] of other.#byReason) increase(this.#byReason, reason, count);
  }

  summary<Summary>({ mix }: Phase, { members, reasons }: Legend, summarize: (tally?: Tally) => Summary) {
    const { classes } = this.byClass;
    const isSent = (name: OperationClass): boolean => (mix[name] ?? 0) > 0 || classes.has(name);
    const errors = reasons.map(() => 0);
    for (const [reason, count] of this.#byReason)
      (errors[reasons.includes(reason) ? reasons.indexOf(reason) : reasons.length - 1] as number) += count;
    return {
      classes: Object.fromEntries(OPERATION_CLASSES.filter(isSent).map((name) => [name, summarize(classes.get(name))])),
      members: members.map((member) => summarize(this.byMember.get(member))),
      errors,
    };
  }
}

/** The successes of each class on each member. A histogram for every such pair would take too much memory. */
class SuccessTallies {
  readonly #byClass = new Map<OperationClass, Map<string, { ok: number; totalNs: number }>>();

  add(name: OperationClass, member: string, ok: number, totalNs: number): void {
    const byMember = getOrAdd(this.#byClass, name, () => new Map());
    const tally = getOrAdd(byMember, member, () => ({ ok: 0, totalNs: 0 }));
    tally.ok += ok;
    tally.totalNs += totalNs;
  }

  merge(other: SuccessTallies): void {
    for (const [name, byMember] of other.#byClass)
      for (const [member, { ok, totalNs }] of byMember) this.add(name, member, ok, totalNs);
  }

  summary({ members }: Legend): Partial<Record<OperationClass, readonly Successes[]>> {
    const served = OPERATION_CLASSES.filter((name) => this.#byClass.has(name));
    const successesOf = (name: OperationClass): readonly Successes[] =>
      members.map((member) => ({ ok: 0, totalNs: 0, ...this.#byClass.get(name)?.get(member) }));
    return Object.fromEntries(served.map((name) => [name, successesOf(name)]));
  }
}

export class BucketTallies {
  readonly #scheduled = new Breakdown();
  readonly #completed = new Breakdown();
  readonly #successes = new SuccessTallies();
  /** The successes in each row of the heat map. */
  readonly #rows = new Map<number, number>();
  readonly #watch = new Map<string, Tally>();
  readonly #watchLags = new Map<string, Tally>();
  readonly #behindNs = new Map<string, number>();

  /** Counts a request that was scheduled in the bucket. An error counts under `reason`. */
  scheduled(request: MeasuredRequest, reason: string): void {
    const latencyNs = request.endNs - request.fromNs;
    this.#scheduled.add(request, reason, latencyNs);
    if (request.outcome === "ok")
      increase(this.#rows, Math.floor(LATENCY_ROWS_PER_DECADE * Math.log10(Math.max(LATENCY_MIN_NS, latencyNs))), 1);
  }

  /** Counts a request that ended in the bucket. */
  completed(request: MeasuredRequest, reason: string): void {
    this.#completed.add(request, reason, null);
    if (request.outcome === "ok")
      this.#successes.add(request.name, request.member, 1, Math.round(request.endNs - request.fromNs));
  }

  /** Counts a watch event that arrived in the bucket. */
  arrived(member: string, events: number): void {
    tallyOf(this.#watch, member).ok += events;
  }

  /** Records the delivery latencies of a put that was scheduled in the bucket. */
  delivered(member: string, fromNs: number, timesNs: readonly number[]): void {
    tallyOf(this.#watch, member).latency.recordSince(fromNs, timesNs);
  }

  /** Records the times from the acknowledgement of such a put to its deliveries. */
  lagged(member: string, acknowledgedNs: number, timesNs: readonly number[]): void {
    tallyOf(this.#watchLags, member).latency.recordSince(acknowledgedNs, timesNs);
  }

  /** Records the age that a put reached in the bucket while a watcher lacked it. */
  wasBehind(member: string, ageNs: number): void {
    if (ageNs > (this.#behindNs.get(member) ?? -1)) this.#behindNs.set(member, ageNs);
  }

  merge(other: BucketTallies): void {
    this.#scheduled.merge(other.#scheduled);
    this.#completed.merge(other.#completed);
    this.#successes.merge(other.#successes);
    for (const [row, count] of other.#rows) increase(this.#rows, row, count);
    for (const [member, tally] of other.#watch) tallyOf(this.#watch, member).merge(tally);
    for (const [member, tally] of other.#watchLags) tallyOf(this.#watchLags, member).merge(tally);
    for (const [member, ageNs] of other.#behindNs) this.wasBehind(member, ageNs);
  }

  summary(phase: Phase, legend: Legend): Omit<TimeBucket, "startNs" | "endNs"> {
    const rows = [...this.#rows.keys()];
    const latencyRow = rows.length === 0 ? 0 : Math.min(...rows);
    const length = Math.max(-1, ...rows) + 1 - latencyRow;
    const watch = legend.watched.map((member) => {
      const { ok, p50Ns, p99Ns } = summaryOf(this.#watch.get(member));
      const lagP99Ns = summaryOf(this.#watchLags.get(member)).p99Ns;
      const behindNs = this.#behindNs.get(member);
      return [member, { ok, p50Ns, p99Ns, lagP99Ns, ...(behindNs !== undefined && { behindNs }) }];
    });
    return {
      phase: phase.name,
      loop: phase.loop.kind,
      ...(phase.slices === undefined ? {} : { alternates: true }),
      ...this.#scheduled.summary(phase, legend, summaryOf),
      latencyRow,
      latencies: Array.from({ length }, (_, i) => this.#rows.get(latencyRow + i) ?? 0),
      completed: { ...this.#completed.summary(phase, legend, countsOf), successes: this.#successes.summary(legend) },
      ...(watch.length === 0 ? {} : { watch: Object.fromEntries(watch) }),
    };
  }
}

function tallyOf(byMember: Map<string, Tally>, member: string): Tally {
  return getOrAdd(byMember, member, () => new Tally());
}

function increase<Key>(counts: Map<Key, number>, key: Key, count: number): void {
  counts.set(key, (counts.get(key) ?? 0) + count);
}

function countsOf({ ok, failed, unknown }: Tally = new Tally()): RequestCounts {
  return { ok, errors: failed + unknown };
}

function summaryOf(tally: Tally = new Tally()): BucketSummary {
  return { ...countsOf(tally), p50Ns: quantile(tally.latency, 0.5, 1), p99Ns: quantile(tally.latency, 0.99, 1) };
}
