/** Resolves a fault's `member` setting to a member of the running cluster. */
import type { Prng } from "../../../base/prng.ts";
import type { MemberChoice } from "../../model/plan.ts";
import type { FaultContext } from "../fault.ts";
import { waitForLeader } from "./leaders.ts";

/**
 * The member a fault is meant for, as things stand now: the first that fits in an order of all members that was drawn
 * once, so that who leads does not shift what else is drawn. Rejects when nobody leads for long, so that nobody can
 * tell, or nobody fits. `preferred`: who of several that fit comes first.
 */
export async function chooseMember(
  choice: MemberChoice,
  { cluster, prng, interrupted }: Pick<FaultContext, "cluster" | "prng" | "interrupted">,
  preferred: readonly string[] = [],
): Promise<string> {
  const order = shuffled(
    cluster.members.map(({ name }) => name),
    prng,
  );
  const leader = await waitForLeader(cluster, interrupted);
  if (leader === null) throw new Error(`there is no leader, so no ${choice} to choose`);
  const fitting = order
    .filter((name) => (name === leader.member) === (choice === "leader"))
    .toSorted((a, b) => Number(preferred.includes(b)) - Number(preferred.includes(a)));
  // Prefer a running member: one that another fault has taken down would be unaffected.
  const runs = (member: string): boolean => cluster.members.some(({ name, pid }) => name === member && pid !== null);
  const chosen = fitting.find(runs) ?? fitting[0];
  if (chosen === undefined) throw new Error(`there is no ${choice}`);
  return chosen;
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
