/**
 * Log lines for failed logins and for changes to users, roles and the auth state. Passwords, hashes and tokens never
 * appear.
 */
import type { Clock } from "../../env/clock.ts";
import { rateLimited } from "../../env/rate-limited-trace.ts";
import type { Trace, TraceFields } from "../../env/trace.ts";
import { PermissionType } from "../../proto/gen/authpb.ts";
import type { InternalRaftRequest } from "../../proto/gen/etcdserverpb.ts";
import { nameOfValue } from "../../proto/wire.ts";
import type { EtcdError } from "../errors.ts";

/** Any client can cause failures at will, so their log lines are rate-limited. Applied changes are always logged. */
const FAILURES_PER_SECOND = 10;
/** Client-chosen names and keys are truncated to this length. */
const TEXT_MAX_CHARACTERS = 256;

export class AuditLog {
  readonly #trace: Trace;
  readonly #failedLogins: Pick<Trace, "warn">;
  /**
   * The log for rejected auth changes. It has its own rate limit, so that a flood of failed logins cannot hide them.
   */
  readonly #failedChanges: Pick<Trace, "warn">;

  constructor(trace: Trace, clock: Clock) {
    this.#trace = trace;
    this.#failedLogins = rateLimited(trace, clock, FAILURES_PER_SECOND, 1_000);
    this.#failedChanges = rateLimited(trace, clock, FAILURES_PER_SECOND, 1_000);
  }

  /** Logs an auth change. Every member calls this when it applies the change. */
  changed(command: InternalRaftRequest): void {
    const [message, fields] = describe(command);
    this.#trace.info(message, { ...fields, "requested-by": clip(command.header?.username ?? "") });
  }

  /** Logs a rejected auth change, only on the member that the client called. */
  changeFailed(request: string, username: string, remote: string, error: EtcdError): void {
    const fields = { request, "requested-by": clip(username), "remote-addr": remote, error: error.message };
    this.#failedChanges.warn("failed to change users or roles", fields);
  }

  /** Logs a failed login, only on the member that the client called. */
  loginFailed(name: string, remote: string, error: EtcdError): void {
    this.#failedLogins.warn("invalid authentication was requested", {
      user: clip(name),
      "remote-addr": remote,
      error: error.message,
    });
  }
}

/** Returns the log message and fields for an auth change. The messages are etcd's, so that existing alerts match. */
function describe(command: InternalRaftRequest): readonly [string, TraceFields] {
  const { authUserAdd, authUserDelete, authUserChangePassword, authUserGrantRole, authUserRevokeRole } = command;
  const { authRoleAdd, authRoleDelete, authRoleGrantPermission, authRoleRevokePermission } = command;
  if (authUserAdd !== null) return ["added a user", user(authUserAdd.name)];
  if (authUserDelete !== null) return ["deleted a user", user(authUserDelete.name)];
  if (authUserChangePassword !== null) return ["changed a password of a user", user(authUserChangePassword.name)];
  if (authUserGrantRole !== null)
    return ["granted a role to a user", { ...user(authUserGrantRole.user), ...role(authUserGrantRole.role) }];
  if (authUserRevokeRole !== null)
    return ["revoked a role from a user", { ...user(authUserRevokeRole.name), ...role(authUserRevokeRole.role) }];
  if (authRoleAdd !== null) return ["created a role", role(authRoleAdd.name)];
  if (authRoleDelete !== null) return ["deleted a role", role(authRoleDelete.role)];
  if (authRoleGrantPermission?.perm) {
    const { name, perm } = authRoleGrantPermission;
    const permission = nameOfValue(PermissionType, perm.permType) ?? perm.permType;
    return ["granted/updated a permission to a user", { ...role(name), "permission-name": permission, ...keys(perm) }];
  }
  if (authRoleRevokePermission !== null)
    return [
      "revoked a permission on range",
      { ...role(authRoleRevokePermission.role), ...keys(authRoleRevokePermission) },
    ];
  return [command.authEnable !== null ? "enabled authentication" : "disabled authentication", {}];
}

function user(name: string): TraceFields {
  return { "user-name": clip(name) };
}

function role(name: string): TraceFields {
  return { "role-name": clip(name) };
}

function keys({ key, rangeEnd }: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array }): TraceFields {
  return { key: clip(Buffer.from(key).toString()), "range-end": clip(Buffer.from(rangeEnd).toString()) };
}

function clip(text: string): string {
  return text.length > TEXT_MAX_CHARACTERS ? `${text.slice(0, TEXT_MAX_CHARACTERS)}...` : text;
}
