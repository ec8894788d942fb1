/** Lowers the version of a Go etcd cluster through the Downgrade API, and waits for that version to settle. */
import { getOrAdd } from "../../../base/get-or-add.ts";
import type { EtcdClient } from "../../../client/client.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { DowngradeAction } from "../../../proto/gen/etcdserverpb.ts";
import { clientOf } from "../../cluster/client.ts";
import { lastingMemberNames, memberOf } from "../../cluster/cluster.ts";
import type { FaultContext } from "../fault.ts";
import { isHeld } from "../holds.ts";
import { requireMembers } from "./lost.ts";
import { sparingIfLeaving } from "./operator.ts";
import { DOWNGRADES_FROM } from "./upgrades.ts";

/**
 * Timeout for each of these waits. etcd checks member versions every 5 s, and needs one round to adopt the newer
 * version and one to leave it.
 */
const TIMEOUT_MS = 60_000;
const VERSION_TIMEOUT_MS = 2000;
/** The first minor version of etcd 3 that has the Downgrade call, although it can only validate one. */
const VALIDATES_FROM = 5;

type Context = Pick<FaultContext, "cluster" | "prng" | "interrupted">;

/** One condition, which resolves with null if it holds. Any other result, or its error, says what is still missing. */
type Condition = (clientAt: (member: string) => EtcdClient) => Promise<string | null>;

/**
 * Enables a downgrade to the minor version `minor`, and waits until every member has migrated its storage, as etcd's
 * downgrade guide prescribes. Rejects on timeout.
 */
export async function enableDowngrade(minor: number, context: Context): Promise<void> {
  const version = versionOf(minor);
  const names = (): readonly string[] => context.cluster.members.map(({ name }) => name);
  const enable: Condition = async (clientAt) => {
    await clientAt(names()[0] as string).maintenance.downgrade({ action: DowngradeAction.ENABLE, version });
    return null;
  };
  const migrated: Condition = (clientAt) => whyNotStoredAs(version, names().map(clientAt));
  await untilAll([enable, migrated], `timed out preparing the downgrade to etcd ${version}`, context);
}

/**
 * Waits until the cluster has the minor version `minor`, and no downgrade is under way. Rejects on timeout. etcd
 * validates a downgrade by one minor version in exactly that state. Unlike `/version`, that request also reaches a
 * member whose client port serves only gRPC. No member that was upgraded to a release without it has such a port,
 * because 3.3 lacks the flag.
 */
export async function waitForClusterVersion(minor: number, context: Context): Promise<void> {
  const { cluster } = context;
  const validation = { action: DowngradeAction.VALIDATE, version: versionOf(minor - 1) };
  const isAway = (member: string): boolean => isHeld(cluster, member, "down") || isHeld(cluster, member, "paused");
  const present = (): readonly string[] => lastingMemberNames(cluster).filter((member) => !isAway(member));
  const adopted: Condition = async (clientAt) => {
    if (present().length === 0) return "no member is running";
    if (minor < VALIDATES_FROM) return await whyNotReported(versionOf(minor), present(), cluster);
    await Promise.all(present().map((member) => clientAt(member).maintenance.downgrade(validation)));
    return minor < DOWNGRADES_FROM ? null : await whyNotStoredAs(versionOf(minor), present().map(clientAt));
  };
  await untilAll(
    [adopted],
    `the cluster's version did not settle at 3.${minor} within ${TIMEOUT_MS / 1000} s`,
    context,
  );
}

function versionOf(minor: number): string {
  return `3.${minor}.0`;
}

async function whyNotReported(
  version: string,
  members: readonly string[],
  cluster: Context["cluster"],
): Promise<string | null> {
  for (const member of members) {
    const response = await cluster.httpGet(member, "/version", VERSION_TIMEOUT_MS);
    if (response?.status !== 200) return `${member} does not serve /version`;
    const { etcdcluster } = JSON.parse(response.body.toString()) as { readonly etcdcluster?: string };
    if (etcdcluster !== version) return `${member} still reports the cluster version ${etcdcluster}`;
  }
  return null;
}

async function whyNotStoredAs(version: string, clients: readonly EtcdClient[]): Promise<string | null> {
  const statuses = await Promise.all(clients.map(({ maintenance }) => maintenance.status()));
  const late = statuses.find(({ storageVersion }) => storageVersion !== version);
  return late === undefined ? null : `a member's storage version is still ${late.storageVersion}`;
}

/** Polls each condition in turn until it holds, or the run is interrupted. `failure` begins the timeout's message. */
async function untilAll(conditions: readonly Condition[], failure: string, context: Context): Promise<void> {
  const { cluster, prng, interrupted } = context;
  const clients = new Map<string, EtcdClient>();
  const clientAt = (member: string): EtcdClient =>
    getOrAdd(clients, member, () =>
      clientOf([memberOf(cluster, member)?.directClientEndpoint ?? ""], {
        tls: cluster.tls,
        prng: prng.fork(),
        pinned: true,
        interceptors: [sparingIfLeaving(cluster, member)],
        user: cluster.logins?.operator,
      }),
    );
  const untilMs = performance.now() + TIMEOUT_MS;
  try {
    for (const condition of conditions) {
      let missing: string | null = null;
      const holds = async (): Promise<boolean> => {
        // The cluster's version changes only once every member has reported its own.
        requireMembers(
          cluster,
          cluster.members.map(({ name }) => name),
        );
        missing = await condition(clientAt).catch((error: Error) => error.message);
        return missing === null || interrupted.aborted;
      };
      if (!(await pollUntil(holds, { clock: nodeClock, intervalMs: 250, timeoutMs: untilMs - performance.now() })))
        throw new Error(`${failure}: ${missing}`);
    }
  } finally {
    for (const client of clients.values()) client.close();
  }
}
