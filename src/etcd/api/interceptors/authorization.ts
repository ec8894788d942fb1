/**
 * The interceptor that identifies the caller, and checks the role that each RPC requires before any per-key permission
 * check: an authenticated user, or root. Mirrors etcd's server/etcdserver/api/v3rpc.
 */
import type { InterceptedCall, Interceptor, Refusal } from "../../../grpc/interceptors.ts";
import { AlarmAction, type AlarmRequest, type MemberListRequest } from "../../../proto/gen/etcdserverpb.ts";
import { Auth, Cluster, Election, Health, KV, Lease, Lock, Maintenance } from "../../../proto/gen/rpc.ts";
import type { EtcdError } from "../../errors.ts";
import { type Authorizer, grpcErrorOf } from "../backend-interfaces.ts";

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
 * Sets `call.user`, and refuses unary calls without the required role. A stream is only identified: its handler
 * authorizes each request on it, because tokens and permissions change while it is open.
 */
export function authorize(callers: Authorizer): Interceptor {
  const identify = (call: InterceptedCall, error: EtcdError | null): Refusal => {
    call.user = callers.of(call).username;
    return error === null ? null : grpcErrorOf(error);
  };
  const admitStream = (call: InterceptedCall): Refusal | Promise<Refusal> => {
    const verifying = callers.verifyToken(call);
    return verifying instanceof Promise ? verifying.then(() => identify(call, null)) : identify(call, null);
  };
  return ({ path, requestStream, responseStream }) => {
    if (OPEN.has(path)) return null;
    if (requestStream || responseStream) return { admit: admitStream };
    const roleOf = requiredRoleOf(path);
    const isLinearizable = checkedAfterBarrier(path);
    return {
      admit(call, request) {
        const denied = callers.authorize(call, roleOf(request), isLinearizable(request));
        return denied instanceof Promise ? denied.then((error) => identify(call, error)) : identify(call, denied);
      },
    };
  };
}

/** Returns a function that gives the role a request requires, or null if only per-key permissions apply. */
function requiredRoleOf(path: string): (request: unknown) => RequiredRole {
  if (path === Maintenance.Alarm.path)
    return (request) => ((request as AlarmRequest).action === AlarmAction.GET ? "user" : "root");
  const role = USER.has(path) ? "user" : ROOT.has(path) ? "root" : null;
  return () => role;
}

/** Returns a function that tells whether a request is authorized after a read barrier. */
function checkedAfterBarrier(path: string): (request: unknown) => boolean {
  if (path === Cluster.MemberList.path) return (request) => (request as MemberListRequest).linearizable;
  const isLinearizable = LINEARIZABLE.has(path);
  return () => isLinearizable;
}

function pathsOf(...methods: readonly { readonly path: string }[]): ReadonlySet<string> {
  return new Set(methods.map(({ path }) => path));
}
