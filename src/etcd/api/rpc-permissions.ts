/** Whom etcd lets call what, before it looks at keys: who has logged in, or who has the role `root` (its server/etcdserver/api/v3rpc). */
import { AlarmAction, type AlarmRequest, type MemberListRequest } from "../../proto/gen/etcdserverpb.ts";
import { Auth, Cluster, Election, Health, KV, Lease, Lock, Maintenance } from "../../proto/gen/rpc.ts";
import type { ServedCallers } from "./backend-interfaces.ts";

type Rank = Parameters<ServedCallers["authorize"]>[1];

const OPEN: ReadonlySet<string> = pathsOf(Health.Check, Health.Watch, Auth.Authenticate);
const USER: ReadonlySet<string> = pathsOf(
  ...[Cluster.MemberList, Maintenance.Status],
  // Who brings no lease is granted one.
  ...[Lock.Lock, Election.Campaign],
  ...[Lease.LeaseGrant, Lease.LeaseRevoke, Lease.LeaseTimeToLive, Lease.LeaseLeases],
);
/** Who changes users and roles needs that role, too, but is asked where the change is applied. */
const ROOT: ReadonlySet<string> = pathsOf(
  ...[Cluster.MemberAdd, Cluster.MemberRemove, Cluster.MemberUpdate, Cluster.MemberPromote],
  ...[Maintenance.Defragment, Maintenance.Hash, Maintenance.HashKV, Maintenance.MoveLeader, Maintenance.Downgrade],
  KV.Compact,
);

/** Looked up once, not for each call. Undefined: callers of the method are never asked who they are. */
export function ranksOf(path: string): (request: unknown) => Rank | undefined {
  if (path === Maintenance.Alarm.path)
    return (request) => ((request as AlarmRequest).action === AlarmAction.GET ? "user" : "root");
  const rank = USER.has(path) ? "user" : ROOT.has(path) ? "root" : OPEN.has(path) ? undefined : null;
  return () => rank;
}

/**
 * These act on the caller's name or rank alone, so a lagging member would accept a token that has ended. They need a quorum
 * anyway. Snapshot and Defragment are not among them, because they must work without one.
 */
const LINEARIZABLE: ReadonlySet<string> = pathsOf(
  ...[Cluster.MemberAdd, Cluster.MemberRemove, Cluster.MemberUpdate, Cluster.MemberPromote],
  ...[KV.Compact, Lease.LeaseRevoke, Maintenance.Alarm, Maintenance.Downgrade, Maintenance.MoveLeader],
  ...[Auth.AuthEnable, Auth.AuthDisable, Auth.AuthStatus],
  ...[Auth.UserAdd, Auth.UserDelete, Auth.UserChangePassword, Auth.UserGrantRole, Auth.UserRevokeRole],
  ...[Auth.RoleAdd, Auth.RoleDelete, Auth.RoleGrantPermission, Auth.RoleRevokePermission],
);

/** Whether the caller of a request is checked after a read barrier. Looked up once, not for each call. */
export function checkedAfterBarrier(path: string): (request: unknown) => boolean {
  if (path === Cluster.MemberList.path) return (request) => (request as MemberListRequest).linearizable;
  const isLinearizable = LINEARIZABLE.has(path);
  return () => isLinearizable;
}

function pathsOf(...methods: readonly { readonly path: string }[]): ReadonlySet<string> {
  return new Set(methods.map(({ path }) => path));
}
