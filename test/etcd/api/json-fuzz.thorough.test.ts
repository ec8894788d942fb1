/**
 * Fuzzes the gateway's JSON conversion with random messages of every method and mutations of their JSON, checked
 * against `JSON.parse` and the protobuf codecs.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonParts } from "../../../src/etcd/api/json-parts.ts";
import { KNOBS } from "../../../src/etcd/knobs.ts";
import { PutRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { Auth, Cluster, Election, KV, Lease, Lock, Maintenance, Watch } from "../../../src/proto/gen/rpc.ts";
import { eachFromJson, fromJson, toJson } from "../../../src/proto/json.ts";
import { JsonError } from "../../../src/proto/json-scanner.ts";
import type { FieldInfo, MessageCodec } from "../../../src/proto/wire.ts";
import fc from "../../support/fast-check.ts";
import { mutated, mutations, split } from "../../support/mutations.ts";

type AnyCodec = MessageCodec<unknown>;

const METHODS = [Auth, Cluster, Election, KV, Lease, Lock, Maintenance, Watch].flatMap((each) => Object.values(each));
const SLICE_BYTES = KNOBS.gatewaySliceBytes;
const PATTERN = Uint8Array.from({ length: 2 * SLICE_BYTES + 1 }, (_, i) => i % 251);

/** Generates random messages whose bytes and string fields have one of the lengths in `sizes`. */
function messageOf(codec: AnyCodec, sizes: readonly number[], depth = 0): fc.Arbitrary<unknown> {
  const fields = codec.fields().filter(({ type }) => type !== "message" || depth < 4);
  const values = fields.map((field) => {
    const value = valueOfField(field, sizes, depth);
    return fc.option(field.repeated ? fc.array(value, { maxLength: 3 }) : value, { freq: 3 });
  });
  return fc.tuple(...values).map((generated) => {
    const entries = fields.flatMap(({ key, oneof }, i) => {
      const value = generated[i];
      return value === null ? [] : [oneof === undefined ? [key, value] : [oneof, { kind: key, value }]];
    });
    return codec.create(Object.fromEntries(entries));
  });
}

function valueOfField(field: FieldInfo, sizes: readonly number[], depth: number): fc.Arbitrary<unknown> {
  const size = fc.constantFrom(...sizes);
  switch (field.type) {
    case "message":
      return messageOf(field.message as AnyCodec, sizes, depth + 1);
    case "bool":
      return fc.boolean();
    case "bytes":
      return size.map((length) => PATTERN.subarray(0, length));
    case "string":
      return size.map((length) => 'é"\n\\'.repeat(length).slice(0, length));
    case "enum":
      return fc.constantFrom(...Object.values(field.values ?? {}), 99);
    case "uint32":
      return fc.constantFrom(0, 1, 2 ** 32 - 1);
    default: {
      const signed = field.type === "int64";
      if (field.big) return fc.constantFrom(0n, 1n, ...(signed ? [-(2n ** 63n), 2n ** 63n - 1n] : [2n ** 64n - 1n]));
      return fc.constantFrom(0, 300, Number.MAX_SAFE_INTEGER, signed ? -1 : 1);
    }
  }
}

function anyOf(codecs: readonly unknown[], sizes: readonly number[]): fc.Arbitrary<readonly [AnyCodec, unknown]> {
  const each = (codecs as AnyCodec[]).map((codec) => messageOf(codec, sizes).map((made) => [codec, made] as const));
  return fc.oneof(...each);
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Parses a message, or returns null if it is rejected with `JsonError`. */
function attempt(codec: AnyCodec, text: string): unknown {
  try {
    return fromJson(codec, text);
  } catch (error) {
    if (error instanceof JsonError) return null;
    throw error;
  }
}

test("a mutated request is refused, or is valid JSON whose message survives the wire", async () => {
  const requests = anyOf([...METHODS.map(({ request }) => request), ...Array(20).fill(KV.Txn.request)], [0, 1, 5]);
  await fc.assert(
    fc.property(requests, mutations, ([codec, original], changes) => {
      const json = toJson(codec, original);
      assert.deepEqual(
        [...eachFromJson(codec, json + json)].map((each) => toJson(codec, each)),
        [json, json],
      );
      const text = mutated(Buffer.from(json), changes).toString();
      const message = attempt(codec, text);
      if (message === null) return;
      assert.ok(isJson(text));
      assert.equal(toJson(codec, codec.decode(codec.encode(message))), toJson(codec, message));
    }),
    { numRuns: 1_000 },
  );
});

test("an unknown field is skipped exactly if JSON.parse accepts it", async () => {
  await fc.assert(
    fc.property(fc.json({ maxDepth: 3 }), mutations, (value, changes) => {
      const text = `{"unknown":${mutated(Buffer.from(value), changes)}}`;
      assert.equal(attempt(PutRequest as AnyCodec, text) !== null, isJson(text));
    }),
    { numRuns: 1_500 },
  );
});

test("a response in any pieces becomes the same JSON in bounded parts, and its pieces are released in order", async () => {
  const likely = [KV.Txn, KV.Range, Watch.Watch, Cluster.MemberList].flatMap((method) => Array(10).fill(method));
  const codecs = [...METHODS, ...likely].map(({ response }) => response);
  const responses = anyOf(codecs, [0, 1, 2, 3, 20_000, SLICE_BYTES, SLICE_BYTES + 1]);
  await fc.assert(
    fc.property(responses, fc.array(fc.nat(), { maxLength: 20 }), ([codec, message], cuts) => {
      const bytes = Buffer.from(codec.encode(message));
      // With tiny slices, every kind of field takes the incremental path.
      const whole = { pieces: [bytes], length: bytes.length, done: null };
      assert.ok([...jsonParts(codec, whole, bytes.length < 5000 ? 3 : 300)].join("") === toJson(codec, message));
      const pieces = split(bytes, cuts);
      let doneCount = 0;
      const done = (piece: Uint8Array): void => {
        assert.ok(piece === pieces[doneCount++]);
        piece.fill(0xff);
      };
      const parts = [...jsonParts(codec, { pieces, length: bytes.length, done }, SLICE_BYTES)];
      assert.ok(parts.join("") === toJson(codec, message));
      assert.ok(parts.every(({ length }) => length < 6 * SLICE_BYTES));
      assert.equal(doneCount, pieces.length);
    }),
    { numRuns: 200 },
  );
});
