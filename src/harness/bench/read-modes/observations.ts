/**
 * Puts reads and watches on one scale. A read is an attempt to learn the current data, and so is each acknowledged
 * write for each member's first watcher. Both have a latency, may fail, and leave the client with data of some age.
 */
import { Histogram } from "../../../base/histogram.ts";
import { partitionPoint } from "../../../base/partition-point.ts";
import { Acknowledgements } from "../../checks/acknowledgements.ts";
import { rowsWhere } from "../../checks/rows.ts";
import type { Operations } from "../../history/operations.ts";
import type { RunHistory } from "../../history/run-history.ts";
import { markIndicative } from "../../metrics/indicative.ts";
import type { Span } from "../../metrics/intervals.ts";
import { Latencies } from "../../metrics/latencies.ts";
import { latencyStartNs } from "../../metrics/latency-start.ts";
import { summaryOf } from "../../metrics/percentiles.ts";
import { CANCELLED_REASON } from "../../model/history.ts";
import { DISTURBED_SHARE, type Disturbances, FIGURES, type Figure, type Marks } from "./disturbance.ts";
import type { AccessMode } from "./options.ts";

export interface Observation {
  readonly mode: AccessMode;
  /** Set for a read of a range of keys. */
  readonly isList?: boolean;
  readonly member: string;
  /** When the latency of the read or the put began, and how much later it was sent. */
  readonly atNs: number;
  readonly lagNs: number;
  /** The time until the response or the event. Null if it failed, or did not come within the request timeout. */
  readonly latencyNs: number | null;
  /** For how long a newer revision than the client's had been acknowledged. Null for a failed read. */
  readonly ageNs: number | null;
  /** When the attempt succeeded, failed or timed out. */
  readonly endNs: number;
  /** Whether a read missed an acknowledged write to a key that it read. Null for a failed read, and for a watch. */
  readonly isOutdated: boolean | null;
  /** Set if it only shows when a pause began or ended, or only an age, and counts for no other figure. */
  readonly onlyFor?: "pause" | "age";
}

/** What the clients of some members got from one access mode. A value is null if it has too few samples. */
export interface Service extends Marks {
  /** Latency of the successes. */
  readonly p50Ns: number | null;
  readonly p99Ns: number | null;
  readonly successes: number;
  /** The share of successes, from 0 to 1. */
  readonly answered: number | null;
  /** The longest wait from any attempt to the next success. Null if the successes ended for good. */
  readonly pauseNs: number | null;
  /** The greatest age. Without a quorum, it only reflects how long the partition lasted. */
  readonly staleNs: number | null;
  /** The share of the successful reads that returned an old value, from 0 to 1. Null for watches. */
  readonly outdated: number | null;
}

type Measured = Omit<Service, "disturbed">;

/** Each figure as a cost, which a disturbance raises. The host is not blamed for a cost of 0. */
const COSTS: Readonly<Record<Figure, (measured: Measured) => number | null>> = {
  p50: ({ p50Ns }) => p50Ns,
  p99: ({ p99Ns }) => p99Ns,
  answered: ({ answered }) => (answered === null ? null : 1 - answered),
  pause: ({ pauseNs }) => pauseNs,
  stale: ({ staleNs }) => staleNs,
  outdated: ({ outdated }) => outdated,
};
/** A figure is disturbed if its cost is lower by this share without the attempts that met a disturbance. */
const RAISED_SHARE = 0.1;

/** The observations from `fromNs` on. Each member's first watcher must be owed every event. */
export function observationsOf(history: RunHistory, fromNs: number, deadlineNs: number): readonly Observation[] {
  const { operations, watchEvents, header } = history;
  const { members } = operations.texts;
  const successes = rowsWhere(operations.length, (row) => operations.isOk(row));
  const acknowledgements = new Acknowledgements(operations, successes);
  const { rises } = acknowledgements;
  const ageOf = (revision: number, nowNs: number): number =>
    Math.max(0, nowNs - (rises.atNs[partitionPoint(rises.revisions, (risen) => risen <= revision)] ?? nowNs));
  const measured = rowsWhere(watchEvents.length, (row) => watchEvents.watcher.get(row) < header.members.length);
  const watchers = header.members.map((member) => ({
    member,
    events: measured.filter((row) => members.text(watchEvents.member.get(row)) === member),
  }));
  // A put that is not acknowledged owes no event. But it shows that clients were writing, so the silence of its
  // member's watcher is a pause, which any event ends. The other members may be on another side of a partition.
  const silenceAfter = (row: number, atNs: number): Observation => {
    const member = members.text(operations.member.get(row));
    const events = watchers.find((watcher) => watcher.member === member)?.events ?? [];
    const next = events[partitionPoint(events, (event) => watchEvents.atNs.get(event) < atNs)];
    const endNs = next === undefined ? operations.endNs.get(row) : watchEvents.atNs.get(next);
    const latencyNs = next === undefined ? null : endNs - atNs;
    const unmeasured = { lagNs: 0, ageNs: null, isOutdated: null, onlyFor: "pause" } as const;
    return { mode: "watch", member, atNs, latencyNs, endNs, ...unmeasured };
  };
  const rows = rowsWhere(
    operations.length,
    (row) => operations.intendedNs.get(row) >= fromNs && isMeasured(operations, row),
  );
  const reads = rows.filter((row) => operations.isGet(row) && operations.isOk(row));
  const valueAgesNs = acknowledgements.agesNs(reads);
  const outdated = new Set(reads.filter((_, i) => valueAgesNs[i] !== 0));
  return [...rows].flatMap((row): Observation | Observation[] => {
    const startNs = operations.startNs.get(row);
    const atNs = latencyStartNs(operations, row);
    const lagNs = startNs - atNs;
    const revision = operations.revision.get(row);
    const isOk = operations.isOk(row);
    if (operations.isGet(row))
      return {
        mode: operations.isSerializable(row) ? "serializable" : "linearizable",
        isList: operations.form(row) === "range",
        member: members.text(operations.member.get(row)),
        atNs,
        lagNs,
        latencyNs: isOk ? operations.endNs.get(row) - atNs : null,
        ageNs: isOk ? ageOf(revision, startNs) : null,
        endNs: operations.endNs.get(row),
        isOutdated: isOk ? outdated.has(row) : null,
      };
    if (!isOk) return silenceAfter(row, atNs);
    return watchers.flatMap(({ member, events }): Observation | Observation[] => {
      const delivery = events[partitionPoint(events, (event) => watchEvents.revision.get(event) < revision)];
      const waitNs = delivery === undefined ? Number.POSITIVE_INFINITY : watchEvents.atNs.get(delivery) - atNs;
      const lastBefore = events[partitionPoint(events, (event) => watchEvents.atNs.get(event) <= startNs) - 1];
      const seen = lastBefore === undefined ? header.initialRevision : watchEvents.revision.get(lastBefore);
      // A watcher's data is oldest just before an event arrives. One that gets none is sampled at each put.
      const ageNs = Math.max(ageOf(seen, startNs), waitNs <= deadlineNs ? ageOf(revision - 1, atNs + waitNs) : 0);
      const latencyNs = waitNs <= deadlineNs ? waitNs : null;
      const endNs = atNs + (latencyNs ?? deadlineNs);
      const attempt = { mode: "watch", member, atNs, lagNs, latencyNs, ageNs, endNs, isOutdated: null } as const;
      if (latencyNs !== null || delivery === undefined) return attempt;
      // An event that misses the timeout still shows an age, which no later write may sample if writes are rare.
      const lateNs = atNs + waitNs;
      return [attempt, { ...attempt, atNs: lateNs, endNs: lateNs, ageNs: ageOf(revision - 1, lateNs), onlyFor: "age" }];
    });
  });
}

/**
 * Whether the operation is a get, a list, or a write that may have changed a key. The others are only load: a request
 * that its client cancelled, a get on a new connection, a failed comparison, and a delete that found no key.
 */
function isMeasured(operations: Operations, row: number): boolean {
  const isOk = operations.isOk(row);
  if (!isOk && operations.reason(row) === CANCELLED_REASON) return false;
  if (operations.isGet(row)) return !operations.isConditional(row) && operations.form(row) !== "connect";
  return !isOk || operations.changesStore(row);
}

/**
 * Summarizes the observations of an interval that ends at `endNs`. Those after `countedUntilNs` only count for the age,
 * and as the end of a pause.
 */
export function serviceOf(
  attempts: readonly Observation[],
  countedUntilNs: number,
  endNs: number,
  disturbances: Disturbances,
): Service {
  const waiting = attempts.filter(({ onlyFor }) => onlyFor !== "age");
  const waits = waitsOf(waiting, countedUntilNs, endNs);
  const observations = attempts.filter(({ onlyFor }) => onlyFor !== "pause");
  const all = measure(observations, countedUntilNs, waits);
  const calm = observations.filter((one) => !disturbances.all.touches(one.atNs, one.endNs));
  const calmWaits = waits.filter((wait) => wait !== null && !disturbances.all.overlaps(wait));
  const undisturbed = measure(calm, countedUntilNs, calmWaits);
  // A load generator that is late for most requests shows an overload even where the host's counters do not.
  const wasLate = observations.filter(({ lagNs }) => lagNs > 0).length > observations.length / 2;
  const affected = observations.filter((one) => disturbances.certain.touches(one.atNs, one.endNs));
  const isAllDisturbed = wasLate || affected.length >= DISTURBED_SHARE * observations.length;
  const disturbed = FIGURES.filter((figure) => {
    const cost = COSTS[figure](all) ?? 0;
    return cost > 0 && (isAllDisturbed || (COSTS[figure](undisturbed) ?? 0) < (1 - RAISED_SHARE) * cost);
  });
  return { ...all, disturbed };
}

/** The time from each counted attempt to the next success. Null if none followed until `endNs`. */
function waitsOf(
  observations: readonly Observation[],
  countedUntilNs: number,
  endNs: number,
): readonly (Span | null)[] {
  const successesNs = observations
    .flatMap((one) => (one.latencyNs === null || one.endNs > endNs ? [] : one.endNs))
    .sort((a, b) => a - b);
  return observations
    .filter(({ atNs }) => atNs <= countedUntilNs)
    .map(({ atNs }) => {
      const nextNs = successesNs[partitionPoint(successesNs, (ns) => ns < atNs)];
      return nextNs === undefined ? null : { startNs: atNs, endNs: nextNs };
    });
}

function measure(
  observations: readonly Observation[],
  countedUntilNs: number,
  waits: readonly (Span | null)[],
): Measured {
  const counted = observations.filter(({ atNs, onlyFor }) => atNs <= countedUntilNs && onlyFor === undefined);
  const latencies = new Latencies();
  const lags = new Histogram();
  for (const { latencyNs, lagNs } of counted) {
    lags.record(Math.max(0, lagNs));
    if (latencyNs !== null) latencies.record(latencyNs, false, lagNs);
  }
  const { p50Ns, p99Ns, indicative = [] } = markIndicative(latencies.summary([50, 99]), summaryOf(lags));
  const reads = counted.filter(({ isOutdated }) => isOutdated !== null);
  const waitsNs = waits.map((wait) => wait && wait.endNs - wait.startNs);
  return {
    p50Ns,
    p99Ns,
    indicative: indicative.filter((name) => name === "p50" || name === "p99"),
    answered: counted.length === 0 ? null : latencies.histogram.count / counted.length,
    pauseNs: waitsNs.includes(null) ? null : greatest(waitsNs),
    staleNs: greatest(observations.map(({ ageNs }) => ageNs)),
    successes: latencies.histogram.count,
    outdated: reads.length === 0 ? null : reads.filter(({ isOutdated }) => isOutdated).length / reads.length,
  };
}

/** The greatest of the values that are not null, or null if there is none. */
export function greatest(values: readonly (number | null)[]): number | null {
  return values.reduce((most, value) => (value === null ? most : Math.max(most ?? value, value)), null);
}
