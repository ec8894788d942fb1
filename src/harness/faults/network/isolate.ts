/** Partition topologies: which directed member pairs are cut for an isolation, a bridge or a ring. */
import type { Prng } from "../../../base/prng.ts";
import type { MemberName } from "../../model/plan.ts";
import { isSiteChoice, membersAt, type SiteChoice } from "../../model/topology.ts";
import type { FaultContext } from "../fault.ts";
import { chooseMember, chooseMembers, shuffled } from "../members/choose.ts";
import { type DirectedLink, peerLinks, reachableNames } from "./links.ts";

export const GROUP_CHOICES = ["leader", "follower", "minority", "majority"] as const;
/** A role, a random group, one member's name, a list of names, or a site. */
export type GroupChoice = (typeof GROUP_CHOICES)[number] | MemberName | readonly MemberName[] | SiteChoice;

/** A partition of the cluster. */
export interface Isolation {
  /** The members that the fault reports as affected. */
  readonly members: readonly string[];
  /** Directed pairs: traffic from the first member to the second is blocked. */
  readonly pairs: readonly (readonly [string, string])[];
}

/**
 * Isolates one member or a group. A minority or a listed group stays connected internally; each member of a majority is
 * isolated alone, so that no quorum remains. `way` is the direction as the isolated members see it, or null for both.
 */
export async function isolate(
  choice: GroupChoice,
  direction: "in" | "out" | null,
  context: Pick<FaultContext, "cluster" | "topology" | "prng" | "interrupted">,
): Promise<Isolation> {
  const members = await chooseGroup(choice, context);
  const apart = choice === "majority";
  // Spares are included, so that a member that joins during the partition cannot reach across it.
  const names = reachableNames(context.cluster);
  const group = isSiteChoice(choice) ? membersAt(choice.site, names, context.topology) : members;
  const pairs = group.flatMap((inside) =>
    names
      .filter((other) => other !== inside && (apart || !group.includes(other)))
      .flatMap((other) => [
        ...(direction === "in" ? [] : [[inside, other] as const]),
        ...(direction === "out" ? [] : [[other, inside] as const]),
      ]),
  );
  const unique = new Map(pairs.map((pair) => [pair.join(), pair]));
  return { members, pairs: [...unique.values()] };
}

async function chooseGroup(
  choice: GroupChoice,
  context: Pick<FaultContext, "cluster" | "topology" | "prng" | "interrupted">,
): Promise<readonly string[]> {
  if (isSiteChoice(choice)) return await chooseMembers(choice, context);
  if (typeof choice !== "string") return await Promise.all(choice.map((name) => chooseMember(name, context)));
  if (choice !== "minority" && choice !== "majority") return [await chooseMember(choice, context)];
  const all = context.cluster.members.map(({ name }) => name);
  const quorum = Math.floor(all.length / 2) + 1;
  return shuffled(all, context.prng).slice(0, choice === "minority" ? all.length - quorum : quorum);
}

/**
 * Two halves that are connected only through one follower. In a cluster of odd size, each half has a quorum with that
 * follower. `later` lists the members that may join during the fault.
 */
export function bridge(
  members: readonly string[],
  leader: string,
  prng: Prng,
  later: readonly string[] = [],
): Isolation {
  const [middle = "", ...others] = shuffled(members, prng).toSorted(
    (a, b) => Number(a === leader) - Number(b === leader),
  );
  const half = others.slice(0, Math.floor(others.length / 2));
  const rest = [...others.slice(half.length), ...later];
  return { members: [middle], pairs: bothWays(half.flatMap((a) => rest.map((b) => [a, b] as const))) };
}

/** Each member reaches only its nearest neighbours on either side, so that each sees a different majority. */
export function ring(members: readonly string[], prng: Prng): Isolation {
  const order = shuffled(members, prng);
  const reach = Math.ceil(Math.floor(order.length / 2) / 2);
  const pairs = order.flatMap((a, i) =>
    order.slice(i + 1).flatMap((b, steps) => {
      const distance = Math.min(steps + 1, order.length - steps - 1);
      return distance > reach ? [[a, b] as const] : [];
    }),
  );
  return { members: order, pairs: bothWays(pairs) };
}

function bothWays(pairs: readonly (readonly [string, string])[]): Isolation["pairs"] {
  return pairs.flatMap(([a, b]) => [[a, b] as const, [b, a] as const]);
}

export function linksOf(pairs: Isolation["pairs"]): readonly DirectedLink[] {
  return pairs.flatMap(([from, to]) => peerLinks(from, to));
}
