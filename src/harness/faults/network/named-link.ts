/** Resolves the name of one link, such as "east/west" or "leader/follower", to members of the running cluster. */

import { allMemberNames } from "../../cluster/cluster.ts";
import { TRIGGER_MEMBER } from "../../model/plan.ts";
import { endsOf, isChosenEnd, membersAt } from "../../model/topology.ts";
import { isRaftRole } from "../../plan/roles.ts";
import type { FaultContext } from "../fault.ts";
import { type ChoiceContext, chooseMember, currentRoles, memberText } from "../members/choose.ts";
import type { Isolation } from "./isolate.ts";

interface NamedLink extends Isolation {
  /** The two ends in a fault's description, with the members that were chosen: "east", "n1", "leader n2". */
  readonly texts: readonly string[];
}

type LinkContext = ChoiceContext & Pick<FaultContext, "topology">;

/**
 * The members at both ends of a link, and the pairs that it joins. Spares are cut off like their site. Rejects as
 * `chooseMember` does, and if both ends turn out to be the same member.
 */
export async function namedLink(link: string, context: LinkContext): Promise<NamedLink> {
  const { cluster, topology } = context;
  const names = endsOf(link);
  const isChosen = (end: string): boolean => isChosenEnd(end, topology);
  const ends = await membersOfEnds(names, context);
  // A chosen member may be in the site at the other end. The link then joins it to the rest of that site.
  const [a = [], b = []] = names.map((end, i) =>
    isChosen(end) && !names.every(isChosen) ? ends[i] : ends[i]?.filter((member) => !ends[1 - i]?.includes(member)),
  );
  const shared = ends[0]?.find((member) => ends[1]?.includes(member));
  if (shared !== undefined && (a.length === 0 || b.length === 0))
    throw new Error(`${shared} is at both ends of ${link}`);
  return {
    members: cluster.members.flatMap(({ name }) => (a.includes(name) || b.includes(name) ? name : [])),
    pairs: a.flatMap((one) => b.flatMap((other) => [[one, other] as const, [other, one] as const])),
    texts: names.map((end, i) => (isChosen(end) ? memberText(end, ends[i]?.[0]) : end)),
  };
}

/** The roles are read once, so that an election between two readings cannot give one member both of them. */
async function membersOfEnds(names: readonly string[], context: LinkContext): Promise<readonly (readonly string[])[]> {
  const { cluster, topology } = context;
  const roleOf = (end: string): string | null => (isChosenEnd(end, topology) ? end : null);
  const needsLeader = names.find((end) => isRaftRole(roleOf(end)));
  const roles = needsLeader === undefined ? null : await currentRoles(needsLeader, context);
  const ends: (readonly string[])[] = [];
  for (const end of names) {
    const role = roleOf(end);
    if (role === null) ends.push(membersOfPlace(end, cluster, topology));
    else if (role === TRIGGER_MEMBER) ends.push([await chooseMember(TRIGGER_MEMBER, context)]);
    else ends.push(role === "leader" && roles !== null ? [roles.leader] : []);
  }
  // Followers come last, because each is to differ from the other end.
  for (const [i, end] of names.entries()) {
    if (roleOf(end) !== "follower") continue;
    const followers = roles?.followers ?? [];
    const follower = followers.find((member) => !ends[1 - i]?.includes(member)) ?? followers[0];
    if (follower === undefined) throw new Error("there is no follower");
    ends[i] = [follower];
  }
  return ends;
}

function membersOfPlace(
  place: string,
  cluster: LinkContext["cluster"],
  topology: LinkContext["topology"],
): readonly string[] {
  const all = allMemberNames(cluster);
  return [...new Set([...membersAt(place, all, topology), ...membersAt(`${cluster.namePrefix ?? ""}${place}`, all)])];
}
