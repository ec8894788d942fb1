/** Injects a partition between members, for `partition`, `bridge` and `ring`. */
import type { ActiveFault, FaultContext } from "../fault.ts";
import { Cut, type CutWay } from "./cut.ts";
import { everyText } from "./flap.ts";
import { type Isolation, linesOf } from "./isolate.ts";

export interface Separation {
  readonly as?: CutWay | undefined;
  readonly way?: "in" | "out" | undefined;
  readonly everyMs?: number | undefined;
}

/**
 * Cuts the given pairs; clients still reach all members. Only the proxies are consulted to verify the cut: a member
 * that serves linearizable reads without a quorum is a bug for the checks to find, not a sign of a leaking cut.
 */
export async function keepApart(
  { members, pairs }: Isolation,
  { as = "silence", way, everyMs }: Separation,
  description: string,
  context: FaultContext,
): Promise<ActiveFault> {
  const open = way === undefined ? [] : linesOf(pairs.map(([from, to]) => [to, from] as const));
  const cut = new Cut(context, as, linesOf(pairs), open);
  await cut.place();
  return {
    members,
    description: `${description}${as === "silence" ? "" : `, by ${as}`}${everyText(everyMs)}; clients still reach all members`,
    ...cut.effect(everyMs),
  };
}
