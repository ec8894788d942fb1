/** CRC-32C (Castagnoli; RFC 3720, appendix B.4), computed with slicing-by-8. A long input is folded first. */
import { fold } from "./crc32c-fold.ts";

const POLYNOMIAL_REVERSED = 0x82f63b78;
/** Folding leaves about 850 bytes for the tables, so it gains little below this size. */
const FOLDED_FROM_BYTES = 4096;
const GATHERED_BYTES = 64 * 1024;
/** TABLES[k * 256 + b]: the effect of byte b followed by k zero bytes. */
const TABLES = makeTables();

/**
 * The checksum of bytes[start, end). `seed` is the checksum of the preceding data (0 for none), so `crc32c(b,
 * crc32c(a))` is the checksum of a followed by b.
 */
export function crc32c(bytes: Uint8Array, seed: number = 0, start: number = 0, end: number = bytes.length): number {
  const folded = end - start < FOLDED_FROM_BYTES ? null : fold(bytes.subarray(start, end), ~seed);
  const register = folded === null ? advance(~seed, bytes, start, end) : advance(0, folded, 0, folded.length);
  return ~register >>> 0;
}

/** The checksum of many parts, which are gathered so that short ones are folded too. */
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

/** Returns the CRC register after bytes[start, end). */
function advance(register: number, bytes: Uint8Array, start: number, end: number): number {
  let crc = register;
  let at = start;
  for (; at + 8 <= end; at += 8) {
    crc ^= word(bytes, at);
    const high = word(bytes, at + 4);
    crc =
      (TABLES[1792 + (crc & 255)] as number) ^
      (TABLES[1536 + ((crc >>> 8) & 255)] as number) ^
      (TABLES[1280 + ((crc >>> 16) & 255)] as number) ^
      (TABLES[1024 + (crc >>> 24)] as number) ^
      (TABLES[768 + (high & 255)] as number) ^
      (TABLES[512 + ((high >>> 8) & 255)] as number) ^
      (TABLES[256 + ((high >>> 16) & 255)] as number) ^
      (TABLES[high >>> 24] as number);
  }
  for (; at < end; at++) crc = (TABLES[(crc ^ (bytes[at] as number)) & 255] as number) ^ (crc >>> 8);
  return crc;
}

function word(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at] as number) |
    ((bytes[at + 1] as number) << 8) |
    ((bytes[at + 2] as number) << 16) |
    ((bytes[at + 3] as number) << 24)
  );
}

function makeTables(): Int32Array {
  const tables = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL_REVERSED : 0);
    tables[byte] = crc;
  }
  for (let at = 256; at < tables.length; at++) {
    const before = tables[at - 256] as number;
    tables[at] = (tables[before & 255] as number) ^ (before >>> 8);
  }
  return tables;
}
