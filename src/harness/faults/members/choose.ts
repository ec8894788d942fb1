/** A fault's `member` setting: its schema, its validation, and its resolution to a member of the running cluster. */
import { z } from "zod";
import type { Prng } from "../../../base/prng.ts";
import { isAppCluster } from "../../apps/cluster/applications.ts";
import { chooseInstance } from "../../apps/faults/instances.ts";
import { INSTANCE_CHOICES } from "../../apps/model/app.ts";
import { isMember } from "../../cluster/cluster.ts";
import {
  type FaultCondition,
  LEADER_CHANGE,
  MEMBER_ROLES,
  MEMBERS_MAX,
  type MemberChoice,
  type MemberName,
  memberNames,
  NEEDS_SNAPSHOT,
  type Plan,
  TRIGGER_MEMBER,
} from "../../model/plan.ts";
import { isSiteChoice, membersAt, type SiteChoice } from "../../model/topology.ts";
import { NEEDS_TRIGGER } from "../../plan/faults.ts";
import type { ValidationError } from "../../plan/text.ts";
import { siteChoice, whyEmptySite, whyNoMember } from "../../plan/topology.ts";
import type { FaultContext } from "../fault.ts";
import { waitForLeader } from "./leaders.ts";

/**
 * A schema that accepts one of `words`, `trigger` or any member's name. Random settings use only the `examples`, which
 * are the `words`. `forApps` adds the words for an application's instances, which `chooseMember` resolves too.
 */
export function wordOrMember<const Word extends string>(
  words: readonly Word[],
  forApps = false,
): z.ZodType<Word | MemberName> {
  const all = z.enum([...words, TRIGGER_MEMBER, ...memberNames(MEMBERS_MAX), ...(forApps ? INSTANCE_CHOICES : [])]);
  return all.meta({ examples: [...words] }) as z.ZodType<Word | MemberName>;
}

/** Like `wordOrMember`, and also accepts `{ site: NAME }`. */
export function wordMemberOrSite<const Word extends string>(
  words: readonly Word[],
  forApps = false,
): z.ZodType<Word | MemberName | SiteChoice> {
  return z.union([siteChoice, wordOrMember(words, forApps)]).meta({ examples: [...words] });
}

export const oneMember: z.ZodType<MemberChoice> = wordOrMember(MEMBER_ROLES).describe(
  "The affected member: its role when the fault starts, or its name.",
);

export const oneMemberOrInstance: z.ZodType<MemberChoice> = wordOrMember(MEMBER_ROLES, true).describe(
  oneMember.description ?? "",
);

/** One member, those of a site, or all. */
export type MembersChoice = MemberChoice | SiteChoice | "all";

export const someMembers: z.ZodType<MembersChoice> = wordMemberOrSite([...MEMBER_ROLES, "all"]).describe(
  "The affected member: its role when the fault starts, its name, `all`, or all in `{ site: NAME }`.",
);

/** The conditions that come about while the chosen members are cut off, for a kind's `ranges`. */
export function conditionsWithout(choice: unknown): readonly FaultCondition[] {
  if (choice === "leader") return [LEADER_CHANGE, NEEDS_SNAPSHOT];
  return choice === "follower" ? [NEEDS_SNAPSHOT] : [];
}

function isMemberName(choice: string): choice is MemberName {
  return /^n\d+$/.test(choice);
}

/** Returns an error at `path` if `choice` names a member or site that the plan's cluster lacks, or is `trigger`. */
export function unknownMember(
  choice: string | SiteChoice | null,
  plan: Plan,
  ...path: PropertyKey[]
): readonly ValidationError[] {
  if (isSiteChoice(choice)) {
    const message = whyEmptySite(choice.site, plan);
    return message === null ? [] : [{ path: [...path, "site"], message }];
  }
  if (choice === TRIGGER_MEMBER) return [{ path, message: NEEDS_TRIGGER }];
  const message = choice !== null && isMemberName(choice) ? whyNoMember(choice, plan) : null;
  return message === null ? [] : [{ path, message }];
}

/** The `validate` of a fault with a `member` setting. */
export function validateMember(
  { member }: { readonly member: string | SiteChoice },
  plan: Plan,
): readonly ValidationError[] {
  return unknownMember(member, plan, "member");
}

/** Names a chosen member in a fault's description: "leader n2" if it was chosen by role, "member n2" if by name. */
export function memberText(choice: string, member: string | undefined): string {
  return `${isMemberName(choice) || choice === TRIGGER_MEMBER ? "member" : choice === "random" ? "instance" : choice} ${member}`;
}

/** Like `memberText`, for any choice: "all members", "site east (n1, n4)". */
export function membersText(choice: string | SiteChoice, members: readonly string[]): string {
  if (isSiteChoice(choice)) return `site ${choice.site} (${members.join(", ")})`;
  return choice === "all" ? "all members" : memberText(choice, members.join(", "));
}

export interface ChoiceContext extends Pick<FaultContext, "cluster" | "prng" | "interrupted" | "triggerMember"> {
  /** @internal Not picked, because the published `FaultContext` lacks it. */
  readonly storeSettings?: FaultContext["storeSettings"];
}

/** Resolves a choice to current members. Rejects as `chooseMember` does, and for an empty site. */
export async function chooseMembers(
  choice: MembersChoice,
  context: ChoiceContext & Pick<FaultContext, "topology">,
): Promise<readonly string[]> {
  const names = context.cluster.members.map(({ name }) => name);
  if (!isSiteChoice(choice)) return choice === "all" ? names : [await chooseMember(choice, context)];
  const inside = membersAt(choice.site, names, context.topology);
  if (inside.length === 0) throw new Error(`no member is in the site ${choice.site}`);
  return inside;
}

/**
 * Resolves a role or name to a member. Followers in `preferred` come first. Rejects if no leader emerges or no member
 * fits. A name needs no leader, and is returned even if that member is down.
 */
export async function chooseMember(
  choice: MemberChoice,
  context: ChoiceContext,
  preferred: readonly string[] = [],
): Promise<string> {
  const { cluster, prng, interrupted, triggerMember } = context;
  if (isAppCluster(cluster)) return await chooseInstance(choice, cluster, prng, interrupted);
  if (isMemberName(choice) || choice === TRIGGER_MEMBER) {
    const name = choice === TRIGGER_MEMBER ? triggerMember : `${cluster.namePrefix ?? ""}${choice}`;
    if (name === undefined) throw new Error("its trigger concerned no known member");
    if (!isMember(cluster, name)) throw new Error(`the cluster has no member ${name}`);
    return name;
  }
  const { leader, followers } = await currentRoles(choice, context, preferred);
  const chosen = choice === "leader" ? leader : followers[0];
  if (chosen === undefined || !isMember(cluster, chosen)) throw new Error(`there is no ${choice}`);
  return chosen;
}

/**
 * The leader, and the followers in the order in which to choose them. All members are shuffled, so that the PRNG's
 * later output does not depend on who leads. Rejects if no leader emerges, and names the role `wanted` then.
 */
export async function currentRoles(
  wanted: string,
  context: ChoiceContext,
  preferred: readonly string[] = [],
): Promise<{ readonly leader: string; readonly followers: readonly string[] }> {
  const { cluster, prng, interrupted, storeSettings } = context;
  const order = shuffled(
    cluster.members.map(({ name }) => name),
    prng,
  );
  const leader = await waitForLeader(cluster, interrupted, storeSettings);
  if (leader === null) throw new Error(`cannot choose the ${wanted}: there is no leader`);
  // Running members come first: one that another fault has taken down would be unaffected.
  const runs = (member: string): boolean => cluster.members.some(({ name, pid }) => name === member && pid !== null);
  const followers = order
    .filter((name) => name !== leader.member)
    .toSorted((a, b) => Number(preferred.includes(b)) - Number(preferred.includes(a)))
    .toSorted((a, b) => Number(runs(b)) - Number(runs(a)));
  return { leader: leader.member, followers };
}

/** Returns a shuffled copy (Fisher-Yates). */
export function shuffled(items: readonly string[], prng: Prng): readonly string[] {
  const order = [...items];
  for (let left = order.length; left > 1; left--) {
    const other = prng.below(left);
    [order[left - 1], order[other]] = [order[other] as string, order[left - 1] as string];
  }
  return order;
}
