/** The plan's `topology`, and the names of sites and links in faults: their schemas and their validation. */
import { z } from "zod";
import { isExternal, isFileTarget, memberNames, type Plan, TRIGGER_MEMBER } from "../model/plan.ts";
import { CHOSEN_ENDS, endsOf, isChosenEnd, membersAt, type SiteChoice, type Topology } from "../model/topology.ts";
import { suggestion } from "./advice.ts";
import { linkDuration } from "./duration.ts";
import { NEEDS_TRIGGER, type PlanAtFault } from "./faults.ts";
import type { ValidationError } from "./text.ts";

const SITES_MAX = 8;
const RTT_MAX_MS = 10_000;
const NAME = "[a-z][a-z0-9-]{0,19}";
const LINK = new RegExp(`^${NAME}/${NAME}$`);
const MEMBER = /^(?:(.+)-)?n[1-9]\d?$/;

const NO_TOPOLOGY_OUTSIDE = "cannot be set for an external cluster, whose links have no proxies";

const siteName = z
  .string()
  .regex(new RegExp(`^${NAME}$`), "must be at most 20 lower-case letters, digits and dashes, starting with a letter")
  .refine((name) => !MEMBER.test(name), "must not look like a member's name");

const rtt = linkDuration.refine((ms) => ms <= RTT_MAX_MS, `must be at most ${RTT_MAX_MS / 1000}s`);

/** The schema of a link's name in a fault. Its error also names the `words` that the setting takes instead. */
export function linkName(words: readonly string[] = []): z.ZodString {
  const others = words.map((word) => `${word}, `).join("");
  return z.string().regex(LINK, `expected ${others}two sites, members or roles, such as n1/n3 or leader/follower`);
}

export const siteChoice: z.ZodType<SiteChoice> = z.strictObject({
  site: z.string().describe("A site of the plan's `topology`, for all members in it."),
});

export const topologySchema: z.ZodType<Topology> = z
  .strictObject({
    sites: z
      .array(siteName)
      .min(2)
      .max(SITES_MAX)
      .describe("The sites' names. Members are placed in them round-robin."),
    rtt: rtt.describe("The round-trip time between any two sites."),
    links: z
      .record(z.string().regex(LINK, "expected two sites, such as east/west"), rtt)
      .describe("Other round-trip times, such as `east/west: 70ms`.")
      .optional(),
    members: z
      .record(z.string().regex(MEMBER, "expected a member's name, such as n2"), z.string())
      .describe("The sites of the members that are not placed round-robin, such as `n2: east`.")
      .optional(),
    clients: z.string().describe("The site of all clients. Default: each is in the site of its member.").optional(),
    leader: z.string().describe("The site to which leadership is moved before the load. Default: none.").optional(),
  })
  .transform(({ sites, rtt: rttMs, ...rest }) => ({ sites, rttMs, ...rest }));

/** Checks the topology's names against its sites and the plan's members. */
export function topologyErrors(plan: Plan): readonly ValidationError[] {
  const { topology, target } = plan;
  if (topology === undefined) return [];
  const { sites, links = {}, members = {}, clients, leader } = topology;
  const roles = isFileTarget(target) ? target.roles.slice(0, -1).map(({ name }) => name) : [];
  const errors: ValidationError[] = [];
  const add = (message: string | null, ...path: PropertyKey[]): void => {
    if (message !== null) errors.push({ path: ["topology", ...path], message });
  };
  if (isExternal(target)) add(NO_TOPOLOGY_OUTSIDE);
  if (new Set(sites).size < sites.length) add("must not list a site twice", "sites");
  for (const link of Object.keys(links)) {
    const [a, b] = endsOf(link);
    const twice = a === b ? "must join two sites" : a > b && `${b}/${a}` in links ? `repeats ${b}/${a}` : null;
    add(whyNoSite(a, topology) ?? whyNoSite(b, topology) ?? twice, "links", link);
  }
  for (const [member, site] of Object.entries(members)) {
    const role = MEMBER.exec(member)?.[1];
    const noRole = role === undefined || roles.includes(role) ? null : `the target has no process ${member}`;
    add(noRole ?? whyNoSite(site, topology), "members", member);
  }
  if (clients !== undefined) add(whyNoSite(clients, topology), "clients");
  if (leader !== undefined) add(whyEmptySite(leader, plan), "leader");
  return errors;
}

function whyNoSite(site: string, topology: Topology | undefined): string | null {
  if (topology === undefined) return `no site is named "${site}"; the plan has no \`topology\``;
  const { sites } = topology;
  return sites.includes(site) ? null : `no site is named "${site}" (${sites.join(", ")})${suggestion(site, sites)}`;
}

/** Returns why a fault cannot affect this site's members, or null if it can. */
export function whyEmptySite(site: string, { topology, members }: Plan): string | null {
  const isEmpty = membersAt(site, memberNames(members), topology).length === 0;
  return whyNoSite(site, topology) ?? (isEmpty ? `none of the ${members} members is in ${site}` : null);
}

/** Returns why the plan has no link of this name, or null if it has. The message may be `NEEDS_TRIGGER`. */
export function whyNoLink(link: string, plan: Plan): string | null {
  const { topology, members } = plan;
  const [ends, names] = [endsOf(link), memberNames(members)];
  const chosen = ends.filter((end) => isChosenEnd(end, topology));
  const [unknown] = ends.flatMap((end) => (chosen.includes(end) ? [] : (whyNoEnd(end, plan) ?? [])));
  if (unknown !== undefined) return unknown;
  const [a = [], b = []] = ends.map((end) => membersAt(end, names, topology));
  const shared = a.find((member) => b.includes(member));
  if (shared !== undefined) return `${shared} is at both ends`;
  if (chosen.length === 2 && chosen[0] === chosen[1]) {
    if (chosen[0] !== "follower") return `the ${chosen[0]} is at both ends`;
    if (members < 3) return "two followers need at least 3 members";
  }
  return chosen.includes(TRIGGER_MEMBER) ? NEEDS_TRIGGER : null;
}

/** Returns why a fault cannot name this member, or null if it can. */
export function whyNoMember(member: string, { members, replacedBy }: PlanAtFault): string | null {
  const names: readonly string[] = memberNames(members);
  if (!names.includes(member)) return `no member is named ${member}; the members are ${names.join(", ")}`;
  if (replacedBy === undefined) return null;
  return `the fault ${replacedBy} has replaced ${member} by then; select a new member by its role, such as \`follower\``;
}

function whyNoEnd(end: string, plan: Plan): string | null {
  if (MEMBER.test(end)) return whyNoMember(end, plan);
  const reason = whyEmptySite(end, plan);
  const meant = suggestion(end, CHOSEN_ENDS);
  return reason !== null && meant !== "" && plan.topology?.sites.includes(end) !== true
    ? `no role or site is named "${end}"${meant}`
    : reason;
}
