/**
 * Transactions. All compares, including nested ones, are evaluated before any operation runs. The chosen path is then
 * checked as a whole, so that a failing operation has no effect. Finally its operations run in order and see each
 * other's writes. A transaction yields between and within operations whenever its slice is full.
 *
 * The response is read within a `ReadBudget`. Only the member on which the client waits has a non-zero budget, so the
 * budget must affect nothing but the response: compares, checks and writes are the same with any budget.
 */
import { assert } from "../../base/assert.ts";
import type { Revision } from "../../base/ids.ts";
import {
  type Compare,
  RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseOp,
  type TxnRequest,
  type TxnResponse,
} from "../../proto/gen/etcdserverpb.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../errors.ts";
import type { SliceLimits } from "../model.ts";
import type { StoreView } from "../mvcc/view.ts";
import { compareKey, compareRange, needsValues } from "./compare.ts";
import { encodeTxn } from "./encoded-responses.ts";
import { innerHeader, type MakeHeader } from "./header.ts";
import { extentOf, isLarge, readLargeRange } from "./large-range.ts";
import { serveRange } from "./range.ts";
import { ReadBudget, UNLIMITED } from "./read-budget.ts";
import type { SliceMeter, Slices } from "./slices.ts";
import { applyDeleteRange, checkPut, runPut, type WriteState } from "./write.ts";

/** The branch that the compares chose, with the chosen branches of its nested transactions. */
interface Path {
  readonly succeeded: boolean;
  readonly operations: readonly RequestOp[];
  /** One path per nested transaction in `operations`, in order. */
  readonly nested: readonly Path[];
}

interface TxnRun {
  /** Null for a read-only transaction. */
  readonly state: WriteState | null;
  readonly meter: SliceMeter;
  /** The budgets for the compares and for the response. */
  readonly compares: ReadBudget;
  readonly reads: ReadBudget;
}

/** A read-only transaction on this many single keys is never sliced, which saves it the estimate. */
const FEW_KEYS = 4;

/**
 * Runs a transaction; the caller commits. If `reads` is exceeded afterwards, the response is incomplete: do not send
 * it.
 */
export function applyTxn(
  state: WriteState,
  request: TxnRequest,
  makeHeader: MakeHeader,
  reads: ReadBudget,
): Slices<TxnResponse | EtcdError> {
  const compares = new ReadBudget(state.store, UNLIMITED);
  return runTxn({ state, meter: state.meter, compares, reads }, request, makeHeader);
}

/** Whether both branches contain only ranges. Such a transaction needs a read index instead of a log entry. */
export function isReadOnlyTxn(request: TxnRequest): boolean {
  return everyOperation(request, ({ request }) => request?.kind === "requestRange");
}

/** Whether both branches contain only serializable ranges, so that no quorum is needed. */
export function isSerializableTxn(request: TxnRequest): boolean {
  return everyOperation(request, ({ request }) => request?.kind === "requestRange" && request.value.serializable);
}

/** Whether a read-only transaction may read too much for one turn, in either branch. */
export function isLargeTxn(view: StoreView, request: TxnRequest, limits: SliceLimits): boolean {
  const operations = [...request.success, ...request.failure];
  const ranges = operations.flatMap(({ request }) => (request?.kind === "requestRange" ? request.value : []));
  const all = [...ranges, ...request.compare];
  if (view.generation === null || (all.length <= FEW_KEYS && all.every(({ rangeEnd }) => rangeEnd.length === 0)))
    return false;
  for (const compare of request.compare) {
    const { key, rangeEnd } = compare;
    ranges.push(RangeRequest.create({ key, rangeEnd, keysOnly: rangeEnd.length > 0 && !needsValues(compare) }));
  }
  const total = { scannedKeys: 0, bytes: 0 };
  return ranges.some((range) => {
    const { scannedKeys, bytes } = extentOf(view, range, limits);
    total.scannedKeys += scannedKeys;
    total.bytes += bytes;
    return isLarge(total, limits);
  });
}

/**
 * Serves a read-only transaction without Raft, at the current revision. No state depends on which branch it takes, so
 * its compares are charged to the read budget too.
 */
export function* serveReadOnlyTxn(
  view: StoreView,
  request: TxnRequest,
  makeHeader: MakeHeader,
  readMaxBytes: number,
  meter: SliceMeter,
): Slices<TxnResponse | EtcdError> {
  assert(isReadOnlyTxn(request), "a transaction that may write goes through the log");
  const reads = ReadBudget.atCurrentRevision(view, readMaxBytes);
  const result = yield* runTxn({ state: null, meter, compares: reads, reads }, request, makeHeader);
  return reads.isExceeded ? ETCD_ERRORS.readLimitExceeded : result;
}

function* runTxn(run: TxnRun, request: TxnRequest, makeHeader: MakeHeader): Slices<TxnResponse | EtcdError> {
  const { meter, reads } = run;
  const path = yield* choosePath(run, request);
  const error = checkPath(run, path);
  if (error !== null) return error;
  const responses = yield* runPath(run, path);
  const response = { header: makeHeader(reads.writeRevision), succeeded: path.succeeded, responses };
  return reads.isExceeded || reads.spentBytes <= meter.limits.bytes ? response : yield* encodeTxn(response, meter);
}

function everyOperation(request: TxnRequest, test: (operation: RequestOp) => boolean): boolean {
  return request.success.every(test) && request.failure.every(test);
}

function* choosePath(run: TxnRun, request: TxnRequest): Slices<Path> {
  const { compares, meter } = run;
  let succeeded = true;
  // Indexed loops, because a generator cannot optimize an array's iterator away.
  for (let i = 0; succeeded && i < request.compare.length; i++) {
    const compare = request.compare[i] as Compare;
    if (meter.isFull) yield;
    if (compare.rangeEnd.length === 0) succeeded = compareKey(compares, compare, meter);
    else succeeded = yield* compareRange(compares, compare, meter);
  }
  const operations = succeeded ? request.success : request.failure;
  const nested: Path[] = [];
  for (let i = 0; i < operations.length; i++) {
    const { request: operation } = operations[i] as RequestOp;
    if (operation?.kind === "requestTxn") nested.push(yield* choosePath(run, operation.value));
  }
  return { succeeded, operations, nested };
}

function checkPath(run: TxnRun, path: Path): EtcdError | null {
  let nested = 0;
  for (const { request } of path.operations) {
    let error: EtcdError | null = null;
    if (request?.kind === "requestRange") error = checkRangeInTxn(run.reads, request.value.revision);
    else if (request?.kind === "requestPut") error = checkPut(stateOf(run), request.value);
    else if (request?.kind === "requestTxn") error = checkPath(run, path.nested[nested++] as Path);
    if (error !== null) return error;
  }
  return null;
}

/**
 * Checks a range's revision, before the transaction has written anything. Unlike in a plain range, a negative revision
 * does not mean the newest.
 */
function checkRangeInTxn(reads: ReadBudget, revision: number): EtcdError | null {
  if (revision === 0) return null;
  if (revision > reads.writeRevision) return ETCD_ERRORS.futureRevision;
  return revision < reads.compactedRevision ? ETCD_ERRORS.compacted : null;
}

function* runPath(run: TxnRun, path: Path): Slices<readonly ResponseOp[]> {
  const { meter, reads } = run;
  const responses: ResponseOp[] = [];
  let nested = 0;
  for (let i = 0; i < path.operations.length; i++) {
    const { request } = path.operations[i] as RequestOp;
    if (meter.isFull) yield;
    let response: ResponseOp["response"] = null;
    if (request?.kind === "requestRange" && !reads.isExceeded) {
      const range = request.value;
      response = { kind: "responseRange", value: readSmallRange(run, range) ?? (yield* readInTxn(run, range)) };
    } else if (request?.kind === "requestPut") {
      response = { kind: "responsePut", value: runPut(stateOf(run), request.value, innerHeader) };
      if (response.value.prevKv !== null) reads.keep(response.value.prevKv);
    } else if (request?.kind === "requestDeleteRange") {
      const value = yield* applyDeleteRange(stateOf(run), request.value, innerHeader, reads);
      response = { kind: "responseDeleteRange", value };
    } else if (request?.kind === "requestTxn") {
      const inner = path.nested[nested++] as Path;
      const value = { header: EMPTY_HEADER, succeeded: inner.succeeded, responses: yield* runPath(run, inner) };
      response = { kind: "responseTxn", value };
    }
    responses.push(reads.isExceeded ? NO_RESPONSE : { response });
  }
  return responses;
}

/** Returns null if the range must be read in slices. */
function readSmallRange({ meter, reads }: TxnRun, request: RangeRequest): RangeResponse | null {
  if (request.rangeEnd.length > 0) {
    // A read-only transaction may be behind the store by now.
    const pinned = request.revision > 0 ? request : { ...request, revision: reads.writeRevision };
    if (isLarge(extentOf(reads.view, pinned, meter.limits), meter.limits)) return null;
  }
  const before = reads.spentBytes;
  const response = checked(serveRange(reads, request, innerHeader));
  meter.spend(1, reads.spentBytes - before);
  return response;
}

function readInTxn({ meter, reads }: TxnRun, request: RangeRequest): Slices<RangeResponse> {
  const at = request.revision > 0 ? (request.revision as Revision) : reads.writeRevision;
  return readLargeRange({ view: reads.view, at, meter, budget: reads }, request, innerHeader(reads.writeRevision));
}

function stateOf({ state }: TxnRun): WriteState {
  assert(state !== null, "a read-only transaction does not write");
  return state;
}

const NO_RESPONSE: ResponseOp = { response: null };

/** As in etcd, a nested transaction's header is present but empty. */
const EMPTY_HEADER = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };

function checked(result: RangeResponse | EtcdError): RangeResponse {
  assert(!isEtcdError(result), "an operation of a checked path does not fail", { result });
  return result;
}
