/** Prepares a Go etcd cluster for a downgrade through the Downgrade API. */
import type { EtcdClient } from "../../../client/client.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { DowngradeAction } from "../../../proto/gen/etcdserverpb.ts";
import { clientOf } from "../../cluster/client.ts";
import type { FaultContext } from "../fault.ts";

/**
 * Timeout for the downgrade to be ready. etcd checks member versions every 5 s, and needs one round to adopt the newer
 * version and one to leave it.
 */
const READY_TIMEOUT_MS = 60_000;

/**
 * Enables a downgrade to `version` ("3.6.0") and waits until every member has migrated its storage, as etcd's downgrade
 * guide prescribes. Rejects on timeout.
 */
export async function enableDowngrade(
  version: string,
  { cluster, prng, interrupted }: Pick<FaultContext, "cluster" | "prng" | "interrupted">,
): Promise<void> {
  const clients = cluster.members.map(({ directClientEndpoint }) =>
    clientOf([directClientEndpoint], {
      tls: cluster.tls,
      prng: prng.fork(),
      pinned: true,
      user: cluster.logins?.operator,
    }),
  );
  const [first] = clients as [EtcdClient];
  const untilMs = performance.now() + READY_TIMEOUT_MS;
  /** Retries `step` until it returns null; any other result says what is still missing. */
  const until = async (step: () => Promise<string | null>): Promise<void> => {
    let missing: string | null = null;
    const isReady = async (): Promise<boolean> => {
      missing = await step().catch((error: Error) => error.message);
      return missing === null || interrupted.aborted;
    };
    if (!(await pollUntil(isReady, { clock: nodeClock, intervalMs: 250, timeoutMs: untilMs - performance.now() })))
      throw new Error(`timed out preparing the downgrade to etcd ${version}: ${missing}`);
  };
  try {
    await until(async () => {
      await first.maintenance.downgrade({ action: DowngradeAction.ENABLE, version });
      return null;
    });
    await until(async () => {
      const statuses = await Promise.all(clients.map(({ maintenance }) => maintenance.status()));
      const late = statuses.find(({ storageVersion }) => storageVersion !== version);
      return late === undefined ? null : `a member's storage version is still ${late.storageVersion}`;
    });
  } finally {
    for (const client of clients) client.close();
  }
}
