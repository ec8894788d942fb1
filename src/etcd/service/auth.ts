/**
 * The Auth service. Changes to users and roles go through the log, which never holds a plain-text password, and reads
 * are linearizable. Password checks are slow, so only the member that receives a login runs one; the token is then
 * valid on all members.
 */
import { assert } from "../../base/assert.ts";
import type { User } from "../../proto/gen/authpb.ts";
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
  ResponseHeader,
} from "../../proto/gen/etcdserverpb.ts";
import type { AuditLog } from "../auth/audit.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../errors.ts";
import type { Member, Result } from "../member/member.ts";
import type { Command } from "../member/proposals.ts";
import type { Caller, Cancellable } from "../model.ts";

export interface AuthCall extends Cancellable {
  /** The client's "host:port". */
  readonly remote: string;
}

export interface AuthServiceOptions {
  readonly audit: AuditLog;
  readonly passwords: {
    hash(password: string, call: Cancellable): Promise<string | EtcdError>;
    matches(password: string, hashed: Uint8Array, call: Cancellable): Promise<boolean | EtcdError>;
  };
  /** Returns the random prefix of a simple token. */
  readonly newToken: () => string;
  /**
   * Signs a token (JWT) that any member can verify, or returns null on failure. If absent, simple tokens are issued
   * through the log.
   */
  readonly issue?: ((caller: Caller) => Promise<string | null>) | undefined;
}

export type AuthChange = Pick<
  Command,
  | "authEnable"
  | "authDisable"
  | "authUserAdd"
  | "authUserChangePassword"
  | "authUserDelete"
  | "authUserGrantRole"
  | "authUserRevokeRole"
  | "authRoleAdd"
  | "authRoleDelete"
  | "authRoleGrantPermission"
  | "authRoleRevokePermission"
>;

export class AuthService {
  readonly #member: Member;
  readonly #options: AuthServiceOptions;

  constructor(member: Member, options: AuthServiceOptions) {
    this.#member = member;
    this.#options = options;
    member.users.whenChanged((command) => {
      if (command !== null) options.audit.changed(command);
    });
  }

  /** Proposes an auth change. All changes respond with just a header. */
  async change(change: AuthChange, caller: Caller, call: AuthCall): Promise<Result<AuthUserAddResponse>> {
    return this.#audited(Object.keys(change).join(), caller, call, await this.#write(change, caller));
  }

  async addUser(request: AuthUserAddRequest, caller: Caller, call: AuthCall): Promise<Result<AuthUserAddResponse>> {
    const hashedPassword = request.options?.noPassword ? "" : await this.#hash(request.password, caller, call);
    if (typeof hashedPassword !== "string") return this.#audited("authUserAdd", caller, call, hashedPassword);
    return this.change({ authUserAdd: { ...request, password: "", hashedPassword } }, caller, call);
  }

  async changePassword(
    request: AuthUserChangePasswordRequest,
    caller: Caller,
    call: AuthCall,
  ): Promise<Result<AuthUserAddResponse>> {
    // As in etcd, an empty password with an empty hash locks the user out.
    const hashedPassword =
      request.password === ""
        ? await this.#givenHash(request, caller)
        : await this.#hash(request.password, caller, call);
    if (typeof hashedPassword !== "string")
      return this.#audited("authUserChangePassword", caller, call, hashedPassword);
    return this.change({ authUserChangePassword: { ...request, password: "", hashedPassword } }, caller, call);
  }

  /**
   * Logs a user in and resolves with a token. Once the call is cancelled, the password is not hashed and nothing is
   * proposed.
   */
  async authenticate(request: AuthenticateRequest, call: AuthCall): Promise<Result<AuthenticateResponse>> {
    const result = await this.#authenticate(request, call);
    // "Auth not enabled" is not logged as a failed login, because clients with credentials always try to log in.
    if (isEtcdError(result) && result !== ETCD_ERRORS.authNotEnabled)
      this.#options.audit.loginFailed(request.name, call.remote, result);
    return result;
  }

  async #authenticate({ name, password }: AuthenticateRequest, call: AuthCall): Promise<Result<AuthenticateResponse>> {
    for (;;) {
      const user = await this.#read(() => this.#userToLogIn(name));
      if (isEtcdError(user)) return user;
      const isRight = await this.#options.passwords.matches(password, user.password, call);
      if (typeof isRight !== "boolean") return isRight;
      if (!isRight) return ETCD_ERRORS.authFailed;
      if (call.cancelled) return ETCD_ERRORS.requestCanceled;
      const result = await this.#logIn(name);
      // Retry if the password was changed during the comparison.
      if (isEtcdError(result) || this.#member.users.user(name)?.password === user.password) return result;
    }
  }

  /** Returns the auth status. No login is required. */
  status(): Promise<Result<AuthStatusResponse>> {
    return this.#read(() => {
      const { isEnabled: enabled, revision: authRevision } = this.#member.users;
      return { header: this.#header(), enabled, authRevision };
    });
  }

  users(caller: Caller): Promise<Result<AuthUserListResponse>> {
    const { users } = this.#member;
    return this.#read(() => users.checkAdmin(caller) ?? { header: this.#header(), users: users.userNames });
  }

  roles(caller: Caller): Promise<Result<AuthRoleListResponse>> {
    const { users } = this.#member;
    return this.#read(() => users.checkAdmin(caller) ?? { header: this.#header(), roles: users.roleNames });
  }

  /** Returns a user's roles. Admins may get any user; other callers only themselves. */
  user(name: string, caller: Caller): Promise<Result<AuthUserGetResponse>> {
    const { users } = this.#member;
    return this.#read(() => {
      const error = users.checkAdmin(caller);
      if (error !== null && name !== caller.username) return error;
      const user = users.user(name);
      return user === null ? ETCD_ERRORS.userNotFound : { header: this.#header(), roles: user.roles };
    });
  }

  /** Returns a role's permissions. Admins may get any role; other callers only their own. */
  role(name: string, caller: Caller): Promise<Result<AuthRoleGetResponse>> {
    const { users } = this.#member;
    return this.#read(() => {
      const error = users.checkAdmin(caller);
      if (error !== null && !users.user(caller.username)?.roles.includes(name)) return error;
      const perm = users.permissionsOf(name);
      return perm === null ? ETCD_ERRORS.roleNotFound : { header: this.#header(), perm };
    });
  }

  #userToLogIn(name: string): User | EtcdError {
    const { users } = this.#member;
    if (!users.isEnabled) return ETCD_ERRORS.authNotEnabled;
    const user = users.user(name);
    if (user === null) return ETCD_ERRORS.authFailed;
    return user.options?.noPassword ? ETCD_ERRORS.noPasswordUser : user;
  }

  async #logIn(name: string): Promise<Result<AuthenticateResponse>> {
    const { issue, newToken } = this.#options;
    if (issue === undefined) {
      const command = { authenticate: { name, password: "", simpleToken: newToken() } };
      const outcome = await this.#member.write(command);
      if (outcome.kind === "refused") return outcome.error;
      assert(outcome.kind === "authenticate", "a command has the outcome of its kind");
      return outcome.response;
    }
    const token = await issue({ username: name, authRevision: this.#member.users.revision });
    return token === null ? ETCD_ERRORS.authFailed : { header: this.#header(), token };
  }

  /** Only an admin's passwords are hashed: other callers could fill the queue that logins wait in. */
  async #hash(password: string, caller: Caller, call: AuthCall): Promise<string | EtcdError> {
    const hashed = this.#member.users.checkAdmin(caller) ?? (await this.#options.passwords.hash(password, call));
    return typeof hashed === "string" ? Buffer.from(hashed).toString("base64") : hashed;
  }

  /**
   * Validates a client-supplied password hash. Invalid base64 is rejected with etcd's errors, in etcd's order, before
   * proposing, because members of earlier releases would apply it.
   */
  async #givenHash(
    { name, hashedPassword }: AuthUserChangePasswordRequest,
    caller: Caller,
  ): Promise<string | EtcdError> {
    const text = hashedPassword.replace(/[\r\n]/g, "");
    if (text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(text)) return text;
    const { users } = this.#member;
    const user = await this.#read(() => users.checkAdmin(caller) ?? users.user(name) ?? ETCD_ERRORS.userNotFound);
    if (isEtcdError(user)) return user;
    return user.options?.noPassword ? "" : ETCD_ERRORS.noPasswordUser;
  }

  #audited<Response extends object>(
    request: string,
    caller: Caller,
    call: AuthCall,
    result: Result<Response>,
  ): Result<Response> {
    if (isEtcdError(result)) this.#options.audit.changeFailed(request, caller.username, call.remote, result);
    return result;
  }

  async #read<Response extends object>(run: () => Result<Response>): Promise<Result<Response>> {
    const read = await this.#member.read(false, run);
    return typeof read === "function" ? read() : read;
  }

  async #write(command: Command, caller: Caller): Promise<Result<AuthUserAddResponse>> {
    const outcome = await this.#member.write({ ...command, header: caller });
    if (outcome.kind === "refused") return outcome.error;
    assert(outcome.kind === "auth", "a command has the outcome of its kind");
    return outcome.response;
  }

  #header(): ResponseHeader {
    return this.#member.makeHeader(this.#member.store.revision);
  }
}
