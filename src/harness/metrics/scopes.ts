/** Arranges a run's samples by subject, place and interval, which is how the table of measures reads them. */
import { sum } from "../../base/sum.ts";
import type { AppIntervalSummary } from "../model/app-samples.ts";
import { HEALTHY, type MetricName, OPEN_LOOP, WHOLE_RUN } from "../model/metric.ts";
import { OPERATION_CLASSES, SERIALIZABLE_CLASSES } from "../model/operations.ts";
import type { OutageSubject } from "../model/request-outages.ts";
import {
  type IntervalSummary,
  type LatencySummary,
  type RequestMeasurements,
  type RequestSummary,
  type Samples,
  type SideSummary,
  workloadEntries,
} from "../model/samples.ts";
import { type StalenessSummary, stalenessOf, type Verdict } from "../model/verdict.ts";
import { largest } from "./server.ts";

/**
 * What a measure is taken of. `class` stands for each operation class, `serializable` for each class of serializable
 * reads, `workload` for each `WorkloadSubject`, and `watch` includes `watch-lag`.
 */
export type MeasureSubject =
  "request" | "class" | "serializable" | "watch" | "workload" | "member" | "cluster" | "application" | "harness";

/** The part of a verdict that metrics are computed from. */
export type Staleness = Pick<Verdict, "staleness" | "stretchStaleness" | "sideStaleness">;

/** The requests, or watch events, that a latency is measured on. Events have no throughput. */
export type Population = Omit<RequestSummary, "perSecond"> & { readonly perSecond?: number };

/** One subject's part of `RequestOutages`, and the number of its requests. */
interface ScopeOutage {
  readonly ns: number | undefined;
  readonly requests: number;
  readonly idleNs?: number | undefined;
  readonly isUntilHeal?: boolean;
  readonly isUnended?: boolean;
}

/** What a run observed of one subject in one interval: a metric's name without its measure, and the data for it. */
export interface Scope extends Omit<MetricName, "measure"> {
  readonly subject: MeasureSubject;
  readonly run: Samples;
  readonly interval: IntervalSummary | undefined;
  readonly population?: Population | undefined;
  readonly outage?: ScopeOutage;
  /** The side of the faults that `place` names, if it does. */
  readonly side?: SideSummary;
  /** The largest resident set among the members of `place`. */
  readonly peakBytes?: number | undefined;
  /** The serializable reads of each member. */
  readonly reads?: readonly StalenessSummary<string>[];
  /** Absent for an application in the runs of releases up to 0.8.0, which measured only its failovers. */
  readonly app?: AppIntervalSummary | undefined;
}

type SubjectData = Omit<Scope, "where" | "run" | "interval">;

/** The subjects that have no requests of their own. */
const PROCESSES = (["member", "cluster", "harness"] as const).map((subject) => ({ what: subject, subject }));

/** Every scope of a run, interval by interval. Without a verdict, there is none for the staleness of reads. */
export function scopesOf(run: Samples, verdict: Staleness = { staleness: [] }): Scope[] {
  const { staleness, stretchStaleness = [], sideStaleness = [] } = verdict;
  const openNames = (run.stretches ?? []).flatMap(({ name, loop }) => (loop === "open" ? name : []));
  const scopesIn = (where: string, interval: IntervalSummary | undefined): Scope[] => {
    const windows = where === OPEN_LOOP && run.openLoop !== undefined ? openNames : [where];
    const reads = where === WHOLE_RUN ? staleness : stretchStaleness.filter(({ window }) => windows.includes(window));
    const sideReads = sideStaleness.filter(({ window }) => where === WHOLE_RUN || windows.includes(window));
    const subjects = [
      ...(interval === undefined ? [...outagesOfRun(run), requestsIn({})] : subjectsIn(interval)),
      ...readersOf(reads, run),
      ...sidesIn(interval, sideReads, run),
    ];
    return [...subjects, ...PROCESSES, ...membersIn(interval, run), ...applicationsIn(where, run)].map((data) => ({
      ...data,
      where,
      run,
      interval,
    }));
  };
  return [
    ...(run.stretches ?? []).flatMap((interval) => scopesIn(interval.name, interval)),
    ...(run.healthy === undefined ? [] : scopesIn(HEALTHY, run.healthy)),
    ...(run.openLoop === undefined ? [] : scopesIn(OPEN_LOOP, run.openLoop)),
    ...scopesIn(WHOLE_RUN, run.total),
  ];
}

/** The number of requests, whatever their outcome. */
export function sentOf(population: Population | undefined): number {
  return population === undefined ? 0 : population.ok + population.failed + population.unknown;
}

function applicationsIn(where: string, { applications = [], failovers = [] }: Samples): SubjectData[] {
  return [...new Set([...applications, ...failovers].map(({ app }) => app))].map((what) => ({
    what,
    subject: "application",
    app: applications.find(({ app }) => app === what)?.intervals.find(({ name }) => name === where),
  }));
}

function subjectsIn(interval: IntervalSummary): SubjectData[] {
  return [
    ...classesIn(interval),
    watchersOf("watch", interval.watchDelivery),
    watchersOf("watch-lag", interval.watchLag),
    requestsIn(interval),
    ...workloadsIn(interval),
    ...(interval.places ?? []).flatMap((place) =>
      [...classesIn(place), requestsIn(place), ...workloadsIn(place)].map((data) => ({ ...data, place: place.name })),
    ),
  ];
}

/** The processes of each member and site. The only member of a cluster is no place of its own. */
function membersIn(interval: IntervalSummary | undefined, { total, initialMembers = [] }: Samples): SubjectData[] {
  const peaks = initialMembers.length > 1 ? (interval?.memberPeaks ?? []) : [];
  const sites = (total?.places ?? []).filter(({ name, members }) => !members.includes(name));
  return [...sites, ...peaks.map(({ member }) => ({ name: member, members: [member] }))].map(({ name, members }) => ({
    what: "member",
    subject: "member",
    place: name,
    peakBytes: largest(peaks.flatMap(({ member, bytes }) => (members.includes(member) ? bytes : []))),
  }));
}

/** The subjects on each side of the interval's faults. A site that is named like a side keeps the name. */
function sidesIn(
  interval: IntervalSummary | undefined,
  allReads: readonly StalenessSummary<string>[],
  { total }: Samples,
): SubjectData[] {
  const sides = (interval?.sides ?? []).filter((side) => !total?.places?.some(({ name }) => name === side.name));
  return sides.flatMap((side) => {
    const subjects = [
      ...classesIn(side),
      watchersOf("watch", side.watchDelivery),
      watchersOf("watch-lag", side.watchLag),
      requestsIn(side),
      ...workloadsIn(side),
      { what: "member", subject: "member", peakBytes: side.peakBytes } as const,
      ...stalenessIn(allReads.filter((row) => row.side === side.name)),
    ];
    return subjects.map((data) => ({ ...data, place: side.name, side }));
  });
}

function classesIn(measurements: RequestMeasurements): SubjectData[] {
  const { classes, outagesNs } = measurements;
  return OPERATION_CLASSES.flatMap((what) => {
    const population = classes.find((summary) => summary.class === what);
    if (population === undefined && outagesNs[what] === undefined) return [];
    const outage = { ns: outagesNs[what], requests: sentOf(population), ...doubtsOf(what, measurements) };
    return { what, subject: "class", population, outage };
  });
}

function requestsIn(measurements: Partial<RequestMeasurements>): SubjectData {
  const { requests, outageNs } = measurements;
  const sent = sentOf(requests);
  const outage = { ns: outageNs, requests: sent, ...doubtsOf("requests", measurements) };
  return { what: "request", subject: "request", ...(sent > 0 && { population: requests, outage }) };
}

function doubtsOf(
  subject: OutageSubject,
  { outagesNs, idleGapsNs, outagesUntilHeal = [], unendedOutages = [] }: Partial<RequestMeasurements>,
): Omit<ScopeOutage, "ns" | "requests"> {
  const idleNs = idleGapsNs?.[subject];
  // A metric has the whole outage, so an idle gap that exceeds only its part within a fault casts no doubt on it.
  const isShorter = subject !== "requests" && (idleNs ?? 0) <= (outagesNs?.[subject] ?? 0);
  return {
    idleNs: isShorter ? undefined : idleNs,
    isUntilHeal: outagesUntilHeal.includes(subject),
    isUnended: unendedOutages.includes(subject),
  };
}

function workloadsIn(measurements: RequestMeasurements): SubjectData[] {
  return workloadEntries(measurements).map(([what, population]) => ({ what, subject: "workload", population }));
}

function watchersOf(what: string, latency: LatencySummary | undefined): SubjectData {
  return { what, subject: "watch", population: latency && { ok: latency.count, failed: 0, unknown: 0, latency } };
}

/** The serializable reads of all members, and of each place. */
function readersOf(reads: readonly StalenessSummary<string>[], { total }: Samples): SubjectData[] {
  const ofPlaces = (total?.places ?? []).flatMap(({ name, members }) =>
    stalenessIn(reads.filter(({ member }) => members.includes(member))).map((data) => ({ ...data, place: name })),
  );
  return [...stalenessIn(reads), ...ofPlaces];
}

function stalenessIn(rows: readonly StalenessSummary<string>[]): SubjectData[] {
  return SERIALIZABLE_CLASSES.flatMap((what) => {
    const reads = stalenessOf(what, rows);
    return reads.length === 0 ? [] : { what, subject: "serializable", reads };
  });
}

/** The whole run's outages for runs of earlier versions, which stored no total: the longest of any interval. */
function outagesOfRun({ stretches = [] }: Samples): SubjectData[] {
  const all = stretches.flatMap(classesIn);
  return OPERATION_CLASSES.flatMap((what) => {
    const own = all.filter((data) => data.what === what);
    const lengthsNs = own.flatMap(({ outage }) => outage?.ns ?? []);
    if (lengthsNs.length === 0) return [];
    const requests = sum(own.map(({ population }) => sentOf(population)));
    return { what, subject: "class", outage: { ns: Math.max(...lengthsNs), requests } };
  });
}
