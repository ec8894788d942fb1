/** Tests mvcc and apply against the reference model, plus cases that random commands rarely reach. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogIndex, Revision } from "../../../src/base/ids.ts";
import { Applier } from "../../../src/etcd/apply/applier.ts";
import { canSkipDecoding, encodeRange } from "../../../src/etcd/apply/encoded-range.ts";
import { innerHeader } from "../../../src/etcd/apply/header.ts";
import { serveRange } from "../../../src/etcd/apply/range.ts";
import { validateTxn } from "../../../src/etcd/apply/validate.ts";
import { Users } from "../../../src/etcd/auth/users.ts";
import { MemoryBuckets } from "../../../src/etcd/backend/buckets.ts";
import { Alarms } from "../../../src/etcd/cluster/alarms.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../../../src/etcd/errors.ts";
import { Leases } from "../../../src/etcd/lease/leases.ts";
import type { StoreEvent } from "../../../src/etcd/model.ts";
import { MvccStore } from "../../../src/etcd/mvcc/store.ts";
import { isLargeRevision, NEWEST } from "../../../src/etcd/mvcc/view.ts";
import { V2Store } from "../../../src/etcd/v2/store.ts";
import { asPrevious } from "../../../src/mutants/watches.ts";
import {
  type DeleteRangeResponse,
  InternalRaftRequest,
  type PutResponse,
  RangeRequest,
  type RangeResponse,
  type ResponseOp,
  type TxnResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import fc from "../../support/fast-check.ts";
import {
  bytes,
  compactionRequest,
  deleteRequest,
  leaseCheckpointRequest,
  leaseGrantRequest,
  leaseRevokeRequest,
  putRequest,
  rangeRequest,
  txnRequest,
} from "./arbitraries.ts";
import { type ModelEvent, ReferenceApi, text } from "./reference-model.ts";

/** The log index for all commands. Only logins depend on it. */
const AT = 1 as LogIndex;

const command = fc.oneof(
  { weight: 4, arbitrary: putRequest.map((put) => InternalRaftRequest.create({ put })) },
  { weight: 2, arbitrary: deleteRequest.map((deleteRange) => InternalRaftRequest.create({ deleteRange })) },
  {
    weight: 4,
    arbitrary: txnRequest.filter((txn) => validateTxn(txn) === null).map((txn) => InternalRaftRequest.create({ txn })),
  },
  { weight: 1, arbitrary: compactionRequest.map((compaction) => InternalRaftRequest.create({ compaction })) },
  { weight: 3, arbitrary: leaseGrantRequest.map((leaseGrant) => InternalRaftRequest.create({ leaseGrant })) },
  { weight: 1, arbitrary: leaseRevokeRequest.map((leaseRevoke) => InternalRaftRequest.create({ leaseRevoke })) },
  {
    weight: 1,
    arbitrary: leaseCheckpointRequest.map((leaseCheckpoint) => InternalRaftRequest.create({ leaseCheckpoint })),
  },
);

test("random commands produce the same responses, events and history as the reference model", async () => {
  await fc.assert(
    fc.property(fc.array(command, { maxLength: 30 }), fc.array(rangeRequest, { maxLength: 12 }), (commands, ranges) => {
      const { store, leases, applier } = makeApplier();
      const model = new ReferenceApi();
      for (const each of commands) {
        // Round-trip through the codec, as a command does on its way through the log.
        const received = InternalRaftRequest.decode(InternalRaftRequest.encode(each));
        const { outcome, changes: events } = applier.apply(received, AT);
        assert.ok(!isLargeRevision(events));
        const expected = model.command(() => runOnModel(model, each));
        assert.deepEqual(plainOutcome(outcome), expected);
        assert.deepEqual([store.revision, store.compactedRevision], [model.revision, model.compacted]);
        store.compactStep({ keys: 1, changes: 1 });
        if (events.length > 0) assert.deepEqual(events.map(plainEvent), model.events[model.revision]);
      }
      for (const range of ranges) {
        const expected = model.command(() => model.range(range));
        assert.deepEqual(plainRange(serveRange(store, range, innerHeader)), expected);
        if (canSkipDecoding(range)) assert.deepEqual(plainRange(encodeRange(store, range, innerHeader)), expected);
      }
      checkHistory(store, model);
      for (const { id, ttlSeconds, remainingSeconds } of leases.list())
        assert.deepEqual({ ttl: ttlSeconds, left: remainingSeconds }, model.leases.get(id));
      assert.equal(leases.size, model.leases.size);
      for (const id of model.leases.keys()) assert.deepEqual(leases.keysOf(id), model.keysOf(id));
    }),
    { numRuns: 500 },
  );
});

test("overwriting a request's buffer after apply does not change the stored value", () => {
  const { store, applier } = makeApplier();
  const encoded = InternalRaftRequest.encode(putOf("key", "value"));
  applier.apply(InternalRaftRequest.decode(encoded), AT);
  encoded.fill(0);
  const kv = store.get(bytes("key"), NEWEST);
  assert.deepEqual([text(kv?.key ?? bytes("")), text(kv?.value ?? bytes(""))], ["key", "value"]);
});

test("response headers do not affect the resulting state", async () => {
  await fc.assert(
    fc.property(fc.array(command, { maxLength: 20 }), (commands) => {
      const one = makeApplier();
      const store = new MvccStore(new MemoryBuckets());
      const other = new Applier({
        store,
        leases: new Leases(null),
        alarms: new Alarms(null),
        users: new Users(null),
        cluster: { setAttributes() {}, setDowngrade() {} },
        v2: new V2Store(),
        makeHeader: (revision) => ({ clusterId: 1n, memberId: 2n, revision, raftTerm: 3 }),
      });
      for (const each of commands) {
        assert.deepEqual(one.applier.apply(each, AT).changes, other.apply(each, AT).changes);
      }
      assert.equal(one.store.sizeBytes, store.sizeBytes);
    }),
    { numRuns: 100 },
  );
});

test("a member's published attributes reach the cluster and make no revision", () => {
  const published: unknown[] = [];
  const store = new MvccStore(new MemoryBuckets());
  const applier = new Applier({
    store,
    leases: new Leases(null),
    alarms: new Alarms(null),
    users: new Users(null),
    cluster: { setAttributes: (...fields) => published.push(fields), setDowngrade() {} },
    v2: new V2Store(),
    makeHeader: innerHeader,
  });
  const memberAttributes = { name: "n1", clientUrls: ["http://127.0.0.1:1"] };
  const result = applier.apply(
    InternalRaftRequest.create({ clusterMemberAttrSet: { memberId: 9n, memberAttributes } }),
    AT,
  );
  assert.deepEqual(result, { isFinished: true, outcome: { kind: "none" }, changes: [] });
  assert.deepEqual(published, [[9n, "n1", ["http://127.0.0.1:1"]]]);
  assert.equal(store.revision, 1);
});

test("an unknown command fails an assertion", () => {
  const { applier } = makeApplier();
  assert.throws(() => applier.apply(InternalRaftRequest.create({}), AT), /of a kind this server knows/);
});

test("a point read returns each past revision's value, and rejects a future revision", () => {
  const { store, applier } = makeApplier();
  for (const value of ["1", "2", "3"]) applier.apply(putOf("k", value), AT);
  const seen = [1, 2, 3, 4].map((at) => store.get(bytes("k"), at as Revision)).map((kv) => kv && text(kv.value));
  assert.deepEqual(seen, [null, "1", "2", "3"]);
  const future = RangeRequest.create({ key: bytes("k"), revision: 5 });
  assert.equal(serveRange(store, future, innerHeader), ETCD_ERRORS.futureRevision);
});

function makeApplier(): { store: MvccStore; leases: Leases; applier: Applier } {
  const store = new MvccStore(new MemoryBuckets());
  const leases = new Leases(null);
  const cluster = { setAttributes() {}, setDowngrade() {} };
  const [alarms, users] = [new Alarms(null), new Users(null)];
  return {
    store,
    leases,
    applier: new Applier({ store, leases, alarms, users, cluster, v2: new V2Store(), makeHeader: innerHeader }),
  };
}

function putOf(name: string, value: string): InternalRaftRequest {
  const put = {
    key: bytes(name),
    value: bytes(value),
    lease: 0n,
    prevKv: false,
    ignoreValue: false,
    ignoreLease: false,
  };
  return InternalRaftRequest.create({ put });
}

function runOnModel(model: ReferenceApi, command: InternalRaftRequest): unknown {
  const { put, deleteRange, txn, compaction, leaseGrant, leaseRevoke, leaseCheckpoint } = command;
  if (compaction !== null) return model.compact(compaction);
  if (put !== null) return model.put(put);
  if (leaseGrant !== null) return model.leaseGrant(leaseGrant);
  if (leaseRevoke !== null) return model.leaseRevoke(leaseRevoke);
  if (leaseCheckpoint !== null) return model.leaseCheckpoint(leaseCheckpoint);
  if (deleteRange !== null) return model.deleteRange(deleteRange);
  assert.ok(txn !== null);
  return model.txn(txn);
}

function checkHistory(store: MvccStore, model: ReferenceApi): void {
  // Skip the compacted revision itself: its previous values and superseded changes are no longer available.
  for (let revision = Math.max(2, model.compacted + 1); revision <= model.revision; revision++) {
    const changes = store.changesAt(revision as Revision);
    const events = changes.map((kv): StoreEvent => {
      const previous = store.previousOf(kv);
      return { kind: kv.version === 0 ? "delete" : "put", kv, previous: previous && asPrevious(previous) };
    });
    assert.deepEqual(events.map(plainEvent), model.events[revision]);
  }
}

type Outcome = ReturnType<Applier["apply"]>["outcome"];

function plainOutcome(outcome: Outcome): unknown {
  switch (outcome.kind) {
    case "put":
      return plainPut(outcome.response);
    case "deleteRange":
      return plainDelete(outcome.response);
    case "txn":
      return plainTxn(outcome.response);
    case "leaseGrant": {
      const { header, id, ttl } = outcome.response;
      return { revision: header?.revision, id, ttl };
    }
    case "leaseRevoke":
    case "compaction":
      return { revision: outcome.response.header?.revision };
    case "refused":
      return outcome.error.message;
    default:
      return null;
  }
}

function plainPut({ header, prevKv }: PutResponse): unknown {
  return { revision: header?.revision, previous: prevKv && plainKeyValue(prevKv) };
}

function plainDelete({ header, deleted, prevKvs }: DeleteRangeResponse): unknown {
  return { revision: header?.revision, deleted, previous: prevKvs.map(plainKeyValue) };
}

function plainTxn({ header, succeeded, responses }: TxnResponse): unknown {
  return { revision: header?.revision, succeeded, responses: responses.map(plainOperation) };
}

function plainOperation({ response }: ResponseOp): unknown {
  switch (response?.kind) {
    case "responseRange":
      return plainRange(response.value);
    case "responsePut":
      return plainPut(response.value);
    case "responseDeleteRange":
      return plainDelete(response.value);
    case "responseTxn":
      return plainTxn(response.value);
    default:
      return null;
  }
}

function plainRange(result: RangeResponse | EtcdError): unknown {
  if (isEtcdError(result)) return result.message;
  const { header, kvs, more, count } = result;
  return { revision: header?.revision, kvs: kvs.map(plainKeyValue), more, count };
}

function plainKeyValue(kv: KeyValue): unknown {
  const { createRevision: create, modRevision: mod, version, lease } = kv;
  return { key: text(kv.key), value: text(kv.value), create, mod, version, lease };
}

function plainEvent({ kind, kv, previous }: StoreEvent): ModelEvent {
  const event = { kind, key: text(kv.key), value: text(kv.value), mod: kv.modRevision };
  return { ...event, previous: previous === null ? null : (plainKeyValue(previous.read()) as ModelEvent["previous"]) };
}
