/**
 * WAL segment files: naming, creation, removal and reading. An unreadable batch that a crash can explain (tail.ts) is a
 * torn write and is truncated. Any other is corruption, and the log is rejected.
 *
 *   <sequence>-<first index>.wal   both as 16 hex digits
 *   next.tmp                       a segment that is still being created
 *
 * A segment gets its name only once its head and first batch are durable (the very first segment has no batch yet).
 * That batch repeats the hard state, so that earlier segments can be removed, oldest first, once a snapshot covers
 * them.
 */
import type { LogIndex } from "../../base/ids.ts";
import { hex } from "../../base/ids.ts";
import type { Disk, DiskFile } from "../../env/disk.ts";
import type { Identity } from "../model.ts";
import {
  type BatchPosition,
  type DecodeFailure,
  encodeHead,
  isZero,
  type ReadBatch,
  readBatch,
  readHead,
  SECTOR_BYTES,
  sealBetween,
} from "./record.ts";
import { whyNotTorn } from "./tail.ts";

/** The WAL is unusable. The message names the file and, where known, the offset. */
export class WalError extends Error {
  override readonly name = "WalError";
}

/** The WAL, or a file that it refers to, is corrupt in a way that a crash cannot explain. */
export class WalDamageError extends WalError {}

export interface Segment {
  readonly file: string;
  readonly sequence: number;
  readonly firstIndex: LogIndex;
}

/** The file and position at which the next batch is written. */
export interface Position extends BatchPosition {
  readonly file: string;
}

/** How the last segment ends. */
export type LogEnd =
  | { readonly kind: "whole" }
  /** A torn write: everything from `offset` on must be truncated. */
  | { readonly kind: "torn"; readonly offset: number; readonly droppedBytes: number; readonly broken: string }
  /**
   * The last batch is intact, but its seal (the trailing padding) is incomplete between `offset` and the next write
   * position.
   */
  | { readonly kind: "unsealed"; readonly offset: number };

export interface LogRead {
  /** Empty if no log exists. */
  readonly segments: readonly Segment[];
  readonly position: Position | null;
  readonly end: LogEnd;
}

/** Receives the segments and batches of a log in order. */
export interface LogVisitor {
  segment(segment: Segment, identity: Identity): void;
  batch(batch: ReadBatch, position: Position): void;
}

const FIRST_SEQUENCE = 1;
const FIRST_BATCH = 1;
/** Enough bytes to contain any segment head. */
const HEAD_READ_BYTES = 4096;
const UNFINISHED_SEGMENT = "next.tmp";
const SEGMENT_NAME = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/;

export function segmentPath(directory: string, sequence: number, firstIndex: LogIndex): string {
  return `${directory}/${hex16(sequence)}-${hex16(firstIndex)}.wal`;
}

/**
 * Creates the WAL directory with its first segment under a temporary name, then renames it. So a WAL directory always
 * has a head that identifies its member.
 */
export async function createLog(disk: Disk, directory: string, identity: Identity): Promise<Position> {
  const unfinished = `${directory}.tmp`;
  await disk.makeDirectory(unfinished);
  for (const name of await disk.list(unfinished)) await disk.remove(`${unfinished}/${name}`);
  const firstIndex = 1 as LogIndex;
  const sequence = FIRST_SEQUENCE;
  const head = encodeHead({ sequence, firstIndex, batchNumber: FIRST_BATCH, identity, chain: 0 });
  const file = await disk.open(segmentPath(unfinished, sequence, firstIndex), { create: true });
  await file.write(head.bytes, 0);
  await file.sync();
  await file.close();
  await disk.syncDirectory(unfinished);
  await disk.rename(unfinished, directory);
  await disk.syncDirectory(parentOf(directory).path);
  const path = segmentPath(directory, sequence, firstIndex);
  return { file: path, sequence, offset: head.bytes.length, number: FIRST_BATCH, chain: head.chain };
}

/**
 * Creates a further segment from its head and first batch, and renames it once it is durable. Returns the open file.
 */
export async function createSegment(disk: Disk, directory: string, name: string, bytes: Uint8Array): Promise<DiskFile> {
  const unfinished = `${directory}/${UNFINISHED_SEGMENT}`;
  const file = await disk.open(unfinished, { create: true, synced: true });
  try {
    await file.write(bytes, 0);
    await disk.rename(unfinished, name);
    await disk.syncDirectory(directory);
    return file;
  } catch (error) {
    await file.close();
    // On a full disk, the leftover file would take the space that a restart needs.
    await disk.remove(unfinished).catch(() => {});
    throw error;
  }
}

/**
 * Removes the segments whose entries are all at or below `index`, and returns the rest. Removes the oldest first and
 * syncs after each, so that a crash leaves no gap.
 */
export async function removeSegments(
  disk: Disk,
  directory: string,
  segments: readonly Segment[],
  index: LogIndex,
): Promise<readonly Segment[]> {
  let kept = segments;
  for (;;) {
    const [oldest, next] = kept;
    if (oldest === undefined || next === undefined || next.firstIndex > index + 1) return kept;
    await disk.remove(oldest.file);
    await disk.syncDirectory(directory);
    kept = kept.slice(1);
  }
}

/** Reads the cluster and member id from the first segment; null if there is no log. Rejects with `WalError`. */
export async function readIdentity(disk: Disk, directory: string): Promise<Identity | null> {
  const name = (await disk.list(directory)).find((candidate) => SEGMENT_NAME.test(candidate));
  if (name === undefined) return null;
  const path = `${directory}/${name}`;
  const file = await disk.open(path, { create: false });
  try {
    const head = readHead(await file.read(0, HEAD_READ_BYTES));
    if ("broken" in head) throw corruption(path, head, "a segment's head is synced before the file is renamed");
    return head.identity;
  } finally {
    await file.close();
  }
}

/**
 * Reads all segments in order, without modifying them. A null `identity` accepts any member's log. Rejects with
 * `WalError`.
 */
export async function readLog(
  disk: Disk,
  directory: string,
  identity: Identity | null,
  visitor: LogVisitor,
): Promise<LogRead> {
  const names = (await disk.list(directory)).filter((name) => SEGMENT_NAME.test(name));
  if (names.length === 0 && (await exists(disk, directory))) throw missingSegment(directory, FIRST_SEQUENCE);
  const segments: Segment[] = [];
  let position: Position | null = null;
  let end: LogEnd = { kind: "whole" };
  for (const [index, name] of names.entries()) {
    const file = `${directory}/${name}`;
    const bytes: Uint8Array = await disk.read(file);
    const begun = beginSegment(file, bytes, sequenceOf(name), position, identity);
    segments.push(begun.segment);
    visitor.segment(begun.segment, begun.identity);
    const read = readBatches(bytes, begun.position, visitor);
    position = read.position;
    if (index === names.length - 1) end = endOf(bytes, read);
    else if (read.broken !== null) throw corruption(file, read.broken, "a later segment exists");
    else if (read.unsealedFrom !== null) {
      const broken = { broken: "a batch's seal", offset: read.unsealedFrom };
      throw corruption(file, broken, "a later segment exists");
    }
  }
  return { segments, position, end };
}

interface Begun {
  readonly segment: Segment;
  readonly identity: Identity;
  readonly position: Position;
}

/** Validates a segment's head. `before` is where the previous segment ended, or null for the oldest one. */
function beginSegment(
  file: string,
  bytes: Uint8Array,
  sequence: number,
  before: Position | null,
  identity: Identity | null,
): Begun {
  if (before !== null && sequence !== before.sequence + 1) throw missingSegment(file, before.sequence + 1);
  const head = readHead(bytes);
  if ("broken" in head) throw corruption(file, head, "a segment's head is synced before the file is renamed");
  if (identity !== null) checkIdentity(file, head.identity, identity);
  const number = before?.number ?? (sequence === FIRST_SEQUENCE ? FIRST_BATCH : head.batchNumber);
  const chain = before?.chain ?? (sequence === FIRST_SEQUENCE ? 0 : head.chain);
  if (head.sequence !== sequence || head.batchNumber !== number || head.chain !== chain) {
    throw new WalDamageError(`${file}: this segment does not continue the one before it; the log is corrupt`);
  }
  return {
    segment: { file, sequence, firstIndex: head.firstIndex },
    identity: head.identity,
    position: { file, sequence, offset: head.end, number, chain: head.next },
  };
}

interface BatchesRead {
  /** The position after the last readable batch. */
  readonly position: Position;
  readonly broken: DecodeFailure | null;
  /** Whether the unreadable batch is a segment's first, which was made durable with the head and so cannot be torn. */
  readonly isFirst: boolean;
  /** The offset of the last batch's seal (its trailing padding) if the seal is incomplete, else null. */
  readonly unsealedFrom: number | null;
}

/** Reads batches from `start` until one is unreadable or only zeros remain. */
function readBatches(bytes: Uint8Array, start: Position, visitor: LogVisitor): BatchesRead {
  let position = start;
  let isFirst = start.sequence > FIRST_SEQUENCE;
  for (;;) {
    const batch = readBatch(bytes, position);
    if ("broken" in batch) {
      const isEnd = !isFirst && isZero(bytes, position.offset, bytes.length);
      return { position, broken: isEnd ? null : batch, isFirst, unsealedFrom: null };
    }
    const unsealedFrom = batch.isSealed ? null : batch.recordsEnd;
    if (unsealedFrom !== null && (isFirst || !isZero(bytes, batch.end, bytes.length)))
      return { position, broken: { broken: "a batch's seal", offset: unsealedFrom }, isFirst, unsealedFrom };
    visitor.batch(batch, position);
    position = { ...position, offset: batch.end, number: position.number + 1, chain: batch.chain };
    if (unsealedFrom !== null) return { position, broken: null, isFirst, unsealedFrom };
    isFirst = false;
  }
}

/** Classifies the end of the last segment. Throws `WalDamageError` if it is corrupt. */
function endOf(bytes: Uint8Array, { position, broken, isFirst, unsealedFrom }: BatchesRead): LogEnd {
  const { file, offset } = position;
  if (broken === null) return unsealedFrom === null ? { kind: "whole" } : { kind: "unsealed", offset: unsealedFrom };
  if (isFirst) throw corruption(file, broken, "a segment's first batch is synced before the file is renamed");
  const why = whyNotTorn(bytes, position);
  if (why !== null) throw corruption(file, broken, why);
  return { kind: "torn", offset, droppedBytes: bytes.length - offset, broken: broken.broken };
}

export function missingSegment(path: string, sequence: number): WalError {
  return new WalDamageError(`${path}: segment ${sequence} of the log is missing`);
}

function checkIdentity(file: string, found: Identity, expected: Identity): void {
  if (found.cluster === expected.cluster && found.member === expected.member) return;
  throw new WalError(
    `${file}: this log belongs to member ${hex(found.member)} of cluster ${hex(found.cluster)}, ` +
      `not to member ${hex(expected.member)} of cluster ${hex(expected.cluster)}`,
  );
}

function corruption(file: string, { broken, offset }: DecodeFailure, why: string): WalError {
  return new WalDamageError(`${file}: corrupt at offset ${offset} (${broken}): not a torn write, because ${why}`);
}

/**
 * Prepares a log for appending: truncates a torn batch, completes a seal, and removes an unfinished segment. Returns
 * the open, synced file.
 */
export async function repair(disk: Disk, directory: string, position: Position, end: LogEnd): Promise<DiskFile> {
  if ((await disk.list(directory)).includes(UNFINISHED_SEGMENT))
    await disk.remove(`${directory}/${UNFINISHED_SEGMENT}`);
  const file = await disk.open(position.file, { create: false, synced: true });
  if (end.kind === "torn") await file.truncate(end.offset);
  // Sync even an intact log: a killed process may have written a batch without syncing it.
  await file.sync();
  if (end.kind === "unsealed") await writeSeal(file, end.offset, position.offset);
  await disk.syncDirectory(directory);
  return file;
}

/**
 * Writes one sector at a time, to a file whose writes are durable. If a power cut kept only the later sector, the
 * earlier one would end in zeros, which looks like corruption.
 */
async function writeSeal(file: DiskFile, from: number, to: number): Promise<void> {
  const middle = Math.min(to, from - (from % SECTOR_BYTES) + SECTOR_BYTES);
  await file.write(sealBetween(from, middle), from);
  if (middle < to) await writeSeal(file, middle, to);
}

async function exists(disk: Disk, directory: string): Promise<boolean> {
  const { path, name } = parentOf(directory);
  return (await disk.list(path)).includes(name);
}

function parentOf(directory: string): { path: string; name: string } {
  const slash = directory.lastIndexOf("/");
  return { path: slash < 0 ? "." : directory.slice(0, slash), name: directory.slice(slash + 1) };
}

function sequenceOf(name: string): number {
  return Number.parseInt(name.slice(0, 16), 16);
}

function hex16(value: number): string {
  return value.toString(16).padStart(16, "0");
}
