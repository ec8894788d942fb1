/**
 * Reads bbolt files. They are untrusted input, so the work per bucket is bounded by the file size, whatever it
 * contains.
 */
import {
  BUCKET_BYTES,
  decodeMeta,
  ELEMENT_BYTES,
  IS_BUCKET,
  type Meta,
  PAGE_HEADER_BYTES,
  PAGE_KIND,
} from "./format.ts";

/** Supported page sizes. bbolt uses the page size of the machine that created the file. */
const PAGE_BYTES_MIN = 1024;
const PAGE_BYTES_MAX = 65_536;
/** No real tree is this deep, so reaching this height means a cycle. */
const HEIGHT_MAX = 64;
const META_BYTES = 128;

/** The bbolt file is truncated or corrupt. */
export class BoltError extends Error {
  override readonly name = "BoltError";
}

/** A random-access file. `read` returns fewer bytes than requested only at the end of the file. */
export interface BoltSource {
  readonly bytes: number;
  read(offset: number, length: number): Promise<Uint8Array>;
}

/** A leaf element. Key and value are views of the page, not copies. */
export interface BoltElement {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly isBucket: boolean;
}

/** A page, or the inline page of a small bucket. */
interface Page {
  readonly kind: number;
  readonly count: number;
  /** The whole page, including its header. */
  readonly bytes: Buffer;
}

/** Reads a bbolt database or snapshot. Bytes after the last page are ignored. */
export class BoltReader {
  readonly #source: BoltSource;
  readonly #meta: Meta;

  /** Resolves with null if the file is not a bbolt database. Rejects with `BoltError` or the system error. */
  static async open(source: BoltSource): Promise<BoltReader | null> {
    const meta = await newestMeta(source);
    if (meta === null) return null;
    const bytes = meta.pages * meta.pageBytes;
    if (bytes > source.bytes) throw new BoltError(`truncated: ${source.bytes} of ${bytes} bytes`);
    return new BoltReader(source, meta);
  }

  private constructor(source: BoltSource, meta: Meta) {
    this.#source = source;
    this.#meta = meta;
  }

  /** The database size, including free pages. */
  get bytes(): number {
    return this.#meta.pages * this.#meta.pageBytes;
  }

  /** Returns false if the file was written to since it was opened, in which case the reads may be inconsistent. */
  async isUnchanged(): Promise<boolean> {
    return (await newestMeta(this.#source))?.transaction === this.#meta.transaction;
  }

  /** Returns the bucket names in order. */
  async buckets(): Promise<readonly string[]> {
    return (await this.#roots()).map(({ name }) => name);
  }

  /** Yields a bucket's rows in key order, one leaf at a time; nothing if the bucket does not exist. */
  async *rows(name: string): AsyncGenerator<readonly BoltElement[]> {
    const { root } = (await this.#roots()).find((bucket) => bucket.name === name) ?? {};
    if (root === undefined) return;
    if (root.length < BUCKET_BYTES) throw new BoltError(`bucket ${name}: truncated header`);
    const number = numberAt(root, 0);
    // Root page 0 marks an inline bucket, whose page follows the bucket header.
    yield* this.#leaves(number === 0 ? pageOf(root.subarray(BUCKET_BYTES)) : await this.#page(number));
  }

  async #roots(): Promise<readonly { readonly name: string; readonly root: Buffer }[]> {
    const roots: { readonly name: string; readonly root: Buffer }[] = [];
    for await (const elements of this.#leaves(await this.#page(this.#meta.root)))
      for (const { key, value, isBucket } of elements)
        if (isBucket) roots.push({ name: Buffer.from(key).toString(), root: Buffer.from(value) });
    return roots;
  }

  async *#leaves(root: Page): AsyncGenerator<readonly BoltElement[]> {
    /** The pages from the root to the current one, each with the index of its next child. */
    const stack: { readonly page: Page; next: number }[] = [{ page: root, next: 0 }];
    let seenBytes = 0;
    let lastKey: Uint8Array = new Uint8Array(0);
    for (let at = stack.at(-1); at !== undefined; at = stack.at(-1)) {
      const { page, next } = at;
      if (page.kind === PAGE_KIND.leaf) {
        const elements = elementsOf(page);
        for (const { key } of elements) {
          if (Buffer.compare(lastKey, key) >= 0) throw new BoltError("keys are out of order");
          lastKey = key;
        }
        yield elements;
      }
      if (page.kind === PAGE_KIND.leaf || next === page.count) {
        stack.pop();
        continue;
      }
      at.next++;
      const child = await this.#page(numberAt(page.bytes, PAGE_HEADER_BYTES + next * ELEMENT_BYTES + 8));
      // Count overflow pages too: a tree that is larger than its file uses some page twice.
      seenBytes += child.bytes.length;
      if (stack.length === HEIGHT_MAX || seenBytes > this.bytes) throw new BoltError("the page tree has a cycle");
      stack.push({ page: child, next: 0 });
    }
  }

  async #page(number: number): Promise<Page> {
    const { pageBytes, pages } = this.#meta;
    const read = async (count: number): Promise<Buffer> => {
      if (number < 2 || number + count > pages) throw new BoltError(`page ${number} is out of range`);
      const bytes = await this.#source.read(number * pageBytes, count * pageBytes);
      if (bytes.length < count * pageBytes) throw new BoltError(`page ${number} is truncated`);
      return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    };
    const first = await read(1);
    if (numberAt(first, 0) !== number) throw new BoltError(`page ${number} has a wrong page id`);
    const overflow = first.readUInt32LE(12);
    return pageOf(overflow === 0 ? first : await read(1 + overflow));
  }
}

/** Whether the file has a valid bbolt meta page. The rest of the file is not checked. */
export async function isBolt(source: BoltSource): Promise<boolean> {
  return (await newestMeta(source)) !== null;
}

/** Returns the valid meta page with the highest transaction id, or null if there is none. */
async function newestMeta(source: BoltSource): Promise<Meta | null> {
  // The second meta page's offset is the page size, but the first meta page, which states that size, may be corrupt. So
  // try every supported size.
  const offsets = [0];
  for (let bytes = PAGE_BYTES_MIN; bytes <= PAGE_BYTES_MAX; bytes *= 2) offsets.push(bytes);
  let newest: Meta | null = null;
  for (const offset of offsets) {
    const meta = decodeMeta((await source.read(offset, META_BYTES)).subarray(PAGE_HEADER_BYTES));
    if (meta === null || meta.pageBytes < PAGE_BYTES_MIN || (offset !== 0 && meta.pageBytes !== offset)) continue;
    if (newest === null || meta.transaction > newest.transaction) newest = meta;
  }
  return newest;
}

function pageOf(bytes: Buffer): Page {
  const kind = bytes.length < PAGE_HEADER_BYTES ? 0 : bytes.readUInt16LE(8);
  const count = kind === 0 ? 0 : bytes.readUInt16LE(10);
  if (kind !== PAGE_KIND.branch && kind !== PAGE_KIND.leaf)
    throw new BoltError("a tree page is neither a branch nor a leaf");
  if (PAGE_HEADER_BYTES + count * ELEMENT_BYTES > bytes.length)
    throw new BoltError("a page's element count exceeds its size");
  if (kind === PAGE_KIND.branch && count === 0) throw new BoltError("a branch page has no children");
  return { kind, count, bytes };
}

/** Decodes the elements of a leaf page. */
function elementsOf({ count, bytes }: Page): readonly BoltElement[] {
  const elements: BoltElement[] = [];
  let free = PAGE_HEADER_BYTES + count * ELEMENT_BYTES;
  for (let i = 0; i < count; i++) {
    const at = PAGE_HEADER_BYTES + i * ELEMENT_BYTES;
    const key = at + bytes.readUInt32LE(at + 4);
    const value = key + bytes.readUInt32LE(at + 8);
    const end = value + bytes.readUInt32LE(at + 12);
    if (end > bytes.length) throw new BoltError("an element reaches beyond its page");
    if (key < free) throw new BoltError("elements of a page overlap");
    free = end;
    const isBucket = (bytes.readUInt32LE(at) & IS_BUCKET) !== 0;
    elements.push({ key: bytes.subarray(key, value), value: bytes.subarray(value, end), isBucket });
  }
  return elements;
}

/** Reads a 64-bit page id. */
function numberAt(bytes: Buffer, at: number): number {
  return Number(bytes.readBigUInt64LE(at));
}
