import type { Prng } from "../../../base/prng.ts";
import { allMemberNames } from "../../cluster/cluster.ts";
import type { MemberChoice } from "../../model/plan.ts";
import type { FaultContext } from "../fault.ts";
import { chooseMember, inAnyOrder } from "../members/choose.ts";
import { type Line, peerLines } from "./links.ts";

export const GROUP_CHOICES = ["leader", "follower", "minority", "majority"] as const;
export type GroupChoice = (typeof GROUP_CHOICES)[number];

/** Which members no longer reach which. */
export interface Isolation {
  /** Those that are cut off. */
  readonly members: readonly string[];
  /** Ordered pairs: what the first sends to the second is lost. */
  readonly pairs: readonly (readonly [string, string])[];
}

/**
 * A minority is cut off as one group, whose members still reach each other; of a majority each is cut off alone, so that nobody has a
 * quorum. `way`: as the cut members see it; null: both.
 */
export async function isolate(
  choice: GroupChoice,
  way: "in" | "out" | null,
  context: Pick<FaultContext, "cluster" | "prng" | "interrupted">,
): Promise<Isolation> {
  const all = context.cluster.members.map(({ name }) => name);
  const quorum = Math.floor(all.length / 2) + 1;
  const members = isOne(choice)
    ? [await chooseMember(choice, context)]
    : inAnyOrder(all, context.prng).slice(0, choice === "minority" ? all.length - quorum : quorum);
  const apart = choice === "majority";
  // Who joins during the cut must not reach across it.
  const pairs = members.flatMap((inside) =>
    allMemberNames(context.cluster)
      .filter((other) => other !== inside && (apart || !members.includes(other)))
      .flatMap((other) => [
        ...(way === "in" ? [] : [[inside, other] as const]),
        ...(way === "out" ? [] : [[other, inside] as const]),
      ]),
  );
  const unique = new Map(pairs.map((pair) => [pair.join(), pair]));
  return { members, pairs: [...unique.values()] };
}

function isOne(choice: GroupChoice): choice is MemberChoice {
  return choice === "leader" || choice === "follower";
}

/**
 * Two halves that reach each other only through one member, a follower: of an odd number, each half has a quorum with it.
 * `later`: who may join meanwhile.
 */
export function bridge(
  members: readonly string[],
  leader: string,
  chance: Prng,
  later: readonly string[] = [],
): Isolation {
  const [middle = "", ...others] = inAnyOrder(members, chance).toSorted(
    (a, b) => Number(a === leader) - Number(b === leader),
  );
  const half = others.slice(0, Math.floor(others.length / 2));
  const rest = [...others.slice(half.length), ...later];
  return { members: [middle], pairs: bothWays(half.flatMap((a) => rest.map((b) => [a, b] as const))) };
}

/** Each reaches only its neighbours on either side: all have a quorum, and no two have the same. */
export function ring(members: readonly string[], chance: Prng): Isolation {
  const order = inAnyOrder(members, chance);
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

export function linesOf(pairs: Isolation["pairs"]): readonly Line[] {
  return pairs.flatMap(([from, to]) => peerLines(from, to));
}
