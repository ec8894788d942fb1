/** Packs a Docker build context as a reproducible tar archive. */
import { assert } from "../../../../base/assert.ts";

/** A file in an archive. Its parent folders are implied. */
export interface TarFile {
  /** A relative path with forward slashes, such as "dist/src/main.js". */
  readonly name: string;
  readonly bytes: Uint8Array;
  readonly executable: boolean;
}

const BLOCK_BYTES = 512;
const NAME_MAX_BYTES = 100;
const SIZE_MAX_BYTES: number = 512 * 1024 * 1024;

/**
 * Packs the files as POSIX ustar, sorted by name, owned by root and dated 1970. Equal files give equal archives, so a
 * hash identifies the content and the engine's layer cache applies.
 */
export function packTar(files: readonly TarFile[]): Buffer {
  const parts: Uint8Array[] = [];
  for (const file of [...files].sort((a, b) => (a.name < b.name ? -1 : 1))) {
    assert(file.bytes.length <= SIZE_MAX_BYTES, "a file of an archive is small enough", { name: file.name });
    parts.push(header(file), file.bytes, new Uint8Array(-file.bytes.length & (BLOCK_BYTES - 1)));
  }
  parts.push(new Uint8Array(2 * BLOCK_BYTES));
  return Buffer.concat(parts);
}

function header({ name, bytes, executable }: TarFile): Buffer {
  assert(Buffer.byteLength(name) <= NAME_MAX_BYTES, "an archive's names are short", { name });
  const block = Buffer.alloc(BLOCK_BYTES);
  block.write(name, 0);
  const octal = (value: number, offset: number, digits: number): void => {
    block.write(`${value.toString(8).padStart(digits, "0")}\0`, offset);
  };
  octal(executable ? 0o755 : 0o644, 100, 7);
  octal(0, 108, 7);
  octal(0, 116, 7);
  octal(bytes.length, 124, 11);
  octal(0, 136, 11);
  block.write("0ustar\x0000", 156);
  // The checksum is the sum of the header's bytes, with spaces in the checksum field.
  block.fill(" ", 148, 156);
  octal(
    block.reduce((sum, byte) => sum + byte, 0),
    148,
    6,
  );
  return block;
}
