/** Sends the requests that name no key. All but `HARMFUL_KINDS` change nothing if a store wrongly serves them. */
import { PermissionType } from "../../../../../proto/gen/authpb.ts";
import {
  AlarmAction,
  AlarmRequest,
  AlarmType,
  AuthUserAddRequest,
  DowngradeAction,
} from "../../../../../proto/gen/etcdserverpb.ts";
import { Auth, Cluster, Health, KV, Maintenance } from "../../../../../proto/gen/rpc.ts";
import type { ClusterKind } from "../../../../model/permissions.ts";
import { bytesOfRange } from "../../../call-messages.ts";
import type { ApiClient, Ending } from "../client.ts";

/** What the requests refer to in the cluster. */
export interface Subjects {
  /** The restricted user, its password, and one of its permanent roles. */
  readonly user: string;
  readonly password: string;
  readonly role: string;
  /** The peer URLs of a member. No other member can be given them, so a request with them is refused. */
  readonly peerUrls: readonly string[];
}

/** The ID of no member and no lease. */
export const ABSENT_ID = 0x6661_756c_746c_696en;
const ABSENT_ROLE = "faultline-absent";
const ROOT = "root";
/** Hashing a password takes long on a busy host. */
const HASH_TIMEOUT_MS = 10_000;

type Sender = (client: ApiClient, subjects: Subjects) => Promise<Ending>;

export const CLUSTER_SENDERS: Readonly<Record<ClusterKind, Sender>> = {
  compact: (client) => client.unary(KV.Compact, { revision: Number.MAX_SAFE_INTEGER, physical: false }),

  members: (client) => client.unary(Cluster.MemberList, { linearizable: false }),
  "member-add": (client, { peerUrls }) => client.unary(Cluster.MemberAdd, { peerUrls, isLearner: true }),
  "member-remove": (client) => client.unary(Cluster.MemberRemove, { id: ABSENT_ID }),
  "member-update": (client, { peerUrls }) => client.unary(Cluster.MemberUpdate, { id: ABSENT_ID, peerUrls }),
  "member-promote": (client) => client.unary(Cluster.MemberPromote, { id: ABSENT_ID }),

  alarms: (client) => client.unary(Maintenance.Alarm, AlarmRequest.create({})),
  "alarm-disarm": (client) =>
    client.unary(Maintenance.Alarm, { action: AlarmAction.DEACTIVATE, memberId: ABSENT_ID, alarm: AlarmType.NOSPACE }),
  status: (client) => client.unary(Maintenance.Status, {}),
  defragment: (client) => client.unary(Maintenance.Defragment, {}),
  hash: (client) => client.unary(Maintenance.Hash, {}),
  "hash-kv": (client) => client.unary(Maintenance.HashKV, { revision: 0 }),
  snapshot: (client) => client.firstResponse(Maintenance.Snapshot, {}),
  "move-leader": (client) => client.unary(Maintenance.MoveLeader, { targetId: ABSENT_ID }),
  downgrade: (client) => client.unary(Maintenance.Downgrade, { action: DowngradeAction.VALIDATE, version: "1.0.0" }),

  "auth-enable": (client) => client.unary(Auth.AuthEnable, {}),
  "auth-disable": (client) => client.unary(Auth.AuthDisable, {}),
  "auth-status": (client) => client.unary(Auth.AuthStatus, {}),
  login: (client, { user, password }) => logIn(client, user, password),
  "login-with-wrong-password": (client, { user, password }) => logIn(client, user, `${password}-wrong`),
  "login-with-empty-password": (client) => logIn(client, ROOT, ""),

  // Go etcd would hash a password before it authorizes the request.
  "user-add": (client, { user }) =>
    client.unary(Auth.UserAdd, AuthUserAddRequest.create({ name: user, options: { noPassword: true } })),
  "user-get": (client) => client.unary(Auth.UserGet, { name: ROOT }),
  "get-own-user": (client, { user }) => client.unary(Auth.UserGet, { name: user }),
  "user-list": (client) => client.unary(Auth.UserList, {}),
  // Root cannot be deleted. "User name not found" would prove nothing, since old releases say that of the caller too.
  "user-delete": (client) => client.unary(Auth.UserDelete, { name: ROOT }),
  "change-own-password": (client, { user, password }) =>
    client.unary(Auth.UserChangePassword, { name: user, password, hashedPassword: "" }, HASH_TIMEOUT_MS),
  "user-grant-role": (client, { user }) => client.unary(Auth.UserGrantRole, { user, role: ABSENT_ROLE }),
  "grant-root": (client, { user }) => client.unary(Auth.UserGrantRole, { user, role: ROOT }),
  "user-revoke-role": (client, { user }) => client.unary(Auth.UserRevokeRole, { name: user, role: ABSENT_ROLE }),

  "role-add": (client, { role }) => client.unary(Auth.RoleAdd, { name: role }),
  "role-get": (client) => client.unary(Auth.RoleGet, { role: ABSENT_ROLE }),
  "get-own-role": (client, { role }) => client.unary(Auth.RoleGet, { role }),
  "role-list": (client) => client.unary(Auth.RoleList, {}),
  "role-delete": (client) => client.unary(Auth.RoleDelete, { role: ABSENT_ROLE }),
  "role-grant-permission": (client) => {
    const perm = { permType: PermissionType.READ, ...bytesOfRange({ key: "key" }) };
    return client.unary(Auth.RoleGrantPermission, { name: ABSENT_ROLE, perm });
  },
  "role-revoke-permission": (client) =>
    client.unary(Auth.RoleRevokePermission, { role: ABSENT_ROLE, ...bytesOfRange({ key: "key" }) }),

  "health-check": (client) => client.unary(Health.Check, { service: "" }),
  "health-watch": (client) => client.firstResponse(Health.Watch, { service: "" }),
};

function logIn(client: ApiClient, name: string, password: string): Promise<Ending> {
  return client.unary(Auth.Authenticate, { name, password }, HASH_TIMEOUT_MS);
}
