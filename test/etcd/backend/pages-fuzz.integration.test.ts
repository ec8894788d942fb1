/**
 * Fuzzes the page parser that validates a database or snapshot before LMDB opens it. It must accept or cleanly reject
 * any file.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { BackendError } from "../../../src/etcd/backend/backend.ts";
import { readRecords } from "../../../src/etcd/backend/lmdb/pages.ts";
import { verifyLmdbFile } from "../../../src/etcd/backend/lmdb.ts";
import fc from "../../support/fast-check.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { PAGE_BYTES } from "./damage.ts";
import { unpackFixture } from "./fixtures.ts";

/** Writes small page numbers (to create cycles) and extreme counts and lengths into page headers and nodes. */
const edit = fc.record({
  page: fc.noBias(fc.nat()),
  offset: fc
    .noBias(fc.oneof(fc.nat(20), fc.nat(83), fc.integer({ min: 1950, max: 2047 }), fc.nat(2047)))
    .map((half) => 2 * half),
  value: fc.oneof(
    fc.bigInt({ min: -2n, max: 30n }),
    fc.bigInt({ min: 0n, max: 63n }).map((bits) => 2n ** bits - 1n),
  ),
  bytes: fc.constantFrom(2, 4, 8),
});

test("the parser terminates on any field values, and reads no more than the file's size", async (context) => {
  const folder = temporaryFolder(context);
  const path = unpackFixture("format-2", folder);
  const whole = readFileSync(path);
  const outcomes = new Set<string>();
  const rejected = (error: unknown): void => {
    if (!(error instanceof BackendError)) throw error;
    outcomes.add(error.message.replace(/\d+/g, ""));
  };
  await fc.assert(
    fc.property(fc.array(edit, { minLength: 1, maxLength: 3 }), async (edits) => {
      const file = Buffer.from(whole);
      for (const { page, offset, value, bytes } of edits) {
        const field = Buffer.alloc(8);
        field.writeBigInt64LE(value);
        field.copy(file, ((page * PAGE_BYTES) % file.length) + offset, 0, bytes);
      }
      writeFileSync(path, file);
      let read = 0;
      await readRecords(path, (_prefix, key, value) => {
        read += key.length + value.length;
        assert.ok(read <= file.length && value.buffer.byteLength <= file.length);
      }).catch(rejected);
      await verifyLmdbFile(path).catch(rejected);
    }),
    { numRuns: 1000 },
  );
  assert.ok(outcomes.size >= 8, [...outcomes].join("\n"));
});
