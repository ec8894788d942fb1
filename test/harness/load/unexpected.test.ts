/** Tests that every field of a response that its record would drop is compared with what the request implies. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { Recorder } from "../../../src/harness/history/recorder.ts";
import { Keys } from "../../../src/harness/load/keys.ts";
import { type KvResponse, KvWorkload } from "../../../src/harness/load/kv.ts";
import type { Connection } from "../../../src/harness/load/link.ts";
import { watchAnomaly } from "../../../src/harness/load/unexpected.ts";
import { Values } from "../../../src/harness/load/values.ts";
import type { OperationRecord } from "../../../src/harness/model/history.ts";
import { OPERATION_CLASSES, type OperationClass } from "../../../src/harness/model/operations.ts";
import type { Deviation } from "../../../src/harness/model/store-traits.ts";
import {
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  type ResponseOp,
  TxnResponse,
  WatchResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { Event, EventType, KeyValue } from "../../../src/proto/gen/mvccpb.ts";

const keys = new Keys({ prefix: "k", count: 10 });
const values = new Values(16);
const header = ResponseHeader.create({ revision: 12, clusterId: 0xc1n, memberId: 0xa1n, raftTerm: 2 });
const before = { ...header, revision: 11 };

const kvOf = (key: number, rest: Partial<KeyValue> = {}): KeyValue =>
  KeyValue.create({ key: keys.bytes(key), value: values.write(7).slice(), modRevision: 9, version: 1, ...rest });
const range = (kvs: KeyValue[], rest: Partial<RangeResponse> = {}): RangeResponse =>
  RangeResponse.create({ header, kvs, count: kvs.length, ...rest });
const put = (rest: Partial<PutResponse> = {}): PutResponse => PutResponse.create({ header, ...rest });
const deletion = (rest: Partial<DeleteRangeResponse> = {}): DeleteRangeResponse =>
  DeleteRangeResponse.create({ header, deleted: 1, ...rest });

function txn(succeeded: boolean, ...results: (RangeResponse | PutResponse | DeleteRangeResponse)[]): TxnResponse {
  const responses = results.map((value): ResponseOp => {
    if ("kvs" in value) return { response: { kind: "responseRange", value } };
    return { response: "deleted" in value ? { kind: "responseDeleteRange", value } : { kind: "responsePut", value } };
  });
  return TxnResponse.create({ header, succeeded, responses });
}

/** Sends an operation of this class on key 3, and returns the recorder after `response`. */
function recorded(name: OperationClass, response: KvResponse, lease = 0n, deviations: Deviation[] = []): Recorder {
  const names = { members: ["n1"], clients: [0], watchers: [], phases: ["p"], keyText: (i: number) => keys.text(i) };
  const recorder = new Recorder(names);
  const workload = new KvWorkload(keys, values, recorder, { prng: new Prng(1), perRange: 7, deviations });
  const kind = OPERATION_CLASSES.indexOf(name);
  const id = recorder.begin(0, 0, kind, 3, 1, 1);
  workload.lease = lease;
  workload.send({ unary: () => null } as unknown as Connection, kind, 3, id, () => undefined);
  workload.record(kind, 3, id, 2, response);
  return recorder;
}

function unexpected(name: OperationClass, response: KvResponse): string {
  const fields = recorded(name, response).operations.details(0)?.unexpected ?? [];
  return fields.map(({ field, got, expected }) => `${field}: ${got}, not ${expected}`).join("; ");
}

test("correct responses have no unexpected field", () => {
  const correct: readonly (readonly [OperationClass, KvResponse])[] = [
    ["get-linearizable", range([kvOf(3)])],
    ["get-serializable", range([])],
    ["put", put()],
    ["delete", deletion({ deleted: 0 })],
    ["update", txn(true, put())],
    ["update", txn(false, range([kvOf(3)]))],
    ["remove", txn(true, deletion({ deleted: 0 }))],
    ["range", range([kvOf(3), kvOf(9)])],
    ["look-back", txn(true, put(), range([]))],
    ["rewrite", txn(true, deletion(), put())],
    ["rewrite", txn(true, deletion({ deleted: 0, header: before }), put())],
  ];
  for (const [name, response] of correct) assert.equal(unexpected(name, response), "", name);
});

test("each wrong field is recorded with what was expected", () => {
  const wrong: readonly (readonly [OperationClass, KvResponse, string])[] = [
    ["get-linearizable", range([kvOf(3)], { count: 0 }), "count: 0, not 1"],
    ["get-linearizable", range([], { more: true }), "more: true, not false"],
    ["get-serializable", range([kvOf(3), kvOf(4)]), "kvs: k3, k4, not k3 or none"],
    ["connect", range([kvOf(4)]), "kvs: k4, not k3 or none"],
    ["put", put({ prevKv: kvOf(3) }), "prev_kv: k3, not none"],
    ["delete", deletion({ prevKvs: [kvOf(3)] }), "prev_kvs: k3, not none"],
    ["update", txn(false, put()), "succeeded: false, not true"],
    ["update", txn(true, range([])), "succeeded: true, not false"],
    ["update", txn(true), "responses: none, not put"],
    ["update", txn(true, put(), put()), "responses: put, put, not put"],
    ["update", txn(true, put({ header: before })), "responses.header.revision: 11, not 12"],
    ["update", txn(true, put({ header: null })), "responses.header.revision: none, not 12"],
    ["update", txn(false, range([kvOf(3)], { count: 2 })), "count: 2, not 1"],
    ["remove", txn(true, put()), "responses: put, not delete"],
    ["range", range([kvOf(4), kvOf(3)]), "kvs: k3, not the keys of the range in ascending order"],
    ["range", range([kvOf(4)], { count: 4, more: true }), "count: 4, not 1; more: true, not false"],
    ["look-back", txn(true, put()), "responses: put, not put, range"],
    ["rewrite", txn(false, deletion(), put()), "succeeded: false, not true"],
    ["rewrite", txn(true, deletion({ deleted: 0 }), put()), "responses.header.revision: 12, not 11"],
  ];
  for (const [name, response, expected] of wrong) assert.equal(unexpected(name, response), expected);
});

test("a declared later header takes no room in the history, unlike an earlier one or that of a write", () => {
  const later = { ...header, revision: 13 };
  const fields = (response: TxnResponse, deviations: Deviation[] = ["later-txn-headers"]): number =>
    recorded("look-back", response, 0n, deviations).operations.details(0)?.unexpected?.length ?? 0;
  assert.equal(fields(txn(true, put(), range([], { header: later }))), 0);
  assert.equal(fields(txn(true, put(), range([], { header: later })), []), 1);
  assert.equal(fields(txn(true, put(), range([], { header: before }))), 1);
  assert.equal(fields(txn(true, put({ header: later }), range([]))), 1);
});

test("leases, a range's bounds and the responder are recorded", () => {
  const record = (...args: Parameters<typeof recorded>): OperationRecord => recorded(...args).operations.record(0);
  assert.deepEqual(record("update", txn(true, put()), 0xbn).request, {
    ...record("update", txn(true, put())).request,
    lease: "000000000000000b",
  });
  const failed = recorded("update", txn(false, range([kvOf(3, { lease: 0xcn })])), 0xbn);
  assert.equal(failed.operations.observed(0)?.lease, "000000000000000c");
  const { from, to, count } = recorded("range", range([kvOf(4)])).operations.details(0)?.range ?? {};
  assert.deepEqual([from, to, count], ["k3", "l", 1]);
  assert.deepEqual(failed.lists().identities, [
    { type: "identity", member: "n1", clusterId: "c1", memberId: "a1", term: 2, startNs: 1, endNs: 2 },
  ]);
});

test("a watch response that no correct store sends is described", () => {
  const anomaly = (rest: Partial<WatchResponse>, watchId: bigint | null = 2n, prevKv = false): string | null =>
    watchAnomaly(WatchResponse.create({ header, watchId: 2n, ...rest }), { watchId, prevKv });
  const event = (rest: Partial<Event>) => ({ events: [Event.create({ kv: kvOf(3), ...rest })] });
  for (const correct of [{}, { watchId: -1n }, event({}), { canceled: true, compactRevision: 5 }])
    assert.equal(anomaly(correct), null);
  assert.equal(anomaly({ created: true }, null), null);
  assert.equal(anomaly({ created: true, canceled: true, watchId: -1n }, null), null);
  assert.equal(anomaly(event({ prevKv: kvOf(3) }), 2n, true), null);
  assert.deepEqual(
    [
      anomaly({ header: null }),
      anomaly({ fragment: true }),
      anomaly({ compactRevision: 5 }),
      anomaly(event({}), null),
      anomaly({ created: true }),
      anomaly({ created: true, canceled: true, compactRevision: 5 }, null),
      anomaly({ ...event({}), created: true }, null),
      anomaly({ ...event({}), watchId: -1n }),
      anomaly(event({ kv: null })),
      anomaly(event({ kv: kvOf(3, { modRevision: 13 }) })),
      anomaly(event({ type: EventType.DELETE })),
      anomaly(event({ prevKv: kvOf(3) })),
      anomaly(event({ prevKv: kvOf(4) }), 2n, true),
    ],
    [
      "a response without a header",
      "a fragment, which was not requested",
      "a compact_revision without a cancellation",
      "a response before the watch was created",
      "a second confirmation of the watch",
      "a confirmation that ends the watch without a reason, which Go's client ignores",
      "events in the confirmation of the watch, which Go's client drops",
      "watch id -1 instead of 2",
      "an event without a key",
      "an event of rev 13, above the header's revision",
      "a delete event with a value for k3",
      "a prev_kv for k3, which was not requested",
      "k4 as prev_kv of k3",
    ],
  );
});
