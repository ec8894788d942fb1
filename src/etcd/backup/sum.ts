/** Verifies the SHA-256 that `snapshot save` appends to a database (etcdutl/snapshot). */
import { createHash } from "node:crypto";

export const SUM_BYTES = 32;
/** A database's size is a multiple of this, so a remainder of SUM_BYTES means that a checksum is appended. */
const SECTOR_BYTES = 512;

export function hasSum(fileBytes: number): boolean {
  return fileBytes % SECTOR_BYTES === SUM_BYTES;
}

/** Checks a stream of bytes against the SHA-256 in its last 32 bytes. */
export class TrailingSum {
  readonly #sha256 = createHash("sha256");
  #last = Buffer.alloc(0);

  add(bytes: Uint8Array): void {
    const all = Buffer.concat([this.#last, bytes]);
    const end = Math.max(0, all.length - SUM_BYTES);
    this.#sha256.update(all.subarray(0, end));
    this.#last = all.subarray(end);
  }

  matches(): boolean {
    return this.#sha256.digest().equals(this.#last);
  }
}
