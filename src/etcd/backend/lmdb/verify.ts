/**
 * Verifies a whole database file against its manifest, before LMDB opens it or a copy is used.
 *
 * Releases without a manifest also write these files, after a rollback or from a snapshot, and leave the manifest
 * stale. The page with the log position distinguishes a stale manifest from corruption: every commit of any release
 * rewrites that page, and LMDB stamps it with the transaction id, which the manifest also records. If only a part of
 * that page reached the disk, the two ids differ as well. But then the manifest is not that of the commit before, which
 * a release without a manifest would have left in place.
 */
import { equalBytes } from "../../../base/bytes.ts";
import type { LogBase } from "../../model.ts";
import { BackendError, BUCKETS, type BucketReader, DamageError } from "../backend.ts";
import { decodeBase, isEncodedBase } from "../base-codec.ts";
import { decodeManifest, differenceOf, FORMAT_VERSION, type Manifest, type Totals } from "../manifest.ts";
import { type Checksums, checksumOf, noChecksums } from "./checksums.ts";
import { BASE_KEY, bucketNumberOf, KEY_BUCKET_NUMBER, MANIFEST_KEY } from "./layout.ts";
import { readPreviousHead, readRecords } from "./pages.ts";

export interface VerifiedFile {
  /** The log position of the last commit; null if nothing was ever committed. */
  readonly base: LogBase | null;
  readonly checksums: Checksums;
  readonly pageBytes: number;
  /**
   * The state of the manifest.
   * - current: written by the last commit, and matches the records.
   * - matching: matches the records, but the pages were rewritten since, for example by defragmentation.
   * - outdated: missing, or a release without checksums has changed the records; only the file structure was verified.
   */
  readonly manifest: "current" | "matching" | "outdated";
}

type Visit = Parameters<BucketReader["scan"]>[2];

const BUCKET_OF = new Map(BUCKETS.map((bucket) => [bucketNumberOf(bucket), bucket]));

/**
 * Verifies a database file against its manifest. Rejects with `DamageError`, with `BackendError` for a format that this
 * version does not read, or with the system's error. `visitKeys` sees the records of the `key` bucket.
 */
export function verifyFile(path: string, visitKeys?: Visit): Promise<VerifiedFile> {
  return verify(path, true, visitKeys);
}

/** Like `verifyFile`, but keeps only the totals, which saves the memory for a checksum per record. */
export async function verifyTotals(
  path: string,
): Promise<Omit<VerifiedFile, "checksums"> & { readonly totals: Totals }> {
  const { checksums, ...file } = await verify(path, false);
  return { ...file, totals: checksums };
}

interface Head {
  base: { readonly bytes: Uint8Array; readonly transaction: number } | null;
  manifest: Manifest | null;
}

async function verify(path: string, fillsTables: boolean, visitKeys?: Visit): Promise<VerifiedFile> {
  const { tables, tallies } = noChecksums();
  const head: Head = { base: null, manifest: null };
  let records = 0;
  const pageBytes = await readRecords(path, (number, key, value, transaction) => {
    const position = records++;
    if (position === 0) {
      if (number !== BASE_KEY[0] || key.length > 0 || !isEncodedBase(value))
        throw new DamageError(path, "its first record is not the applied index");
      head.base = { bytes: value.slice(), transaction };
    } else if (position === 1 && equalBytes(key, MANIFEST_KEY[1])) {
      // Recognize the manifest's key under any bucket number: otherwise a file with a corrupt number would pass for one
      // without a manifest.
      head.manifest = readManifest(path, number === MANIFEST_KEY[0] ? value : null);
    } else if (number === KEY_BUCKET_NUMBER) {
      // Nearly all records are in this bucket, so they skip the lookups by name.
      const checksum = checksumOf(value);
      tallies.key.add(key, checksum, 1);
      if (fillsTables) tables.key.set(key, checksum);
      visitKeys?.(key, value);
    } else {
      const bucket = BUCKET_OF.get(number);
      if (bucket === undefined) throw new DamageError(path, `a record is in the unknown bucket ${number}`);
      const checksum = checksumOf(value);
      tallies[bucket].add(key, checksum, 1);
      if (fillsTables) tables[bucket].set(key, checksum);
    }
  });
  const { base, manifest } = head;
  if (base === null) return { base, checksums: noChecksums(), pageBytes, manifest: "current" };
  const checksums = { baseChecksum: checksumOf(base.bytes), tallies, tables };
  const found = { base: decodeBase(base.bytes), checksums, pageBytes };
  if (manifest === null) return { ...found, manifest: "outdated" };
  const difference = differenceOf(checksums, manifest);
  const isCurrent = manifest.transaction === base.transaction;
  if (difference === null) return { ...found, manifest: isCurrent ? "current" : "matching" };
  if (isCurrent || (await differsFromPrevious(path, manifest))) throw new DamageError(path, difference);
  return { ...found, manifest: "outdated" };
}

/** Whether the commit before the last has another manifest than this one. */
async function differsFromPrevious(path: string, { transaction }: Manifest): Promise<boolean> {
  let differs = false;
  await readPreviousHead(path, (number, key, value) => {
    if (number === MANIFEST_KEY[0] && equalBytes(key, MANIFEST_KEY[1]))
      differs = readManifest(path, value).transaction !== transaction;
  });
  return differs;
}

function readManifest(path: string, bytes: Uint8Array | null): Manifest {
  const manifest = bytes === null ? null : decodeManifest(bytes);
  if (manifest === null) throw new DamageError(path, "checksum mismatch in the manifest");
  if (!("laterVersion" in manifest)) return manifest;
  throw new BackendError(
    `${path}: format version ${manifest.laterVersion} needs a later etcd-ts; this one reads up to ${FORMAT_VERSION}`,
  );
}
