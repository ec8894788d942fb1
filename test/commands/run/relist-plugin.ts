/** A plugin whose fault `leaderless` is a partition that lasts until every watcher has been told of no leader. */
import { z } from "zod";
import type { FaultKind } from "../../../src/harness/faults/fault.ts";
import { PARTITION } from "../../../src/harness/faults/kinds/partition.ts";
import type { WorkloadKind } from "../../../src/harness/load/kind.ts";
import type { Watcher } from "../../../src/harness/load/watch.ts";
import { ETCD_MESSAGES } from "../../../src/harness/model/etcd-errors.ts";

let watchers: readonly Watcher[] = [];

function cancellationOf(watcher: Watcher): Promise<void> {
  return new Promise((resolve) => {
    watcher.listen(({ reason }) => {
      if (reason.includes(ETCD_MESSAGES.noLeader)) resolve();
    });
  });
}

const cancellations: WorkloadKind = {
  name: "cancellations",
  description: "Shows the plan's watchers to the fault `leaderless`.",
  settings: z.strictObject({}),
  async open(_, context) {
    watchers = context.watchers;
    return { close: () => {} };
  },
};

const leaderless: FaultKind<Parameters<typeof PARTITION.inject>[0]> = {
  name: "leaderless",
  description: "Partitions members until their watches are cancelled.",
  settings: PARTITION.settings,
  async inject(settings, context) {
    const { members, description } = await PARTITION.inject(settings, context);
    const cancelled = Promise.all(watchers.map(cancellationOf));
    return { members, description, verifyAtEnd: () => cancelled.then(() => null) };
  },
};

export default { faults: [leaderless], workloads: [cancellations] };
