/** Packs files for the engine, such as a build context, as a reproducible tar archive. */

import { createReadStream, statSync } from "node:fs";
import { pipeline, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";

/** A file in an archive. Its parent folders are implied. */
export interface TarFile {
  /** A relative path with forward slashes, such as "dist/src/main.js". */
  readonly name: string;
  readonly bytes: Uint8Array;
  readonly executable: boolean;
}

/**
 * Packs the files sorted by name, owned by root and dated 1970. Equal files give equal archives, so a hash identifies
 * the content and the engine's layer cache applies.
 */
export async function packTar(files: readonly TarFile[]): Promise<Buffer> {
  const archive = (await import("tar-stream")).pack();
  for (const { name, bytes, executable } of [...files].sort((a, b) => (a.name < b.name ? -1 : 1)))
    archive.entry({ name, mode: executable ? 0o755 : 0o644, mtime: new Date(0) }, Buffer.from(bytes));
  archive.finalize();
  return await buffer(archive);
}

/** An archive with the file at `path` as `name`, which is not held in memory. */
export async function streamTar(name: string, path: string): Promise<Readable> {
  const archive = (await import("tar-stream")).pack();
  const entry = archive.entry({ name, size: statSync(path).size, mtime: new Date(0) });
  pipeline(createReadStream(path), entry, (error) => (error ? archive.destroy(error) : archive.finalize()));
  return Readable.from(archive);
}
