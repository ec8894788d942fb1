/**
 * Fuzzes the decoders with well-framed random fields, which reach deeper than random bytes do. Anything that decodes
 * must round-trip, as it does through a log entry, and use memory proportional to its size.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CodecError } from "../../src/base/codec.ts";
import { InternalRaftRequest, TxnRequest } from "../../src/proto/gen/etcdserverpb.ts";
import { NESTING_MAX } from "../../src/proto/reader.ts";
import { fieldPrefix } from "../../src/proto/wire.ts";
import { nested } from "../etcd/apply/txns.ts";
import { runs } from "../support/effort.ts";
import fc from "../support/fast-check.ts";
import { subjects } from "./messages.ts";

const codecs = (await subjects()).map(({ codec }) => codec);

const VARINTS = ["00", "01", "7f", "8000", "ffffffff07", "ffffffff0f", "ffffffffffffff0f", "8080808080808010"];
const LONGEST_VARINTS = ["ffffffffffffffff7f", "80808080808080808001", "ffffffffffffffffff01", "ffffffffffffffffff7f"];
const number = fc.integer({ min: 1, max: 15 });
const delimited = (field: number, bytes: Uint8Array) =>
  Buffer.concat([fieldPrefix((field << 3) | 2, bytes.length), bytes]);

const wire = fc.letrec<{ message: Buffer; field: Buffer }>((tie) => ({
  message: fc.array(tie("field"), { maxLength: 5 }).map((fields) => Buffer.concat(fields)),
  field: fc.oneof(
    { maxDepth: 4 },
    fc
      .tuple(number, fc.constantFrom(...VARINTS, ...LONGEST_VARINTS))
      .map(([field, hex]) => Buffer.concat([Buffer.of(field << 3), Buffer.from(hex, "hex")])),
    fc.tuple(number, fc.uint8Array({ maxLength: 4 })).map(([field, bytes]) => delimited(field, bytes)),
    {
      weight: 3,
      arbitrary: fc
        .tuple(fc.integer({ min: 1, max: 6 }), tie("message"))
        .map(([field, bytes]) => delimited(field, bytes)),
    },
  ),
})).message;

/** Counts the objects, lists and values in a decoded message. */
function weightOf(value: unknown): number {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return 1;
  return Object.values(value).reduce((sum: number, each) => sum + weightOf(each), 1);
}

test("what decodes can be encoded and decodes to the same, in memory proportional to its input", async () => {
  let decoded = 0;
  await fc.assert(
    fc.property(wire, (bytes) => {
      for (const codec of codecs) {
        let message: unknown;
        try {
          message = codec.decode(bytes);
        } catch (error) {
          if (!(error instanceof CodecError)) throw error;
          continue;
        }
        decoded++;
        assert.deepEqual(codec.decode(codec.encode(message)), message);
        assert.ok(weightOf(message) <= weightOf(codec.create()) + 10 * bytes.length);
      }
    }),
    { numRuns: 200 },
  );
  assert.ok(decoded > (runs(200) / 4) * codecs.length, "the input gets past the framing");
});

test("megabytes at the deepest level are read once, not once per level", () => {
  const fields = 1_000_000;
  let bytes: Uint8Array = Buffer.alloc(2 * fields, Uint8Array.of(0x78, 0));
  const prefixes: Uint8Array[] = [];
  for (let level = NESTING_MAX, { length } = bytes; level > 0; level--) {
    // Alternately RequestOp.request_txn and TxnRequest.success.
    prefixes.unshift(fieldPrefix(level % 2 === 0 ? 0x22 : 0x12, length));
    length += (prefixes[0] as Uint8Array).length;
  }
  bytes = Buffer.concat([...prefixes, bytes]);
  assert.deepEqual(TxnRequest.decodeBounded(bytes, fields + NESTING_MAX), nested(NESTING_MAX / 2));
  assert.throws(() => TxnRequest.decodeBounded(bytes, fields + NESTING_MAX - 1), /too many fields/);
  assert.throws(() => InternalRaftRequest.decode(delimited(6, bytes)), /nested too deeply/);
});
