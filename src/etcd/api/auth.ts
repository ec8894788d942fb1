import type { GrpcServer, ServerCall } from "../../grpc/server.ts";
import type {
  AuthenticateRequest,
  AuthenticateResponse,
  AuthRoleGetResponse,
  AuthRoleListResponse,
  AuthStatusResponse,
  AuthUserAddRequest,
  AuthUserAddResponse,
  AuthUserChangePasswordRequest,
  AuthUserGetResponse,
  AuthUserListResponse,
  InternalRaftRequest,
} from "../../proto/gen/etcdserverpb.ts";
import { Auth } from "../../proto/gen/rpc.ts";
import type { EtcdError } from "../errors.ts";
import type { Caller } from "../model.ts";
import { type ServedCallers, unwrap } from "./backend-interfaces.ts";

type Answer<Response> = Promise<Response | EtcdError>;

export interface ServedAuth {
  authenticate(request: AuthenticateRequest, call: ServerCall): Answer<AuthenticateResponse>;
  status(): Answer<AuthStatusResponse>;
  addUser(request: AuthUserAddRequest, caller: Caller, call: ServerCall): Answer<AuthUserAddResponse>;
  changePassword(request: AuthUserChangePasswordRequest, caller: Caller, call: ServerCall): Answer<AuthUserAddResponse>;
  change(change: Partial<InternalRaftRequest>, caller: Caller, call: ServerCall): Answer<AuthUserAddResponse>;
  user(name: string, caller: Caller): Answer<AuthUserGetResponse>;
  users(caller: Caller): Answer<AuthUserListResponse>;
  role(name: string, caller: Caller): Answer<AuthRoleGetResponse>;
  roles(caller: Caller): Answer<AuthRoleListResponse>;
}

/** etcdserverpb.Auth: users, roles and what they may. All changes have the same answer. */
export function serveAuth(server: GrpcServer, auth: ServedAuth, callers: ServedCallers): void {
  const change = async (call: ServerCall, command: Partial<InternalRaftRequest>): Promise<AuthUserAddResponse> =>
    unwrap(await auth.change(command, callers.of(call), call));
  server.unary(Auth.Authenticate, async (request, call) => unwrap(await auth.authenticate(request, call)));
  server.unary(Auth.AuthStatus, async () => unwrap(await auth.status()));
  server.unary(Auth.AuthEnable, (authEnable, call) => change(call, { authEnable }));
  server.unary(Auth.AuthDisable, (authDisable, call) => change(call, { authDisable }));
  server.unary(Auth.UserAdd, async (request, call) => unwrap(await auth.addUser(request, callers.of(call), call)));
  server.unary(Auth.UserChangePassword, async (request, call) =>
    unwrap(await auth.changePassword(request, callers.of(call), call)),
  );
  server.unary(Auth.UserGet, async ({ name }, call) => unwrap(await auth.user(name, callers.of(call))));
  server.unary(Auth.UserList, async (_, call) => unwrap(await auth.users(callers.of(call))));
  server.unary(Auth.UserDelete, (authUserDelete, call) => change(call, { authUserDelete }));
  server.unary(Auth.UserGrantRole, (authUserGrantRole, call) => change(call, { authUserGrantRole }));
  server.unary(Auth.UserRevokeRole, (authUserRevokeRole, call) => change(call, { authUserRevokeRole }));
  server.unary(Auth.RoleAdd, (authRoleAdd, call) => change(call, { authRoleAdd }));
  server.unary(Auth.RoleGet, async ({ role }, call) => unwrap(await auth.role(role, callers.of(call))));
  server.unary(Auth.RoleList, async (_, call) => unwrap(await auth.roles(callers.of(call))));
  server.unary(Auth.RoleDelete, (authRoleDelete, call) => change(call, { authRoleDelete }));
  server.unary(Auth.RoleGrantPermission, (authRoleGrantPermission, call) => change(call, { authRoleGrantPermission }));
  server.unary(Auth.RoleRevokePermission, (authRoleRevokePermission, call) =>
    change(call, { authRoleRevokePermission }),
  );
}
