/** What the sentence on a run's faults claims, as data that a test can hold against the history. */

import { sum } from "../../../base/sum.ts";
import { behindNsOf, errorShareOf, GROUPS_MAX, type ServiceGroup } from "./groups.ts";
import {
  type FaultSummary,
  type MemberService,
  PAUSE_MIN_NS,
  requestServices,
  type Service,
  type ServiceKind,
} from "./members.ts";
import type { FaultPeriod } from "./periods.ts";

/** One value stands for several members only if each member's own is within this share of it. */
const NEAR_SHARE = 0.25;
/** Less than these is left to the tables. */
const ERROR_SHARE_MIN = 0.01;
const LAG_MIN_NS = 1e9;

/** The range of the members' own values. Its ends are equal if one value is near each of those. */
export type Spread = readonly [low: number, high: number];

/** A kind that each of `members` served. What is null is not said. */
export interface ServedClaim {
  readonly kind: ServiceKind;
  readonly members: readonly MemberService[];
  readonly medianNs: Spread | null;
  readonly errorShare: Spread | null;
  /** The most that a read was stale, or a watcher behind, on any of them. */
  readonly behindNs: number | null;
  /** Set if one of them was far more so at another time of one of these faults. */
  readonly behindElsewhereNs: number | null;
  readonly isViolated: boolean;
}

export interface Clause {
  readonly group: ServiceGroup;
  /** Those of the group that are known to have served or stopped anything. */
  readonly members: readonly MemberService[];
  /** Each member was asked for these, or owed them, and served none. */
  readonly stopped: readonly ServiceKind[];
  readonly served: readonly ServedClaim[];
  /**
   * No outage of what they served lasted longer within the faults. It is 0 if none was long enough to mention, and null
   * if that is unknown or holds only of the part within the faults.
   */
  readonly pauseNs: number | null;
  /** Those of the members that paused or had errors, and that other faults had hit until just before. */
  readonly rejoining: NonNullable<FaultSummary["rejoining"]>;
  /** Set for members that fared better than the first, and stopped nothing. They get few words. */
  readonly isBrief: boolean;
}

/** `periods` are all of the run's. */
export function clausesOf({ groups, summary }: FaultPeriod, periods: readonly FaultPeriod[]): readonly Clause[] {
  const related = periods
    .filter((other) => other.summary.faults.some((fault) => summary.faults.includes(fault)))
    .flatMap((other) => other.groups.flatMap(({ members }) => members));
  const isProven = ({ services }: MemberService): boolean => services.some(({ state }) => state !== "unproven");
  const told = groups.filter(({ members }) => members.some(isProven));
  const hasStop = told.some(({ stopped }) => stopped.length > 0);
  return told.slice(0, GROUPS_MAX).map((group, i) => {
    const { stopped } = group;
    const members = group.members.filter(isProven);
    const served = members.flatMap((member) =>
      member.services.flatMap((service) => (service.state === "served" ? { member, service } : [])),
    );
    // The pause of the whole cluster has a sentence of its own.
    const pausesNs = served.flatMap(({ member, service }) => (member.member === null ? [] : (service.pauseNs ?? [])));
    const isPauseKnown = pausesNs.length > 0 && members.every(({ change }) => change === undefined);
    const longestNs = isPauseKnown ? Math.max(...pausesNs) : 0;
    const isBrief = i > 0 && stopped.length === 0;
    // Where a service stopped, that is the news. Otherwise the faults can only show in the medians.
    const hasMedians = stopped.length === 0 && !(hasStop && i === told.length - 1);
    const claims = [...Map.groupBy(served, ({ service }) => service.kind)].map(([kind, own]): ServedClaim => {
      const services = own.map(({ service }) => service);
      const behindNs = behindNsOf(members, kind);
      // While a member pauses, it cannot learn of the latest writes either.
      const isNotable = behindNs !== null && behindNs >= LAG_MIN_NS + longestNs;
      const same = related.filter((other) => own.some(({ member }) => member.member === other.member));
      const worstNs = Math.max(0, ...same.map((member) => behindNsOf([member], kind) ?? 0));
      const isWorseElsewhere = isNotable && worstNs > (1 + NEAR_SHARE) * behindNs;
      return {
        kind,
        members: own.map(({ member }) => member),
        medianNs: hasMedians ? medianOf(kind, services, group) : null,
        errorShare: errorShareIn(services),
        behindNs: isNotable || (!isBrief && kind !== "events") ? behindNs : null,
        behindElsewhereNs: isWorseElsewhere ? worstNs : null,
        isViolated: services.every(({ isViolated }) => isViolated),
      };
    });
    // A failover may outlast the short fault that caused it, and the members must not be said to have kept serving.
    const isCut = served.some(({ service }) => service.isPauseCut);
    const pauseNs = longestNs >= PAUSE_MIN_NS ? longestNs : isCut ? null : 0;
    const rejoining = (summary.rejoining ?? []).filter((one) =>
      served.some(({ member, service }) => member.member === one.member && hasFailedOrPaused(service)),
    );
    return { group, members, stopped, served: claims, pauseNs: isPauseKnown ? pauseNs : null, rejoining, isBrief };
  });
}

function hasFailedOrPaused(service: Service): boolean {
  return errorShareOf(service) >= ERROR_SHARE_MIN || (service.pauseNs ?? 0) >= PAUSE_MIN_NS;
}

/** One value is that of the table's row. */
function medianOf(
  kind: ServiceKind,
  services: readonly Service[],
  { requests, delivery }: ServiceGroup,
): Spread | null {
  if (services.some(({ mediansNs }) => mediansNs.length === 0)) return null;
  const ofRequests = requestServices(requests, 0).find((service) => service.kind === kind)?.mediansNs[0];
  const ownNs = services.flatMap(({ mediansNs }) => mediansNs);
  return spreadOf(ownNs, (kind === "events" ? delivery?.p50Ns : ofRequests) ?? Math.max(...ownNs));
}

function errorShareIn(services: readonly Service[]): Spread | null {
  const shares = services.map(errorShareOf);
  if (shares.every((share) => share < ERROR_SHARE_MIN)) return null;
  return spreadOf(shares, sum(services.map(({ errors }) => errors)) / sum(services.map(({ requests }) => requests)));
}

function spreadOf(values: readonly number[], pooled: number): Spread {
  const isNear = values.every((value) => Math.abs(value - pooled) <= NEAR_SHARE * pooled);
  return isNear ? [pooled, pooled] : [Math.min(...values), Math.max(...values)];
}
