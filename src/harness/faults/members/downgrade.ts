import { EtcdClient } from "../../../client/client.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { nodeStreams } from "../../../env/node/streams.ts";
import { pollUntil } from "../../../env/poll.ts";
import { DowngradeAction } from "../../../proto/gen/etcdserverpb.ts";
import type { FaultContext } from "../fault.ts";

/** etcd looks at its members' versions every 5 s: once for the cluster to take on the newer one, once for its way back. */
const READY_LIMIT_MS = 60_000;

/**
 * Tells a cluster that members of an older release follow, and waits until each member has rewritten its data for them, as etcd's own guide
 * has it. `version`: "3.6.0". Rejects when they are not ready in time.
 */
export async function announceDowngrade(
  version: string,
  { cluster, prng: chance, interrupted }: Pick<FaultContext, "cluster" | "prng" | "interrupted">,
): Promise<void> {
  const clients = cluster.members.map(
    ({ directClientEndpoint }) =>
      new EtcdClient({
        ...{ endpoints: [directClientEndpoint], network: nodeStreams, clock: nodeClock },
        ...{ prng: chance.fork(), pinned: true, user: cluster.logins?.operator },
      }),
  );
  const [first] = clients as [EtcdClient];
  const untilMs = performance.now() + READY_LIMIT_MS;
  /** Null when it is so, otherwise what is in the way. */
  const until = async (step: () => Promise<string | null>): Promise<void> => {
    let missing: string | null = null;
    const isReady = async (): Promise<boolean> => {
      missing = await step().catch((error: Error) => error.message);
      return missing === null || interrupted.aborted;
    };
    if (!(await pollUntil(isReady, { clock: nodeClock, intervalMs: 250, timeoutMs: untilMs - performance.now() })))
      throw new Error(`the members do not get ready for etcd ${version}: ${missing}`);
  };
  try {
    await until(async () => {
      await first.maintenance.downgrade({ action: DowngradeAction.ENABLE, version });
      return null;
    });
    await until(async () => {
      const statuses = await Promise.all(clients.map(({ maintenance }) => maintenance.status()));
      const late = statuses.find(({ storageVersion }) => storageVersion !== version);
      return late === undefined ? null : `a member's data is still of version ${late.storageVersion}`;
    });
  } finally {
    for (const client of clients) client.close();
  }
}
