/** Says what each administrative request does to the entries of a cluster's metadata. */

import type { Method } from "../../../base/codec.ts";
import { AlarmAction, AlarmType } from "../../../proto/gen/etcdserverpb.ts";
import { Auth, Cluster, Maintenance } from "../../../proto/gen/rpc.ts";
import { ABSENT, type MetadataSection, PRESENT } from "../../model/metadata.ts";
import { ROOT } from "../credentials.ts";
import {
  AUTHENTICATION,
  alarmEntry,
  authenticationValue,
  memberEntry,
  memberValue,
  peerUrlsEntry,
  permissionEntry,
  permissionValue,
  roleEntry,
  urlsValue,
  userEntry,
  userRoleEntry,
} from "./entries.ts";

export interface Change {
  readonly section: MetadataSection;
  readonly entry: string;
  readonly value: string;
  /** The entries whose deletion deletes this one too. */
  readonly owners?: readonly string[];
}

/** `response` is null until the request has been acknowledged. */
type ChangesOf<Request = unknown, Response = unknown> = (request: Request, response: Response | null) => Change[];

/** By the path of the gRPC method. A method that is not listed changes no entry. */
export const CHANGES: ReadonlyMap<string, ChangesOf> = new Map([
  row(Cluster.MemberAdd, (request, response) => {
    const id = response?.member?.id;
    return id === undefined ? [] : [member(id, memberValue(request)), peerUrls(id, request.peerUrls)];
  }),
  row(Cluster.MemberPromote, ({ id }) => [member(id, memberValue({ isLearner: false }))]),
  row(Cluster.MemberRemove, ({ id }) => [member(id, ABSENT)]),
  row(Cluster.MemberUpdate, (request) => [peerUrls(request.id, request.peerUrls)]),
  row(Maintenance.Alarm, (request) => {
    if (request.action === AlarmAction.GET || request.alarm === AlarmType.NONE) return [];
    // A member may raise a disarmed alarm again at any time.
    const values = request.action === AlarmAction.ACTIVATE ? [PRESENT] : [ABSENT, PRESENT];
    return values.map((value) => ({ section: "alarms", entry: alarmEntry(request), value }));
  }),
  row(Auth.UserAdd, ({ name }) => [{ section: "users", entry: userEntry(name), value: PRESENT }]),
  row(Auth.UserDelete, ({ name }) => [{ section: "users", entry: userEntry(name), value: ABSENT }]),
  row(Auth.UserGrantRole, ({ user, role }) => [userRole(user, role, PRESENT)]),
  row(Auth.UserRevokeRole, ({ name, role }) => [userRole(name, role, ABSENT)]),
  row(Auth.RoleAdd, ({ name }) => [{ section: "roles", entry: roleEntry(name), value: PRESENT }]),
  row(Auth.RoleDelete, ({ role }) => [{ section: "roles", entry: roleEntry(role), value: ABSENT }]),
  row(Auth.RoleGrantPermission, ({ name, perm }) =>
    perm === null ? [] : permission(name, permissionEntry(name, perm), permissionValue(perm)),
  ),
  row(Auth.RoleRevokePermission, (request) => permission(request.role, permissionEntry(request.role, request), ABSENT)),
  row(Auth.AuthEnable, () => [authentication(true)]),
  row(Auth.AuthDisable, () => [authentication(false)]),
]);

function row<Request, Response>(
  method: Method<Request, Response>,
  changesOf: ChangesOf<Request, Response>,
): readonly [string, ChangesOf] {
  return [method.path, changesOf as ChangesOf];
}

function member(id: bigint, value: string): Change {
  return { section: "membership", entry: memberEntry(id), value };
}

function peerUrls(id: bigint, urls: readonly string[]): Change {
  return { section: "membership", entry: peerUrlsEntry(id), value: urlsValue(urls), owners: [memberEntry(id)] };
}

function userRole(user: string, role: string, value: string): Change {
  return { section: "users", entry: userRoleEntry(user, role), value, owners: [userEntry(user), roleEntry(role)] };
}

/** The permissions of the role root are not read. */
function permission(role: string, entry: string, value: string): Change[] {
  return role === ROOT ? [] : [{ section: "roles", entry, value, owners: [roleEntry(role)] }];
}

function authentication(isEnabled: boolean): Change {
  return { section: "auth status", entry: AUTHENTICATION, value: authenticationValue(isEnabled) };
}
