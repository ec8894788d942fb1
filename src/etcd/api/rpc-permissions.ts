/**
 * The role that each RPC requires before any per-key permission check: an authenticated user, or root. Mirrors etcd's
 * server/etcdserver/api/v3rpc.
 */
import { AlarmAction, type AlarmRequest, type MemberListRequest } from "../../proto/gen/etcdserverpb.ts";
import { Auth, Cluster, Election, Health, KV, Lease, Lock, Maintenance } from "../../proto/gen/rpc.ts";
import type { Authorizer } from "./backend-interfaces.ts";

type RequiredRole = Parameters<Authorizer["authorize"]>[1];

const OPEN: ReadonlySet<string> = pathsOf(Health.Check, Health.Watch, Auth.Authenticate);
const USER: ReadonlySet<string> = pathsOf(
  Cluster.MemberList,
  Maintenance.Status,
  // Lock and Campaign grant a lease if the request has none, so they need the same role as LeaseGrant.
  Lock.Lock,
  Election.Campaign,
  Lease.LeaseGrant,
  Lease.LeaseRevoke,
  Lease.LeaseTimeToLive,
  Lease.LeaseLeases,
);
/** Methods that require root. Changes to users and roles do too, but are checked when they are applied. */
const ROOT: ReadonlySet<string> = pathsOf(
  Cluster.MemberAdd,
  Cluster.MemberRemove,
  Cluster.MemberUpdate,
  Cluster.MemberPromote,
  Maintenance.Defragment,
  Maintenance.Hash,
  Maintenance.HashKV,
  Maintenance.MoveLeader,
  Maintenance.Downgrade,
  KV.Compact,
);

/**
 * Returns a function that gives the role a request requires: undefined if the method is never authenticated, null if
 * only per-key permissions apply. Call it once per method, not per request.
 */
export function requiredRoleOf(path: string): (request: unknown) => RequiredRole | undefined {
  if (path === Maintenance.Alarm.path)
    return (request) => ((request as AlarmRequest).action === AlarmAction.GET ? "user" : "root");
  const role = USER.has(path) ? "user" : ROOT.has(path) ? "root" : OPEN.has(path) ? undefined : null;
  return () => role;
}

/**
 * Methods that are authorized after a read barrier. They check only the caller's identity, so a lagging member would
 * otherwise accept a revoked token, and they need a quorum anyway. Snapshot and Defragment are excluded, because they
 * must work without one.
 */
const LINEARIZABLE: ReadonlySet<string> = pathsOf(
  Cluster.MemberAdd,
  Cluster.MemberRemove,
  Cluster.MemberUpdate,
  Cluster.MemberPromote,
  KV.Compact,
  Lease.LeaseRevoke,
  Maintenance.Alarm,
  Maintenance.Downgrade,
  Maintenance.MoveLeader,
  Auth.AuthEnable,
  Auth.AuthDisable,
  Auth.AuthStatus,
  Auth.UserAdd,
  Auth.UserDelete,
  Auth.UserChangePassword,
  Auth.UserGrantRole,
  Auth.UserRevokeRole,
  Auth.RoleAdd,
  Auth.RoleDelete,
  Auth.RoleGrantPermission,
  Auth.RoleRevokePermission,
);

/**
 * Returns a function that tells whether a request is authorized after a read barrier. Call it once per method, not per
 * request.
 */
export function checkedAfterBarrier(path: string): (request: unknown) => boolean {
  if (path === Cluster.MemberList.path) return (request) => (request as MemberListRequest).linearizable;
  const isLinearizable = LINEARIZABLE.has(path);
  return () => isLinearizable;
}

function pathsOf(...methods: readonly { readonly path: string }[]): ReadonlySet<string> {
  return new Set(methods.map(({ path }) => path));
}
