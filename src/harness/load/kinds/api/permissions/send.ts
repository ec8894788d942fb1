/** Sends a request whose authorization is checked, and tells whether the store let it through. */
import { AlarmRequest, LeaseGrantRequest, LeaseTimeToLiveRequest } from "../../../../../proto/gen/etcdserverpb.ts";
import { Auth, Cluster, Election, KV, Lease, Lock, Maintenance } from "../../../../../proto/gen/rpc.ts";
import { classifyError, type ErrorClass, ETCD_MESSAGES } from "../../../../model/etcd-errors.ts";
import type { LeaseRecord } from "../../../../model/history.ts";
import type { GuardedRequest } from "../../../../model/permissions.ts";
import { deleteRequest, leaseId, rangeRequest } from "../../../call-messages.ts";
import type { ApiClient, Ending } from "../client.ts";

const SERVED: Ending = { kind: "ok" };
/** A lease that has ended has no keys to guard, so the response says nothing about rights. */
const LEASE_ENDED: Ending = { kind: "failed", reason: ETCD_MESSAGES.leaseNotFound };

/**
 * Requests that the reference model follows are recorded as usual. The others are chosen to change nothing if a store
 * wrongly serves them, except for `grant-root` and an open-ended delete. `user` is the restricted user's name.
 */
export async function sendGuarded(client: ApiClient, request: GuardedRequest, user: string): Promise<Ending> {
  switch (request.kind) {
    case "range":
      return await (request.rangeEnd === "\0" ? client.unary(KV.Range, rangeRequest(request)) : client.call(request));
    case "delete":
      // An open range is always forbidden. With an unknown outcome, it would explain the loss of other workloads' keys.
      if (request.rangeEnd === "\0") return await client.unary(KV.DeleteRange, deleteRequest(request));
      return await client.call(request);
    case "put":
    case "txn":
      return await client.call(request);
    case "watch":
      return await client.tryWatch(request);
    case "range-stream":
      return await client.firstResponse(KV.RangeStream, rangeRequest({ ...request, kind: "range" }));
    case "unlock":
      return await client.unary(Lock.Unlock, { key: Buffer.from(request.key) });
    case "election-leader": {
      const name = Buffer.from(request.key.slice(0, -1));
      return servedWith("no-election-leader", await client.unary(Election.Leader, { name }));
    }
    case "lease-grant": {
      const grant = LeaseGrantRequest.create({ ttl: Number.MAX_SAFE_INTEGER });
      const sent = await client.unary(Lease.LeaseGrant, grant);
      return sent.kind !== "ok" && classifyError(sent.reason) === "lease-ttl-too-large" ? SERVED : sent;
    }
    case "lease-keepalive":
      return whileAlive(await client.keepAlive(request.lease));
    case "lease-time-to-live":
      return await client.unary(Lease.LeaseTimeToLive, LeaseTimeToLiveRequest.create({ id: leaseId(request.lease) }));
    case "lease-keys":
      return whileAlive(await client.timeToLive(request.lease));
    case "lease-list": {
      const sent = await client.unary(Lease.LeaseLeases, {});
      const isMissing = sent.kind === "ok" && sent.response.leases.every(({ id }) => id !== leaseId(request.lease));
      return isMissing ? LEASE_ENDED : sent;
    }
    case "lease-revoke":
      return await client.revoke(request.lease);
    case "compact": {
      const sent = await client.unary(KV.Compact, { revision: Number.MAX_SAFE_INTEGER, physical: false });
      return servedWith("future-revision", sent);
    }
    case "snapshot":
      return await client.firstResponse(Maintenance.Snapshot, {});
    case "hash":
      return await client.unary(Maintenance.Hash, {});
    case "hash-kv":
      return await client.unary(Maintenance.HashKV, { revision: 0 });
    case "user-list":
      return await client.unary(Auth.UserList, {});
    case "grant-root":
      return await client.unary(Auth.UserGrantRole, { user, role: "root" });
    case "member-list":
      return await client.unary(Cluster.MemberList, { linearizable: false });
    case "alarm-list":
      return await client.unary(Maintenance.Alarm, AlarmRequest.create({}));
  }
}

/** Counts as served an error that only the execution of the request can cause. */
function servedWith(error: ErrorClass, sent: Ending): Ending {
  return sent.kind !== "ok" && classifyError(sent.reason) === error ? SERVED : sent;
}

function whileAlive(outcome: LeaseRecord["outcome"]): Ending {
  return outcome.kind === "ok" && outcome.ttlSeconds <= 0 ? LEASE_ENDED : outcome;
}
