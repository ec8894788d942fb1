/** The etcdserverpb.Auth gRPC service: users, roles and permissions. */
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
import { type Authorizer, unwrap } from "./backend-interfaces.ts";

type Result<Response> = Promise<Response | EtcdError>;

export interface AuthBackend {
  authenticate(request: AuthenticateRequest, call: ServerCall): Result<AuthenticateResponse>;
  status(): Result<AuthStatusResponse>;
  addUser(request: AuthUserAddRequest, caller: Caller, call: ServerCall): Result<AuthUserAddResponse>;
  changePassword(request: AuthUserChangePasswordRequest, caller: Caller, call: ServerCall): Result<AuthUserAddResponse>;
  change(change: Partial<InternalRaftRequest>, caller: Caller, call: ServerCall): Result<AuthUserAddResponse>;
  user(name: string, caller: Caller): Result<AuthUserGetResponse>;
  users(caller: Caller): Result<AuthUserListResponse>;
  role(name: string, caller: Caller): Result<AuthRoleGetResponse>;
  roles(caller: Caller): Result<AuthRoleListResponse>;
}

/** Registers the Auth methods. All mutations share one response type, which holds only a header. */
export function serveAuth(server: GrpcServer, auth: AuthBackend, callers: Authorizer): void {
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
