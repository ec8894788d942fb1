/** Tells the calls that need a leader from those that a member serves from its own state. */
import type { MemberListRequest, RangeRequest, TxnRequest } from "../proto/gen/etcdserverpb.ts";
import { Cluster, KV, Lease, Maintenance } from "../proto/gen/rpc.ts";

const LOCAL: ReadonlySet<string> = new Set(
  [Maintenance.Status, Maintenance.Hash, Maintenance.HashKV, Maintenance.Defragment, Lease.LeaseLeases].map(
    ({ path }) => path,
  ),
);

/** Whether a member serves every request to the method at `path` from its own state. */
export function isLocalMethod(path: string): boolean {
  return LOCAL.has(path);
}

/** Whether a member can serve this request to the method at `path` only with a leader. */
export function needsLeader(path: string, request: unknown): boolean {
  switch (path) {
    case KV.Put.path:
      return true;
    case KV.Range.path:
      return !(request as RangeRequest).serializable;
    case KV.Txn.path:
      return !isSerializable(request as TxnRequest);
    case Cluster.MemberList.path:
      return (request as MemberListRequest).linearizable;
    default:
      return !isLocalMethod(path);
  }
}

/** etcd serves a transaction locally if all its operations are serializable reads. */
function isSerializable({ success, failure }: TxnRequest): boolean {
  const isLocal = ({ request }: TxnRequest["success"][number]): boolean =>
    request?.kind === "requestRange" && request.value.serializable;
  return success.every(isLocal) && failure.every(isLocal);
}
