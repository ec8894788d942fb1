/** Tells the fault `admin` about the membership changes of other faults, between whose steps it sends its requests. */
import { getOrAdd } from "../../../base/get-or-add.ts";
import type { LaunchedCluster } from "../../cluster/cluster.ts";

export interface NewLearner {
  readonly name: string;
  readonly id: bigint;
}

interface Changes {
  /** The members whose promotion or removal was ever requested. Without a response, it may take effect at any time. */
  readonly promoted: Set<bigint>;
  readonly removed: Set<bigint>;
  /** Each is awaited after a learner has been added, and before it is started. It must not reject. */
  readonly beforeLearnerStarts: Set<(learner: NewLearner) => Promise<void>>;
}

const CHANGES = new WeakMap<LaunchedCluster, Changes>();

export function changesOf(cluster: LaunchedCluster): Changes {
  return getOrAdd(CHANGES, cluster, () => ({
    promoted: new Set(),
    removed: new Set(),
    beforeLearnerStarts: new Set(),
  }));
}
