/** Keeps track of the build that a cluster runs, and lets its upgrades take turns. */
import { getOrAdd } from "../../../base/get-or-add.ts";
import type { LaunchedCluster } from "../../cluster/cluster.ts";
import type { ServerBuild } from "../../targets/target.ts";

/** A build, with its key in `ClusterBuilds.others`. The key of the initial build is null. */
export interface KeyedBuild {
  readonly key: string | null;
  readonly build: ServerBuild;
}

const CHAINS = new WeakMap<LaunchedCluster, UpgradeChain>();

export function chainOf(cluster: LaunchedCluster): UpgradeChain {
  return getOrAdd(CHAINS, cluster, () => new UpgradeChain(cluster.builds.initial));
}

/** An upgrade can outlast its duration. The next one must not begin then, or three builds would run together. */
class UpgradeChain {
  #last: KeyedBuild;
  /** The faults that have a turn and have not ended, in their order. */
  readonly #waiting: string[] = [];
  /** Resolves when the last upgrade has ended, with the name of the fault that failed, if one did. */
  #failed: Promise<string | null> = Promise.resolve(null);

  constructor(initial: ServerBuild) {
    this.#last = { key: null, build: initial };
  }

  /** The build that the members run once all upgrades that have a turn have ended. */
  get last(): KeyedBuild {
    return this.#last;
  }

  /** The fault for which the next upgrade would have to wait. */
  get lastUnfinished(): string | undefined {
    return this.#waiting.at(-1);
  }

  /**
   * Gives the next turn to an upgrade that leaves the members with `result`. The caller must call the returned function
   * once. It runs `steps` after the earlier upgrades, and rejects if `steps` does or if an earlier upgrade has failed.
   */
  takeTurn(fault: string, result: KeyedBuild): (steps: () => Promise<void>) => Promise<void> {
    const earlier = this.#failed;
    const { promise, resolve: end } = Promise.withResolvers<string | null>();
    this.#failed = promise;
    this.#last = result;
    this.#waiting.push(fault);
    return async (steps) => {
      const failed = await earlier;
      try {
        if (failed !== null) throw new Error(`it did not begin, because ${failed} has failed`);
        await steps();
        end(null);
      } catch (error) {
        end(failed ?? fault);
        throw error;
      } finally {
        this.#waiting.shift();
      }
    };
  }
}
