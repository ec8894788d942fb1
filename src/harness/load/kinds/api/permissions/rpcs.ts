/** Says which requests test the authorization of each RPC, and in which order the sweep sends them. */
import type * as services from "../../../../../proto/gen/rpc.ts";
import type { SentKind } from "../../../../model/permissions.ts";

/** The service Peer is not served to clients. */
type ClientServices = Omit<typeof services, "Peer">;

type RequestsByRpc = {
  readonly [Service in keyof ClientServices]: Readonly<
    Record<keyof ClientServices[Service], readonly [SentKind, ...SentKind[]]>
  >;
};

/** A new RPC does not compile without a request here, nor a new request without its rights in the check `auth`. */
export const REQUESTS_BY_RPC: RequestsByRpc = {
  KV: {
    Range: ["range"],
    RangeStream: ["range-stream"],
    Put: ["put"],
    DeleteRange: ["delete"],
    Txn: ["txn"],
    Compact: ["compact"],
  },
  Watch: { Watch: ["watch"] },
  Lease: {
    LeaseGrant: ["lease-grant"],
    LeaseRevoke: ["lease-revoke"],
    LeaseKeepAlive: ["lease-keepalive"],
    LeaseTimeToLive: ["lease-time-to-live", "lease-keys"],
    LeaseLeases: ["lease-list"],
  },
  Cluster: {
    MemberAdd: ["member-add"],
    MemberRemove: ["member-remove"],
    MemberUpdate: ["member-update"],
    MemberList: ["members"],
    MemberPromote: ["member-promote"],
  },
  Maintenance: {
    Alarm: ["alarms", "alarm-disarm"],
    Status: ["status"],
    Defragment: ["defragment"],
    Hash: ["hash"],
    HashKV: ["hash-kv"],
    Snapshot: ["snapshot"],
    MoveLeader: ["move-leader"],
    Downgrade: ["downgrade"],
  },
  Auth: {
    AuthEnable: ["auth-enable"],
    AuthDisable: ["auth-disable"],
    AuthStatus: ["auth-status"],
    Authenticate: ["login", "login-with-wrong-password", "login-with-empty-password"],
    UserAdd: ["user-add"],
    UserGet: ["user-get", "get-own-user"],
    UserList: ["user-list"],
    UserDelete: ["user-delete"],
    UserChangePassword: ["change-own-password"],
    UserGrantRole: ["user-grant-role", "grant-root"],
    UserRevokeRole: ["user-revoke-role"],
    RoleAdd: ["role-add"],
    RoleGet: ["role-get", "get-own-role"],
    RoleList: ["role-list"],
    RoleDelete: ["role-delete"],
    RoleGrantPermission: ["role-grant-permission"],
    RoleRevokePermission: ["role-revoke-permission"],
  },
  Health: { Check: ["health-check"], Watch: ["health-watch"] },
  Election: {
    Campaign: ["election-campaign"],
    Proclaim: ["election-proclaim"],
    Leader: ["election-leader"],
    Observe: ["election-observe"],
    Resign: ["election-resign"],
  },
  Lock: { Lock: ["lock"], Unlock: ["unlock"] },
};

/** The requests that take effect if a store wrongly serves them, the least harmful first. */
export const HARMFUL_KINDS: readonly SentKind[] = ["defragment", "change-own-password", "grant-root", "auth-disable"];

export const HARMLESS_KINDS: readonly SentKind[] = Object.values(REQUESTS_BY_RPC)
  .flatMap((service) => Object.values<readonly SentKind[]>(service).flat())
  .filter((kind) => !HARMFUL_KINDS.includes(kind));
