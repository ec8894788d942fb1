/** Tests stateless request validation, and checks the duplicate key rule against a pairwise comparison. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  TXN_OPERATIONS_MAX,
  validateDeleteRange,
  validatePut,
  validateRange,
  validateTxn,
} from "../../../src/etcd/apply/validate.ts";
import { ETCD_ERRORS } from "../../../src/etcd/errors.ts";
import {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from "../../../src/proto/gen/etcdserverpb.ts";
import fc from "../../support/fast-check.ts";
import { bytes, txnRequest } from "./arbitraries.ts";
import { text } from "./reference-model.ts";

const put = (name: string): RequestOp => ({
  request: { kind: "requestPut", value: PutRequest.create({ key: bytes(name) }) },
});
const remove = (name: string, end = ""): RequestOp => ({
  request: { kind: "requestDeleteRange", value: DeleteRangeRequest.create({ key: bytes(name), rangeEnd: bytes(end) }) },
});
const nested = (success: readonly RequestOp[], failure: readonly RequestOp[] = []): RequestOp => ({
  request: { kind: "requestTxn", value: TxnRequest.create({ success, failure }) },
});
const txn = (success: readonly RequestOp[], failure: readonly RequestOp[] = []): TxnRequest =>
  TxnRequest.create({ success, failure });
const puts = (count: number): readonly RequestOp[] => Array.from({ length: count }, (_, index) => put(`k${index}`));

test("an empty key is rejected in every request, compares included", () => {
  const error = ETCD_ERRORS.keyNotProvided;
  assert.equal(validateRange(RangeRequest.create({ rangeEnd: bytes("z") })), error);
  assert.equal(validatePut(PutRequest.create({})), error);
  assert.equal(validateDeleteRange(DeleteRangeRequest.create({})), error);
  assert.equal(validateTxn(TxnRequest.create({ compare: [Compare.create({})] })), error);
  assert.equal(validateTxn(txn([], [put("")])), error);
});

test("sort options outside etcd's are rejected", () => {
  const key = bytes("k");
  assert.equal(validateRange(RangeRequest.create({ key })), null);
  assert.equal(validateRange(RangeRequest.create({ key, sortOrder: 3 as 2 })), ETCD_ERRORS.invalidSortOption);
  assert.equal(validateRange(RangeRequest.create({ key, sortTarget: 5 as 4 })), ETCD_ERRORS.invalidSortOption);
});

test("a put with ignoreValue or ignoreLease may not also give a value or lease", () => {
  const key = bytes("k");
  const withValue = PutRequest.create({ key, value: bytes("v"), ignoreValue: true });
  assert.equal(validatePut(withValue), ETCD_ERRORS.valueProvided);
  assert.equal(validatePut(PutRequest.create({ key, lease: 1n, ignoreLease: true })), ETCD_ERRORS.leaseProvided);
  assert.equal(validatePut(PutRequest.create({ key, ignoreLease: true, ignoreValue: true })), null);
});

test("the operation limit is 128, shared between a transaction and those nested in it", () => {
  assert.equal(validateTxn(txn(puts(TXN_OPERATIONS_MAX))), null);
  assert.equal(validateTxn(txn(puts(TXN_OPERATIONS_MAX + 1))), ETCD_ERRORS.tooManyOperations);
  const parent = puts(126);
  assert.equal(validateTxn(txn([...parent, nested([put("x")])])), null);
  assert.equal(validateTxn(txn([...parent, nested([put("x"), put("y")])])), ETCD_ERRORS.tooManyOperations);
});

test("an operation without a request is rejected with etcd's misleading error text", () => {
  assert.equal(validateTxn(txn([{ request: null }])), ETCD_ERRORS.keyNotFound);
});

test("a key written twice on one path is rejected, but not on mutually exclusive paths", () => {
  const rejected = [
    txn([put("a"), put("a")]),
    txn([put("a"), remove("a")]),
    txn([remove("a", "c"), put("b")]),
    txn([], [put("b"), remove("a", "b\0")]),
    txn([put("a"), nested([put("a")])]),
    txn([nested([], [remove("a", "z")]), put("b")]),
    txn([nested([remove("a")]), nested([put("a")])]),
    txn([nested([nested([put("a")])]), nested([], [put("a")])]),
  ];
  for (const each of rejected) assert.equal(validateTxn(each), ETCD_ERRORS.duplicateKey);
  const fine = [
    txn([put("a")], [put("a"), remove("b", "\0")]),
    txn([nested([put("a")], [put("a")])]),
    txn([nested([put("a")], [remove("a")])]),
    txn([remove("a"), remove("a"), remove("a", "z")]),
    txn([put("c"), remove("a", "c")]),
    txn([put("b"), remove("b\0", "c")]),
    // etcd's quirks: a nested deletion after a nested put, and an open-ended deletion.
    txn([nested([put("a")]), nested([remove("a")])]),
    txn([put("b"), remove("a", "\0")]),
  ];
  for (const each of fine) assert.equal(validateTxn(each), null);
});

test("the duplicate key sweep matches a pairwise comparison of puts and deletions", async () => {
  await fc.assert(
    fc.property(txnRequest, (request) => {
      const isFine = writesOf(request.success) !== null && writesOf(request.failure) !== null;
      assert.equal(validateTxn(request), isFine ? null : ETCD_ERRORS.duplicateKey);
    }),
    { numRuns: 3000 },
  );
});

interface Writes {
  readonly puts: readonly string[];
  readonly covers: readonly ((key: string) => boolean)[];
}

/**
 * A reference model in etcd's order: direct deletions, then each nested transaction's puts and deletions, then direct
 * puts.
 */
function writesOf(operations: readonly RequestOp[]): Writes | null {
  const covers: ((key: string) => boolean)[] = [];
  const puts: string[] = [];
  const isTaken = (key: string): boolean => puts.includes(key) || covers.some((cover) => cover(key));
  for (const { request } of operations) if (request?.kind === "requestDeleteRange") covers.push(coverOf(request.value));
  for (const { request } of operations) {
    if (request?.kind !== "requestTxn") continue;
    const success = writesOf(request.value.success);
    const failure = writesOf(request.value.failure);
    if (success === null || failure === null) return null;
    const own = new Set([...success.puts, ...failure.puts]);
    for (const key of own) if (isTaken(key)) return null;
    puts.push(...own);
    covers.push(...success.covers, ...failure.covers);
  }
  for (const { request } of operations) {
    if (request?.kind !== "requestPut") continue;
    const key = text(request.value.key);
    if (isTaken(key)) return null;
    puts.push(key);
  }
  return { puts, covers };
}

function coverOf(request: DeleteRangeRequest): (key: string) => boolean {
  const from = text(request.key);
  const end = text(request.rangeEnd);
  return (key) => (end === "" ? key === from : key >= from && key < end);
}
