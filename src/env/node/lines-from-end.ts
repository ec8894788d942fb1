/** Reads the lines of a file backwards, in bounded memory. */
import { readSync } from "node:fs";

const CHUNK_BYTES = 1 << 20;
const NEWLINE = 0x0a;

export interface Line {
  /** Without its newline. Null if it is longer than the limit. */
  readonly bytes: Buffer | null;
  /** Its position in the file. */
  readonly start: number;
}

/**
 * Splits the bytes from `from` up to `to` at each newline, and yields the last part first. That one is empty if the
 * bytes end with a newline. Throws system errors.
 */
export function* linesFromEnd(file: number, from: number, to: number, lineMaxBytes: number): Generator<Line> {
  /** The part of the current line that is in the later chunks. */
  let rest: Buffer[] = [];
  let lineEnd = to;
  const lineFrom = (start: number, head: Buffer): Line => {
    const whole = rest.length === 0 ? head : Buffer.concat([head, ...rest]);
    const line = { bytes: lineEnd - start > lineMaxBytes ? null : whole, start };
    [rest, lineEnd] = [[], start - 1];
    return line;
  };
  for (let end = to; end > from; end -= CHUNK_BYTES) {
    const start = Math.max(from, end - CHUNK_BYTES);
    let chunk = bytesAt(file, start, end);
    for (let at = chunk.lastIndexOf(NEWLINE); at >= 0; at = chunk.lastIndexOf(NEWLINE)) {
      yield lineFrom(start + at + 1, chunk.subarray(at + 1));
      chunk = chunk.subarray(0, at);
    }
    rest = lineEnd - start > lineMaxBytes ? [] : [chunk, ...rest];
  }
  yield lineFrom(from, Buffer.alloc(0));
}

/** The bytes from `start` up to `end`; fewer if the file is shorter. Throws system errors. */
export function bytesAt(file: number, start: number, end: number): Buffer {
  const bytes = Buffer.allocUnsafe(end - start);
  return bytes.subarray(0, readSync(file, bytes, { position: start }));
}
