/**
 * The manifest: one record, rewritten by every commit, that says what all the other records add up to. Big-endian:
 *
 *   format version u32 | transaction u64 | checksum of the log base u32 | per bucket: records u64, digest u32 | CRC-32C of all that
 *
 * A digest is a sum over records, so a commit updates it from its own changes alone.
 */
import { crc32c } from "../../base/crc32c.ts";
import { BUCKETS, type Bucket } from "./backend.ts";

/** Of the data directory. Version 1 has no manifest. */
export const FORMAT_VERSION = 2;

const BUCKETS_AT = 16;
const BUCKET_BYTES = 12;
const CRC_BYTES = 4;
const MANIFEST_BYTES = BUCKETS_AT + BUCKETS.length * BUCKET_BYTES + CRC_BYTES;

/** The number of records in a bucket, and a digest of their keys and values that does not depend on their order. */
export class Tally {
  records: number;
  digest: number;

  constructor(records = 0, digest = 0) {
    this.records = records;
    this.digest = digest;
  }

  /** Counts a record in (`sign` 1) or out (-1); `checksum` is that of its value. */
  add(key: Uint8Array, checksum: number, sign: 1 | -1): void {
    // CRCs are linear: summed unmixed, two values that swapped keys would cancel out far more often than 1 in 2^32.
    const crc = crc32c(key, checksum);
    const mixed = Math.imul(crc ^ (crc >>> 16), 0x9e3779b1);
    this.records += sign;
    this.digest = (this.digest + sign * Math.imul(mixed ^ (mixed >>> 15), 0x9e3779b1)) >>> 0;
  }
}

export type PerBucket<Value> = Readonly<Record<Bucket, Value>>;

export function perBucket<Value>(make: (bucket: Bucket, place: number) => Value): PerBucket<Value> {
  return Object.fromEntries(BUCKETS.map((bucket, place) => [bucket, make(bucket, place)])) as Record<Bucket, Value>;
}

/** What a store's records add up to. */
export interface Totals {
  readonly baseChecksum: number;
  readonly tallies: PerBucket<Tally>;
}

export interface Manifest extends Totals {
  /** The id of the LMDB transaction that wrote it. */
  readonly transaction: number;
}

export function encodeManifest({ transaction, baseChecksum, tallies }: Manifest): Uint8Array {
  const bytes = Buffer.alloc(MANIFEST_BYTES);
  bytes.writeUInt32BE(FORMAT_VERSION, 0);
  bytes.writeBigUInt64BE(BigInt(transaction), 4);
  bytes.writeUInt32BE(baseChecksum, 12);
  for (const [place, bucket] of BUCKETS.entries()) {
    bytes.writeBigUInt64BE(BigInt(tallies[bucket].records), BUCKETS_AT + place * BUCKET_BYTES);
    bytes.writeUInt32BE(tallies[bucket].digest, BUCKETS_AT + place * BUCKET_BYTES + 8);
  }
  bytes.writeUInt32BE(crc32c(bytes, 0, 0, MANIFEST_BYTES - CRC_BYTES), MANIFEST_BYTES - CRC_BYTES);
  return bytes;
}

/** Null when it is damaged. Of a later format, which must keep the first and the last field, only the version. */
export function decodeManifest(encoded: Uint8Array): Manifest | { readonly laterVersion: number } | null {
  const bytes = Buffer.from(encoded.buffer, encoded.byteOffset, encoded.length);
  const end = bytes.length - CRC_BYTES;
  if (end < 4 || bytes.readUInt32BE(end) !== crc32c(bytes, 0, 0, end)) return null;
  const version = bytes.readUInt32BE(0);
  if (version > FORMAT_VERSION) return { laterVersion: version };
  if (bytes.length !== MANIFEST_BYTES) return null;
  const tallyAt = (at: number): Tally => new Tally(Number(bytes.readBigUInt64BE(at)), bytes.readUInt32BE(at + 8));
  return {
    transaction: Number(bytes.readBigUInt64BE(4)),
    baseChecksum: bytes.readUInt32BE(12),
    tallies: perBucket((_, place) => tallyAt(BUCKETS_AT + place * BUCKET_BYTES)),
  };
}

/** The first difference, for an error message; null when there is none. */
export function differenceOf(found: Totals, written: Totals): string | null {
  for (const bucket of BUCKETS) {
    const [is, was] = [found.tallies[bucket], written.tallies[bucket]];
    if (is.records !== was.records) return `bucket ${bucket} has ${is.records} records, expected ${was.records}`;
    if (is.digest !== was.digest) return `checksum mismatch in bucket ${bucket}`;
  }
  return found.baseChecksum === written.baseChecksum ? null : "checksum mismatch in the applied index";
}
