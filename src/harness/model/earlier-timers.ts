/**
 * Tells which timers the embedded proxy of earlier releases used for a plan's delays. Results from before and after a
 * change of timers are not comparable. These rules describe those releases, so they must not follow later changes.
 */
import { CLIENTS } from "./consequence.ts";
import type { Delay } from "./delays.ts";
import { type Fault, isFileTarget, type MemberChoice, memberNames, type Plan } from "./plan.ts";
import { plannedPath } from "./proxies.ts";
import { endsOf, isSiteChoice, membersAt, rttMsBetween, type SiteChoice, siteRttsMs } from "./topology.ts";

interface Selection {
  readonly between: string;
  readonly member: MemberChoice | SiteChoice | null;
}

type Link = readonly [string, string];

/** Whether the plan has one of the short or fractional delays that got precise timers after release 0.6.0. */
export function hadPreciseTimers({ proxy, topology, faults }: Plan): boolean {
  if (proxy === "toxiproxy") return false;
  if (topology !== undefined && siteRttsMs(topology).some(wasPreciseRoundTrip)) return true;
  return faults.some(({ fault }) => fault.kind === "latency" && wasPrecise(fault as Fault & Delay));
}

/**
 * Whether one of the plan's delays kept Node's timers up to release 0.10.0, and so was about a millisecond too long in
 * each direction. `spares` is the number of members that the plan's faults can add.
 */
export function hadLateTimers(plan: Plan, spares = 0): boolean {
  if (plannedPath(plan) !== "embedded") return false;
  const { target, topology, faults } = plan;
  const members = memberNames(plan.members + spares);
  const others = isFileTarget(target) ? target.roles.flatMap(({ count }) => memberNames(count ?? 0)) : [];
  const processes = [...new Set([...members, ...others])];
  const pairs = (some: readonly string[], rest: readonly string[]): readonly Link[] =>
    some.flatMap((one) => rest.flatMap((other) => (one === other ? [] : [[one, other] as const])));
  const rttMsOf = (link: Link): number => (topology === undefined ? 0 : rttMsBetween(topology, ...link));
  /** A choice that only the run resolves, such as "leader", may be any member. */
  const candidates = (place: string | null): readonly string[] => {
    const named = place === null ? [] : membersAt(place, processes, topology);
    return named.length > 0 ? named : members;
  };
  const linksOf = ({ between, member }: Selection): readonly Link[] => {
    const chosen = candidates(isSiteChoice(member) ? member.site : member);
    if (between === "clients") return pairs(chosen, [CLIENTS]);
    if (between !== "members") return pairs(candidates(endsOf(between)[0]), candidates(endsOf(between)[1]));
    return pairs(chosen, isSiteChoice(member) ? processes.filter((name) => !chosen.includes(name)) : processes);
  };
  const allLinks = [...pairs(processes, processes), ...pairs(members, [CLIENTS])];
  // A retransmission has a timer even on a link without a delay.
  const lostLate = (links: readonly Link[]): boolean => !links.map(rttMsOf).every(wasPreciseRoundTrip);
  const wasLate = (fault: Fault): boolean => {
    if (fault.kind === "packet-loss") return lostLate(linksOf(fault as Fault & Selection));
    if (fault.kind === "latency") return (fault as Fault & Delay).delayMs > 0 && !wasPrecise(fault as Fault & Delay);
    if (fault.kind !== "nemesis") return false;
    // A nemesis draws both kinds by default, and its delays are whole milliseconds from 5 ms.
    const { kinds } = fault as Fault & { readonly kinds?: Readonly<Record<string, number>> };
    const draws = (kind: string): boolean => kinds === undefined || (kinds[kind] ?? 0) > 0;
    return draws("latency") || (draws("packet-loss") && lostLate(allLinks));
  };
  const hasLateLink = allLinks.map(rttMsOf).some((rttMs) => rttMs > 0 && !wasPreciseRoundTrip(rttMs));
  return hasLateLink || faults.some(({ fault }) => wasLate(fault));
}

function wasPrecise({ delayMs, jitterMs }: Delay): boolean {
  return (delayMs > 0 && delayMs < 5) || !Number.isInteger(delayMs) || !Number.isInteger(jitterMs);
}

function wasPreciseRoundTrip(rttMs: number): boolean {
  return (rttMs > 0 && rttMs < 10) || !Number.isInteger(rttMs);
}
