/**
 * Key-level permission checks (etcd's server/etcdserver/apply/auth.go). They run when a read is served and when a
 * command is applied, because permissions may have changed since it was proposed. Each function returns null if the
 * request is allowed, or else the error.
 */
import type {
  DeleteRangeRequest,
  InternalRaftRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from "../../proto/gen/etcdserverpb.ts";
import type { Users } from "../auth/users.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../errors.ts";
import type { LeasesView } from "../lease/leases.ts";
import { ANONYMOUS, type Caller } from "../model.ts";
import { keyRange } from "../mvcc/key.ts";

export interface AuthState {
  readonly users: Users;
  readonly leases: LeasesView;
}

interface Keys {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** Checks any command but a lease revocation, for which there is `authorizeLease`. */
export function authorizeCommand(state: AuthState, command: InternalRaftRequest): EtcdError | null {
  if (!state.users.isEnabled) return null;
  const caller = command.header ?? ANONYMOUS;
  if (command.put !== null) return authorizePut(state, caller, command.put, new Set());
  if (command.deleteRange !== null) return authorizeDeleteRange(state, caller, command.deleteRange);
  if (command.txn !== null) return authorizeTxn(state, caller, command.txn);
  return changesUsers(command) ? state.users.checkAdmin(caller) : null;
}

export function authorizeRange({ users }: AuthState, caller: Caller, { key, rangeEnd }: Keys): EtcdError | null {
  return users.isEnabled ? users.check(caller, "read", keyRange(key, rangeEnd)) : null;
}

export function authorizeTxn(state: AuthState, caller: Caller, request: TxnRequest): EtcdError | null {
  return state.users.isEnabled ? authorizeOperations(state, caller, request, new Set()) : null;
}

/**
 * `allowedLeases` holds the leases checked so far. Checking one may walk all the caller's permissions, which thousands
 * of puts must not repeat.
 */
function authorizeOperations(
  state: AuthState,
  caller: Caller,
  request: TxnRequest,
  allowedLeases: Set<bigint>,
): EtcdError | null {
  const compared = firstError(request.compare, (compare) => authorizeRange(state, caller, compare));
  const operation = ({ request }: RequestOp): EtcdError | null =>
    authorizeOperation(state, caller, request, allowedLeases);
  return compared ?? firstError(request.success, operation) ?? firstError(request.failure, operation);
}

/**
 * Checks the ranges whose end precedes their start, when a request arrives. Applying must not deny them: releases up to
 * 0.5.0 have applied such entries, so a replay would lose their writes, and a mixed cluster would diverge.
 */
export function authorizeInverted(state: AuthState, caller: Caller, request: RequestOp["request"]): EtcdError | null {
  if (!state.users.isEnabled) return null;
  const check = (access: "read" | "write", { key, rangeEnd }: Keys): EtcdError | null =>
    rangeEnd.length === 0 ? null : state.users.checkInverted(caller, access, keyRange(key, rangeEnd));
  switch (request?.kind) {
    case "requestRange":
      return check("read", request.value);
    case "requestDeleteRange":
      return check("write", request.value) ?? (request.value.prevKv ? check("read", request.value) : null);
    case "requestTxn": {
      const { compare, success, failure } = request.value;
      return (
        firstError(compare, (keys) => check("read", keys)) ??
        firstError([...success, ...failure], (operation) => authorizeInverted(state, caller, operation.request))
      );
    }
    default:
      return null;
  }
}

/** Using, renewing or revoking a lease requires write access to all its keys, and listing them requires read access. */
export function authorizeLease(
  { users, leases }: AuthState,
  caller: Caller,
  access: "read" | "write",
  id: bigint,
): EtcdError | null {
  if (users.checkAdmin(caller) === null) return null;
  const permitted = users.permitted(caller, access);
  // As in etcd, the caller is not checked if the lease has no keys.
  if (isEtcdError(permitted)) return leases.isCovered(id, () => null) ? null : permitted;
  return leases.isCovered(id, (key) => permitted.rangeOf(key)) ? null : ETCD_ERRORS.permissionDenied;
}

function authorizeOperation(
  state: AuthState,
  caller: Caller,
  request: RequestOp["request"],
  allowedLeases: Set<bigint>,
): EtcdError | null {
  switch (request?.kind) {
    case "requestRange":
      return authorizeRange(state, caller, request.value);
    case "requestPut":
      return authorizePut(state, caller, request.value, allowedLeases);
    case "requestDeleteRange":
      return authorizeDeleteRange(state, caller, request.value);
    case "requestTxn":
      return authorizeOperations(state, caller, request.value, allowedLeases);
    default:
      return null;
  }
}

function authorizePut(
  state: AuthState,
  caller: Caller,
  { key, lease, prevKv }: PutRequest,
  allowedLeases: Set<bigint>,
): EtcdError | null {
  const isLeaseAllowed = allowedLeases.has(lease);
  // Adding the lease before its check is safe, because a failed check ends the whole request.
  allowedLeases.add(lease);
  const range = keyRange(key, NO_END);
  return (
    state.users.check(caller, "write", range) ??
    (isLeaseAllowed ? null : authorizeLease(state, caller, "write", lease)) ??
    (prevKv ? state.users.check(caller, "read", range) : null)
  );
}

function authorizeDeleteRange({ users }: AuthState, caller: Caller, request: DeleteRangeRequest): EtcdError | null {
  const range = keyRange(request.key, request.rangeEnd);
  return users.check(caller, "write", range) ?? (request.prevKv ? users.check(caller, "read", range) : null);
}

const NO_END = new Uint8Array(0);

function changesUsers(command: InternalRaftRequest): boolean {
  const { authEnable, authDisable, authUserAdd, authUserDelete, authUserChangePassword } = command;
  const { authUserGrantRole, authUserRevokeRole, authRoleAdd, authRoleDelete } = command;
  return [
    authEnable,
    authDisable,
    authUserAdd,
    authUserDelete,
    authUserChangePassword,
    authUserGrantRole,
    authUserRevokeRole,
    authRoleAdd,
    authRoleDelete,
    command.authRoleGrantPermission,
    command.authRoleRevokePermission,
  ].some((request) => request !== null);
}

function firstError<Item>(items: Iterable<Item>, check: (item: Item) => EtcdError | null): EtcdError | null {
  for (const item of items) {
    const error = check(item);
    if (error !== null) return error;
  }
  return null;
}
