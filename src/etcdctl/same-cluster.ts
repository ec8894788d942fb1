/** Finds out whether two clients reach the same cluster, whatever their addresses are. */
import type { Prng } from "../base/prng.ts";
import type { EtcdClient } from "../client/client.ts";

/** The lease must outlast the probe, and expires if it cannot be revoked. */
const PROBE_TTL_SECONDS = 600;

/**
 * Grants a lease with a random ID at `destination`, and looks for it at `source`. Equal cluster IDs prove nothing,
 * because they are derived from the flags, and so are the same for all clusters with default settings. A lease changes
 * neither a key nor the revision, and needs no permission. The source is only read, and must allow that for `key`.
 * Rejects with GrpcError.
 */
export async function isSameCluster(
  source: EtcdClient,
  destination: EtcdClient,
  key: Uint8Array,
  prng: Prng,
): Promise<boolean> {
  const randomBits = (): bigint => BigInt(Math.floor(prng.float() * 2 ** 31));
  const request = { id: (randomBits() << 31n) | randomBits(), ttl: PROBE_TTL_SECONDS };
  const { id, header } = await destination.lease.grant(request);
  try {
    // The linearizable read also makes a member of the same cluster apply the grant.
    const read = await source.kv.range({ key });
    if (read.header?.clusterId !== header?.clusterId) return false;
    return (await source.lease.timeToLive({ id })).grantedTtl > 0;
  } finally {
    await destination.lease.revoke(id).catch(() => {});
  }
}
