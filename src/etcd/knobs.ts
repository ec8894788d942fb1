/**
 * The size thresholds that select a path through the server: one turn or slices, one batch or several, cache or
 * storage. With tiny values, small requests take the paths of large ones, as with FoundationDB's knobs.
 *
 * A knob changes neither the replicated state nor the content of a response, at most how a stream divides it. So
 * members may differ in all of them.
 * Limits that refuse a request or shape the replicated state, such as the v2 history's, are not knobs.
 */
import type { Prng } from "../base/prng.ts";
import { READ_SLICE, SLICE_LIMITS, type SliceLimits } from "./model.ts";

export interface Knobs {
  /** One slice of a large request. It also decides which revisions are large (`heldEventsOf`). */
  readonly slice: SliceLimits;
  /** Records and bytes per turn of a scan: loading, hashing, backups, and history for watchers. */
  readonly scan: { readonly limit: number; readonly maxBytes: number };
  /** Entries, and bytes of entries and responses, that are applied before yielding to requests. */
  readonly applyTurn: { readonly entries: number; readonly bytes: number };
  /** Keys that one step of a compaction examines, and versions that it removes, at most. */
  readonly compactionStep: { readonly keys: number; readonly changes: number };
  /** Keys in each generation of the cache of recent versions. */
  readonly cachedKeys: number;
  /** Pending bytes at which the write buffer starts a commit. At twice as many, apply waits. */
  readonly bufferBytes: number;
  /** A commit with more changes is handed to LMDB in slices. By default, only a large entry makes one. */
  readonly commitChanges: number;
  /** The size at which the WAL starts a new segment. */
  readonly walSegmentBytes: number;
  /** A watcher catch-up slice ends with the revision that reaches either limit, summed over all watchers. */
  readonly catchUp: { readonly deliveries: number; readonly bytes: number };
  /** Published events are flushed early rather than exceed this size, including previous values. */
  readonly gatheredBytes: number;
  /** Responses to watches that allow fragmentation are split at about this size. */
  readonly fragmentBytes: number;
  /** The target size of a RangeStream's chunk. */
  readonly rangeChunkBytes: number;
  /** Lease requests per message to the leader. Peers refuse more than the default. */
  readonly leaseBatch: number;
  /** Unsent bytes above which a client's gRPC stream applies backpressure. */
  readonly streamQueueBytes: number;
  /** Encoded bytes that the gateway converts per step. A multiple of 3, so that base64 slices can be concatenated. */
  readonly gatewaySliceBytes: number;
  /** A v2 listing is streamed from this size of its nodes, with this much JSON per turn. */
  readonly v2Listing: { readonly streamedFromBytes: number; readonly sliceBytes: number };
  /** Entry bytes in one Raft append or forwarded proposal. A larger entry is sent alone. */
  readonly appendBytes: number;
  /** A batch of peer messages is split into frames of this size. A larger message travels alone. */
  readonly peerFrameBytes: number;
  /** Bytes per message of a snapshot transfer. */
  readonly snapshotChunkBytes: number;
}

const KIB = 1024;
const MIB = 1024 * KIB;

/** The production values. Work per turn takes a few milliseconds. */
export const KNOBS: Knobs = {
  slice: SLICE_LIMITS,
  scan: READ_SLICE,
  applyTurn: { entries: 1000, bytes: 128 * KIB },
  compactionStep: { keys: 2000, changes: 250 },
  cachedKeys: 8192,
  bufferBytes: 16 * MIB,
  commitChanges: 6000,
  walSegmentBytes: 64 * MIB,
  catchUp: { deliveries: 20_000, bytes: 4 * MIB },
  gatheredBytes: 256 * KIB,
  // etcd's default request size limit plus its gRPC overhead.
  fragmentBytes: 2 * MIB,
  rangeChunkBytes: 96 * KIB,
  leaseBatch: 1000,
  streamQueueBytes: MIB,
  gatewaySliceBytes: 48 * KIB,
  v2Listing: { streamedFromBytes: MIB, sliceBytes: 256 * KIB },
  appendBytes: 512 * KIB,
  peerFrameBytes: 4 * MIB,
  snapshotChunkBytes: 256 * KIB,
};

/**
 * Picks tiny values, for tests. The slices are always tiny. Each other knob keeps its production value in a quarter of
 * the draws, because one tiny threshold can hide the path behind another.
 */
export function tinyKnobs(rng: Prng): Knobs {
  const one = (...values: readonly number[]): number => rng.pick(values);
  const tiny: Knobs = {
    // With slices of one byte, even the deletion of a single lock key is a large revision.
    slice: { keys: one(1, 1, 2, 3), bytes: one(1, 16, KIB, 64 * KIB), scannedKeys: one(1, 3, 100) },
    scan: { limit: one(1, 2, 7), maxBytes: one(16, KIB) },
    applyTurn: { entries: one(1, 2, 5), bytes: one(16, KIB) },
    compactionStep: { keys: one(1, 3), changes: one(1, 3) },
    cachedKeys: one(1, 2, 5),
    bufferBytes: one(KIB, 16 * KIB),
    commitChanges: one(0, 3, 20),
    walSegmentBytes: one(16 * KIB, 256 * KIB),
    catchUp: { deliveries: one(1, 5), bytes: one(16, KIB) },
    gatheredBytes: one(1, 200),
    fragmentBytes: one(1, 100, KIB),
    rangeChunkBytes: one(16, KIB),
    leaseBatch: one(1, 3),
    streamQueueBytes: one(0, 100),
    gatewaySliceBytes: one(3, 30, 300),
    v2Listing: { streamedFromBytes: 0, sliceBytes: one(16, KIB) },
    appendBytes: one(200, 4 * KIB),
    peerFrameBytes: one(1, 200),
    snapshotChunkBytes: one(500, 4 * KIB),
  };
  const kept = Object.entries(KNOBS).filter(([name]) => name !== "slice" && rng.below(4) === 0);
  return { ...tiny, ...Object.fromEntries(kept) };
}
