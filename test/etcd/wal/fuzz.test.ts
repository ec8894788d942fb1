/**
 * Fuzzes the WAL parser: any bytes, even with valid checksums, are replayed or rejected with `WalError`, in linear
 * time.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32c } from "../../../src/base/crc32c.ts";
import type { ClusterId, LogIndex, MemberId, Term } from "../../../src/base/ids.ts";
import type { Identity } from "../../../src/etcd/model.ts";
import { FRAME_BYTES } from "../../../src/etcd/wal/frame.ts";
import {
  BATCH_START_BYTES,
  encodeBatch,
  encodeHead,
  SECTOR_BYTES,
  type WalBatch,
} from "../../../src/etcd/wal/record.ts";
import { segmentPath, WalError } from "../../../src/etcd/wal/segment.ts";
import { type OpenedWal, openWal } from "../../../src/etcd/wal/wal.ts";
import { MemoryDisk } from "../../support/disk.ts";
import fc from "../../support/fast-check.ts";

const IDENTITY: Identity = { cluster: 1n as ClusterId, member: 2n as MemberId };
const HEAD = encodeHead({ sequence: 1, firstIndex: 1 as LogIndex, batchNumber: 1, identity: IDENTITY, chain: 0 });
const TERM = 1 as Term;

const index = fc.oneof(
  { weight: 9, arbitrary: fc.nat(3) },
  { weight: 1, arbitrary: fc.maxSafeNat() },
) as fc.Arbitrary<LogIndex>;
const batch: fc.Arbitrary<WalBatch> = fc.record({
  snapshot: fc.oneof(
    fc.constant(null),
    fc.tuple(index, fc.boolean()).map(([at, isMade]) => ({
      kind: isMade ? ("made" as const) : ("received" as const),
      base: { index: at, term: TERM, configuration: { voters: [IDENTITY.member], learners: [] } },
      file: isMade ? null : { bytes: 1, checksum: 1 },
    })),
  ),
  entries: fc.array(
    fc.record({ index, term: fc.constant(TERM), kind: fc.constant("normal" as const), data: fc.uint8Array() }),
    { maxLength: 2 },
  ),
  hardState: fc.option(fc.record({ term: fc.constant(TERM), vote: fc.constant(IDENTITY.member), commit: index })),
});
const edits = fc.array(fc.tuple(fc.noBias(fc.nat(9999)), fc.constantFrom(0, 1, 2, 3, 5, 0xa5, 255)), { maxLength: 2 });

test("a log with arbitrary records, edited before or after checksumming, is replayed or cleanly rejected", async () => {
  const outcomes = new Set<string>();
  await fc.assert(
    fc.property(fc.array(fc.tuple(batch, edits), { maxLength: 3 }), edits, fc.nat(600), async (batches, late, cut) => {
      const whole = segmentOf(batches);
      for (const [at, byte] of late) if (at % 2 === 0) whole[(at / 2) % whole.length] = byte;
      const opened = await open(cut % 3 === 0 ? whole.subarray(0, cut) : whole).catch((error: unknown) => {
        if (!(error instanceof WalError)) throw error;
      });
      outcomes.add(opened === undefined ? "rejected" : opened.repaired === null ? "whole" : "repaired");
      if (opened === undefined) return;
      const begins = opened.snapshot?.base.index ?? 0;
      assert.ok(opened.entries.every((entry, at) => entry.index === begins + 1 + at));
      assert.ok(opened.hardState.commit <= begins + opened.entries.length);
    }),
    { numRuns: 2000 },
  );
  assert.equal(outcomes.size, 3);
});

test("the search after a lost sector takes linear time, even if every value looks like a batch start", async () => {
  // A checksum over 8 MiB at each of half a million offsets would take an hour.
  const bytes = Buffer.alloc(16 * 1024 ** 2);
  bytes.set(HEAD.bytes);
  for (let at = SECTOR_BYTES; at < bytes.length / 2; at += 16) {
    bytes.writeUInt32LE(bytes.length / 2 - FRAME_BYTES, at);
    bytes.writeUInt8(2, at + 8);
  }
  assert.equal((await open(bytes)).repaired?.offset, HEAD.bytes.length);
});

function open(segment: Uint8Array): Promise<OpenedWal> {
  const disk = new MemoryDisk();
  disk.put(segmentPath("wal", 1, 1 as LogIndex), segment);
  return openWal({ disk, identity: IDENTITY, preallocateBytes: 0 });
}

/** Builds a segment whose records are edited and then given valid checksums. */
function segmentOf(batches: readonly (readonly [WalBatch, readonly (readonly [number, number])[]])[]): Buffer {
  const parts = [HEAD.bytes];
  let [offset, chain] = [HEAD.bytes.length, HEAD.chain];
  for (const [at, [each, changes]] of batches.entries()) {
    const bytes = Buffer.from(encodeBatch(each, { sequence: 1, offset, number: at + 1, chain }).bytes);
    const recordsBytes = bytes.readUInt32LE(FRAME_BYTES + 8);
    for (const [position, byte] of recordsBytes > 0 ? changes : [])
      bytes[BATCH_START_BYTES + (position % recordsBytes)] = byte;
    chain = crc32c(bytes, chain, FRAME_BYTES, FRAME_BYTES + 12);
    for (let frame = BATCH_START_BYTES; frame + FRAME_BYTES <= BATCH_START_BYTES + recordsBytes;) {
      const end = Math.min(frame + FRAME_BYTES + bytes.readUInt32LE(frame), bytes.length);
      chain = crc32c(bytes, crc32c(bytes, chain, frame, frame + 4), frame + 8, end);
      bytes.writeUInt32LE(chain, frame + 4);
      frame = end;
    }
    parts.push(bytes);
    offset += bytes.length;
  }
  return Buffer.concat(parts);
}
