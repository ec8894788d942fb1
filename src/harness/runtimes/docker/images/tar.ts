/** Packs files for the engine, such as a build context, as a reproducible tar archive. */

import { createReadStream, statSync } from "node:fs";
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
    parts.push(header(file, file.bytes.length), file.bytes, new Uint8Array(-file.bytes.length & (BLOCK_BYTES - 1)));
  }
  parts.push(new Uint8Array(2 * BLOCK_BYTES));
  return Buffer.concat(parts);
}

/** Yields an archive with the file at `path` as `name`, without holding it in memory. Throws from 8 GiB on. */
export async function* streamTar(name: string, path: string): AsyncGenerator<Uint8Array> {
  const { size } = statSync(path);
  if (size >= 8 ** 11) throw new Error(`${path} is too large for a tar archive`);
  yield header({ name, executable: false }, size);
  yield* createReadStream(path);
  yield Buffer.alloc((-size & (BLOCK_BYTES - 1)) + 2 * BLOCK_BYTES);
}

function header({ name, executable }: Omit<TarFile, "bytes">, size: number): Buffer {
  assert(Buffer.byteLength(name) <= NAME_MAX_BYTES, "an archive's names are short", { name });
  const block = Buffer.alloc(BLOCK_BYTES);
  block.write(name, 0);
  const octal = (value: number, offset: number, digits: number): void => {
    block.write(`${value.toString(8).padStart(digits, "0")}\0`, offset);
  };
  octal(executable ? 0o755 : 0o644, 100, 7);
  octal(0, 108, 7);
  octal(0, 116, 7);
  octal(size, 124, 11);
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
