/** The settings with which `latency` and `packet-loss` select links: `between`, `member` and `direction`. */

import { z } from "zod";
import { isAppCluster } from "../../apps/cluster/applications.ts";
import { allMemberNames } from "../../cluster/cluster.ts";
import { MEMBER_ROLES, type MemberChoice, type Plan } from "../../model/plan.ts";
import type { Role } from "../../model/roles.ts";
import type { SiteChoice } from "../../model/topology.ts";
import { whyNoPeers } from "../../plan/roles.ts";
import type { ValidationError } from "../../plan/text.ts";
import { linkName, whyNoLink } from "../../plan/topology.ts";
import type { FaultContext } from "../fault.ts";
import { chooseMembers, membersText, unknownMember, wordMemberOrSite } from "../members/choose.ts";
import { clientLinks, type DirectedLink, linksIn, peerLinks, reachableNames } from "./links.ts";
import { namedLink } from "./named-link.ts";

const ALL_LINKS = ["members", "clients"];

export interface LinkSelection {
  /** "members", "clients", or the name of one link. */
  readonly between: string;
  /** The members whose links are affected. Null: all members. */
  readonly member: MemberChoice | SiteChoice | null;
  /** The direction, as seen from those members. Null: both directions. */
  readonly direction: "in" | "out" | null;
}

export const SELECTION_FIELDS: {
  readonly between: z.ZodType<LinkSelection["between"]>;
  readonly member: z.ZodType<LinkSelection["member"]>;
  readonly direction: z.ZodType<LinkSelection["direction"]>;
} = {
  between: z.union([linkName(ALL_LINKS), z.enum(ALL_LINKS)]).meta({
    examples: ALL_LINKS,
    description:
      "All peer links (`members`), all client links (`clients`), or [one link](#naming-a-link), such as `leader/follower` or `east/west`.",
  }),
  member: wordMemberOrSite(MEMBER_ROLES)
    .nullable()
    .default(null)
    .describe("Affect only the links of this member, or those that leave `{ site: NAME }`. Default: all members."),
  direction: z
    .enum(["in", "out"])
    .nullable()
    .default(null)
    .describe("Affect only the peer traffic to (`in`) or from (`out`) that member. Default: both directions."),
};

/** Whether `between` names one link. */
export function isOneLink(between: string): boolean {
  return !ALL_LINKS.includes(between);
}

/** Adds an issue for each of the three settings that does not fit the others. */
export function refineSelection({ between, member, direction }: LinkSelection, context: z.RefinementCtx): void {
  if (direction !== null && (member === null || between !== "members"))
    context.addIssue({ code: "custom", path: ["direction"], message: "requires `between: members` and `member`" });
  if (member !== null && isOneLink(between))
    context.addIssue({ code: "custom", path: ["member"], message: "cannot be set for one link" });
}

/** The `minMembers` of a fault that selects links. */
export function membersNeeded({ between, member }: LinkSelection): number {
  return between !== "clients" || member === "follower" ? 2 : 1;
}

/** The `validate` of a fault that selects links. */
export function selectionErrors(
  { between, member = null }: Pick<LinkSelection, "between"> & Partial<Pick<LinkSelection, "member">>,
  plan: Plan,
): readonly ValidationError[] {
  const message = isOneLink(between) ? whyNoLink(between, plan) : null;
  return message === null ? unknownMember(member, plan, "member") : [{ path: ["between"], message }];
}

interface SelectedLinks {
  readonly links: readonly DirectedLink[];
  /** The members that the fault reports as affected. */
  readonly members: readonly string[];
  /** Starts the fault's description: "from leader n2 to its peers". */
  readonly text: string;
}

/** Resolves a selection in the running cluster. Rejects as `chooseMembers` does. */
export async function selectLinks(
  { between, member, direction }: LinkSelection,
  context: FaultContext,
): Promise<SelectedLinks> {
  const { cluster } = context;
  if (isOneLink(between)) {
    const { members, pairs, texts } = await namedLink(between, context);
    const links = pairs.flatMap(([from, to]) => peerLinks(from, to));
    return {
      links: linksIn(cluster, links),
      members,
      text: `between ${texts.join(" and ")}, each direction`,
    };
  }
  const members = await chooseMembers(member ?? "all", context);
  const [own, ends] = [allMemberNames(cluster), reachableNames(cluster)];
  const all =
    between === "clients"
      ? own.flatMap(clientLinks)
      : ends.flatMap((from) =>
          ends
            .filter((to) => to !== from && (own.includes(from) || own.includes(to)))
            .flatMap((to) => peerLinks(from, to)),
        );
  const leaves = (from: string, to: string): boolean => members.includes(from) && !members.includes(to);
  const isAffected = ({ from, to }: DirectedLink): boolean =>
    member === null || (direction !== "in" && leaves(from, to)) || (direction !== "out" && leaves(to, from));
  const who = member === null ? null : membersText(member, members);
  const text = isAppCluster(cluster)
    ? selectionText(between, direction, who ?? cluster.app.name, "the members")
    : selectionText(between, direction, who);
  return { links: linksIn(cluster, all.filter(isAffected)), members, text };
}

function selectionText(
  between: string,
  direction: LinkSelection["direction"],
  who: string | null,
  peers = "its peers",
): string {
  if (between === "clients") return `between clients and ${who ?? "members"}, each direction`;
  if (who === null) return "between members, each direction";
  if (direction === null) return `between ${who} and ${peers}, each direction`;
  return direction === "in" ? `from ${peers} to ${who}` : `from ${who} to ${peers}`;
}

/** Returns why the role lacks the one link that `between` names, as "n1/n2" does. Null for any other selection. */
export function whyNoSuchLink({ between }: Pick<LinkSelection, "between">, role: Role): string | null {
  return between.includes("/") ? whyNoPeers(role) : null;
}
