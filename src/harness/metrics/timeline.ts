/** Computes what the report plots over time: requests by class, by member and by error, latencies and watches. */
import { Histogram } from "../../base/histogram.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import type { Operations } from "../history/operations.ts";
import type { WatchEvents } from "../history/watch-events.ts";
import { OPERATION_CLASSES, type OperationClass } from "../model/operations.ts";
import {
  type BucketSummary,
  type Completions,
  LATENCY_ROWS_PER_DECADE,
  type TimeBucket,
  type Timeline,
} from "../model/samples.ts";
import type { Span, TimedPhase } from "./intervals.ts";
import { classesOf, PeriodTally, quantile, Tally } from "./tally.ts";

/** More reasons than this could not be told apart by colour. */
const REASONS_MAX = 6;
const REASON_MAX_CHARACTERS = 200;
const OTHER_REASONS = "other errors";
/** Shorter latencies count as this, which bounds the number of rows. */
const LATENCY_MIN_NS = 1000;

interface Bucket extends Span {
  readonly timed: TimedPhase;
  /** The rows of its operations lie between these two. */
  firstRow: number;
  lastRow: number;
}

interface Watched {
  readonly events: WatchEvents;
  /** The row of the put whose delivery an event measures, or -1. */
  readonly putOf: (event: number) => number;
}

/**
 * Divides each phase into equal buckets of about `bucketNs`, and summarizes the operations by their scheduled start.
 * The buckets are summarized one at a time, because each needs a histogram per class and per member.
 */
export function timelineOf(
  phases: readonly TimedPhase[],
  bucketNs: number,
  operations: Operations,
  watched: Watched,
): Timeline {
  const buckets = phases.flatMap((timed) => divide(timed, bucketNs));
  const bucketOf = new Int32Array(operations.length).fill(-1);
  const errors = new Map<string, number>();
  const members = new Set<number>();
  let index = 0;
  for (let row = 0; row < operations.length; row++) {
    const [atNs, phase] = [operations.intendedNs.get(row), operations.texts.phases.text(operations.phase.get(row))];
    // Operations are ordered by start time, so the previous bucket usually fits.
    const last = buckets[index];
    if (last?.timed.phase.name !== phase || atNs < last.startNs || atNs >= last.endNs)
      index = bucketAt(buckets, phases, phase, atNs);
    const bucket = buckets[index];
    if (bucket === undefined) continue;
    bucketOf[row] = index;
    bucket.firstRow = Math.min(bucket.firstRow, row);
    bucket.lastRow = row;
    members.add(operations.member.get(row));
    if (!operations.isOk(row)) errors.set(operations.reason(row), (errors.get(operations.reason(row)) ?? 0) + 1);
  }
  const ranked = [...errors].sort((a, b) => b[1] - a[1]).map(([reason]) => reason);
  const reasons = ranked.length > REASONS_MAX ? [...ranked.slice(0, REASONS_MAX - 1), OTHER_REASONS] : ranked;
  const nameOf = (member: number): string => operations.texts.members.text(member);
  const sorted = [...members].sort((a, b) => nameOf(a).localeCompare(nameOf(b), "en", { numeric: true }));
  const source = { operations, classOf: classesOf(operations), members: sorted, reasons };
  const [completions, deliveries] = [
    completionsOf(buckets, bucketOf, source),
    deliveriesOf(buckets, bucketOf, operations, watched),
  ];
  return {
    members: sorted.map(nameOf),
    reasons: reasons.map((reason) => reason.slice(0, REASON_MAX_CHARACTERS)),
    buckets: buckets.map((bucket, i) => ({
      ...summarize(bucket, (row) => bucketOf[row] === i, source),
      completed: completions[i] as Completions,
      ...deliveries[i],
    })),
  };
}

function divide(timed: TimedPhase, bucketNs: number): Bucket[] {
  const lengthNs = timed.endNs - timed.startNs;
  const count = lengthNs > 0 ? Math.max(1, Math.round(lengthNs / bucketNs)) : 0;
  const edge = (i: number): number => timed.startNs + Math.round((i * lengthNs) / count);
  return Array.from({ length: count }, (_, i) => {
    return { timed, startNs: edge(i), endNs: edge(i + 1), firstRow: Number.POSITIVE_INFINITY, lastRow: -1 };
  });
}

/** The index of the phase's bucket that is nearest to `atNs`; -1 if the phase is not measured. */
function bucketAt(buckets: readonly Bucket[], phases: readonly TimedPhase[], name: string, atNs: number): number {
  const own = phases.filter(({ phase }) => phase.name === name);
  const timed = own.findLast(({ startNs }) => startNs <= atNs) ?? own[0];
  if (timed === undefined || timed.endNs <= timed.startNs) return -1;
  const withinNs = Math.min(Math.max(atNs, timed.startNs), timed.endNs - 1);
  return partitionPoint(buckets, ({ endNs }) => endNs <= withinNs);
}

interface Source {
  readonly operations: Operations;
  readonly classOf: (row: number) => OperationClass;
  readonly members: readonly number[];
  readonly reasons: readonly string[];
}

function summarize(bucket: Bucket, isOwn: (row: number) => boolean, source: Source): TimeBucket {
  const { operations, classOf, members, reasons } = source;
  const { startNs, endNs, timed, firstRow, lastRow } = bucket;
  const byClass = new PeriodTally();
  const byMember: Tally[] = [];
  const errors = reasons.map(() => 0);
  const rows: number[] = [];
  for (let row = firstRow; row <= lastRow; row++) {
    if (!isOwn(row)) continue;
    const [outcome, member] = [operations.outcome(row), operations.member.get(row)];
    const latencyNs = operations.endNs.get(row) - operations.intendedNs.get(row);
    byClass.of(classOf(row)).add(outcome, "", latencyNs);
    byMember[member] ??= new Tally();
    byMember[member].add(outcome, "", latencyNs);
    if (outcome === "ok") {
      const i = Math.floor(LATENCY_ROWS_PER_DECADE * Math.log10(Math.max(LATENCY_MIN_NS, latencyNs)));
      rows[i] = (rows[i] ?? 0) + 1;
    } else {
      const i = reasonIndex(source, row);
      errors[i] = (errors[i] ?? 0) + 1;
    }
  }
  const sent = OPERATION_CLASSES.filter((name) => (timed.phase.mix[name] ?? 0) > 0 || byClass.classes.has(name));
  const latencyRow = Math.max(
    0,
    rows.findIndex((count) => count !== undefined),
  );
  return {
    startNs,
    endNs,
    phase: timed.phase.name,
    loop: timed.phase.loop.kind,
    ...(timed.phase.slices === undefined ? {} : { alternates: true }),
    classes: Object.fromEntries(sent.map((name) => [name, summaryOf(byClass.classes.get(name))])),
    members: members.map((member) => summaryOf(byMember[member])),
    errors,
    latencyRow,
    latencies: Array.from(rows.slice(latencyRow), (count) => count ?? 0),
  };
}

function reasonIndex({ operations, reasons }: Source, row: number): number {
  const listed = reasons.indexOf(operations.reason(row));
  return listed < 0 ? reasons.length - 1 : listed;
}

/** The index of the bucket that holds `atNs`, or -1. */
function bucketHolding(buckets: readonly Bucket[], atNs: number): number {
  const index = partitionPoint(buckets, ({ endNs }) => endNs <= atNs);
  return (buckets[index]?.startNs ?? Number.POSITIVE_INFINITY) <= atNs ? index : -1;
}

/** Counts the measured operations in the bucket in which they ended. `bucketOf` has that of their scheduled start. */
function completionsOf(buckets: readonly Bucket[], bucketOf: Int32Array, source: Source): readonly Completions[] {
  const { operations, classOf, members, reasons } = source;
  const none = (): { ok: number; errors: number } => ({ ok: 0, errors: 0 });
  const all = buckets.map(({ timed: { phase } }) => ({
    classes: Object.fromEntries(
      OPERATION_CLASSES.flatMap((name) => ((phase.mix[name] ?? 0) > 0 ? [[name, none()]] : [])),
    ),
    members: members.map(none),
    errors: reasons.map(() => 0),
  }));
  for (let row = 0; row < operations.length; row++) {
    const counts = bucketOf[row] === -1 ? undefined : all[bucketHolding(buckets, operations.endNs.get(row))];
    if (counts === undefined) continue;
    const [name, field] = [classOf(row), operations.isOk(row) ? "ok" : "errors"] as const;
    counts.classes[name] ??= none();
    for (const one of [counts.classes[name], counts.members[members.indexOf(operations.member.get(row))]])
      if (one) one[field]++;
    if (field === "errors") (counts.errors[reasonIndex(source, row)] as number)++;
  }
  return all;
}

/** Every bucket lists every member with an event, so that watchers that receive nothing show as zero. */
function deliveriesOf(
  buckets: readonly Bucket[],
  bucketOf: Int32Array,
  operations: Operations,
  { events, putOf }: Watched,
): readonly Pick<TimeBucket, "watch">[] {
  const byMember = new Map<number, readonly { ok: number; latency?: Histogram }[]>();
  for (let row = 0; row < events.length; row++) {
    const [member, atNs, put] = [events.member.get(row), events.atNs.get(row), putOf(row)];
    const tallies = byMember.get(member) ?? buckets.map((): { ok: number; latency?: Histogram } => ({ ok: 0 }));
    byMember.set(member, tallies);
    const [arrival, start] = [tallies[bucketHolding(buckets, atNs)], tallies[bucketOf[put] ?? -1]];
    if (arrival !== undefined) arrival.ok++;
    if (start === undefined) continue;
    start.latency ??= new Histogram();
    start.latency.record(Math.max(0, atNs - operations.intendedNs.get(put)));
  }
  return (byMember.size === 0 ? [] : buckets).map((_, i) => {
    const entries = [...byMember].map(([member, tallies]) => {
      const { ok = 0, latency } = tallies[i] ?? {};
      const [p50Ns, p99Ns] = [0.5, 0.99].map((q) => (latency === undefined ? null : quantile(latency, q, 1)));
      return [events.texts.members.text(member), { ok, p50Ns, p99Ns }];
    });
    return { watch: Object.fromEntries(entries) };
  });
}

function summaryOf(tally: Tally | undefined): BucketSummary {
  if (tally === undefined) return { ok: 0, errors: 0, p50Ns: null, p99Ns: null };
  const { ok, failed, unknown, latency } = tally;
  return { ok, errors: failed + unknown, p50Ns: quantile(latency, 0.5, 1), p99Ns: quantile(latency, 0.99, 1) };
}
