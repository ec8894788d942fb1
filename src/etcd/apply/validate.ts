/**
 * Stateless request validation, done by the API layer before a request is proposed or read. Each function returns null
 * for a valid request, or else the error.
 */
import {
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  SortOrder,
  SortTarget,
  type TxnRequest,
} from "../../proto/gen/etcdserverpb.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { keyName, keyRange } from "../mvcc/key.ts";
import { isFiltered } from "./range.ts";

/** The default of etcd's --max-txn-ops. */
export const TXN_OPERATIONS_MAX = 128;
/**
 * Maximum nesting depth of transactions: what etcd's default --max-txn-ops allows. Raising that flag does not raise it.
 */
export const TXN_DEPTH_MAX = 128;

const SORT_ORDERS: ReadonlySet<number> = new Set(Object.values(SortOrder));
const SORT_TARGETS: ReadonlySet<number> = new Set(Object.values(SortTarget));

export function validateRange(request: RangeRequest): EtcdError | null {
  if (request.key.length === 0) return ETCD_ERRORS.keyNotProvided;
  if (!SORT_ORDERS.has(request.sortOrder) || !SORT_TARGETS.has(request.sortTarget))
    return ETCD_ERRORS.invalidSortOption;
  return null;
}

/** RangeStream supports only ascending key order, and no revision filters. */
export function validateRangeStream(request: RangeRequest): EtcdError | null {
  const { sortOrder, sortTarget } = request;
  const isInKeyOrder =
    sortOrder === SortOrder.NONE || (sortOrder === SortOrder.ASCEND && sortTarget === SortTarget.KEY);
  const error = validateRange(request);
  if (error !== null || isInKeyOrder) return error ?? (isFiltered(request) ? ETCD_ERRORS.rangeStreamFilter : null);
  return ETCD_ERRORS.rangeStreamSort;
}

export function validatePut(request: PutRequest): EtcdError | null {
  if (request.key.length === 0) return ETCD_ERRORS.keyNotProvided;
  if (request.ignoreValue && request.value.length !== 0) return ETCD_ERRORS.valueProvided;
  if (request.ignoreLease && request.lease !== 0n) return ETCD_ERRORS.leaseProvided;
  return null;
}

export function validateDeleteRange(request: DeleteRangeRequest): EtcdError | null {
  return request.key.length === 0 ? ETCD_ERRORS.keyNotProvided : null;
}

export function validateTxn(request: TxnRequest, operationsMax: number = TXN_OPERATIONS_MAX): EtcdError | null {
  const error = validateShape(request, operationsMax, 0);
  if (error !== null) return error;
  const unique = footprint(request.success) !== null && footprint(request.failure) !== null;
  return unique ? null : ETCD_ERRORS.duplicateKey;
}

/**
 * Returns the protobuf nesting depth inside a transaction. An operation with its request is two levels, a compare one.
 */
export function nestingOf({ compare, success, failure }: TxnRequest): number {
  let deepest = compare.length > 0 ? 1 : 0;
  for (const branch of [success, failure])
    for (const { request } of branch)
      deepest = Math.max(deepest, 2 + (request?.kind === "requestTxn" ? nestingOf(request.value) : 0));
  return deepest;
}

/** As in etcd, a nested transaction's limit is its parent's limit minus the length of the parent's longest list. */
function validateShape(request: TxnRequest, operationsMax: number, depth: number): EtcdError | null {
  const operations = Math.max(request.compare.length, request.success.length, request.failure.length);
  if (operations > operationsMax || depth > TXN_DEPTH_MAX) return ETCD_ERRORS.tooManyOperations;
  if (request.compare.some((compare) => compare.key.length === 0)) return ETCD_ERRORS.keyNotProvided;
  for (const branch of [request.success, request.failure]) {
    for (const operation of branch) {
      const error = validateOperation(operation, operationsMax - operations, depth);
      if (error !== null) return error;
    }
  }
  return null;
}

function validateOperation({ request }: RequestOp, operationsLeft: number, depth: number): EtcdError | null {
  switch (request?.kind) {
    case "requestRange":
      return validateRange(request.value);
    case "requestPut":
      return validatePut(request.value);
    case "requestDeleteRange":
      return validateDeleteRange(request.value);
    case "requestTxn":
      return validateShape(request.value, operationsLeft, depth + 1);
    default:
      return ETCD_ERRORS.keyNotFound;
  }
}

interface Deletion {
  readonly from: string;
  readonly to: string | null;
}

/** The keys that a list of operations may write, over all branches of its nested transactions. */
interface Footprint {
  /** To be iterated once. */
  readonly puts: Iterable<string>;
  readonly deletions: readonly Deletion[];
}

/**
 * Each write is tagged with an owner number, for the duplicate-key check. A list's own deletions get the lowest and its
 * own puts the highest; its nested transactions are numbered 0, 1, ... in between.
 */
const OWN_DELETION = -1;
const OWN_PUT = Number.POSITIVE_INFINITY;

/**
 * Returns null if two operations write the same key and at least one is a put; deletions may overlap. The two branches
 * of a nested transaction are exclusive, so they may share keys, but both conflict with their sibling operations.
 *
 * Two etcd quirks are kept, because clients can see them: a deletion in a nested transaction does not conflict with
 * puts in earlier nested transactions, and an open-ended deletion (range end "\0") conflicts with nothing.
 */
function footprint(operations: readonly RequestOp[]): Footprint | null {
  const owners = new Map<string, number>();
  const deletions: (Deletion & { readonly owner: number })[] = [];
  let nested = 0;
  for (const operation of operations) {
    if (operation.request?.kind === "requestPut") {
      // A bulk load has little else, so a put gets no footprint of its own.
      const { size } = owners;
      if (owners.set(keyName(operation.request.value.key), OWN_PUT).size === size) return null;
      continue;
    }
    const own = footprintOf(operation);
    if (own === null) return null;
    const isNested = operation.request?.kind === "requestTxn";
    for (const key of own.puts) {
      if (owners.has(key)) return null;
      owners.set(key, nested);
    }
    for (const deletion of own.deletions) deletions.push({ ...deletion, owner: isNested ? nested : OWN_DELETION });
    if (isNested) nested++;
  }
  if (deletions.length > 0 && owners.size > 0 && isPutUnderDeletion(owners, deletions)) return null;
  return { puts: owners.keys(), deletions };
}

function footprintOf({ request }: RequestOp): Footprint | null {
  switch (request?.kind) {
    case "requestDeleteRange": {
      const { key, rangeEnd } = request.value;
      const range = keyRange(key, rangeEnd);
      return { puts: new Set(), deletions: range.to === null || range.to <= range.from ? [] : [range] };
    }
    case "requestTxn": {
      const success = footprint(request.value.success);
      const failure = footprint(request.value.failure);
      if (success === null || failure === null) return null;
      return {
        puts: new Set([...success.puts, ...failure.puts]),
        deletions: [...success.deletions, ...failure.deletions],
      };
    }
    default:
      return { puts: new Set(), deletions: [] };
  }
}

/**
 * Whether a put's key lies in the range of a deletion with a lower owner number (see `OWN_DELETION`), which is a
 * duplicate-key conflict. Sweeps puts and deletions in key order.
 */
function isPutUnderDeletion(
  owners: ReadonlyMap<string, number>,
  deletions: readonly (Deletion & { readonly owner: number })[],
): boolean {
  const puts = [...owners].sort(([a], [b]) => (a < b ? -1 : 1));
  const begun = deletions.toSorted((a, b) => (a.from < b.from ? -1 : a.from > b.from ? 1 : 0));
  // The deletions that cover the sweep position, ascending in both owner number and range end: a deletion with a higher
  // owner number matters only if it reaches further.
  const open: { readonly owner: number; readonly to: string }[] = [];
  let next = 0;
  for (const [key, owner] of puts) {
    for (; next < begun.length && (begun[next] as Deletion).from <= key; next++) {
      const deletion = begun[next] as { owner: number; to: string };
      let at = open.findIndex((other) => other.owner >= deletion.owner);
      if (at === -1) at = open.length;
      if (at > 0 && (open[at - 1] as { to: string }).to >= deletion.to) continue;
      let end = at;
      while (end < open.length && (open[end] as { to: string }).to <= deletion.to) end++;
      // Skip this deletion if an open deletion with the same owner number has a later range end.
      if (end < open.length && open[end]?.owner === deletion.owner) continue;
      open.splice(at, end - at, deletion);
    }
    while (open.length > 0 && (open[0] as { to: string }).to <= key) open.shift();
    if (open.length > 0 && (open[0] as { owner: number }).owner < owner) return true;
  }
  return false;
}
