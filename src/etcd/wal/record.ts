/**
 * Encodes and decodes WAL segments, without I/O. A segment is a head record, then batches, then preallocated zeros. A
 * batch is a start record, the records of one write, and a seal. Each record is in a frame (frame.ts):
 *
 *   head         version, segment sequence, first index, first batch number, cluster, member, and the last
 *                checksum of the previous segment
 *   batch start  batch number, size of its records, number of its pieces that are all zeros
 *   snapshot     kind, index, term, size and checksum of a received file, voters, learners
 *   entry        term, index, kind, data
 *   hard state   term, vote, commit
 *
 * A batch's checksums are chained: each is seeded with the previous one, so a lost, moved or repeated record
 * invalidates the rest. A batch start is seeded with its segment and offset instead, so it can be recognized after a
 * corrupt region.
 *
 * The seal is a few non-zero padding bytes, sized so that the next batch start lies within one sector, together with
 * part of the seal. So a disk never tears a start, and a start that is zeroed later takes part of a seal with it. A
 * piece is the part of a batch that lies in one sector. tail.ts uses all this to tell a torn write from corruption.
 */
import { assert } from "../../base/assert.ts";
import { crc32c } from "../../base/crc32c.ts";
import type { ClusterId, LogIndex, MemberId, Term } from "../../base/ids.ts";
import type { Entry, HardState, Identity, LogBase } from "../model.ts";
import { FRAME_BYTES, type Frame, RecordWriter, readFrame, readUint64, viewOf } from "./frame.ts";

export interface SegmentHead {
  readonly sequence: number;
  /** The index at which the log continues in this segment. Later entries may overwrite lower indexes. */
  readonly firstIndex: LogIndex;
  readonly batchNumber: number;
  readonly identity: Identity;
  readonly chain: number;
}

/** Records a snapshot of the store, after which the log may start. */
export interface SnapshotRecord {
  /**
   * - made: the local store is durable up to this index, so older entries may be removed. The log continues.
   * - received: the leader sent the snapshot. All earlier entries are discarded, and the log restarts after it.
   */
  readonly kind: "made" | "received";
  readonly base: LogBase;
  /** Size and checksum of the received file that becomes the store; null for a local snapshot. */
  readonly file: { readonly bytes: number; readonly checksum: number } | null;
}

export interface WalBatch {
  /** A snapshot record to write before the entries, if any. */
  readonly snapshot?: SnapshotRecord | null;
  /** Null if the hard state is unchanged. */
  readonly hardState: HardState | null;
  /** Contiguous entries. They replace any existing entries from their first index on. */
  readonly entries: readonly Entry[];
}

/** Where a batch is written: segment, offset, batch number, and the checksum that it chains from. */
export interface BatchPosition {
  readonly sequence: number;
  readonly offset: number;
  readonly number: number;
  readonly chain: number;
}

export interface Encoded {
  readonly bytes: Uint8Array;
  /** The checksum that seeds the next batch. */
  readonly chain: number;
}

export interface ReadBatch extends WalBatch {
  readonly snapshot: SnapshotRecord | null;
  readonly recordsEnd: number;
  /** Where the next batch begins. */
  readonly end: number;
  readonly chain: number;
  /**
   * False if the write was cut off inside the seal (the padding that ends a batch). All records are intact even then.
   */
  readonly isSealed: boolean;
}

export interface DecodeFailure {
  readonly broken: string;
  readonly offset: number;
}

export interface BatchStart {
  readonly number: number;
  /** The file offsets at which the batch's records end and at which its seal ends. */
  readonly recordsEnd: number;
  readonly end: number;
  readonly zeroPieces: number;
}

/** The unit that a disk writes atomically. */
export const SECTOR_BYTES = 512;

const FORMAT_VERSION = 3;
const HEAD_BYTES = FRAME_BYTES + 45;
export const BATCH_START_BYTES: number = FRAME_BYTES + 16;
/** Size of the batch number and record size fields, which are part of the seed of the batch's checksum chain. */
const BATCH_EXTENT_BYTES = 12;
/**
 * Minimum size of the seal, the non-zero padding that ends a batch. With several bytes, one corrupt byte never looks
 * like an unwritten sector.
 */
const SEAL_MIN_BYTES = 4;
const SEAL = 0xa5;
const SNAPSHOT_FIXED_BYTES = FRAME_BYTES + 31;
const ID_BYTES = 8;
const ENTRY_FIXED_BYTES = FRAME_BYTES + 17;
const HARD_STATE_BYTES = FRAME_BYTES + 24;

const KIND = { head: 1, batchStart: 2, entry: 3, hardState: 4, snapshot: 5 } as const;
const ENTRY_KINDS = ["normal", "config"] as const;
const SNAPSHOT_KINDS = ["made", "received"] as const;

export function encodeHead(head: SegmentHead): Encoded {
  const writer = new RecordWriter(new Uint8Array(HEAD_BYTES));
  const at = writer.begin();
  writer.uint8(FORMAT_VERSION);
  writer.uint64(head.sequence);
  writer.uint64(head.firstIndex);
  writer.uint64(head.batchNumber);
  writer.id(head.identity.cluster);
  writer.id(head.identity.member);
  writer.uint32(head.chain);
  writer.finish(at, KIND.head, 0);
  assert(writer.isFull, "a head has the computed size");
  return { bytes: writer.bytes, chain: crc32c(writer.bytes) };
}

/** Decodes the head at the start of a segment, or returns why it is invalid. */
export function readHead(
  bytes: Uint8Array,
): (SegmentHead & { readonly end: number; readonly next: number }) | DecodeFailure {
  const frame = readFrame(bytes, 0, 0);
  if (frame === null || frame.kind !== KIND.head) return { broken: "the segment's head", offset: 0 };
  const view = viewOf(bytes);
  if (frame.end !== HEAD_BYTES || view.getUint8(FRAME_BYTES) !== FORMAT_VERSION)
    return { broken: "unsupported format version", offset: 0 };
  return {
    sequence: readUint64(view, FRAME_BYTES + 1),
    firstIndex: readUint64(view, FRAME_BYTES + 9) as LogIndex,
    batchNumber: readUint64(view, FRAME_BYTES + 17),
    identity: {
      cluster: view.getBigUint64(FRAME_BYTES + 25, true) as ClusterId,
      member: view.getBigUint64(FRAME_BYTES + 33, true) as MemberId,
    },
    chain: view.getUint32(FRAME_BYTES + 41, true),
    end: HEAD_BYTES,
    next: crc32c(bytes, 0, 0, HEAD_BYTES),
  };
}

/** The size of a batch that is written at `offset`, with its seal. */
export function batchBytesOf(batch: WalBatch, offset: number): number {
  return sealedEnd(offset + BATCH_START_BYTES + recordsBytesOf(batch)) - offset;
}

/** Overwrites all of `bytes`, which must have the size that `batchBytesOf` returns. */
export function encodeBatch(
  batch: WalBatch,
  position: BatchPosition,
  bytes: Uint8Array = new Uint8Array(batchBytesOf(batch, position.offset)),
): Encoded {
  const recordsBytes = recordsBytesOf(batch);
  const recordsEnd = BATCH_START_BYTES + recordsBytes;
  bytes.fill(SEAL, recordsEnd);
  const start = new RecordWriter(bytes.subarray(0, BATCH_START_BYTES));
  const startsAt = start.begin();
  start.uint64(position.number);
  start.uint32(recordsBytes);
  const seed = crc32c(bytes, position.chain, FRAME_BYTES, FRAME_BYTES + BATCH_EXTENT_BYTES);
  const chain = encodeRecords(batch, new RecordWriter(bytes.subarray(BATCH_START_BYTES, recordsEnd)), seed);
  // The all-zero pieces (the batch's part of each sector) can be counted before the start record is finished: a piece
  // with any byte of a start, frame or seal is never all zeros.
  start.uint32(countZeroPieces(bytes, 0, bytes.length, position.offset));
  start.finish(startsAt, KIND.batchStart, positionSeed(position.sequence, position.offset));
  return { bytes, chain };
}

function recordsBytesOf({ snapshot, entries, hardState }: WalBatch): number {
  let bytes = snapshotBytesOf(snapshot);
  for (const entry of entries) bytes += ENTRY_FIXED_BYTES + entry.data.length;
  return hardState === null ? bytes : bytes + HARD_STATE_BYTES;
}

function snapshotBytesOf(snapshot: SnapshotRecord | null | undefined): number {
  if (snapshot == null) return 0;
  const { voters, learners } = snapshot.base.configuration;
  return SNAPSHOT_FIXED_BYTES + (voters.length + learners.length) * ID_BYTES;
}

function encodeRecords(batch: WalBatch, writer: RecordWriter, seed: number): number {
  let chain = seed;
  if (batch.snapshot != null) chain = encodeSnapshot(batch.snapshot, writer, chain);
  for (const entry of batch.entries) {
    const at = writer.begin();
    writer.uint64(entry.term);
    writer.uint64(entry.index);
    writer.uint8(ENTRY_KINDS.indexOf(entry.kind));
    writer.blob(entry.data);
    chain = writer.finish(at, KIND.entry, chain);
  }
  if (batch.hardState !== null) {
    const at = writer.begin();
    writer.uint64(batch.hardState.term);
    writer.id(batch.hardState.vote);
    writer.uint64(batch.hardState.commit);
    chain = writer.finish(at, KIND.hardState, chain);
  }
  assert(writer.isFull, "a batch has the computed size");
  return chain;
}

function encodeSnapshot({ kind, base, file }: SnapshotRecord, writer: RecordWriter, seed: number): number {
  assert((kind === "received") === (file !== null), "only a received snapshot has a file", { kind });
  const at = writer.begin();
  writer.uint8(SNAPSHOT_KINDS.indexOf(kind));
  writer.uint64(base.index);
  writer.uint64(base.term);
  writer.uint64(file?.bytes ?? 0);
  writer.uint32(file?.checksum ?? 0);
  const { voters, learners } = base.configuration;
  assert(Math.max(voters.length, learners.length) < 256, "a configuration is bounded");
  writer.uint8(voters.length);
  writer.uint8(learners.length);
  for (const id of [...voters, ...learners]) writer.id(id);
  return writer.finish(at, KIND.snapshot, seed);
}

/**
 * Returns the file offset at which a batch ends, including its seal (the trailing padding), if its records end at
 * `recordsEnd`.
 */
function sealedEnd(recordsEnd: number): number {
  const end = recordsEnd + SEAL_MIN_BYTES;
  const inSector = end % SECTOR_BYTES;
  if (inSector < SEAL_MIN_BYTES) return end - inSector + SEAL_MIN_BYTES;
  return inSector + BATCH_START_BYTES > SECTOR_BYTES ? end - inSector + SECTOR_BYTES + SEAL_MIN_BYTES : end;
}

/** Returns the bytes of a seal between two file offsets. */
export function sealBetween(from: number, to: number): Uint8Array {
  return new Uint8Array(to - from).fill(SEAL);
}

/**
 * Splits bytes[from, to) at sector boundaries and counts the pieces that are all zeros; bytes past the end count as
 * zeros. `shift` is the file offset of bytes[0].
 */
export function countZeroPieces(bytes: Uint8Array, from: number, to: number, shift: number): number {
  let count = 0;
  let end: number;
  for (let at = from; at < to; at = end) {
    end = Math.min(at + SECTOR_BYTES - ((shift + at) % SECTOR_BYTES), to);
    if (isZero(bytes, at, end)) count++;
  }
  return count;
}

/** Whether bytes[from, to) are all zeros. Bytes past the end count as zeros. */
export function isZero(bytes: Uint8Array, from: number, to: number): boolean {
  const end = Math.min(to, bytes.length);
  for (let at = from; at < end; at++) if (bytes[at] !== 0) return false;
  return true;
}

/** Decodes the batch expected at `position`, or returns why it is invalid. */
export function readBatch(bytes: Uint8Array, position: BatchPosition): ReadBatch | DecodeFailure {
  const { offset } = position;
  const start = readBatchStart(bytes, position.sequence, offset);
  if (start === null) return { broken: "no batch start", offset };
  if (start.number !== position.number) return { broken: "a batch out of order", offset };
  const { recordsEnd, end } = start;
  const view = viewOf(bytes);
  let at = offset + BATCH_START_BYTES;
  let chain = crc32c(bytes, position.chain, offset + FRAME_BYTES, offset + FRAME_BYTES + BATCH_EXTENT_BYTES);
  let snapshot: SnapshotRecord | null = null;
  let hardState: HardState | null = null;
  const entries: Entry[] = [];
  while (at < recordsEnd) {
    const frame = readFrame(bytes, at, chain);
    if (frame === null || frame.end > recordsEnd) return { broken: "a record's checksum", offset: at };
    if (isWellFormed(KIND.entry, frame, at, bytes)) entries.push(readEntry(bytes, view, at + FRAME_BYTES, frame.end));
    else if (isWellFormed(KIND.hardState, frame, at, bytes)) hardState = readHardState(view, at + FRAME_BYTES);
    else if (isWellFormed(KIND.snapshot, frame, at, bytes)) snapshot = readSnapshot(view, at + FRAME_BYTES, frame.end);
    else return { broken: "a record of unknown kind", offset: at };
    chain = frame.checksum;
    at = frame.end;
  }
  while (at < end && bytes[at] === SEAL) at++;
  if (!isZero(bytes, at, end)) return { broken: "a batch's seal", offset: at };
  return { snapshot, hardState, entries, recordsEnd, end, chain, isSealed: at === end };
}

/** Whether the frame at `at` is a well-formed record of this kind. */
function isWellFormed(kind: number, frame: Frame, at: number, bytes: Uint8Array): boolean {
  if (frame.kind !== kind) return false;
  const length = frame.end - at;
  const field = (offset: number): number => bytes[at + FRAME_BYTES + offset] as number;
  if (kind === KIND.hardState) return length === HARD_STATE_BYTES;
  if (kind === KIND.entry) return length >= ENTRY_FIXED_BYTES && field(16) < ENTRY_KINDS.length;
  return field(0) < SNAPSHOT_KINDS.length && length === SNAPSHOT_FIXED_BYTES + (field(29) + field(30)) * ID_BYTES;
}

function readEntry(bytes: Uint8Array, view: DataView, payload: number, end: number): Entry {
  const kind = ENTRY_KINDS[view.getUint8(payload + 16)];
  assert(kind !== undefined, "an entry with a valid checksum has a known kind", { payload });
  return {
    term: readUint64(view, payload) as Term,
    index: readUint64(view, payload + 8) as LogIndex,
    kind,
    data: bytes.subarray(payload + 17, end),
  };
}

function readHardState(view: DataView, payload: number): HardState {
  return {
    term: readUint64(view, payload) as Term,
    vote: view.getBigUint64(payload + 8, true) as MemberId,
    commit: readUint64(view, payload + 16) as LogIndex,
  };
}

function readSnapshot(view: DataView, payload: number, end: number): SnapshotRecord {
  const kind = SNAPSHOT_KINDS[view.getUint8(payload)];
  const voters = view.getUint8(payload + 29);
  const ids: MemberId[] = [];
  for (let at = payload + 31; at + ID_BYTES <= end; at += ID_BYTES) ids.push(view.getBigUint64(at, true) as MemberId);
  assert(kind !== undefined && voters <= ids.length, "a snapshot record with a valid checksum is well-formed", {
    payload,
  });
  return {
    kind,
    base: {
      index: readUint64(view, payload + 1) as LogIndex,
      term: readUint64(view, payload + 9) as Term,
      configuration: { voters: ids.slice(0, voters), learners: ids.slice(voters) },
    },
    file:
      kind === "made" ? null : { bytes: readUint64(view, payload + 17), checksum: view.getUint32(payload + 25, true) },
  };
}

/** Returns the offset and size of each record of the batch that starts at `offset`, in write order. */
export function recordExtents(
  { snapshot, entries, hardState }: ReadBatch,
  offset: number,
): readonly { readonly offset: number; readonly bytes: number }[] {
  const sizes = entries.map((entry) => ENTRY_FIXED_BYTES + entry.data.length);
  if (snapshot !== null) sizes.unshift(snapshotBytesOf(snapshot));
  if (hardState !== null) sizes.push(HARD_STATE_BYTES);
  let at = offset + BATCH_START_BYTES;
  return sizes.map((bytes) => {
    at += bytes;
    return { offset: at - bytes, bytes };
  });
}

/**
 * Searches from `from` on for the start of a batch numbered above `number`. Returns its offset, or null. This tries
 * every offset, so it is used only after an unreadable batch.
 */
export function findLaterBatch(bytes: Uint8Array, sequence: number, from: number, number: number): number | null {
  for (let at = from; at + BATCH_START_BYTES <= bytes.length; at++) {
    if (bytes[at + 8] !== KIND.batchStart) continue;
    const start = readBatchStart(bytes, sequence, at);
    if (start !== null && start.number > number) return at;
  }
  return null;
}

/** Decodes the batch start at exactly `offset`. Returns null if there is no valid one. */
export function readBatchStart(bytes: Uint8Array, sequence: number, offset: number): BatchStart | null {
  if (offset + BATCH_START_BYTES > bytes.length || bytes[offset + 8] !== KIND.batchStart) return null;
  const view = viewOf(bytes);
  // Check the length first: a search tries every offset, and a bogus length could mean checksumming the rest of the
  // file.
  if (view.getUint32(offset, true) !== BATCH_START_BYTES - FRAME_BYTES) return null;
  const frame = readFrame(bytes, offset, positionSeed(sequence, offset));
  if (frame === null) return null;
  const recordsEnd = frame.end + view.getUint32(offset + FRAME_BYTES + 8, true);
  return {
    number: readUint64(view, offset + FRAME_BYTES),
    recordsEnd,
    end: sealedEnd(recordsEnd),
    zeroPieces: view.getUint32(offset + FRAME_BYTES + 12, true),
  };
}

/** Whether bytes[offset, to) could be a truncated start record of batch `number`. */
export function beginsBatchStart(bytes: Uint8Array, offset: number, to: number, number: number): boolean {
  const known = new RecordWriter(new Uint8Array(BATCH_START_BYTES));
  const at = known.begin();
  known.uint64(number);
  known.uint32(0);
  known.uint32(0);
  known.finish(at, KIND.batchStart, 0);
  return bytes.subarray(offset, to).every((byte, position) => {
    const isKnown = position < 4 || (position >= 8 && position < FRAME_BYTES + 8);
    return !isKnown || byte === known.bytes[position];
  });
}

/** The checksum seed of a batch start: a CRC of its segment and offset. */
function positionSeed(sequence: number, offset: number): number {
  const position = new RecordWriter(new Uint8Array(16));
  position.uint64(sequence);
  position.uint64(offset);
  return crc32c(position.bytes);
}
