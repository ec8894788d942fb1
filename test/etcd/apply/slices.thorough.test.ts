/** Where slices end changes neither responses nor state, and between them readers see the previous state. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Pieces } from "../../../src/base/codec.ts";
import type { LogIndex } from "../../../src/base/ids.ts";
import { Applier, type Outcome } from "../../../src/etcd/apply/applier.ts";
import { innerHeader } from "../../../src/etcd/apply/header.ts";
import { serveRange } from "../../../src/etcd/apply/range.ts";
import { NO_READS, ReadBudget, UNLIMITED } from "../../../src/etcd/apply/read-budget.ts";
import { validateTxn } from "../../../src/etcd/apply/validate.ts";
import { Users } from "../../../src/etcd/auth/users.ts";
import { MemoryBuckets } from "../../../src/etcd/backend/buckets.ts";
import { Alarms } from "../../../src/etcd/cluster/alarms.ts";
import { ETCD_ERRORS } from "../../../src/etcd/errors.ts";
import { KNOBS } from "../../../src/etcd/knobs.ts";
import { Leases } from "../../../src/etcd/lease/leases.ts";
import { SLICE_LIMITS, type SliceLimits } from "../../../src/etcd/model.ts";
import { MvccStore } from "../../../src/etcd/mvcc/store.ts";
import { V2Store } from "../../../src/etcd/v2/store.ts";
import { PermissionType } from "../../../src/proto/gen/authpb.ts";
import {
  CompareResult,
  CompareTarget,
  DeleteRangeResponse,
  InternalRaftRequest,
  PutRequest,
  RangeRequest,
  SortOrder,
  SortTarget,
  TxnResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import fc from "../../support/fast-check.ts";
import {
  bytes,
  compactionRequest,
  deleteRequest,
  leaseGrantRequest,
  leaseRevokeRequest,
  putRequest,
  txnRequest,
} from "./arbitraries.ts";
import { deleteOp, EVERYTHING, putOp, rangeOp, txnOf } from "./txns.ts";

type Command = Partial<InternalRaftRequest>;

class Machine {
  readonly buckets = new MemoryBuckets();
  readonly leases = new Leases(this.buckets);
  readonly users = new Users(null);
  readonly store: MvccStore;
  readonly #applier: Applier;

  constructor(sliceLimits: SliceLimits) {
    this.store = new MvccStore(this.buckets, { knobs: { ...KNOBS, slice: sliceLimits } });
    const { store, leases, users } = this;
    const others = { alarms: new Alarms(null), cluster: { setAttributes() {}, setDowngrade() {} }, v2: new V2Store() };
    this.#applier = new Applier({ store, leases, users, ...others, makeHeader: innerHeader, sliceLimits });
  }

  apply(command: Command, paused: () => void = () => {}, maxBytes = UNLIMITED): Outcome {
    const reads = new ReadBudget(this.store, maxBytes);
    let result = this.#applier.apply(InternalRaftRequest.create(command), 1 as LogIndex, reads);
    for (; !result.isFinished; result = this.#applier.resume()) paused();
    return result.outcome;
  }

  /** Everything that another request can observe. */
  get visible(): object {
    const { store, leases } = this;
    return {
      range: serveRange(store, RangeRequest.create(EVERYTHING), innerHeader),
      keys: store.counts.keys,
      leases: [...leases.list()].map(({ id }) => [id, leases.keysOf(id)]),
    };
  }
}

/** The outcome as a client decodes it. */
function received(outcome: Outcome): unknown {
  if (outcome.kind !== "txn" && outcome.kind !== "deleteRange") return outcome;
  const codec = outcome.kind === "txn" ? TxnResponse : DeleteRangeResponse;
  const { pieces = [codec.encode(outcome.response as never)] } = outcome.response as Partial<Pieces>;
  return codec.decode(Buffer.concat(pieces));
}

test("random commands give the same responses and records in slices of any size", async () => {
  const command: fc.Arbitrary<Command> = fc.oneof(
    { weight: 8, arbitrary: putRequest.map((put) => ({ put })) },
    { weight: 4, arbitrary: txnRequest.filter((txn) => validateTxn(txn) === null).map((txn) => ({ txn })) },
    { weight: 3, arbitrary: leaseGrantRequest.map((leaseGrant) => ({ leaseGrant })) },
    deleteRequest.map((deleteRange) => ({ deleteRange })),
    compactionRequest.map((compaction) => ({ compaction })),
    leaseRevokeRequest.map((leaseRevoke) => ({ leaseRevoke })),
  );
  const upTo = (max: number) => fc.integer({ min: 1, max });
  const limits = fc.record({ keys: upTo(2), bytes: upTo(40), scannedKeys: upTo(4) });
  const paused = new Set<string>();
  await fc.assert(
    fc.property(fc.array(command, { minLength: 30, maxLength: 50 }), limits, (commands, tiny) => {
      const [whole, sliced, follower] = [new Machine(SLICE_LIMITS), new Machine(tiny), new Machine(tiny)];
      for (const each of commands) {
        const before = whole.visible;
        const expected = whole.apply(each, () => assert.fail("a small command takes one slice"));
        const found = sliced.apply(each, () => {
          paused.add(Object.keys(each).join());
          sliced.store.compactStep({ keys: 1, changes: 1 });
          assert.deepEqual(sliced.visible, before);
        });
        follower.apply(each, () => {}, NO_READS);
        assert.deepEqual(received(found), received(expected));
      }
      const states = [whole, sliced, follower].map(({ store, buckets, visible }) => {
        while (store.compactStep());
        return [visible, buckets.range("key", {}), buckets.range("lease", {})];
      });
      assert.deepEqual(states.slice(1), [states[0], states[0]]);
    }),
    { numRuns: 60 },
  );
  assert.deepEqual([...paused].sort(), ["deleteRange", "leaseRevoke", "txn"]);
});

const LEASE = 7n;

/** A machine with `keys` keys, all attached to one lease. */
function filled(keys: number, valueBytes: number, limits: SliceLimits): Machine {
  const machine = new Machine(limits);
  machine.apply({ leaseGrant: { id: LEASE, ttl: 60 } });
  for (let i = 0; i < keys; i++) {
    const key = bytes(`k${(i * 7919) % keys}`);
    machine.apply({ put: PutRequest.create({ key, value: new Uint8Array(valueBytes), lease: LEASE }) });
  }
  return machine;
}

const LARGE_COMMANDS: Readonly<Record<string, Command>> = {
  delete: { deleteRange: { ...EVERYTHING, prevKv: false } },
  "delete with prev_kv": { deleteRange: { ...EVERYTHING, prevKv: true } },
  "nested delete": { txn: txnOf([{ request: { kind: "requestTxn", value: txnOf([deleteOp({ prevKv: true })]) } }]) },
  revocation: { leaseRevoke: { id: LEASE } },
  range: { txn: txnOf([putOp("a"), rangeOp()]) },
  "sorted range": { txn: txnOf([putOp("a"), rangeOp({ sortOrder: SortOrder.DESCEND, sortTarget: SortTarget.MOD })]) },
  compare: {
    txn: txnOf([putOp("a")], [{ ...EVERYTHING, target: CompareTarget.VALUE, result: CompareResult.NOT_EQUAL }]),
  },
};

for (const [name, command] of Object.entries(LARGE_COMMANDS))
  test(`${name}: no slice reads or writes more than its limit of keys or of bytes`, (t) => {
    const limits = { keys: 20, bytes: 50_000, scannedKeys: 100 };
    for (const [valueBytes, keysMax] of [
      [10, 20],
      [10_000, 5],
    ] as const) {
      const machine = filled(200, valueBytes, limits);
      const [peek, put] = [t.mock.method(machine.buckets, "peek"), t.mock.method(machine.buckets, "put")];
      const [reads, writes] = [[0], [0]];
      const count = (): void => {
        reads.push(peek.mock.callCount());
        writes.push(put.mock.callCount());
      };
      const outcome = machine.apply(command, count);
      count();
      const most = (totals: number[]) => Math.max(...totals.slice(1).map((total, i) => total - (totals[i] as number)));
      assert.ok(most(reads) <= keysMax + 1, `${most(reads)} reads`);
      assert.ok(most(writes) <= (name.includes("prev") ? keysMax : limits.keys) + 1, `${most(writes)} writes`);
      assert.ok(peek.mock.callCount() + put.mock.callCount() >= 200);
      assert.deepEqual(received(outcome), received(filled(200, valueBytes, SLICE_LIMITS).apply(command)));
    }
  });

test("a sliced range costs the same read budget as a small one", () => {
  const command = { txn: txnOf([rangeOp()]) };
  const cost = 10 * (16 + 512 + 100);
  const kinds = [cost, cost - 1].map(
    (maxBytes) => filled(10, 98, { keys: 1, bytes: 1, scannedKeys: 1 }).apply(command, () => {}, maxBytes).kind,
  );
  assert.deepEqual(kinds, ["txn", "over-budget"]);
});

test("a revocation checks the caller's permission for every key, in one turn, before it deletes any", () => {
  const machine = filled(10, 1, { keys: 2, bytes: 100, scannedKeys: 100 });
  const { users } = machine;
  for (const name of ["root", "user"]) {
    users.addUser(name, null);
    users.addRole(name);
    users.grantRole(name, name);
  }
  users.grantPermission("user", { permType: PermissionType.WRITE, key: bytes("k"), rangeEnd: bytes("l") });
  machine.apply({ put: PutRequest.create({ key: bytes("z"), lease: LEASE }) });
  users.enable();
  const before = machine.visible;
  let pauses = 0;
  const header = { id: 1n, username: "user", authRevision: users.revision };
  const outcome = machine.apply({ leaseRevoke: { id: LEASE }, header }, () => pauses++);
  assert.deepEqual([outcome, pauses], [{ kind: "refused", error: ETCD_ERRORS.permissionDenied }, 0]);
  assert.deepEqual(machine.visible, before);
});
