/** A plan's topology: the sites that members and clients are in, and the round-trip times between them. */
import { type MeasuredRoundTrip, roundTripText } from "./delays.ts";

export interface Topology {
  readonly sites: readonly string[];
  /** The round-trip time between two sites, unless `links` has another. Within a site, none is added. */
  readonly rttMs: number;
  /** Round-trip times in milliseconds, by the link's name: "east/west". */
  readonly links?: Readonly<Record<string, number>> | undefined;
  /** The sites of the members that are not placed round-robin. */
  readonly members?: Readonly<Record<string, string>> | undefined;
  /** The site of all clients. Default: each client is in the site of its member. */
  readonly clients?: string | undefined;
  /** The site to which leadership is moved after the launch. */
  readonly leader?: string | undefined;
}

/** A fault's choice of all members in one site. */
export interface SiteChoice {
  readonly site: string;
}

export function isSiteChoice(choice: unknown): choice is SiteChoice {
  return typeof choice === "object" && choice !== null && "site" in choice && typeof choice.site === "string";
}

/** The two ends of a link's name, "A/B". Each is a site, a member, or one of `CHOSEN_ENDS`. */
export function endsOf(link: string): readonly [string, string] {
  const [a = "", b = ""] = link.split("/");
  return [a, b];
}

/** The ends of a link whose member is chosen when the fault starts. */
export const CHOSEN_ENDS: readonly string[] = ["leader", "follower", "trigger"];

/** A site may have the name of a role, and is then what the end means. */
export function isChosenEnd(end: string, topology: Topology | undefined): boolean {
  return CHOSEN_ENDS.includes(end) && topology?.sites.includes(end) !== true;
}

/** The site of a member, of a spare, or of another role's process, such as "database-n1". */
export function siteOf({ sites, members = {} }: Topology, member: string): string {
  return members[member] ?? (sites[(Number(/\d+$/.exec(member)) - 1) % sites.length] as string);
}

/** Those of `members` that are in the site `place`, or that have this name. */
export function membersAt(place: string, members: readonly string[], topology?: Topology): readonly string[] {
  return members.filter((name) => name === place || (topology !== undefined && siteOf(topology, name) === place));
}

/** The round-trip time between two members in milliseconds. Any other name, such as "clients", is a client. */
export function rttMsBetween(topology: Topology, one: string, other: string): number {
  const [a, b] = [one, other].map((end) => (/\bn\d+$/.test(end) ? siteOf(topology, end) : topology.clients));
  return a === undefined || b === undefined || a === b ? 0 : rttMsOfSites(topology, a, b);
}

function rttMsOfSites(topology: Topology, a: string, b: string): number {
  return topology.links?.[`${a}/${b}`] ?? topology.links?.[`${b}/${a}`] ?? topology.rttMs;
}

/** The round-trip time of each pair of sites, in milliseconds. */
export function siteRttsMs(topology: Topology): readonly number[] {
  return topology.sites.flatMap((a, i) => topology.sites.slice(0, i).map((b) => rttMsOfSites(topology, a, b)));
}

/** In milliseconds; 0 without a topology. */
export function longestRttMs(topology: Topology | undefined): number {
  return Math.max(topology?.rttMs ?? 0, ...Object.values(topology?.links ?? {}));
}

/** One line for the terminal and the report: "east (n1, clients), west (n2, n3); round trips of 40 ms". */
export function topologyText(
  topology: Topology,
  members: readonly string[],
  measured?: readonly MeasuredRoundTrip[],
): string {
  const { sites, clients, rttMs, links = {} } = topology;
  const places = sites.map((site) => {
    const inside = [...membersAt(site, members, topology), ...(site === clients ? ["clients"] : [])];
    return `${site} (${inside.join(", ") || "empty"})`;
  });
  const times = Object.entries(links).map(([link, ms]) => `${roundTripText(ms, measured)} on ${link}`);
  const isComplete = times.length === (sites.length * (sites.length - 1)) / 2;
  return `${places.join(", ")}; round trips of ${[...(isComplete ? [] : [roundTripText(rttMs, measured)]), ...times].join(", ")}`;
}
