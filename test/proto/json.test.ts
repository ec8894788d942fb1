/** Tests the conversion between protobuf messages and JSON. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as etcdserverpb from "../../src/proto/gen/etcdserverpb.ts";
import { fromJson, toJson } from "../../src/proto/json.ts";
import { JsonError } from "../../src/proto/json-scanner.ts";
import { NESTING_MAX } from "../../src/proto/reader.ts";
import type { MessageCodec } from "../../src/proto/wire.ts";
import fc from "../support/fast-check.ts";

const { RangeRequest, TxnRequest, TxnResponse, LeaseGrantRequest } = etcdserverpb;

test("messages round-trip through JSON", async () => {
  const bytes = fc.uint8Array({ maxLength: 8 });
  const id = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });
  const put = fc.record({ key: bytes, value: bytes, lease: id, prevKv: fc.boolean() });
  const compare = fc.record({
    key: bytes,
    target: fc.constantFrom(...Object.values(etcdserverpb.CompareTarget)),
    targetUnion: fc.oneof(
      id.map((value) => ({ kind: "lease" as const, value })),
      bytes.map((value) => ({ kind: "value" as const, value })),
      fc.maxSafeInteger().map((value) => ({ kind: "version" as const, value })),
      fc.constant(null),
    ),
  });
  await fc.assert(
    fc.property(fc.array(put, { maxLength: 3 }), fc.array(compare, { maxLength: 3 }), (puts, compares) => {
      const message = TxnRequest.create({
        compare: compares.map((each) => etcdserverpb.Compare.create(each)),
        success: puts.map((each) => ({
          request: { kind: "requestPut", value: etcdserverpb.PutRequest.create(each) },
        })),
      });
      const again = fromJson(TxnRequest, toJson(TxnRequest, message));
      assert.deepEqual(TxnRequest.encode(again), TxnRequest.encode(message));
    }),
  );
});

test("names, numbers and bytes are accepted in every form that ProtoJSON allows", () => {
  const expected = RangeRequest.create({
    key: Uint8Array.of(0xfb, 0xff),
    rangeEnd: Uint8Array.of(1),
    limit: 5,
    sortTarget: 3,
  });
  for (const text of [
    '{"key":"+/8=","range_end":"AQ==","limit":5,"sort_target":"MOD"}',
    ' {"key":"-_8","rangeEnd":"AQ","limit":"5","sortTarget":3,"unknown":{"a":null}} ',
    '{"key":"+/8=","range_end":"AQ==","limit":"5","sort_target":3,"revision":null}',
  ])
    assert.deepEqual(RangeRequest.encode(fromJson(RangeRequest, text)), RangeRequest.encode(expected), text);
  assert.equal(fromJson(LeaseGrantRequest, '{"ID":-9223372036854775808,"TTL":1}').id, -(2n ** 63n));
  assert.equal(fromJson(LeaseGrantRequest, '{"unknown":0.12345678901234567890,"TTL":1}').ttl, 1);
  // Digits inside a string must not be parsed as a number.
  const { name } = fromJson(etcdserverpb.AuthenticateRequest, '{"name":"a\\"12345678901234567890"}');
  assert.equal(name, 'a"12345678901234567890');
});

function nestedTxn(levels: number): string {
  return `${'{"success":[{"request_txn":'.repeat(levels)}{}${"}]}".repeat(levels)}`;
}

test("JSON may be nested exactly as deeply as the wire format", () => {
  const deepest = fromJson(TxnRequest, nestedTxn(NESTING_MAX / 2));
  assert.equal(toJson(TxnRequest, TxnRequest.decode(TxnRequest.encode(deepest))), nestedTxn(NESTING_MAX / 2));
  assert.throws(() => fromJson(TxnRequest, nestedTxn(NESTING_MAX / 2 + 1)), JsonError);
});

test("integers beyond 2^53 saturate as on the wire, and exponents are accepted where they are exact", () => {
  const text = '{"limit":"9223372036854775807","revision":-9223372036854775808,"min_mod_revision":1.5e3}';
  const { limit, revision, minModRevision } = fromJson(RangeRequest, text);
  assert.deepEqual([limit, revision, minModRevision], [Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER, 1_500]);
  assert.throws(() => fromJson(LeaseGrantRequest, '{"ID":8.000000000000000001e18}'), JsonError);
});

test("invalid input is rejected with an error that names the field", () => {
  for (const [codec, text, reason] of [
    [RangeRequest, "", /JSON/],
    [RangeRequest, "[]", /expected an object/],
    [RangeRequest, '{"key":"?"}', /"key": expected base64/],
    [RangeRequest, '{"key":"Z"}', /"key": expected base64/],
    [RangeRequest, '{"key":"Zg="}', /"key": expected base64/],
    [RangeRequest, '{"limit":1.5}', /"limit": expected an integer/],
    [RangeRequest, '{"limit":"9223372036854775808"}', /"limit": expected an integer/],
    [RangeRequest, '{"serializable":"yes"}', /"serializable": expected true or false/],
    [RangeRequest, '{"sort_order":"UP"}', /"sort_order": expected one of NONE, ASCEND, DESCEND/],
    [RangeRequest, '{"sort_order":4294967296}', /"sort_order": expected one of NONE, ASCEND, DESCEND/],
    [TxnRequest, '{"compare":{}}', /"compare": expected a list/],
    [TxnRequest, '{"success":[{"request_put":{},"request_range":{}}]}', /more than one of "request"/],
    [TxnRequest, nestedTxn(100_000), /too deep/],
    [RangeRequest, `{"unknown":${"[".repeat(100_000)}`, /too deep/],
    [RangeRequest, '{"key":"Zg==","key":"Zw=="}', /duplicate field "key"/],
    [RangeRequest, '{"range_end":null,"rangeEnd":"Zw=="}', /duplicate field "rangeEnd"/],
    [RangeRequest, "{}{}", /unexpected "\{" in JSON at position 2/],
  ] as const)
    assert.throws(
      () => fromJson(codec as MessageCodec<unknown>, text),
      (error) => error instanceof JsonError && reason.test(error.message),
      text.slice(0, 80),
    );
});

test("long input is parsed in linear time", () => {
  const value = Buffer.alloc(12_000_000, 1);
  const put = fromJson(etcdserverpb.PutRequest, `{"value":"${value.toString("base64")}"}`);
  assert.ok(value.equals(put.value));
  const { user } = process.cpuUsage();
  for (const text of [`{"limit":${"1".repeat(100_000)}.5}`, `{"key":"${'\\"'.repeat(100_000)}`])
    assert.throws(() => fromJson(RangeRequest, text), JsonError);
  // CPU time in microseconds. A quadratic scanner takes about 30 s on this input.
  assert.ok(process.cpuUsage({ user, system: 0 }).user < 2_000_000);
});

test("zero values are omitted, and an unknown enum value is written as a number", () => {
  const response = { responseRange: etcdserverpb.RangeResponse.create({ count: 2 }) };
  const message = TxnResponse.create({
    responses: [{ response: { kind: "responseRange", value: response.responseRange } }],
  });
  assert.equal(toJson(TxnResponse, message), '{"responses":[{"response_range":{"count":"2"}}]}');
  const request = RangeRequest.create({ sortOrder: 1, sortTarget: 9 as 0 });
  assert.equal(toJson(RangeRequest, request), '{"sort_order":"ASCEND","sort_target":9}');
});
