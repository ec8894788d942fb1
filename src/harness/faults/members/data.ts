/** Finds out whether a disk fault can reach a member's data at all. */

import type { LaunchedCluster } from "../../cluster/cluster.ts";
import { UnverifiedError } from "../fault.ts";

const NO_DATA = "keeps no file in its {data} directory, which is the only one that the fault affects";

/**
 * Returns why a fault on these members' disks would prove nothing, or null. A target file's store may be stateless, or
 * write elsewhere by mistake.
 */
export async function whyNoData(cluster: LaunchedCluster, members: readonly string[]): Promise<UnverifiedError | null> {
  if (cluster.builds.initial.role === undefined) return null;
  for (const member of members)
    if ((await cluster.disks.hasData?.(member)) === false)
      return new UnverifiedError("no-data", `${member} ${NO_DATA}`);
  return null;
}
