/**
 * Puts reads and watches on one scale. A read is an attempt to learn the current data, and so is each acknowledged put
 * for each member's watcher. Both have a latency, may fail, and leave the client with data of some age.
 */
import { Histogram } from "../../../base/histogram.ts";
import { partitionPoint } from "../../../base/partition-point.ts";
import { risesOf } from "../../checks/acknowledgements.ts";
import { rowsWhere } from "../../checks/rows.ts";
import type { RunHistory } from "../../history/run-history.ts";
import { markIndicative } from "../../metrics/indicative.ts";
import { Latencies } from "../../metrics/latencies.ts";
import { latencyStartNs } from "../../metrics/latency-start.ts";
import { summaryOf } from "../../metrics/percentiles.ts";
import type { AccessMode } from "./options.ts";

export interface Observation {
  readonly mode: AccessMode;
  readonly member: string;
  /** When the latency of the read or the put began, and how much later it was sent. */
  readonly atNs: number;
  readonly lagNs: number;
  /** The time until the response or the event. Null if it failed, or did not come within the request timeout. */
  readonly latencyNs: number | null;
  /** For how long a newer revision than the client's had been acknowledged. Null for a failed read. */
  readonly ageNs: number | null;
}

/** What the clients of some members got from one access mode. A value is null if it has too few samples. */
export interface Service {
  /** Latency of the successes. */
  readonly p50Ns: number | null;
  readonly p99Ns: number | null;
  /** Those of "p50" and "p99" that the load generator's scheduling delay may have changed. */
  readonly indicative: readonly string[];
  /** The share of successes, from 0 to 1. */
  readonly answered: number | null;
  /** The longest wait from any attempt to the next success. Null if the successes ended for good. */
  readonly pauseNs: number | null;
  /** The greatest age. Without a quorum, it only reflects how long the partition lasted. */
  readonly staleNs: number | null;
}

/** The observations from `fromNs` on. Each member must have one watcher of all keys. */
export function observationsOf(history: RunHistory, fromNs: number, deadlineNs: number): readonly Observation[] {
  const { operations, watchEvents, header } = history;
  const { members } = operations.texts;
  const successes = rowsWhere(operations.length, (row) => operations.isOk(row));
  const rises = risesOf(operations, successes);
  const ageOf = (revision: number, nowNs: number): number =>
    Math.max(0, nowNs - (rises.atNs[partitionPoint(rises.revisions, (risen) => risen <= revision)] ?? nowNs));
  const watchers = header.members.map((member) => ({
    member,
    events: rowsWhere(watchEvents.length, (row) => members.text(watchEvents.member.get(row)) === member),
  }));
  const rows = rowsWhere(operations.length, (row) => operations.intendedNs.get(row) >= fromNs);
  return [...rows].flatMap((row): Observation | Observation[] => {
    const startNs = operations.startNs.get(row);
    const atNs = latencyStartNs(operations, row);
    const lagNs = startNs - atNs;
    const revision = operations.revision.get(row);
    const isOk = operations.isOk(row);
    if (operations.isGet(row))
      return {
        mode: operations.isSerializable(row) ? "serializable" : "linearizable",
        member: members.text(operations.member.get(row)),
        atNs,
        lagNs,
        latencyNs: isOk ? operations.endNs.get(row) - atNs : null,
        ageNs: isOk ? ageOf(revision, startNs) : null,
      };
    if (!isOk) return [];
    return watchers.map(({ member, events }) => {
      const delivery = events[partitionPoint(events, (event) => watchEvents.revision.get(event) < revision)];
      const waitNs = delivery === undefined ? Number.POSITIVE_INFINITY : watchEvents.atNs.get(delivery) - atNs;
      const lastBefore = events[partitionPoint(events, (event) => watchEvents.atNs.get(event) <= startNs) - 1];
      const seen = lastBefore === undefined ? header.initialRevision : watchEvents.revision.get(lastBefore);
      // A watcher's data is oldest just before an event arrives. One that gets none is sampled at each put.
      const ageNs = Math.max(ageOf(seen, startNs), waitNs <= deadlineNs ? ageOf(revision - 1, atNs + waitNs) : 0);
      return { mode: "watch", member, atNs, lagNs, latencyNs: waitNs <= deadlineNs ? waitNs : null, ageNs };
    });
  });
}

/**
 * Summarizes the observations of an interval that ends at `endNs`. Those after `countedUntilNs` only count for the age,
 * and as the end of a pause.
 */
export function serviceOf(observations: readonly Observation[], countedUntilNs: number, endNs: number): Service {
  const counted = observations.filter(({ atNs }) => atNs <= countedUntilNs);
  const latencies = new Latencies();
  const lags = new Histogram();
  for (const { latencyNs, lagNs } of counted) {
    lags.record(Math.max(0, lagNs));
    if (latencyNs !== null) latencies.record(latencyNs, false, lagNs);
  }
  const { p50Ns, p99Ns, indicative = [] } = markIndicative(latencies.summary([50, 99]), summaryOf(lags));
  const successesNs = observations
    .flatMap(({ atNs, latencyNs }) => (latencyNs === null || atNs + latencyNs > endNs ? [] : atNs + latencyNs))
    .sort((a, b) => a - b);
  const waitsNs = counted.map(({ atNs }) => {
    const nextNs = successesNs[partitionPoint(successesNs, (ns) => ns < atNs)];
    return nextNs === undefined ? null : nextNs - atNs;
  });
  return {
    p50Ns,
    p99Ns,
    indicative: indicative.filter((measure) => measure === "p50" || measure === "p99"),
    answered: counted.length === 0 ? null : latencies.histogram.count / counted.length,
    pauseNs: waitsNs.includes(null) ? null : greatest(waitsNs),
    staleNs: greatest(observations.map(({ ageNs }) => ageNs)),
  };
}

/** The greatest of the values that are not null, or null if there is none. */
export function greatest(values: readonly (number | null)[]): number | null {
  return values.reduce((most, value) => (value === null ? most : Math.max(most ?? value, value)), null);
}
