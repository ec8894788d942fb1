/** CRC-32C (Castagnoli; RFC 3720, appendix B.4). */
import { crc32c as nativeCrc32c } from "@node-rs/crc32";

const GATHERED_BYTES = 64 * 1024;

/**
 * The checksum of bytes[start, end). `seed` is the checksum of the preceding data (0 for none), so `crc32c(b,
 * crc32c(a))` is the checksum of a followed by b.
 */
export function crc32c(bytes: Uint8Array, seed: number = 0, start: number = 0, end: number = bytes.length): number {
  return nativeCrc32c(end - start === bytes.length ? bytes : bytes.subarray(start, end), seed);
}

/** The checksum of many parts, which are gathered because a native call costs more than copying a short one. */
export class Crc32cOfParts {
  readonly #gathered = new Uint8Array(GATHERED_BYTES);
  #length = 0;
  /** The checksum of everything before the gathered bytes. */
  #checksum: number;

  constructor(seed: number = 0) {
    this.#checksum = seed;
  }

  /** `part` need only be valid during the call. */
  add(part: Uint8Array): void {
    if (this.#length + part.length > GATHERED_BYTES) this.#flush();
    if (part.length > GATHERED_BYTES) {
      this.#checksum = crc32c(part, this.#checksum);
      return;
    }
    this.#gathered.set(part, this.#length);
    this.#length += part.length;
  }

  value(): number {
    this.#flush();
    return this.#checksum;
  }

  #flush(): void {
    this.#checksum = crc32c(this.#gathered, this.#checksum, 0, this.#length);
    this.#length = 0;
  }
}
