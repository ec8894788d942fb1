/**
 * The manifest: one record, rewritten by every commit, with the count and digest of all other records. Big-endian:
 *
 *   format version u32 | transaction u64 | log base checksum u32 | per bucket: records u64, digest u32 | CRC-32C
 *
 * A digest is a sum over records, so a commit can update it from its own changes alone.
 *
 * A checksum stored with each record could not reveal a missing or stale record, and would require a long migration and
 * two snapshot formats during a rolling upgrade.
 */
import { crc32c } from "../../base/crc32c.ts";
import { BUCKETS, type Bucket } from "./backend.ts";

/** The format version of the data directory. Version 1 has no manifest. */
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

  /** Adds a record (`sign` 1) or removes it (-1). `checksum` is the checksum of its value. */
  add(key: Uint8Array, checksum: number, sign: 1 | -1): void {
    // Mix the CRC, because CRCs are linear: in a plain sum, two swapped values would cancel out far more often than 1
    // in 2^32.
    const crc = crc32c(key, checksum);
    const mixed = Math.imul(crc ^ (crc >>> 16), 0x9e3779b1);
    this.records += sign;
    this.digest = (this.digest + sign * Math.imul(mixed ^ (mixed >>> 15), 0x9e3779b1)) >>> 0;
  }
}

export type PerBucket<Value> = Readonly<Record<Bucket, Value>>;

export function perBucket<Value>(make: (bucket: Bucket, position: number) => Value): PerBucket<Value> {
  return Object.fromEntries(BUCKETS.map((bucket, position) => [bucket, make(bucket, position)])) as Record<
    Bucket,
    Value
  >;
}

/** The record counts and digests of a whole store. */
export interface Totals {
  readonly baseChecksum: number;
  readonly tallies: PerBucket<Tally>;
}

export interface Manifest extends Totals {
  /** The id of the LMDB transaction that wrote the manifest. */
  readonly transaction: number;
}

export function encodeManifest({ transaction, baseChecksum, tallies }: Manifest): Uint8Array {
  const bytes = Buffer.alloc(MANIFEST_BYTES);
  bytes.writeUInt32BE(FORMAT_VERSION, 0);
  bytes.writeBigUInt64BE(BigInt(transaction), 4);
  bytes.writeUInt32BE(baseChecksum, 12);
  for (const [position, bucket] of BUCKETS.entries()) {
    bytes.writeBigUInt64BE(BigInt(tallies[bucket].records), BUCKETS_AT + position * BUCKET_BYTES);
    bytes.writeUInt32BE(tallies[bucket].digest, BUCKETS_AT + position * BUCKET_BYTES + 8);
  }
  bytes.writeUInt32BE(crc32c(bytes, 0, 0, MANIFEST_BYTES - CRC_BYTES), MANIFEST_BYTES - CRC_BYTES);
  return bytes;
}

/**
 * Returns null if the manifest is corrupt. For a later format, which must keep the first and last fields, returns only
 * its version.
 */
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
    tallies: perBucket((_, position) => tallyAt(BUCKETS_AT + position * BUCKET_BYTES)),
  };
}

/** Describes the first difference, for an error message. Returns null if the totals are equal. */
export function differenceOf(found: Totals, written: Totals): string | null {
  for (const bucket of BUCKETS) {
    const [is, was] = [found.tallies[bucket], written.tallies[bucket]];
    if (is.records !== was.records) return `bucket ${bucket} has ${is.records} records, expected ${was.records}`;
    if (is.digest !== was.digest) return `checksum mismatch in bucket ${bucket}`;
  }
  return found.baseChecksum === written.baseChecksum ? null : "checksum mismatch in the applied index";
}
