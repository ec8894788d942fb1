/** The checksums of one commit: per record, to verify reads, and per bucket, for the manifest. */

import { crc32 } from "@node-rs/crc32";
import { keepShapeOf } from "../../../base/keep-shape.ts";
import type { Bucket, Change } from "../backend.ts";
import { ChecksumTable } from "../checksum-table.ts";
import { type PerBucket, perBucket, Tally, type Totals } from "../manifest.ts";

export interface Checksums extends Totals {
  readonly tables: PerBucket<ChecksumTable>;
}

/** A value's CRC-32. From 2 KiB on, the library computes it two to three times as fast as `node:zlib` does. */
export function checksumOf(value: Uint8Array): number {
  return crc32(value);
}

/** Computes the checksums after a commit, without modifying those before it. */
export class ChecksumUpdate {
  readonly #before: Checksums;
  readonly #tallies: PerBucket<Tally>;
  readonly #tables: Record<Bucket, ChecksumTable>;

  constructor(before: Checksums) {
    this.#before = before;
    this.#tallies = perBucket((bucket) => new Tally(before.tallies[bucket].records, before.tallies[bucket].digest));
    this.#tables = { ...before.tables };
  }

  add({ bucket, key, value }: Change): void {
    const tables = this.#tables;
    if (tables[bucket] === this.#before.tables[bucket]) tables[bucket] = tables[bucket].fork();
    const checksum = value === null ? null : checksumOf(value);
    // Subtract the remembered checksum, not one computed from the disk, so that corruption never enters a manifest.
    const replaced = checksum === null ? tables[bucket].delete(key) : tables[bucket].set(key, checksum);
    if (replaced !== null) this.#tallies[bucket].add(key, replaced, -1);
    if (checksum !== null) this.#tallies[bucket].add(key, checksum, 1);
  }

  /** `base` is the commit's encoded log position. */
  finish(base: Uint8Array): Checksums {
    return { baseChecksum: checksumOf(base), tallies: this.#tallies, tables: this.#tables };
  }
}
keepShapeOf(new ChecksumUpdate(noChecksums()));

export function noChecksums(): Checksums {
  return { baseChecksum: 0, tallies: perBucket(() => new Tally()), tables: perBucket(() => new ChecksumTable()) };
}
