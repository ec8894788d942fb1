/**
 * Decides what each member served while some faults were active. The sentences, the table and the charts of a run all
 * follow from this decision, because what a fault names says little: of the two ends of a cut link, one goes on.
 */

import { sum } from "../../../base/sum.ts";
import { comparedKinds, OPERATIONS, type OperationClass, readClass } from "../../model/operations.ts";
import {
  type ClassSummary,
  type IntervalSummary,
  type LatencySummary,
  type NamedIntervalSummary,
  type RequestMeasurements,
  type RequestSummary,
  type Samples,
  type ServiceState,
  workloadEntries,
} from "../../model/samples.ts";
import { SIDES, type Side } from "../../model/sides.ts";
import type { WorkloadSubject } from "../../model/timings.ts";
import { type StalenessSummary, stalenessOf, type Verdict } from "../../model/verdict.ts";
import { staleReads } from "../text/measured/stale-reads.ts";
import { errorsOf, isUnavailable, requestsOf } from "../text/requests.ts";
import { type Watch, watchesOf } from "./watches.ts";

/** A class of read, all classes of write together, the requests of a workload, or the events of watches. */
export type ServiceKind = OperationClass | "writes" | WorkloadSubject | "events";

/** The fields of an interval that list such members. The first that lists a member describes it. */
const MEMBER_CHANGES = ["crashed", "killed", "removed", "added"] as const;
export type MemberChange = (typeof MEMBER_CHANGES)[number];

/** The medians of the classes of write stand for all writes only if those classes had this share of the successes. */
const MEDIAN_COVERAGE_MIN = 0.8;
/** A healthy store on a busy host has shorter gaps and waits. */
export const PAUSE_MIN_NS = 500e6;
/** Fewer errors could be chance. */
export const ERRORS_MIN = 5;

/** How one kind of request, or the watches, fared on one member. */
export interface Service {
  readonly kind: ServiceKind;
  readonly state: ServiceState;
  /** Both are 0 for events. They leave out the errors of requests that were overdue when the faults began. */
  readonly requests: number;
  readonly errors: number;
  /** The median of each class, with the most frequent class first. Empty if there were too few successes. */
  readonly mediansNs: readonly number[];
  /**
   * No outage lasted longer within the faults. Null for what has no outages: events, workloads, closed loops and a
   * `change`.
   */
  readonly pauseNs: number | null;
  /** Set if an outage was long enough to mention only together with its time outside the faults. */
  readonly isPauseCut?: true;
  /** How stale a serializable read became, or how far a watcher fell behind. Null if that is not known. */
  readonly behindNs: number | null;
  /** Whether linearizable reads returned old values. */
  readonly isViolated: boolean;
}

/** One member in one interval. It has no service of a kind for which it was neither asked nor owed anything. */
export interface MemberService {
  /** Null for all members together, if a run did not measure them apart. */
  readonly member: string | null;
  /** Set if a repeating fault hit the member only at times. It then has an entry for each side. */
  readonly side: Side | null;
  /** Set if the member was in the cluster for only a part of the time, or went down unplanned and did not return. */
  readonly change?: MemberChange;
  readonly durationNs: number;
  readonly requests: RequestMeasurements;
  /** Null without watchers, and if the run did not measure their latency by member. */
  readonly delivery: LatencySummary | null;
  readonly services: readonly Service[];
}

/** An interval with faults. The earliest releases stored only the window `during`, which has few of its fields. */
interface FaultTime
  extends Pick<NamedIntervalSummary, "classes" | "watchDelivery" | "durationNs" | MemberChange | "rejoining"> {
  readonly name: string;
  readonly loop: "open" | "closed";
  readonly faults: readonly string[];
  readonly startNs: number;
  readonly occurrences?: number;
  readonly isRelist?: true;
}

export type FaultSummary = FaultTime & Partial<IntervalSummary>;

/** What the decision reads of a verdict. */
export type ReadFindings = Pick<Verdict, "checks" | "staleness" | "stretchStaleness" | "sideStaleness">;

/** The members that were asked, or had watchers, in the order of their names. */
export function memberServicesOf(summary: FaultSummary, samples: Samples, verdict: ReadFindings): MemberService[] {
  const watches = watchesOf(summary, samples);
  const serviceOf = (
    who: Pick<MemberService, "member" | "side" | "durationNs">,
    requests: RequestMeasurements,
    watch: Watch | undefined,
  ): MemberService => {
    const violated = violatedClassOf(who, summary, verdict);
    const reads = readsOf(who, summary, samples, verdict);
    const ofRequests = requestServices(requests, who.durationNs).map((service) => ({
      ...service,
      behindNs: stalenessNs(stalenessOf(service.kind as OperationClass, reads)),
      isViolated: service.kind === violated,
    }));
    const services = watch === undefined ? ofRequests : [...ofRequests, eventService(watch)];
    return { ...who, requests, delivery: watch?.delivery ?? null, services };
  };
  const { places, memberSides = [], durationNs } = summary;
  if (places === undefined && summary.classes.length > 0) {
    const [only = null, ...others] = samples.timeline?.members ?? [];
    const member = others.length === 0 && watches.every((one) => one.member === only) ? only : null;
    const watch = member === null ? pooledWatchOf(summary) : watches[0];
    return withChange(serviceOf({ member, side: null, durationNs }, { outagesNs: {}, ...summary }, watch), summary);
  }
  const asked = (places ?? []).filter(({ name, members }) => members.includes(name));
  const names = new Set([...asked.map(({ name }) => name), ...watches.map(({ member }) => member)]);
  const members = [...names].sort(byName).flatMap((member) => {
    const bySide = memberSides.filter(({ name }) => name === member);
    const watched = watches.filter((one) => one.member === member);
    if (bySide.length === 0 && watched.length < SIDES.length)
      return serviceOf(
        { member, side: null, durationNs },
        asked.find(({ name }) => name === member) ?? NONE,
        watched[0],
      );
    return SIDES.flatMap((side) => {
      const [requests, watch] = [bySide.find((one) => one.side === side), watched.find((one) => one.side === side)];
      if (requests === undefined && watch === undefined) return [];
      // The time on each side is stored with its requests, so a member that only has watchers gets an equal share.
      return serviceOf({ member, side, durationNs: requests?.durationNs ?? durationNs / 2 }, requests ?? NONE, watch);
    });
  });
  return members.flatMap((member) => withChange(member, summary));
}

/**
 * The gaps of a member that joined, left or stayed down include the time without it, which is no pause. A change of the
 * membership also fails the requests that it meets. Empty if nothing else is known of such a member.
 */
function withChange(member: MemberService, summary: FaultSummary): MemberService[] {
  const change = MEMBER_CHANGES.find((one) => summary[one]?.some((name) => name === member.member));
  if (change === undefined) return [member];
  const isPlanned = change === "added" || change === "removed";
  const services = member.services.map((service): Service => {
    const isChance = isPlanned && service.state === "stopped" && service.errors < ERRORS_MIN;
    return { ...service, state: isChance ? "unproven" : service.state, pauseNs: null };
  });
  return services.every(({ state }) => state === "unproven") ? [] : [{ ...member, change, services }];
}

const NONE: RequestMeasurements = { classes: [], outagesNs: {} };

export function byName(a: string, b: string): number {
  return a.localeCompare(b, "en", { numeric: true });
}

/** The services that the requests alone tell of. No outage is longer than `durationNs`, although its gap may be. */
export function requestServices(measured: RequestMeasurements, durationNs: number): readonly Service[] {
  const kindOf = (one: ClassSummary): ServiceKind => (OPERATIONS[one.class].request === "get" ? one.class : "writes");
  const asked = measured.classes.filter((one) => requestsOf([one]) > 0);
  const ofMix = [...Map.groupBy(asked, kindOf)].sort(([a], [b]) => Number(a === "writes") - Number(b === "writes"));
  return [
    ...ofMix.map(([kind, classes]): Service => {
      const service = requestService(kind, classes);
      const wholeNs = pauseNsOf(classes, measured);
      if (wholeNs === null) return service;
      const within = { ...measured, outagesNs: { ...measured.outagesNs, ...measured.outagesWithinNs } };
      const pauseNs = Math.min(pauseNsOf(classes, within) ?? wholeNs, durationNs);
      return { ...service, pauseNs, ...(pauseNs < PAUSE_MIN_NS && wholeNs >= PAUSE_MIN_NS && { isPauseCut: true }) };
    }),
    ...workloadEntries(measured).map(([kind, summary]) => requestService(kind, [summary])),
  ];
}

/** One class that succeeds disproves "no writes", as do the deletes that a full store accepts. */
function requestService(kind: ServiceKind, classes: readonly RequestSummary[]): Service {
  const stopped = classes.filter((one) => isUnavailable(one, true));
  const hasServed = classes.some((one) => !stopped.includes(one) && one.ok > 0 && one.inFaults?.isUnproven !== true);
  const unserved = requestsOf(stopped) > requestsOf(classes) / 2 ? "stopped" : "unproven";
  const timed = classes.filter(({ latency }) => latency.p50Ns !== null).sort((a, b) => b.ok - a.ok);
  const isTimed = sum(timed.map(({ ok }) => ok)) >= MEDIAN_COVERAGE_MIN * sum(classes.map(({ ok }) => ok));
  return {
    kind,
    state: hasServed ? "served" : unserved,
    requests: requestsOf(classes) - inheritedErrorsOf(classes),
    errors: errorsOf(classes) - inheritedErrorsOf(classes),
    mediansNs: isTimed ? timed.flatMap(({ latency }) => latency.p50Ns ?? []) : [],
    pauseNs: null,
    behindNs: null,
    isViolated: false,
  };
}

function inheritedErrorsOf(classes: readonly RequestSummary[]): number {
  return sum(classes.map(({ overdue }) => overdue?.inheritedErrors ?? 0));
}

/**
 * An outage of several classes together lies within a gap of each, so the class with the shortest gaps bounds it.
 * Prompt successes are no pause, however far apart they are.
 */
function pauseNsOf(classes: readonly ClassSummary[], { outagesNs, idleGapsNs }: RequestMeasurements): number | null {
  const measured = classes.filter((one) => outagesNs[one.class] !== undefined);
  if (measured.length === 0) return null;
  const waitsNs = classes.map(({ overdue, latency }) => overdue?.longestWaitNs ?? latency.maxNs ?? 0);
  const isPrompt = errorsOf(classes) === inheritedErrorsOf(classes) && Math.max(...waitsNs) < PAUSE_MIN_NS;
  if (isPrompt || measured.every((one) => outagesNs[one.class] === 0)) return 0;
  const idleNs = (name: OperationClass): number => (measured.length > 1 ? (idleGapsNs?.[name] ?? 0) : 0);
  return Math.min(...measured.map(({ class: name }) => Math.max(outagesNs[name] as number, idleNs(name))));
}

function eventService({ state, delivery, behindNs }: Omit<Watch, "member" | "side">): Service {
  const mediansNs = delivery === null || delivery.p50Ns === null ? [] : [delivery.p50Ns];
  return { kind: "events", state, requests: 0, errors: 0, mediansNs, pauseNs: null, behindNs, isViolated: false };
}

/** If no member took a put, any deliveries are of events that were on their way when the fault began. */
function pooledWatchOf({ classes, watchDelivery, isWatchSilent }: FaultSummary): Watch | undefined {
  if (watchDelivery.count === 0) return undefined;
  const puts = classes.filter((one) => OPERATIONS[one.class].request === "put");
  const hasNoPuts = puts.length > 0 && puts.every((one) => isUnavailable(one, true));
  const state = isWatchSilent ? "stopped" : "served";
  return { member: "", side: null, state: hasNoPuts ? "unproven" : state, delivery: watchDelivery, behindNs: null };
}

/** The rows that cover the member's serializable reads. Empty if none does. */
function readsOf(
  { member, side }: Pick<MemberService, "member" | "side">,
  { name }: FaultSummary,
  { stretches }: Samples,
  { staleness, stretchStaleness, sideStaleness = [] }: ReadFindings,
): readonly StalenessSummary<string>[] {
  const own = (rows: readonly StalenessSummary<string>[], window: string): readonly StalenessSummary<string>[] =>
    rows.filter((row) => row.window === window && (member === null || row.member === member));
  const isOnlyFault = (stretches ?? []).filter(({ faults }) => faults.length > 0).length <= 1;
  const all =
    stretchStaleness === undefined ? own(isOnlyFault ? staleness : [], "during") : own(stretchStaleness, name);
  if (side === null) return all;
  const onSide = own(sideStaleness, name).filter((row) => row.side === side);
  // The rows of the others lack the reads of a member that is rejoining, which may be the stalest of that time.
  return side === "hit" || stalenessNs(onSide) === stalenessNs(all) ? onSide : [];
}

/** The measure `staleness` of these reads; null if there were none. */
export function stalenessNs(rows: readonly StalenessSummary<string>[]): number | null {
  return rows.length === 0 ? null : rows.reduce((ns, { stale, worstNs }) => Math.max(ns, stale > 0 ? worstNs : 0), 0);
}

/**
 * A finding counts its stale reads by member and by the active faults, but not by both. So a member is to blame only if
 * it has more of them than all other times together. Nor does a finding tell gets from ranges, so the first stands in.
 */
function violatedClassOf(
  { member, side }: Pick<MemberService, "member" | "side">,
  { faults, classes }: FaultSummary,
  verdict: ReadFindings,
): OperationClass | undefined {
  if (side !== null) return undefined;
  const isViolated = staleReads(verdict).some(({ byFault = {}, byMember = {} }) => {
    const all = sum(Object.values(byFault));
    const elsewhere = sum(Object.entries(byFault).map(([active, count]) => (active === faults.join(", ") ? 0 : count)));
    const own = member === null ? all : (Object.entries(byMember).find(([name]) => name === member)?.[1] ?? 0);
    return all > 0 && own > elsewhere;
  });
  const sent = classes.map((one) => one.class);
  return comparedKinds(sent)
    .map((kind) => readClass(kind, "linearizable"))
    .find((name) => isViolated && sent.includes(name));
}
