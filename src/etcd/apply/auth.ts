/** Applies the commands that change users and roles, and simple-token logins. */
import type { LogIndex } from "../../base/ids.ts";
import type { AuthenticateResponse, InternalRaftRequest } from "../../proto/gen/etcdserverpb.ts";
import type { Users } from "../auth/users.ts";
import type { EtcdError } from "../errors.ts";

/** Returns null on success, an error on failure, or undefined if the command is not an auth command. */
export function applyAuth(users: Users, command: InternalRaftRequest): EtcdError | null | undefined {
  const error = change(users, command);
  if (error === null) users.announce(command);
  return error;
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

/**
 * Applies a login. The token ends with the entry's log index, so a lagging member can tell that it must catch up first.
 */
export function applyLogin(
  users: Users,
  { name, simpleToken }: NonNullable<InternalRaftRequest["authenticate"]>,
  index: LogIndex,
): Omit<AuthenticateResponse, "header"> | EtcdError {
  const token = `${simpleToken}.${index}`;
  return users.logIn(name, token) ?? { token };
}
