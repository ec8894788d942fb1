/** The read budget of transactions is exact, bounds the work, and never changes what is written. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogIndex } from "../../../src/base/ids.ts";
import { admit, needsAdmission } from "../../../src/etcd/apply/admission.ts";
import { Applier } from "../../../src/etcd/apply/applier.ts";
import { innerHeader } from "../../../src/etcd/apply/header.ts";
import { authorizeTxn } from "../../../src/etcd/apply/permission.ts";
import { NO_READS, ReadBudget, UNLIMITED } from "../../../src/etcd/apply/read-budget.ts";
import { runAtOnce, SliceMeter } from "../../../src/etcd/apply/slices.ts";
import { serveReadOnlyTxn } from "../../../src/etcd/apply/txn.ts";
import { validateTxn } from "../../../src/etcd/apply/validate.ts";
import { Users } from "../../../src/etcd/auth/users.ts";
import { MemoryBuckets } from "../../../src/etcd/backend/buckets.ts";
import { Alarms } from "../../../src/etcd/cluster/alarms.ts";
import { ETCD_ERRORS, isEtcdError } from "../../../src/etcd/errors.ts";
import { Leases } from "../../../src/etcd/lease/leases.ts";
import { SLICE_LIMITS, type StoreEvent } from "../../../src/etcd/model.ts";
import { MvccStore } from "../../../src/etcd/mvcc/store.ts";
import { isLargeRevision } from "../../../src/etcd/mvcc/view.ts";
import { V2Store } from "../../../src/etcd/v2/store.ts";
import { GrpcError } from "../../../src/grpc/status.ts";
import { outcomeOf } from "../../../src/harness/load/outcomes.ts";
import { PermissionType } from "../../../src/proto/gen/authpb.ts";
import {
  CompareResult,
  CompareTarget,
  InternalRaftRequest,
  SortOrder,
  type TxnRequest,
} from "../../../src/proto/gen/etcdserverpb.ts";
import fc from "../../support/fast-check.ts";
import { bytes, compactionRequest, deleteRequest, putRequest, txnRequest } from "./arbitraries.ts";
import { deleteOp, EVERYTHING, putOp, rangeOp, txnOf } from "./txns.ts";

/** Creates a store with `keys` 4-byte keys and 96-byte values. */
function stateWith(keys: number) {
  const store = new MvccStore(new MemoryBuckets());
  for (let i = 0; i < keys; i++) store.put(bytes(String(i).padStart(4, "0")), new Uint8Array(96), 0n);
  store.commit();
  const cluster = { setAttributes() {}, setDowngrade() {} };
  const [leases, alarms, users] = [new Leases(null), new Alarms(null), new Users(null)];
  const applier = new Applier({ store, leases, alarms, users, cluster, v2: new V2Store(), makeHeader: innerHeader });
  const apply = (command: Partial<InternalRaftRequest>, maxBytes: number) => {
    let result = applier.apply(InternalRaftRequest.create(command), 1 as LogIndex, new ReadBudget(store, maxBytes));
    while (!result.isFinished) result = applier.resume();
    return result;
  };
  return { store, leases, users, apply };
}

const meter = new SliceMeter(SLICE_LIMITS);
const serve = (store: MvccStore, txn: TxnRequest, maxBytes: number) =>
  runAtOnce(serveReadOnlyTxn(store, txn, innerHeader, maxBytes, meter), meter);
const admitAtOnce = (store: MvccStore, txn: TxnRequest, maxBytes: number) =>
  runAtOnce(admit(store, txn, maxBytes, meter), meter);

test("writes and errors are the same with any read budget (etcd bug 18667)", async () => {
  const command = fc.oneof(
    putRequest.map((put) => ({ put })),
    deleteRequest.map((deleteRange) => ({ deleteRange })),
    compactionRequest.map((compaction) => ({ compaction })),
    { weight: 3, arbitrary: txnRequest.filter((txn) => validateTxn(txn) === null).map((txn) => ({ txn })) },
  );
  const budget = fc.oneof(fc.constant(NO_READS), fc.nat(2000));
  const seen = new Set<string>();
  await fc.assert(
    fc.property(fc.array(fc.tuple(command, budget), { maxLength: 30 }), (steps) => {
      const [full, limited] = [stateWith(0), stateWith(0)];
      for (const [each, maxBytes] of steps) {
        const [expected, found] = [full.apply(each, UNLIMITED), limited.apply(each, maxBytes)];
        assert.deepEqual(found.changes, expected.changes);
        if (found.outcome.kind === "over-budget") assert.notEqual(expected.outcome.kind, "refused");
        else assert.deepEqual(found.outcome, expected.outcome);
        if ("txn" in each) seen.add(found.outcome.kind);
      }
    }),
  );
  assert.deepEqual([...seen].sort(), ["over-budget", "refused", "txn"]);
});

test("a range's revision is checked even on a member that skips the read", () => {
  const { store, apply } = stateWith(1);
  apply({ txn: txnOf([putOp("a")]) }, NO_READS);
  apply({ compaction: { revision: 3, physical: false } }, NO_READS);
  const outcomes = [2, 4].map(
    (revision) => apply({ txn: txnOf([putOp("b"), rangeOp({ revision })]) }, NO_READS).outcome,
  );
  const errors = [ETCD_ERRORS.compacted, ETCD_ERRORS.futureRevision].map((error) => ({ kind: "refused", error }));
  assert.deepEqual([outcomes, store.revision], [errors, 3]);
});

test("each kind of read costs exactly the documented number of bytes", () => {
  const [visit, held] = [16, 512];
  const costs = [
    [rangeOp(), 10 * (visit + held + 100)],
    [rangeOp({ keysOnly: true }), 10 * (visit + held + 4)],
    [rangeOp({ countOnly: true }), 10 * visit],
    [rangeOp({ limit: 1, sortOrder: SortOrder.ASCEND }), 10 * visit + 2 * (held + 100)],
    [rangeOp({ limit: 1, sortOrder: SortOrder.DESCEND }), 10 * (visit + held + 100)],
    [rangeOp({ key: bytes("0001"), rangeEnd: bytes("") }), held + 100],
    [putOp("0001", { prevKv: true }), held + 100],
    [deleteOp({ prevKv: true }), 10 * (held + 100)],
  ] as const;
  for (const [operation, cost] of costs) {
    const command = { txn: txnOf([operation]) };
    assert.deepEqual(stateWith(10).apply(command, cost), stateWith(10).apply(command, UNLIMITED));
    assert.equal(stateWith(10).apply(command, cost - 1).outcome.kind, "over-budget");
  }
  const { outcome, changes } = stateWith(10).apply({ deleteRange: { ...EVERYTHING, prevKv: true } }, 6119);
  assert.deepEqual([outcome.kind, (changes as readonly StoreEvent[]).length], ["over-budget", 10]);
});

test("deleted keys are charged too", () => {
  const { store, apply } = stateWith(100);
  apply({ txn: txnOf([deleteOp()]) }, NO_READS);
  assert.equal(serve(store, txnOf([rangeOp()]), 1599), ETCD_ERRORS.readLimitExceeded);
  assert.ok(!isEtcdError(serve(store, txnOf([rangeOp()]), 1600)));
});

test("a read-only transaction's compares count against its limit", () => {
  const { store } = stateWith(10);
  const txn = txnOf([], [{ ...EVERYTHING, target: CompareTarget.VALUE, result: CompareResult.NOT_EQUAL }]);
  assert.equal(serve(store, txn, 1159), ETCD_ERRORS.readLimitExceeded);
  assert.deepEqual(serve(store, txn, 1160), {
    header: innerHeader(store.revision),
    succeeded: true,
    responses: [],
  });
});

test("a transaction with many compares or range deletions passes admission control before it is proposed", () => {
  const { store } = stateWith(10);
  const ranged = (count: number) => txnOf([putOp("a")], Array(count).fill(EVERYTHING));
  const single = (count: number) => txnOf([putOp("a")], Array(count).fill({ key: bytes("0001") }));
  const deletions = (count: number) => txnOf([putOp("a"), ...Array(count).fill(deleteOp())]);
  for (const [make, max, cost] of [
    [ranged, 8, 200],
    [single, 128, 100],
    [deletions, 8, 176],
  ] as const) {
    assert.deepEqual([needsAdmission(make(max)), needsAdmission(make(max + 1))], [false, true]);
    assert.equal(admitAtOnce(store, make(max + 1), (max + 1) * cost), null);
    assert.equal(admitAtOnce(store, make(max + 1), (max + 1) * cost - 1), ETCD_ERRORS.readLimitExceeded);
  }
});

test("the keys of a lease are checked once, however many puts of a transaction name it", (context) => {
  const { leases, users } = stateWith(0);
  for (const name of ["root", "user"]) {
    users.addUser(name, null);
    users.addRole(name);
    users.grantRole(name, name);
  }
  users.grantPermission("user", { permType: PermissionType.WRITE, key: bytes("a"), rangeEnd: bytes("b") });
  users.enable();
  for (const [id, key] of [
    [1n, "a"],
    [2n, "z"],
  ] as const) {
    leases.grant(id, 60);
    leases.attach(key, id);
  }
  const caller = { username: "user", authRevision: users.revision };
  const puts = Array.from({ length: 100 }, (_, i) => putOp(`a${i}`, { lease: 1n }));
  const isCovered = context.mock.method(leases, "isCovered");
  assert.equal(authorizeTxn({ users, leases }, caller, txnOf(puts)), null);
  assert.equal(isCovered.mock.callCount(), 1);
  const foreign = txnOf([...puts, putOp("a", { lease: 2n })]);
  assert.equal(authorizeTxn({ users, leases }, caller, foreign), ETCD_ERRORS.permissionDenied);
});

test("the harness treats a write that was applied without a response as having an unknown outcome", () => {
  const { code, message } = ETCD_ERRORS.appliedWithoutResponse;
  assert.equal(outcomeOf(new GrpcError(code, message)), "unknown");
});

test("a revision whose previous values exceed 4 MiB holds no events, only the span of its keys", () => {
  const keys = ["a", "b", "c", "d", "e", "f"];
  for (const count of [4, 5]) {
    const end = bytes(keys[count] as string);
    for (const operations of [[deleteOp({ rangeEnd: end })], keys.slice(0, count).map((key) => putOp(key))]) {
      const { store, apply } = stateWith(0);
      for (const key of keys) store.put(bytes(key), new Uint8Array(1024 ** 2 - 1), 0n);
      store.commit();
      const { changes } = apply({ txn: txnOf(operations) }, NO_READS);
      assert.deepEqual(isLargeRevision(changes) ? changes : changes.length, count === 4 ? 4 : { from: "a", to: "e\0" });
    }
  }
});
