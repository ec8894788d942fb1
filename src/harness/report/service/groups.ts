/** Groups the members that served alike during some faults, and sums up the measurements of each group. */

import { sum } from "../../../base/sum.ts";
import { OPERATION_CLASSES } from "../../model/operations.ts";
import {
  type LatencySummary,
  type RequestMeasurements,
  type RequestSummary,
  type SideSummary,
  workloadEntries,
  workloadSummaries,
} from "../../model/samples.ts";
import type { Side } from "../../model/sides.ts";
import { errorsOf, isUnavailable } from "../text/requests.ts";
import { ERRORS_MIN, type FaultSummary, type MemberService, type Service, type ServiceKind } from "./members.ts";

/** More groups than this would not fit a sentence. The members are then grouped only by what they stopped serving. */
export const GROUPS_MAX = 3;
/** Two members differ in a quantity if one has this many times the other's, and more by that quantity's margin. */
const FACTOR = 3;
const MARGINS = { medianNs: 2e6, share: 0.1, waitNs: 1e9 } as const;

export interface ServiceGroup {
  readonly members: readonly MemberService[];
  /** What none of the members served. */
  readonly stopped: readonly ServiceKind[];
  /** Set if the members are exactly those of one side of the faults. */
  readonly side: Side | null;
  readonly requests: RequestMeasurements;
  readonly delivery: LatencySummary | null;
  /** Set if the run has no percentiles of these members together, so that each is the highest among them. */
  readonly isHighest: boolean;
}

/** The groups that fared worst come first. */
export function groupsOf(members: readonly MemberService[], summary: FaultSummary): readonly ServiceGroup[] {
  const fine = clustered(members, (a, b) => haveSameStops(a, b) && a.change === b.change && !differ(a, b));
  const clusters = fine.length > GROUPS_MAX ? clustered(members, haveSameStops) : fine;
  return clusters.map((own) => {
    const side = summary.sides?.find((one) => areSide(own, one, summary));
    const stopped = stoppedOf(own[0] as MemberService);
    const pooled = clusters.length === 1 ? { outagesNs: {}, ...summary } : side;
    return { members: own, stopped, side: side?.name ?? null, ...measurementsOf(own, pooled) };
  });
}

/** Every two members of a cluster are alike, so that no chain of small steps joins a slow member to a fast one. */
function clustered(
  members: readonly MemberService[],
  areAlike: (a: MemberService, b: MemberService) => boolean,
): readonly (readonly MemberService[])[] {
  const clusters: MemberService[][] = [];
  for (const member of members.toSorted((a, b) => compareHarm(harmOf([a]), harmOf([b])))) {
    const cluster = clusters.find((others) => others.every((other) => areAlike(member, other)));
    if (cluster === undefined) clusters.push([member]);
    else cluster.push(member);
  }
  return clusters.reverse().map((cluster) => members.filter((member) => cluster.includes(member)));
}

function stoppedOf({ services }: MemberService): readonly ServiceKind[] {
  return services.flatMap(({ kind, state }) => (state === "stopped" ? kind : []));
}

function haveSameStops(a: MemberService, b: MemberService): boolean {
  const isViolated = ({ services }: MemberService): boolean => services.some((one) => one.isViolated);
  return stoppedOf(a).join() === stoppedOf(b).join() && isViolated(a) === isViolated(b);
}

/** Only what both members served can tell them apart. Beside a service that stopped, the speed of the rest does not. */
function differ(a: MemberService, b: MemberService): boolean {
  const hasStop = stoppedOf(a).length > 0;
  return a.services.some((own) => {
    const other = b.services.find(({ kind }) => kind === own.kind);
    if (own.state !== "served" || other?.state !== "served") return false;
    const hasErrors = Math.max(own.errors, other.errors) >= ERRORS_MIN;
    return (
      (!hasStop && areApart(own.mediansNs[0] ?? null, other.mediansNs[0] ?? null, MARGINS.medianNs)) ||
      (hasErrors && areApart(errorShareOf(own), errorShareOf(other), MARGINS.share)) ||
      areApart(behindBeyondPauseNs(own, a), behindBeyondPauseNs(other, b), MARGINS.waitNs) ||
      areApart(own.pauseNs, other.pauseNs, MARGINS.waitNs)
    );
  });
}

/** An election leaves a follower behind for as long as it pauses, unlike the winner, but both have fared alike. */
function behindBeyondPauseNs({ behindNs }: Service, { services }: MemberService): number | null {
  const pausesNs = services.flatMap(({ state, pauseNs }) => (state === "served" ? (pauseNs ?? []) : []));
  return behindNs === null ? null : Math.max(0, behindNs - Math.max(0, ...pausesNs));
}

function areApart(a: number | null, b: number | null, margin: number): boolean {
  return a !== null && b !== null && Math.max(a, b) >= Math.max(FACTOR * Math.min(a, b), Math.min(a, b) + margin);
}

/** The most that those of the members that served the kind were stale or behind. Null unless that is known of each. */
export function behindNsOf(members: readonly MemberService[], kind: ServiceKind): number | null {
  const served = members.flatMap(({ services }) =>
    services.filter((one) => one.kind === kind && one.state === "served"),
  );
  const knownNs = served.flatMap(({ behindNs }) => behindNs ?? []);
  return knownNs.length === 0 || knownNs.length < served.length ? null : Math.max(...knownNs);
}

export function errorShareOf({ errors, requests }: Service): number {
  return requests === 0 ? 0 : errors / requests;
}

/**
 * How badly some members fared, as a list whose earlier items outweigh the later: violations, the time without each
 * service, whole seconds of staleness or lag, the time that errors amount to, whether any joined, left or was lost,
 * and the slowest median.
 */
export function harmOf(members: readonly MemberService[]): readonly number[] {
  const timeNs = (shareOf: (service: Service) => number): number =>
    sum(members.map(({ durationNs, services }) => durationNs * sum(services.map(shareOf))));
  const served = members.flatMap(({ services }) => services.filter(({ state }) => state === "served"));
  return [
    Number(members.some(({ services }) => services.some(({ isViolated }) => isViolated))),
    timeNs(({ state }) => Number(state === "stopped")),
    Math.floor(Math.max(0, ...served.map(({ behindNs }) => behindNs ?? 0)) / 1e9),
    timeNs(errorShareOf),
    Number(members.some(({ change }) => change !== undefined)),
    Math.max(0, ...served.flatMap(({ mediansNs }) => mediansNs)),
  ];
}

/** Negative if `a` is the lesser harm. */
export function compareHarm(a: readonly number[], b: readonly number[]): number {
  return a.map((value, i) => value - (b[i] as number)).find((difference) => difference !== 0) ?? 0;
}

function areSide(members: readonly MemberService[], side: SideSummary, { sides = [] }: FaultSummary): boolean {
  const isOnSide = ({ member, side: own }: MemberService): boolean => {
    const names = sides.flatMap((one) => (one.members.some((name) => name === member) ? one.name : []));
    return own === null ? names.join() === side.name : own === side.name && names.includes(own);
  };
  return members.length === side.members.length && members.every(isOnSide);
}

/** `pooled` has these members together. A side leaves out a member that is rejoining, and then does not serve. */
function measurementsOf(
  members: readonly MemberService[],
  pooled: (RequestMeasurements & Pick<SideSummary, "watchDelivery">) | undefined,
): Pick<ServiceGroup, "requests" | "delivery" | "isHighest"> {
  const parts = members.map(({ requests }) => requests);
  const deliveries = members.flatMap(({ delivery }) => delivery ?? []);
  const extremesOf = (all: readonly RequestMeasurements[]): string => {
    const classes = all.flatMap((one) => one.classes);
    return `${errorsOf(classes)} ${Math.max(0, ...classes.map(({ latency }) => latency.maxNs ?? 0))}`;
  };
  const isWhole = pooled !== undefined && extremesOf([pooled]) === extremesOf(parts);
  if (members.length > 1 && isWhole) return { requests: pooled, delivery: pooled.watchDelivery, isHighest: false };
  return {
    requests: added(parts),
    delivery: deliveries.length === 0 ? (pooled?.watchDelivery ?? null) : highest(deliveries),
    isHighest: deliveries.length > 1 || parts.filter(({ classes }) => classes.length > 0).length > 1,
  };
}

function added(parts: readonly RequestMeasurements[]): RequestMeasurements {
  const [first, second] = parts;
  if (first !== undefined && second === undefined) return first;
  const classes = OPERATION_CLASSES.flatMap((name) => {
    const own = parts.flatMap((part) => part.classes.filter((one) => one.class === name));
    return own.length === 0 ? [] : { class: name, ...addedRequests(own) };
  });
  const workloads = [...Map.groupBy(parts.flatMap(workloadEntries), ([subject]) => subject)].map(
    ([subject, entries]) => [subject, addedRequests(entries.map(([, summary]) => summary))] as const,
  );
  return { classes, outagesNs: {}, ...workloadSummaries(workloads) };
}

function addedRequests(parts: readonly RequestSummary[]): RequestSummary {
  const total = (countOf: (part: RequestSummary) => number): number => sum(parts.map(countOf));
  return {
    ok: total(({ ok }) => ok),
    failed: total(({ failed }) => failed),
    unknown: total(({ unknown }) => unknown),
    perSecond: total(({ perSecond }) => perSecond),
    inFaults: {
      okPerSecond: total(({ inFaults, perSecond }) => inFaults?.okPerSecond ?? perSecond),
      isUnavailable: parts.every((part) => isUnavailable(part, true)),
    },
    latency: highest(parts.map(({ latency }) => latency)),
  };
}

/** Each measure is the highest of the members that have enough samples for it. */
function highest(parts: readonly LatencySummary[]): LatencySummary {
  const max = (values: readonly (number | null)[]): number | null =>
    values.reduce((ns, value) => (value === null ? ns : Math.max(ns ?? value, value)), null);
  const percentiles = Map.groupBy(
    parts.flatMap(({ percentilesNs = {} }) => Object.entries(percentilesNs)),
    ([measure]) => measure,
  );
  return {
    count: sum(parts.map(({ count }) => count)),
    p50Ns: max(parts.map(({ p50Ns }) => p50Ns)),
    p99Ns: max(parts.map(({ p99Ns }) => p99Ns)),
    p999Ns: max(parts.map(({ p999Ns }) => p999Ns)),
    maxNs: max(parts.map(({ maxNs }) => maxNs)),
    percentilesNs: Object.fromEntries(
      [...percentiles].map(([measure, entries]) => [measure, Math.max(...entries.map(([, ns]) => ns))]),
    ),
    indicative: [...new Set(parts.flatMap(({ indicative = [] }) => indicative))],
  };
}
