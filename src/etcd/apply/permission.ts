/**
 * What a caller may do, by the keys that it touches (etcd's server/etcdserver/apply/auth.go). Asked where a read is answered, and where a
 * command is applied: by then permissions may be others than when it was proposed. Each function answers null for what may go on.
 */
import type {
  DeleteRangeRequest,
  InternalRaftRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from "../../proto/gen/etcdserverpb.ts";
import type { Users } from "../auth/users.ts";
import type { EtcdError } from "../errors.ts";
import type { LeasesView } from "../lease/leases.ts";
import { ANONYMOUS, type Caller } from "../model.ts";
import { keyRange } from "../mvcc/key.ts";

export interface Guarded {
  readonly users: Users;
  readonly leases: LeasesView;
}

interface Keys {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

export function refuseCommand(guarded: Guarded, command: InternalRaftRequest): EtcdError | null {
  if (!guarded.users.isEnabled) return null;
  const caller = command.header ?? ANONYMOUS;
  if (command.put !== null) return refusePut(guarded, caller, command.put, new Set());
  if (command.deleteRange !== null) return refuseDeleteRange(guarded, caller, command.deleteRange);
  if (command.txn !== null) return refuseTxn(guarded, caller, command.txn);
  if (command.leaseRevoke !== null) return refuseLease(guarded, caller, "write", command.leaseRevoke.id);
  return changesUsers(command) ? guarded.users.checkAdmin(caller) : null;
}

export function refuseRange({ users }: Guarded, caller: Caller, { key, rangeEnd }: Keys): EtcdError | null {
  return users.isEnabled ? users.check(caller, "read", keyRange(key, rangeEnd)) : null;
}

export function refuseTxn(guarded: Guarded, caller: Caller, request: TxnRequest): EtcdError | null {
  return guarded.users.isEnabled ? refuseOperations(guarded, caller, request, new Set()) : null;
}

/** `allowedLeases`: those checked so far. Checking one walks all its keys, which thousands of puts must not each repeat. */
function refuseOperations(
  guarded: Guarded,
  caller: Caller,
  request: TxnRequest,
  allowedLeases: Set<bigint>,
): EtcdError | null {
  const compared = firstOf(request.compare, (compare) => refuseRange(guarded, caller, compare));
  const operation = ({ request }: RequestOp): EtcdError | null =>
    refuseOperation(guarded, caller, request, allowedLeases);
  return compared ?? firstOf(request.success, operation) ?? firstOf(request.failure, operation);
}

/** Who may not write, or read, a key that hangs on a lease may not end it, or see what hangs on it. */
export function refuseLease(
  { users, leases }: Guarded,
  caller: Caller,
  access: "read" | "write",
  id: bigint,
): EtcdError | null {
  if (users.checkAdmin(caller) === null) return null;
  return firstOf(leases.keysOf(id), (key) => users.check(caller, access, { from: key, to: `${key}\0` }));
}

function refuseOperation(
  guarded: Guarded,
  caller: Caller,
  request: RequestOp["request"],
  allowedLeases: Set<bigint>,
): EtcdError | null {
  switch (request?.kind) {
    case "requestRange":
      return refuseRange(guarded, caller, request.value);
    case "requestPut":
      return refusePut(guarded, caller, request.value, allowedLeases);
    case "requestDeleteRange":
      return refuseDeleteRange(guarded, caller, request.value);
    case "requestTxn":
      return refuseOperations(guarded, caller, request.value, allowedLeases);
    default:
      return null;
  }
}

function refusePut(
  guarded: Guarded,
  caller: Caller,
  { key, lease, prevKv }: PutRequest,
  allowedLeases: Set<bigint>,
): EtcdError | null {
  const isLeaseAllowed = allowedLeases.has(lease);
  // Safe before its check: a refusal ends the whole request.
  allowedLeases.add(lease);
  const range = keyRange(key, NO_END);
  return (
    guarded.users.check(caller, "write", range) ??
    (isLeaseAllowed ? null : refuseLease(guarded, caller, "write", lease)) ??
    (prevKv ? guarded.users.check(caller, "read", range) : null)
  );
}

function refuseDeleteRange({ users }: Guarded, caller: Caller, request: DeleteRangeRequest): EtcdError | null {
  const range = keyRange(request.key, request.rangeEnd);
  return users.check(caller, "write", range) ?? (request.prevKv ? users.check(caller, "read", range) : null);
}

const NO_END = new Uint8Array(0);

function changesUsers(command: InternalRaftRequest): boolean {
  const { authEnable, authDisable, authUserAdd, authUserDelete, authUserChangePassword } = command;
  const { authUserGrantRole, authUserRevokeRole, authRoleAdd, authRoleDelete } = command;
  return [
    ...[authEnable, authDisable, authUserAdd, authUserDelete, authUserChangePassword],
    ...[authUserGrantRole, authUserRevokeRole, authRoleAdd, authRoleDelete],
    ...[command.authRoleGrantPermission, command.authRoleRevokePermission],
  ].some((request) => request !== null);
}

function firstOf<Item>(items: readonly Item[], refuse: (item: Item) => EtcdError | null): EtcdError | null {
  for (const item of items) {
    const refusal = refuse(item);
    if (refusal !== null) return refusal;
  }
  return null;
}
