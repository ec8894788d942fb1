/**
 * The write-ahead log: Raft entries and hard state are durable here before the member acknowledges them
 * (docs/internals/decisions.md, D3).
 *
 *   const { wal, hardState, snapshot, entries } = await openWal({ disk, identity })   replays, repairs a torn tail
 *   wal.append({ hardState, entries }, done)             returns at once; calls `done` after write and sync
 *   wal.append({ snapshot, hardState, entries }, done)   also removes the segments that the snapshot covers
 *   await wal.close()
 *
 * Group commit: at most one batch is being written and synced, and appends made meanwhile form the next batch. So a
 * crash can tear only the last batch. The file is preallocated with zeros, because syncing overwritten bytes is cheaper
 * than syncing a change of the file size.
 *
 * After a failed write or sync, the state of the disk is unknown. That append and all later ones fail with the error,
 * and the member must stop.
 */
import { assert } from "../../base/assert.ts";
import { BufferPool, capacityFor } from "../../base/buffer-pool.ts";
import type { LogIndex } from "../../base/ids.ts";
import type { Disk, DiskFile } from "../../env/disk.ts";
import { KNOBS } from "../knobs.ts";
import type { Entry, HardState, Identity } from "../model.ts";
import { batchBytesOf, type Encoded, encodeBatch, encodeHead, type WalBatch } from "./record.ts";
import { Replay, type Replayed } from "./replay.ts";
import {
  createLog,
  createSegment,
  missingSegment,
  type Position,
  readLog,
  removeSegments,
  repair,
  type Segment,
  segmentPath,
} from "./segment.ts";

export interface WalOptions {
  readonly disk: Disk;
  /** The cluster and member id. A log that belongs to another member is rejected. */
  readonly identity: Identity;
  /** The directory of the segments. Default: "wal". */
  readonly directory?: string;
  /** Once a segment reaches this size, the next batch starts a new segment. */
  readonly segmentMaxBytes?: number;
  /** Number of zero bytes to preallocate at a time; 0 disables preallocation. */
  readonly preallocateBytes?: number;
}

export interface OpenedWal extends Replayed {
  readonly wal: Wal;
  /** False if this call created the log. */
  readonly existed: boolean;
  /** Where a torn batch was truncated; null if there was none. */
  readonly repaired: { readonly file: string; readonly offset: number; readonly droppedBytes: number } | null;
}

export type AppendDone = (error: Error | null) => void;

interface PendingAppend {
  readonly batch: WalBatch;
  readonly done: AppendDone;
}

const PREALLOCATE_BYTES = 1024 * 1024;
/** A batch of this size preallocates nothing: under such batches, writing the zeros costs more than it saves. */
const EXTENDS_FROM_BYTES = 64 * 1024;
/** Room for one buffer of each size up to 2 MiB. */
const BUFFERS_MAX_BYTES = 4 * 1024 * 1024;
/** Maximum size of one batch: its length must fit in a u32, and its write should not take seconds. */
const BATCH_MAX_BYTES = 64 * 1024 * 1024;

/** Rejects with `WalError` if the log is corrupt or belongs to another member, or with the system error. */
export async function openWal(options: WalOptions): Promise<OpenedWal> {
  const { disk, identity, directory = "wal" } = options;
  const { segmentMaxBytes = KNOBS.walSegmentBytes, preallocateBytes = PREALLOCATE_BYTES } = options;
  let replay: Replay | null = null;
  const read = await readLog(disk, directory, identity, {
    segment: (segment) => {
      replay ??= new Replay(segment.firstIndex);
    },
    batch: (batch) => replay?.apply(batch),
  });
  const replayed = finish(replay ?? new Replay(1 as LogIndex), read.segments, directory);
  const existed = read.position !== null;
  const position = read.position ?? (await createLog(disk, directory, identity));
  const { file: path, sequence } = position;
  const segments = existed ? read.segments : [{ file: path, sequence, firstIndex: 1 as LogIndex }];
  const file = await repair(disk, directory, position, read.end);
  const wal = new Wal({
    disk,
    identity,
    directory,
    segmentMaxBytes,
    preallocateBytes,
    position,
    segments,
    file,
    fileBytes: await file.size(),
    replayed,
  });
  const { end } = read;
  const repaired = end.kind === "torn" ? { file: path, offset: end.offset, droppedBytes: end.droppedBytes } : null;
  return { wal, existed, repaired, ...replayed };
}

function finish(replay: Replay, segments: readonly Segment[], directory: string): Replayed {
  const first = segments[0];
  // Segments are removed only after a snapshot that covers them is recorded, so uncovered entries mean a lost segment.
  if (replay.missingUpTo !== null) throw missingSegment(first?.file ?? directory, (first?.sequence ?? 1) - 1);
  return replay.finish();
}

interface WalState extends Required<WalOptions> {
  readonly position: Position;
  readonly segments: readonly Segment[];
  readonly file: DiskFile;
  readonly fileBytes: number;
  readonly replayed: Replayed;
}

export class Wal {
  readonly #options: WalState;
  #position: Position;
  /** All existing segments, oldest first. The last one is being written. */
  #segments: readonly Segment[];
  #file: DiskFile;
  /** The size of the current file, including preallocated zeros. */
  #fileBytes: number;
  /** The indexes of the last appended entry and of the last durable entry. */
  #lastIndex: number;
  #durableIndex: number;
  /** The hard state as of the last durable batch. */
  #hardState: HardState;
  /** Buffers for batches. Only the write of a batch reads its buffer, and the next batch is encoded after that. */
  readonly #buffers = new BufferPool(BUFFERS_MAX_BYTES);
  #waiting: PendingAppend[] = [];
  #writing: Promise<void> | null = null;
  #error: Error | null = null;
  #closed = false;
  #writtenBytes = 0;

  constructor(state: WalState) {
    this.#options = state;
    this.#position = state.position;
    this.#segments = state.segments;
    this.#file = state.file;
    this.#fileBytes = state.fileBytes;
    const { snapshot, hardState, entries } = state.replayed;
    this.#hardState = hardState;
    this.#lastIndex = (snapshot?.base.index ?? 0) + entries.length;
    this.#durableIndex = this.#lastIndex;
  }

  /** The I/O error that failed the log; null while it is healthy. */
  get error(): Error | null {
    return this.#error;
  }

  /** The size of all batches written since the log was opened. Preallocated zeros do not count. */
  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  /**
   * Appends a batch. Calls `done` asynchronously, with null once the batch is durable or with the error that failed the
   * log. A local snapshot must already be durable in the store; in an empty log it is the cluster's bootstrap state.
   */
  append(batch: WalBatch, done: AppendDone): void {
    assert(!this.#closed, "a closed log is not appended to");
    const { snapshot = null, hardState, entries } = batch;
    assert(snapshot !== null || hardState !== null || entries.length > 0, "an append is not empty");
    if (snapshot !== null && (snapshot.kind === "received" || this.#lastIndex === 0))
      this.#lastIndex = snapshot.base.index;
    else assert((snapshot?.base.index ?? 0) <= this.#lastIndex, "a local snapshot does not exceed the last index");
    for (const entry of entries) {
      assert(entry.index >= 1 && entry.index <= this.#lastIndex + 1, "an appended entry leaves no gap");
      this.#lastIndex = entry.index;
    }
    this.#waiting.push({ batch, done });
    this.#writing ??= this.#drain();
  }

  /** Waits for pending appends, then closes the file. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#writing;
    await this.#file.close();
  }

  /**
   * Writes batches until none is waiting. The first write starts synchronously, so it overlaps the caller's next work.
   */
  async #drain(): Promise<void> {
    // A failed log does no I/O, so yield here: `done` must not be called before `append` returns.
    if (this.#error !== null) await Promise.resolve();
    while (this.#waiting.length > 0) {
      const taken = this.#takeBatch();
      try {
        if (this.#error === null) await this.#write(merge(taken));
      } catch (error) {
        this.#error = error instanceof Error ? error : new Error(String(error));
      }
      for (const { done } of taken) done(this.#error);
    }
    this.#writing = null;
  }

  /**
   * Takes waiting appends in order, up to the batch size limit. An append with a snapshot always starts a new batch.
   */
  #takeBatch(): readonly PendingAppend[] {
    let bytes = 0;
    let count = 0;
    for (const { batch } of this.#waiting) {
      for (const entry of batch.entries) bytes += entry.data.length;
      if (count > 0 && (bytes > BATCH_MAX_BYTES || batch.snapshot != null)) break;
      count++;
    }
    return this.#waiting.splice(0, count);
  }

  async #write(batch: WalBatch): Promise<void> {
    if (this.#position.offset >= this.#options.segmentMaxBytes) await this.#writeIntoNextSegment(batch);
    else await this.#writeIntoThisSegment(batch);
    const { snapshot = null, hardState, entries } = batch;
    this.#hardState = hardState ?? this.#hardState;
    if (snapshot !== null && (snapshot.kind === "received" || this.#durableIndex === 0))
      this.#durableIndex = snapshot.base.index;
    this.#durableIndex = entries.at(-1)?.index ?? this.#durableIndex;
    if (snapshot === null) return;
    const { disk, directory } = this.#options;
    this.#segments = await removeSegments(disk, directory, this.#segments, snapshot.base.index);
  }

  async #writeIntoThisSegment(batch: WalBatch): Promise<void> {
    const { offset } = this.#position;
    const length = batchBytesOf(batch, offset);
    const end = offset + length;
    const zeros = end > this.#fileBytes && length < EXTENDS_FROM_BYTES ? this.#zerosAfter(end) : 0;
    // Below its smallest capacity, the pool would return a `Buffer`, whose `slice` does not copy.
    const buffer = this.#buffers.take(capacityFor(length + zeros));
    const encoded = encodeBatch(batch, this.#position, buffer.subarray(0, length));
    await this.#file.write(buffer.subarray(0, length + zeros).fill(0, length), offset);
    this.#buffers.give(buffer);
    this.#fileBytes = Math.max(this.#fileBytes, end + zeros);
    this.#advance(encoded);
  }

  /**
   * Returns how many zeros to preallocate after `end`, in the same write as the batch. They read as zeros even if torn.
   */
  #zerosAfter(end: number): number {
    const { segmentMaxBytes, preallocateBytes } = this.#options;
    return Math.max(Math.min(preallocateBytes, segmentMaxBytes - end), 0);
  }

  /** Starts a new segment. Its head and first batch are durable before it is renamed, so neither can be torn. */
  async #writeIntoNextSegment(batch: WalBatch): Promise<void> {
    const { disk, directory, identity } = this.#options;
    const { number, chain } = this.#position;
    const { snapshot = null, entries } = batch;
    const previousIndex = snapshot?.kind === "received" ? snapshot.base.index : this.#durableIndex;
    const firstIndex = Math.min(previousIndex + 1, entries[0]?.index ?? Number.POSITIVE_INFINITY) as LogIndex;
    const sequence = this.#position.sequence + 1;
    const head = encodeHead({ sequence, firstIndex, batchNumber: number, identity, chain });
    const file = segmentPath(directory, sequence, firstIndex);
    const position: Position = { file, sequence, offset: head.bytes.length, number, chain: head.chain };
    // Repeat the hard state, so that earlier segments can be removed. The snapshot that permits this is recorded later.
    const encoded = encodeBatch({ ...batch, hardState: batch.hardState ?? this.#hardState }, position);
    const bytes = Buffer.concat([head.bytes, encoded.bytes]);
    const opened = await createSegment(disk, directory, file, bytes);
    await this.#file.close();
    this.#file = opened;
    this.#fileBytes = bytes.length;
    this.#segments = [...this.#segments, { file, sequence, firstIndex }];
    this.#position = position;
    this.#advance(encoded);
  }

  #advance({ bytes, chain }: Encoded): void {
    const { file, sequence, offset, number } = this.#position;
    this.#position = { file, sequence, offset: offset + bytes.length, number: number + 1, chain };
    this.#writtenBytes += bytes.length;
  }
}

/**
 * Merges several appends into one batch. Later entries overwrite earlier ones on replay, and the last hard state wins.
 */
function merge(appends: readonly PendingAppend[]): WalBatch {
  const only = appends[0];
  if (appends.length === 1 && only !== undefined) return only.batch;
  let hardState: HardState | null = null;
  const entries: Entry[] = [];
  for (const { batch } of appends) {
    for (const entry of batch.entries) entries.push(entry);
    hardState = batch.hardState ?? hardState;
  }
  return { snapshot: only?.batch.snapshot ?? null, hardState, entries };
}
