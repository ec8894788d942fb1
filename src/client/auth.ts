/** `client.auth`: etcd's Auth service. */
import type {
  AuthDisableResponse,
  AuthEnableResponse,
  AuthRoleAddResponse,
  AuthRoleDeleteResponse,
  AuthRoleGetResponse,
  AuthRoleGrantPermissionRequest,
  AuthRoleGrantPermissionResponse,
  AuthRoleListResponse,
  AuthRoleRevokePermissionRequest,
  AuthRoleRevokePermissionResponse,
  AuthStatusResponse,
  AuthUserAddRequest,
  AuthUserAddResponse,
  AuthUserChangePasswordResponse,
  AuthUserDeleteResponse,
  AuthUserGetResponse,
  AuthUserGrantRoleResponse,
  AuthUserListResponse,
  AuthUserRevokeRoleResponse,
} from "../proto/gen/etcdserverpb.ts";
import { Auth } from "../proto/gen/rpc.ts";
import type { Input } from "./request.ts";
import type { Caller, CallOptions } from "./retry.ts";

/**
 * Manages users, roles and permissions. Every method rejects with GrpcError, or with TypeError for an invalid argument.
 */
export class AuthClient {
  readonly #caller: Caller;

  /** @internal */
  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Turns authentication on. Requires a user `root` that has the role `root`. */
  enable(options?: CallOptions): Promise<AuthEnableResponse> {
    return this.#caller.call(Auth.AuthEnable, {}, "write", options);
  }

  disable(options?: CallOptions): Promise<AuthDisableResponse> {
    return this.#caller.call(Auth.AuthDisable, {}, "write", options);
  }

  /** Whether authentication is enabled, and the auth store's revision. */
  status(options?: CallOptions): Promise<AuthStatusResponse> {
    return this.#caller.call(Auth.AuthStatus, {}, "read", options);
  }

  addUser(request: Input<AuthUserAddRequest>, options?: CallOptions): Promise<AuthUserAddResponse> {
    return this.#caller.call(Auth.UserAdd, request, "write", options);
  }

  deleteUser(name: string, options?: CallOptions): Promise<AuthUserDeleteResponse> {
    return this.#caller.call(Auth.UserDelete, { name }, "write", options);
  }

  /** Gets the roles of a user. */
  user(name: string, options?: CallOptions): Promise<AuthUserGetResponse> {
    return this.#caller.call(Auth.UserGet, { name }, "read", options);
  }

  /** Lists the names of all users. */
  users(options?: CallOptions): Promise<AuthUserListResponse> {
    return this.#caller.call(Auth.UserList, {}, "read", options);
  }

  changePassword(name: string, password: string, options?: CallOptions): Promise<AuthUserChangePasswordResponse> {
    return this.#caller.call(Auth.UserChangePassword, { name, password }, "write", options);
  }

  grantRole(user: string, role: string, options?: CallOptions): Promise<AuthUserGrantRoleResponse> {
    return this.#caller.call(Auth.UserGrantRole, { user, role }, "write", options);
  }

  revokeRole(name: string, role: string, options?: CallOptions): Promise<AuthUserRevokeRoleResponse> {
    return this.#caller.call(Auth.UserRevokeRole, { name, role }, "write", options);
  }

  addRole(name: string, options?: CallOptions): Promise<AuthRoleAddResponse> {
    return this.#caller.call(Auth.RoleAdd, { name }, "write", options);
  }

  deleteRole(role: string, options?: CallOptions): Promise<AuthRoleDeleteResponse> {
    return this.#caller.call(Auth.RoleDelete, { role }, "write", options);
  }

  /** Gets the permissions of a role. */
  role(role: string, options?: CallOptions): Promise<AuthRoleGetResponse> {
    return this.#caller.call(Auth.RoleGet, { role }, "read", options);
  }

  /** Lists the names of all roles. */
  roles(options?: CallOptions): Promise<AuthRoleListResponse> {
    return this.#caller.call(Auth.RoleList, {}, "read", options);
  }

  /** Grants the role `name` access to a key, or to the range [`perm.key`, `perm.rangeEnd`). */
  grantPermission(
    request: Input<AuthRoleGrantPermissionRequest>,
    options?: CallOptions,
  ): Promise<AuthRoleGrantPermissionResponse> {
    return this.#caller.call(Auth.RoleGrantPermission, request, "write", options);
  }

  /** Revokes the role's permission for exactly this `key` and `rangeEnd`. */
  revokePermission(
    request: Input<AuthRoleRevokePermissionRequest>,
    options?: CallOptions,
  ): Promise<AuthRoleRevokePermissionResponse> {
    return this.#caller.call(Auth.RoleRevokePermission, request, "write", options);
  }
}
