/** `EncodedKeyValues` produces the same bytes as the protobuf codec. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BlockMemory } from "../../../src/base/block-memory.ts";
import { Prng } from "../../../src/base/prng.ts";
import { placeValue } from "../../../src/etcd/backend/copy-values.ts";
import { EncodedKeyValues } from "../../../src/etcd/mvcc/encoded.ts";
import { KeyTable } from "../../../src/etcd/mvcc/key-table.ts";
import { RangeResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import fc from "../../support/fast-check.ts";

const number = fc.oneof(fc.integer({ min: 1, max: 300 }), fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }));
const keyValue = fc.record({
  key: fc.uint8Array({ minLength: 1, maxLength: 300 }),
  value: fc.oneof(
    fc.uint8Array(),
    fc.constantFrom(127, 128, 16_383, 16_384, 200_000).map((size) => new Uint8Array(size)),
  ),
  lease: fc.bigInt({ min: 0n, max: 2n ** 63n - 1n }),
  created: number,
  main: number,
  version: number,
});

test("stored and keys-only key-values encode as the kvs field of a RangeResponse", async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(keyValue, fc.boolean())), (all) => {
      const table = new KeyTable();
      const gathered = new EncodedKeyValues();
      const kvs = all.map(([{ key, value, lease, created, main, version }, isKeyOnly]) => {
        const kv = KeyValue.create({ key, createRevision: created, modRevision: main, version });
        const whole = { ...kv, value, lease };
        if (isKeyOnly)
          gathered.addKey(table, table.add(key, { main, sub: 0, created, version }), {
            main,
            sub: 0,
            created,
            version,
          });
        else placeValue(gathered, KeyValue.encode(whole));
        return isKeyOnly ? kv : whole;
      });
      const expected = RangeResponse.encode(RangeResponse.create({ kvs }));
      assert.equal(gathered.length, expected.length);
      assert.equal(Buffer.compare(gathered.take(), expected), 0);
      assert.equal(gathered.take().length, 0, "take resets the buffer");
    }),
  );
});

test("a response keeps its bytes until it is released, while later ones reuse released buffers", () => {
  const prng = new Prng(1);
  const unsent: { memory: BlockMemory; kvs: Uint8Array; copy: Buffer }[] = [];
  const buffers = new Set<ArrayBufferLike>();
  for (let response = 0; response < 200; response++) {
    const [gathered, memory] = [new EncodedKeyValues(), new BlockMemory()];
    for (let n = prng.pick([1, 4, 7, 30]); n > 0; n--) placeValue(gathered, new Uint8Array(20_000).fill(response));
    const kvs = gathered.take(memory);
    unsent.push({ memory, kvs, copy: Buffer.from(kvs) });
    buffers.add(kvs.buffer);
    for (const sent of unsent.length > 5 ? unsent.splice(prng.below(6), 1) : []) {
      assert.ok(sent.copy.equals(sent.kvs), `${response}`);
      sent.memory.done(sent.kvs);
    }
  }
  assert.ok(buffers.size < 100, `${buffers.size}`);
});
