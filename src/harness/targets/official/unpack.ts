/**
 * Takes programs out of a release archive. A name in the archive only selects an entry and never becomes a path, so
 * nothing else is written, wherever the archive points.
 */
import { createReadStream, createWriteStream } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { isSystemError } from "../../model/exit.ts";
import { formatBytes } from "../../model/format.ts";
import { TargetError } from "../target.ts";
import type { ReleaseArchive } from "./archive.ts";
import { MIRROR_VARIABLE } from "./mirror.ts";

/** A release unpacks to less than a tenth of this. */
const UNPACKED_BYTES_MAX = 1024 ** 3;
const ENTRIES_MAX = 10_000;
const FILE_TYPE_BITS = 0o170000;
const REGULAR_FILE = 0o100000;

interface Entry {
  readonly name: string;
  readonly isFile: boolean;
  readonly bytes: number;
  open(): Promise<Readable>;
}

interface Unpacking {
  readonly archive: ReleaseArchive;
  /** Where the archive is. */
  readonly path: string;
  readonly programs: readonly string[];
  /** The folder that gets those of the programs that the archive has. */
  readonly into: string;
  readonly signal: AbortSignal;
}

/** Rejects with `TargetError` if the archive is damaged, with a system error, or with the signal's reason. */
export async function unpackPrograms({ archive, path, programs, into, signal }: Unpacking): Promise<void> {
  const wanted = new Map(programs.map((program) => [`${archive.folder}/${program}`, program]));
  let entries = 0;
  let bytes = 0;
  try {
    for await (const entry of archive.format === "zip" ? zipEntries(path) : tarEntries(path)) {
      signal.throwIfAborted();
      entries++;
      bytes += entry.bytes;
      if (entries > ENTRIES_MAX || bytes > UNPACKED_BYTES_MAX)
        throw new Error(`it holds more than ${ENTRIES_MAX} files or ${formatBytes(UNPACKED_BYTES_MAX)}`);
      const name = entry.name.replace(/^\.\//, "");
      const program = wanted.get(name);
      if (program === undefined || !entry.isFile) continue;
      await pipeline(await entry.open(), createWriteStream(join(into, program), { mode: 0o755 }), { signal });
      wanted.delete(name);
      if (wanted.size === 0) return;
    }
  } catch (error) {
    signal.throwIfAborted();
    if (isSystemError(error) && error.syscall !== undefined) throw error;
    throw new TargetError(
      `${archive.file} cannot be unpacked (${(error as Error).message}): set ${MIRROR_VARIABLE} to another source`,
    );
  }
}

async function* tarEntries(path: string): AsyncGenerator<Entry> {
  const { default: tar } = await import("tar-stream");
  const file = createReadStream(path);
  const unzipped = createGunzip();
  const entries = tar.extract();
  for (const stream of [file, unzipped]) stream.on("error", (error: Error) => entries.destroy(error));
  file.pipe(unzipped).pipe(entries);
  try {
    for await (const body of entries) {
      const { name, type, size = 0 } = body.header;
      // The loop reports the error, also for an entry that has no reader.
      body.on("error", () => undefined);
      yield { name, isFile: type === "file", bytes: size, open: async () => Readable.from(body) };
      // The next entry comes only after this one was read.
      body.resume();
    }
  } finally {
    file.destroy();
    unzipped.destroy();
  }
}

async function* zipEntries(path: string): AsyncGenerator<Entry> {
  const { default: yauzl } = await import("yauzl");
  const zip = await yauzl.openPromise(path, { autoClose: false });
  try {
    for await (const entry of zip.eachEntry()) {
      // An archive from a system without Unix modes has no file type.
      const isFile = [0, REGULAR_FILE].includes((entry.externalFileAttributes >>> 16) & FILE_TYPE_BITS);
      yield {
        name: entry.fileName,
        isFile,
        bytes: entry.uncompressedSize,
        open: () => zip.openReadStreamPromise(entry),
      };
    }
  } finally {
    zip.close();
  }
}
