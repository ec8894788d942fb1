/** Tests which key of a range response is recorded. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Keys } from "../../../src/harness/load/keys.ts";
import { Ranges } from "../../../src/harness/load/ranges.ts";
import { Values } from "../../../src/harness/load/values.ts";
import { addToDigest } from "../../../src/harness/model/calls.ts";
import { RangeResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import { KeyValue } from "../../../src/proto/gen/mvccpb.ts";

const keys = new Keys({ prefix: "k/", count: 10 });
const values = new Values(16);

/** A response at revision 100. `shown` maps each returned key's index to its mod revision. */
function responseWith(shown: Readonly<Record<number, number>>, rest: Partial<RangeResponse> = {}): RangeResponse {
  const kvs = Object.entries(shown).map(([key, modRevision]) =>
    KeyValue.create({ key: keys.bytes(Number(key)), value: values.write(7).slice(), modRevision, version: 1 }),
  );
  const header = { clusterId: 1n, memberId: 1n, revision: 100, raftTerm: 1 };
  return RangeResponse.create({ header, kvs, count: kvs.length, ...rest });
}

test("every range reads the same number of keys, and the last range ends at the end of the prefix", () => {
  const ranges = new Ranges(keys, values, 4);
  assert.deepEqual([ranges.from(2), ranges.from(9)], [2, 6]);
  assert.deepEqual(ranges.endBytes(2), keys.bytes(6));
  assert.deepEqual(ranges.endBytes(6), keys.rangeEnd());
  assert.equal(new Ranges(keys, values, 1000).from(9), 0);
});

test("the key that lacks the oldest known change is chosen, whether it is stale, missing or not deleted", () => {
  const ranges = new Ranges(keys, values, 10);
  for (const [key, revision] of [5, 6, 7, 8].entries()) ranges.changed(key, revision, false);
  const keyOf = (shown: Readonly<Record<number, number>>): number => ranges.summaryOf(0, responseWith(shown)).key;
  assert.equal(keyOf({ 0: 5, 1: 4, 2: 4, 3: 8 }), 1);
  assert.equal(keyOf({ 0: 5, 1: 6, 3: 8 }), 2);
  ranges.changed(3, 20, true);
  ranges.changed(3, 19, false);
  assert.deepEqual(ranges.summaryOf(0, responseWith({ 0: 5, 1: 6, 2: 7, 3: 19 })).kv?.modRevision, 19);
});

test("if no change is missing, the key written last is chosen, since the response may be torn", () => {
  const ranges = new Ranges(keys, values, 10);
  ranges.sent(4, 11);
  ranges.sent(8, 12);
  ranges.sent(2, 10);
  assert.deepEqual(ranges.summaryOf(0, responseWith({ 8: 3 })).key, 8);
  const { key, kv } = ranges.summaryOf(0, responseWith({ 1: 3 }));
  assert.deepEqual([key, kv], [8, null]);
  ranges.changed(1, 9, false);
  assert.equal(ranges.summaryOf(0, responseWith({ 1: 3 })).key, 1);
});

test("the digest covers every key in order", () => {
  const { digest } = new Ranges(keys, values, 4).summaryOf(2, responseWith({ 2: 3, 5: 4 }));
  assert.equal(digest, addToDigest(addToDigest(0, 7, 0, 3, 1), 7, 0, 4, 1));
});

test("a key out of order or out of range is found", () => {
  const ranges = new Ranges(keys, values, 4);
  const stray = (response: RangeResponse): Uint8Array | undefined => ranges.summaryOf(2, response).stray?.key;
  assert.equal(stray(responseWith({ 2: 3, 3: 3, 5: 3 })), undefined);
  assert.deepEqual(stray(responseWith({ 2: 3, 7: 3 })), keys.bytes(7));
  const { kvs } = responseWith({ 2: 3, 3: 3 });
  assert.deepEqual(stray(responseWith({}, { kvs: kvs.toReversed(), count: 2 })), keys.bytes(2));
  // A key with a foreign value, or with a revision above the header's, is always the one recorded.
  const [first, second] = responseWith({ 2: 3, 3: 3 }).kvs as [KeyValue, KeyValue];
  const foreignValue = { ...second, value: Buffer.from("something else!!") };
  const foreign = responseWith({}, { kvs: [first, foreignValue], count: 2 });
  assert.equal(ranges.summaryOf(2, foreign).key, 3);
  assert.equal(ranges.summaryOf(2, responseWith({ 2: 3, 3: 101 })).key, 3);
});
