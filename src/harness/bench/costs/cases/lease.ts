/** The cases of the Lease service. Those that name an existing lease use the large one. */
import { Lease } from "../../../../proto/gen/rpc.ts";
import type { LeaseRequest } from "../../../model/costs.ts";
import { check, grantLease, keyAt, keysUnder, revisionOf, sendAll, TTL_SECONDS } from "../requests.ts";
import { LEASES, putAll, SMALL_VALUE } from "../store.ts";
import { type Round, reading, type Send, type Work } from "./work.ts";

const REVOKED_KEYS = 10;

function revokeOf({ connection }: Round, ids: readonly bigint[]): Send {
  return async (index) => revisionOf(await connection.call(Lease.LeaseRevoke, { id: ids[index] as bigint }));
}

function grant(round: Round): Send {
  const ids: bigint[] = [];
  round.afterwards(() => sendAll(ids.length, revokeOf(round, ids)));
  return async () => ids.push(await grantLease(round.connection));
}

async function revoke(round: Round): Promise<Send> {
  const { connection, count, prefix } = round;
  const ids = await sendAll(count, async (index) => {
    const id = await grantLease(connection);
    await putAll(connection, keysUnder(keyAt(prefix, index), REVOKED_KEYS), SMALL_VALUE, id);
    return id;
  });
  return revokeOf(round, ids);
}

function keepAlive({ store, connection, afterwards }: Round): Send {
  const stream = connection.stream(Lease.LeaseKeepAlive);
  afterwards(() => stream.cancel());
  return async () => {
    stream.send({ id: store.largeLease });
    check("TTL", (await stream.next()).ttl, TTL_SECONDS);
  };
}

function timeToLive({ store, connection }: Round, withKeys: boolean): Send {
  return async () => {
    const { grantedTtl, keys } = await connection.call(Lease.LeaseTimeToLive, { id: store.largeLease, keys: withKeys });
    check("grantedTTL", grantedTtl, TTL_SECONDS);
    check("the number of keys", keys.length, withKeys ? store.settings.leaseKeys : 0);
  };
}

function listLeases({ store, connection }: Round): Send {
  return async () => {
    const { leases } = await connection.call(Lease.LeaseLeases, {});
    // Extra leases are allowed, because a build that refuses revocations keeps those of earlier cases.
    check("the number of leases", Math.min(leases.length, store.settings.leases), store.settings.leases);
  };
}

export const LEASE_WORK: Readonly<Record<LeaseRequest, Work>> = {
  grant: { requires: [...LEASES, "lease.revoke"], prepare: grant },
  revoke: { requires: [...LEASES, "lease.revoke"], countMax: 200, prepare: revoke },
  ...reading({
    keepalive: { requires: [...LEASES, "lease.keep-alive"], prepare: keepAlive },
    "keepalive-follower": { requires: [...LEASES, "lease.keep-alive"], viaFollower: true, prepare: keepAlive },
    "time-to-live": { requires: [...LEASES, "lease.time-to-live"], prepare: (round) => timeToLive(round, false) },
    "time-to-live-follower": {
      requires: [...LEASES, "lease.time-to-live"],
      viaFollower: true,
      prepare: (round) => timeToLive(round, false),
    },
    "time-to-live-keys": { requires: [...LEASES, "lease.time-to-live"], prepare: (round) => timeToLive(round, true) },
    leases: { requires: [...LEASES, "lease.list"], prepare: listLeases },
  }),
};
