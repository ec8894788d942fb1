/**
 * The format in which files travel to and from pods: for each file a line `["PATH", BYTES]` and its content, and then
 * an empty line. A third item, `true`, marks a file that only its owner may read. Unlike tar the format cannot express
 * links, devices or any wider permission, so a pod cannot plant them.
 */
import { closeSync, createReadStream, mkdirSync, openSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileMode, isPrivateFile } from "../../../../env/node/file-mode.ts";
import { KubernetesError } from "../error.ts";

const FILES_MAX = 100_000;
const HEADER_MAX_BYTES = 8192;
const NEWLINE = 10;

function header(path: string, bytes: number, isPrivate = false): Buffer {
  return Buffer.from(`${JSON.stringify(isPrivate ? [path, bytes, true] : [path, bytes])}\n`);
}

/** Packs contents by their relative paths. */
export function packFiles(files: ReadonlyMap<string, string | Uint8Array>): Buffer {
  const parts = [...files].flatMap(([path, content]) => [
    header(path, Buffer.byteLength(content)),
    Buffer.from(content),
  ]);
  return Buffer.concat([...parts, Buffer.of(NEWLINE)]);
}

/** Packs the regular files under `folder`. A file that is growing is cut off at the size that it had when reached. */
export async function* packFolder(folder: string): AsyncGenerator<Buffer> {
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const path = join(entry.parentPath, entry.name);
    const { size } = statSync(path);
    yield header(relative(folder, path), size, isPrivateFile(path));
    if (size === 0) continue;
    const content = createReadStream(path, { end: size - 1 });
    yield* content;
    if (content.bytesRead < size) throw new Error(`${path} shrank while it was read`);
  }
  yield Buffer.of(NEWLINE);
}

/** Writes an archive's files below a folder, as its bytes arrive. It never overwrites a file. */
export class Unpacker {
  /** Whether the archive's end has arrived. */
  isComplete = false;
  readonly #folder: string;
  readonly #bytesMax: number;
  #bytes = 0;
  #files = 0;
  #header: Buffer = Buffer.alloc(0);
  #file: { readonly descriptor: number; left: number } | null = null;

  /** `folder` must hold no symbolic link to a directory. `bytesMax` limits the sum of the files' sizes. */
  constructor(folder: string, bytesMax: number) {
    this.#folder = folder;
    this.#bytesMax = bytesMax;
  }

  /** Throws `KubernetesError` for a malformed archive, an unsafe path or a limit, and otherwise the system's error. */
  write(chunk: Buffer): void {
    let rest = chunk;
    while (rest.length > 0 && !this.isComplete) {
      const file = this.#file;
      if (file === null) rest = this.#readHeader(rest);
      else {
        const piece = rest.subarray(0, file.left);
        writeFileSync(file.descriptor, piece);
        file.left -= piece.length;
        rest = rest.subarray(piece.length);
      }
      if (this.#file?.left === 0) this.close();
    }
  }

  /** Releases the file that is being written, if any. */
  close(): void {
    if (this.#file !== null) closeSync(this.#file.descriptor);
    this.#file = null;
  }

  #readHeader(chunk: Buffer): Buffer {
    const end = chunk.indexOf(NEWLINE);
    this.#header = Buffer.concat([this.#header, end < 0 ? chunk : chunk.subarray(0, end)]);
    if (this.#header.length > HEADER_MAX_BYTES) throw new KubernetesError("the archive is malformed");
    if (end < 0) return Buffer.alloc(0);
    if (this.#header.length === 0) this.isComplete = true;
    else this.#open(...parseHeader(this.#header.toString()));
    this.#header = Buffer.alloc(0);
    return chunk.subarray(end + 1);
  }

  #open(path: string, bytes: number, isPrivate: boolean): void {
    if (path.split("/").some((part) => ["", ".", ".."].includes(part) || /[\\\p{Cc}]/u.test(part)))
      throw new KubernetesError(`the archive has the unsafe path ${JSON.stringify(path)}`);
    this.#bytes += bytes;
    if (this.#bytes > this.#bytesMax)
      throw new KubernetesError(`the files exceed the limit of ${this.#bytesMax / 2 ** 20} MiB at ${path}`);
    if (++this.#files > FILES_MAX) throw new KubernetesError(`there are more than ${FILES_MAX} files`);
    const file = join(this.#folder, path);
    mkdirSync(dirname(file), { recursive: true });
    this.#file = { descriptor: openSync(file, "wx", fileMode(isPrivate)), left: bytes };
  }
}

function parseHeader(line: string): readonly [path: string, bytes: number, isPrivate: boolean] {
  try {
    const [path, bytes, mark] = JSON.parse(line) as readonly unknown[];
    if (typeof path === "string" && typeof bytes === "number" && Number.isSafeInteger(bytes) && bytes >= 0)
      return [path, bytes, mark === true];
  } catch {
    // Reported below.
  }
  throw new KubernetesError("the archive is malformed");
}
