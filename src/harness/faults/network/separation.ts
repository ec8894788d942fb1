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
 * Keeps members apart from each other; clients still reach all of them. Only the proxies are asked whether it took effect: a member that
 * confirms reads without a quorum is what the run is to find, and no sign of a cut that leaks.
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
