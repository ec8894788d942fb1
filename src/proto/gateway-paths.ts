/** Maps the JSON gateway's URL paths to gRPC methods. */
import type { Method } from "../base/codec.ts";
import { Auth, Cluster, Election, KV, Lease, Lock, Maintenance, Watch } from "./gen/rpc.ts";

// biome-ignore lint/suspicious/noExplicitAny: each method has different message types.
type AnyMethod = Method<any, any>;

/**
 * Paths below `/v3/`, from the HTTP options in etcd's api/etcdserverpb/rpc.proto, v3lock.proto and v3election.proto.
 */
const PATHS: Readonly<Record<string, AnyMethod>> = {
  "kv/range": KV.Range,
  "kv/put": KV.Put,
  "kv/deleterange": KV.DeleteRange,
  "kv/txn": KV.Txn,
  "kv/compaction": KV.Compact,
  watch: Watch.Watch,
  "lease/grant": Lease.LeaseGrant,
  "lease/revoke": Lease.LeaseRevoke,
  "kv/lease/revoke": Lease.LeaseRevoke,
  "lease/keepalive": Lease.LeaseKeepAlive,
  "lease/timetolive": Lease.LeaseTimeToLive,
  "kv/lease/timetolive": Lease.LeaseTimeToLive,
  "lease/leases": Lease.LeaseLeases,
  "kv/lease/leases": Lease.LeaseLeases,
  "cluster/member/add": Cluster.MemberAdd,
  "cluster/member/remove": Cluster.MemberRemove,
  "cluster/member/update": Cluster.MemberUpdate,
  "cluster/member/list": Cluster.MemberList,
  "cluster/member/promote": Cluster.MemberPromote,
  "maintenance/alarm": Maintenance.Alarm,
  "maintenance/status": Maintenance.Status,
  "maintenance/defragment": Maintenance.Defragment,
  "maintenance/hash": Maintenance.Hash,
  "maintenance/hashkv": Maintenance.HashKV,
  "maintenance/snapshot": Maintenance.Snapshot,
  "maintenance/transfer-leadership": Maintenance.MoveLeader,
  "maintenance/downgrade": Maintenance.Downgrade,
  "auth/enable": Auth.AuthEnable,
  "auth/disable": Auth.AuthDisable,
  "auth/status": Auth.AuthStatus,
  "auth/authenticate": Auth.Authenticate,
  "auth/user/add": Auth.UserAdd,
  "auth/user/get": Auth.UserGet,
  "auth/user/list": Auth.UserList,
  "auth/user/delete": Auth.UserDelete,
  "auth/user/changepw": Auth.UserChangePassword,
  "auth/user/grant": Auth.UserGrantRole,
  "auth/user/revoke": Auth.UserRevokeRole,
  "auth/role/add": Auth.RoleAdd,
  "auth/role/get": Auth.RoleGet,
  "auth/role/list": Auth.RoleList,
  "auth/role/delete": Auth.RoleDelete,
  "auth/role/grant": Auth.RoleGrantPermission,
  "auth/role/revoke": Auth.RoleRevokePermission,
  "lock/lock": Lock.Lock,
  "lock/unlock": Lock.Unlock,
  "election/campaign": Election.Campaign,
  "election/proclaim": Election.Proclaim,
  "election/leader": Election.Leader,
  "election/observe": Election.Observe,
  "election/resign": Election.Resign,
};

/** Returns the method served at `path`, or null. `/v3beta/` is the prefix that etcd 3.3 clients use. */
export function methodAt(path: string): AnyMethod | null {
  const name = /^\/v3(?:beta)?\/(.*)$/.exec(path)?.[1] ?? "";
  return Object.hasOwn(PATHS, name) ? (PATHS[name] as AnyMethod) : null;
}

/** Returns the first path at which the method is served, or null if the gateway does not have it. */
export function gatewayPathOf({ path }: Pick<AnyMethod, "path">): string | null {
  const name = Object.keys(PATHS).find((one) => PATHS[one]?.path === path);
  return name === undefined ? null : `/v3/${name}`;
}
