/** Tests how KV responses are recorded in the history. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { Recorder } from "../../../src/harness/history/recorder.ts";
import { Keys } from "../../../src/harness/load/keys.ts";
import { GET_LINEARIZABLE, KvWorkload, PUT_KIND } from "../../../src/harness/load/kv.ts";
import type { Connection } from "../../../src/harness/load/link.ts";
import { Values } from "../../../src/harness/load/values.ts";
import { OPERATION_CLASSES } from "../../../src/harness/model/operations.ts";
import {
  PutResponse,
  RangeResponse,
  ResponseHeader,
  ResponseOp,
  TxnResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { KeyValue } from "../../../src/proto/gen/mvccpb.ts";

const LOOK_BACK = OPERATION_CLASSES.indexOf("look-back");
const keys = new Keys({ prefix: "k", count: 10 });
const values = new Values(32);

/** The value that the history records for a read of key 3 that returned this key and value. */
function observed(key: Uint8Array, value: Uint8Array): string | undefined {
  const recorder = new Recorder({
    members: ["n1"],
    clients: [0],
    watchers: [],
    phases: ["p"],
    keyText: (index) => keys.text(index),
  });
  const workload = new KvWorkload(keys, values, recorder, { prng: new Prng(1) });
  const id = recorder.begin(0, 0, GET_LINEARIZABLE, 3, 0, 0);
  const kv = KeyValue.create({ key, value, createRevision: 5, modRevision: 9, version: 2 });
  workload.record(
    GET_LINEARIZABLE,
    3,
    id,
    1,
    RangeResponse.create({ header: ResponseHeader.create({ revision: 12 }), kvs: [kv] }),
  );
  // The header's revision, 12, may belong to a change of any key, so it must not count.
  assert.equal(workload.newestChange, Buffer.compare(key, keys.bytes(3)) === 0 ? 9 : 0);
  const [record] = recorder.records();
  assert.ok(record?.type === "operation" && record.outcome.kind === "ok" && record.outcome.response.kind === "get");
  return record.outcome.response.kv?.value;
}

test("a value that the run wrote is recorded as the id of its put", () => {
  assert.equal(observed(keys.bytes(3), values.write(77)), "77");
});

test("a damaged value, a foreign value and a response for another key match no put", () => {
  const damaged = values.write(77).slice();
  damaged[20] = 0;
  assert.match(observed(keys.bytes(3), damaged) ?? "", /^77\.+.*not written by this run/s);
  assert.match(observed(keys.bytes(3), values.write(77).subarray(1)) ?? "", /31 bytes, not written/);
  assert.match(observed(keys.bytes(4), values.write(77)) ?? "", /^k4 .* returned instead$/);
});

test("a look-back is recorded as a put and a list of the key at the requested revision", () => {
  const recorder = new Recorder({
    members: ["n1"],
    clients: [0],
    watchers: [],
    phases: ["p"],
    keyText: (index) => keys.text(index),
  });
  const workload = new KvWorkload(keys, values, recorder, { prng: new Prng(1) });
  const id = recorder.begin(0, 0, LOOK_BACK, 3, 0, 0);
  recorder.lookBack(id, 7);
  const kv = KeyValue.create({ key: keys.bytes(3), value: values.write(77), createRevision: 5, modRevision: 6 });
  const header = ResponseHeader.create({ revision: 12 });
  const past = RangeResponse.create({ header, kvs: [kv], count: 1 });
  const answer = TxnResponse.create({
    header,
    succeeded: true,
    responses: [
      ResponseOp.create({ response: { kind: "responsePut", value: PutResponse.create({ header }) } }),
      ResponseOp.create({ response: { kind: "responseRange", value: past } }),
    ],
  });
  workload.record(LOOK_BACK, 3, id, 1, answer);
  const [put, list] = recorder.records();
  assert.ok(put?.type === "operation" && put.outcome.kind === "ok");
  assert.deepEqual(put.outcome.response, { kind: "put", revision: 12 });
  assert.ok(list?.type === "list" && list.outcome.kind === "ok");
  assert.equal(list.request.revision, 7);
  assert.deepEqual(list.outcome.kvs, [{ key: "k3", value: "77", createRevision: 5, modRevision: 6, version: 0 }]);
});

test("look-backs read every past revision, and often the latest, which cannot be compacted", () => {
  const names = {
    members: ["n1"],
    clients: [0],
    watchers: [],
    phases: ["p"],
    keyText: (key: number) => keys.text(key),
  };
  const recorder = new Recorder(names);
  const workload = new KvWorkload(keys, values, recorder, { prng: new Prng(1) });
  const header = ResponseHeader.create({ revision: 40 });
  workload.record(PUT_KIND, 3, recorder.begin(0, 0, PUT_KIND, 3, 0, 0), 1, PutResponse.create({ header }));
  const revisions = Array.from({ length: 1000 }, () => {
    const id = recorder.begin(0, 0, LOOK_BACK, 3, 0, 0);
    workload.send({ unary: () => null } as unknown as Connection, LOOK_BACK, 3, id, () => undefined);
    return recorder.operations.lookBackRevision(id);
  });
  assert.deepEqual([new Set(revisions).size, Math.min(...revisions), Math.max(...revisions)], [40, 1, 40]);
  assert.ok(revisions.filter((revision) => revision === 40).length > 200);
});
