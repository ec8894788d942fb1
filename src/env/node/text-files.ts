/** Reads user-supplied input: a file, a pipe or standard input, plain or gzipped. */
import { createReadStream } from "node:fs";
import { pipeline, Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { readText, TextError } from "../../base/text.ts";

/** The file name that stands for standard input. */
export const STANDARD_INPUT = "-";

/** The name to use for `file` in messages. */
export function displayName(file: string): string {
  return file === STANDARD_INPUT ? "standard input" : file;
}

/**
 * Streams a file's bytes, decompressing gzip (detected by content, not by name). Reads each byte once, so pipes work.
 * Throws system errors and zlib errors (codes starting with "Z_"). Leaving the loop early closes the file.
 * Larger decompressed chunks cost less CPU, but more of what precedes a damaged part is lost.
 */
export async function* readBytes(file: string, chunkBytes: number = 16 * 1024): AsyncGenerator<Uint8Array> {
  const source = file === STANDARD_INPUT ? process.stdin : createReadStream(file);
  const pieces = source[Symbol.asyncIterator]() as AsyncIterator<Uint8Array>;
  try {
    let head = new Uint8Array(0);
    while (head.length < 2) {
      const piece = await pieces.next();
      if (piece.done === true) break;
      head = Buffer.concat([head, piece.value]);
    }
    const all = prepend(head, pieces);
    if (head[0] !== 0x1f || head[1] !== 0x8b) return yield* all;
    // The callback can ignore errors: `pipeline` also delivers them to the reader of the last stream.
    yield* pipeline(Readable.from(all), createGunzip({ chunkSize: chunkBytes }), () => undefined);
  } finally {
    source.destroy();
  }
}

async function* prepend(head: Uint8Array, pieces: AsyncIterator<Uint8Array>): AsyncGenerator<Uint8Array> {
  if (head.length > 0) yield head;
  for (let piece = await pieces.next(); piece.done !== true; piece = await pieces.next()) yield piece.value;
}

/**
 * Reads a whole file or standard input ("-") as text; see `readBytes` and `readText`. Stops as soon as the content
 * exceeds `bytesMax`. Throws system errors, and `TextError` with the file in its message.
 */
export async function readTextFile(file: string, bytesMax: number): Promise<string> {
  const name = displayName(file);
  const pieces: Uint8Array[] = [];
  let length = 0;
  for await (const piece of readBytes(file)) {
    pieces.push(piece);
    length += piece.length;
    if (length > bytesMax) throw new TextError(`${name}: more than ${bytesMax >> 10} KiB`);
  }
  try {
    return readText(Buffer.concat(pieces));
  } catch (error) {
    if (!(error instanceof TextError)) throw error;
    throw new TextError(`${name}: ${error.message}`);
  }
}
