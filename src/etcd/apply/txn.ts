/**
 * Transactions. All compares, including nested ones, are evaluated before any operation runs. The chosen path is then
 * checked as a whole, so that a failing operation has no effect. Finally its operations run in order and see each
 * other's writes.
 *
 * The response is read within a `ReadBudget`. Only the member on which the client waits has a non-zero budget, so the
 * budget must affect nothing but the response: compares, checks and writes are the same with any budget.
 */
import { assert } from "../../base/assert.ts";
import type { RangeResponse, RequestOp, ResponseOp, TxnRequest, TxnResponse } from "../../proto/gen/etcdserverpb.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../errors.ts";
import type { MvccStore } from "../mvcc/store.ts";
import type { StoreView } from "../mvcc/view.ts";
import { evaluateCompare } from "./compare.ts";
import { innerHeader, type MakeHeader } from "./header.ts";
import { serveRange } from "./range.ts";
import { ReadBudget, UNLIMITED } from "./read-budget.ts";
import { applyDeleteRange, checkPut, type HasLease, runPut } from "./write.ts";

/** The branch that the compares chose, with the chosen branches of its nested transactions. */
interface Path {
  readonly succeeded: boolean;
  readonly operations: readonly RequestOp[];
  /** One path per nested transaction in `operations`, in order. */
  readonly nested: readonly Path[];
}

/**
 * Runs a transaction; the caller commits. If `reads` is exceeded afterwards, the response is incomplete: do not send
 * it.
 */
export function applyTxn(
  store: MvccStore,
  hasLease: HasLease,
  request: TxnRequest,
  makeHeader: MakeHeader,
  reads: ReadBudget,
): TxnResponse | EtcdError {
  const path = choosePath(new ReadBudget(store, UNLIMITED), request);
  return checkPath(store, hasLease, path) ?? respond(store, path, makeHeader, reads);
}

/** Whether both branches contain only ranges. Such a transaction needs a read index instead of a log entry. */
export function isReadOnlyTxn(request: TxnRequest): boolean {
  return everyOperation(request, ({ request }) => request?.kind === "requestRange");
}

/** Whether both branches contain only serializable ranges, so that no quorum is needed. */
export function isSerializableTxn(request: TxnRequest): boolean {
  return everyOperation(request, ({ request }) => request?.kind === "requestRange" && request.value.serializable);
}

/**
 * Serves a read-only transaction without Raft. No state depends on which branch it takes, so its compares are charged
 * to the read budget too.
 */
export function serveReadOnlyTxn(
  store: MvccStore,
  request: TxnRequest,
  makeHeader: MakeHeader,
  readMaxBytes: number,
): TxnResponse | EtcdError {
  assert(isReadOnlyTxn(request), "a transaction that may write goes through the log");
  const reads = new ReadBudget(store, readMaxBytes);
  const path = choosePath(reads, request);
  const result = checkPath(store, () => false, path) ?? respond(store, path, makeHeader, reads);
  return reads.isExceeded ? ETCD_ERRORS.readLimitExceeded : result;
}

function respond(store: MvccStore, path: Path, makeHeader: MakeHeader, reads: ReadBudget): TxnResponse {
  const responses = runPath(store, path, reads);
  return { header: makeHeader(store.writeRevision), succeeded: path.succeeded, responses };
}

function everyOperation(request: TxnRequest, test: (operation: RequestOp) => boolean): boolean {
  return request.success.every(test) && request.failure.every(test);
}

function choosePath(reads: ReadBudget, request: TxnRequest): Path {
  const succeeded = request.compare.every((compare) => evaluateCompare(reads, compare));
  const operations = succeeded ? request.success : request.failure;
  const nested: Path[] = [];
  for (const { request: operation } of operations) {
    if (operation?.kind === "requestTxn") nested.push(choosePath(reads, operation.value));
  }
  return { succeeded, operations, nested };
}

function checkPath(view: StoreView, hasLease: HasLease, path: Path): EtcdError | null {
  let nested = 0;
  for (const { request } of path.operations) {
    let error: EtcdError | null = null;
    if (request?.kind === "requestRange") error = checkRangeInTxn(view, request.value.revision);
    else if (request?.kind === "requestPut") error = checkPut(view, hasLease, request.value);
    else if (request?.kind === "requestTxn") error = checkPath(view, hasLease, path.nested[nested++] as Path);
    if (error !== null) return error;
  }
  return null;
}

/**
 * Checks a range's revision against the state before the transaction. Unlike in a plain range, a negative revision does
 * not mean the newest.
 */
function checkRangeInTxn(view: StoreView, revision: number): EtcdError | null {
  if (revision === 0) return null;
  if (revision > view.revision) return ETCD_ERRORS.futureRevision;
  return revision < view.compactedRevision ? ETCD_ERRORS.compacted : null;
}

function runPath(store: MvccStore, path: Path, reads: ReadBudget): readonly ResponseOp[] {
  let nested = 0;
  return path.operations.map(({ request }): ResponseOp => {
    switch (request?.kind) {
      case "requestRange":
        if (reads.isExceeded) return NO_RESPONSE;
        return { response: { kind: "responseRange", value: checked(serveRange(reads, request.value, innerHeader)) } };
      case "requestPut": {
        const value = runPut(store, request.value, innerHeader);
        if (value.prevKv !== null) reads.keep(value.prevKv);
        if (reads.isExceeded) return NO_RESPONSE;
        return { response: { kind: "responsePut", value } };
      }
      case "requestDeleteRange": {
        const value = applyDeleteRange(store, request.value, innerHeader, reads);
        return { response: { kind: "responseDeleteRange", value } };
      }
      case "requestTxn": {
        const inner = path.nested[nested++] as Path;
        const value = { header: EMPTY_HEADER, succeeded: inner.succeeded, responses: runPath(store, inner, reads) };
        return { response: { kind: "responseTxn", value } };
      }
      default:
        return NO_RESPONSE;
    }
  });
}

const NO_RESPONSE: ResponseOp = { response: null };

/** As in etcd, a nested transaction's header is present but empty. */
const EMPTY_HEADER = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };

function checked(result: RangeResponse | EtcdError): RangeResponse {
  assert(!isEtcdError(result), "an operation of a checked path does not fail", { result });
  return result;
}
