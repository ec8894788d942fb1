/** Injects a partition between members, for `partition`, `bridge` and `ring`. */
import { isAppCluster } from "../../apps/cluster/applications.ts";
import type { FaultContext, StatedFault } from "../fault.ts";
import { type CutMode, cutModeText, cutOf } from "./cut.ts";
import { flapText } from "./flap.ts";
import { type Isolation, linksOf } from "./isolate.ts";
import { receiversOf } from "./links.ts";

export interface PartitionSettings {
  readonly as?: CutMode | undefined;
  readonly direction?: "in" | "out" | undefined;
  readonly everyMs?: number | undefined;
}

/**
 * Cuts the given pairs; clients still reach all members. Only the proxies are consulted to verify the cut: a member
 * that serves linearizable reads without a quorum is a bug for the checks to find, not a sign of a leaking cut.
 */
export async function injectPartition(
  { members, pairs }: Isolation,
  { as = "drop", direction, everyMs }: PartitionSettings,
  description: string,
  context: FaultContext,
): Promise<StatedFault> {
  const open = direction === undefined ? [] : linksOf(pairs.map(([from, to]) => [to, from] as const));
  const cut = cutOf(context, as, linksOf(pairs), open);
  await cut.place();
  const effect = as === "truncate" || everyMs !== undefined ? "unreliable" : "cut";
  return {
    members,
    consequence: { demands: "floor", links: { effect, receivers: receiversOf(pairs) } },
    description: `${description}${as === "drop" ? "" : cutModeText(as)}${flapText(everyMs)}${isAppCluster(context.cluster) ? "" : "; clients still reach all members"}`,
    ...cut.effect(everyMs),
  };
}
