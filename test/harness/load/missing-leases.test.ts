/** Tests which errors are taken for "lease not found". */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { recognizeMissingLease } from "../../../src/harness/load/missing-leases.ts";
import { outcomeOf, reasonOf } from "../../../src/harness/load/outcomes.ts";
import { ETCD_MESSAGES } from "../../../src/harness/model/etcd-errors.ts";
import { PutRequest, TxnRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { KV, Lease } from "../../../src/proto/gen/rpc.ts";

const GONE = new GrpcError(StatusCode.NOT_FOUND, "gone");
const LEASED = PutRequest.create({ lease: 7n });
const UNLEASED = PutRequest.create({});

function nested(value: PutRequest): TxnRequest {
  const inner = TxnRequest.create({ failure: [{ request: { kind: "requestPut", value } }] });
  return TxnRequest.create({ success: [{ request: { kind: "requestTxn", value: inner } }] });
}

test("NOT_FOUND for a request that names a lease is a definite failure, and keeps the store's words", () => {
  for (const error of [
    recognizeMissingLease(KV.Put.path, LEASED, GONE),
    recognizeMissingLease(KV.Txn.path, nested(LEASED), GONE),
    recognizeMissingLease(Lease.LeaseRevoke.path, { id: 7n }, GONE),
  ]) {
    assert.equal(outcomeOf(error), "failed");
    assert.equal(reasonOf(error), "not found: gone, taken for etcdserver: requested lease not found");
  }
});

test("other requests, other codes and etcd's own errors are left alone", () => {
  assert.equal(recognizeMissingLease(KV.Put.path, UNLEASED, GONE), GONE);
  assert.equal(recognizeMissingLease(KV.Put.path, { ...LEASED, ignoreValue: true }, GONE), GONE);
  assert.equal(recognizeMissingLease(KV.Txn.path, nested(UNLEASED), GONE), GONE);
  assert.equal(recognizeMissingLease(Lease.LeaseGrant.path, { id: 7n }, GONE), GONE);
  for (const error of [
    new GrpcError(StatusCode.INTERNAL, "gone"),
    new GrpcError(StatusCode.NOT_FOUND, "key not found"),
    new GrpcError(StatusCode.NOT_FOUND, ETCD_MESSAGES.leaseNotFound),
  ])
    assert.equal(recognizeMissingLease(KV.Put.path, LEASED, error), error);
});
