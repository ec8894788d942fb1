/**
 * Decides whether an unreadable batch in the last segment is a torn write (truncate it) or corruption (reject the log).
 *
 * Crash model: a batch is written only after the previous one is durable, and only over zeros (preallocated, or past
 * the end of the file). So only the last batch can be torn. Any subset of its pieces (its part of each sector) may have
 * reached the disk, and a missing piece reads as zeros. The previous batch's bytes in a shared sector survive. A write
 * may also be cut off at any byte, with zeros after it.
 *
 * The cases, where `used` is the end of the file's last non-zero byte:
 * - The start record is intact, so the batch's extent is known. Data after it means that a later batch was written and
 *   this one was durable: corruption. It is torn if its seal is all zeros, or if it has more zero pieces than it was
 *   written with. Otherwise it was written in full: corruption.
 * - `used` lies inside the start record: torn, if the bytes are a prefix of the expected record.
 * - The start record's piece is all zeros, so the extent is unknown. A later batch start after it means corruption.
 *   Otherwise all remaining data counts as this one torn batch.
 * - Anything else is corruption, because a start record lies within one sector and cannot be torn.
 *
 * Some corruption is undetectable, because a crash leaves the same bytes: zeros or truncation from any point to the
 * end, or a zeroed piece of the last batch (unless that also zeroes part of the previous seal). Conversely, a client
 * value that imitates a later batch start at the right offset can make a torn log look corrupt, which errs on the safe
 * side.
 */
import { assert } from "../../base/assert.ts";
import {
  BATCH_START_BYTES,
  type BatchPosition,
  beginsBatchStart,
  countZeroPieces,
  findLaterBatch,
  isZero,
  readBatchStart,
  SECTOR_BYTES,
} from "./record.ts";

/** For an unreadable batch, returns null if it is a torn write, or else why a crash cannot explain it. */
export function whyNotTorn(bytes: Uint8Array, { sequence, offset, number }: BatchPosition): string | null {
  const used = usedEnd(bytes);
  assert(offset < used, "an unreadable batch has non-zero bytes", { offset, used });
  const start = readBatchStart(bytes, sequence, offset);
  if (start === null) return whyStartNotLost(bytes, used, { sequence, offset, number });
  if (start.number !== number) return `batch ${start.number} is where batch ${number} should be`;
  if (used > start.end) return `the log continues after this batch at offset ${start.end}`;
  if (used <= start.recordsEnd) return null;
  const zeroPieces = countZeroPieces(bytes, offset, start.end, 0);
  return zeroPieces > start.zeroPieces ? null : "no sector of the last batch is missing";
}

function whyStartNotLost(
  bytes: Uint8Array,
  used: number,
  { sequence, offset, number }: Pick<BatchPosition, "sequence" | "offset" | "number">,
): string | null {
  const sectorEnd = offset - (offset % SECTOR_BYTES) + SECTOR_BYTES;
  if (!isZero(bytes, offset, sectorEnd)) {
    const isCut = used < offset + BATCH_START_BYTES && beginsBatchStart(bytes, offset, used, number);
    return isCut ? null : "the start of the batch is damaged and its sector is not missing";
  }
  const later = findLaterBatch(bytes, sequence, sectorEnd, number);
  return later === null ? null : `a later batch follows at offset ${later}`;
}

/** Returns the offset after the last non-zero byte. */
function usedEnd(bytes: Uint8Array): number {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return end;
}
