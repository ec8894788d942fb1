/** `BucketReader.scanBatches` for any reader. */
import type { BatchRange, Bucket, BucketReader, VisitBatch } from "./backend.ts";

export function scanBatches(
  reader: Pick<BucketReader, "scan" | "scanBatches">,
  bucket: Bucket,
  range: BatchRange,
  visit: VisitBatch,
): Uint8Array | null {
  return reader.scanBatches ? reader.scanBatches(bucket, range, visit) : reader.scan(bucket, range, asBatches(visit));
}

/** Adapts a visitor of batches to single records, each of which becomes a batch. */
export function asBatches(visit: VisitBatch): (key: Uint8Array, value: Uint8Array) => void {
  return (key, value) => visit(Buffer.concat([key, value]), [0, key.length, key.length + value.length]);
}
