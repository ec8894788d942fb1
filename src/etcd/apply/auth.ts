import type { LogIndex } from "../../base/ids.ts";
import type { AuthenticateResponse, InternalRaftRequest } from "../../proto/gen/etcdserverpb.ts";
import type { Users } from "../auth/users.ts";
import type { EtcdError } from "../errors.ts";

/** Carries out a command about users and roles: null, or why not; undefined: it is about something else. */
export function applyAuth(users: Users, command: InternalRaftRequest): EtcdError | null | undefined {
  const refusal = change(users, command);
  if (refusal === null) users.announce(command);
  return refusal;
}

function change(users: Users, command: InternalRaftRequest): EtcdError | null | undefined {
  const { authUserAdd, authUserDelete, authUserChangePassword, authUserGrantRole, authUserRevokeRole } = command;
  const { authRoleAdd, authRoleDelete, authRoleGrantPermission, authRoleRevokePermission } = command;
  if (command.authEnable !== null) return users.enable();
  if (command.authDisable !== null) return users.disable();
  if (authUserAdd !== null) {
    const { name, options, hashedPassword } = authUserAdd;
    return users.addUser(name, options?.noPassword ? null : Buffer.from(hashedPassword, "base64"));
  }
  if (authUserDelete !== null) return users.deleteUser(authUserDelete.name);
  if (authUserChangePassword !== null) {
    const { name, hashedPassword } = authUserChangePassword;
    return users.changePassword(name, Buffer.from(hashedPassword, "base64"));
  }
  if (authUserGrantRole !== null) return users.grantRole(authUserGrantRole.user, authUserGrantRole.role);
  if (authUserRevokeRole !== null) return users.revokeRole(authUserRevokeRole.name, authUserRevokeRole.role);
  if (authRoleAdd !== null) return users.addRole(authRoleAdd.name);
  if (authRoleDelete !== null) return users.deleteRole(authRoleDelete.role);
  if (authRoleGrantPermission !== null)
    return users.grantPermission(authRoleGrantPermission.name, authRoleGrantPermission.perm);
  if (authRoleRevokePermission !== null)
    return users.revokePermission(authRoleRevokePermission.role, authRoleRevokePermission);
  return undefined;
}

/** A token ends with the place of its login in the log: a member that has not come so far cannot know it yet. */
export function applyLogin(
  users: Users,
  { name, simpleToken }: NonNullable<InternalRaftRequest["authenticate"]>,
  index: LogIndex,
): Omit<AuthenticateResponse, "header"> | EtcdError {
  const token = `${simpleToken}.${index}`;
  return users.logIn(name, token) ?? { token };
}
