/** Reads bbolt files. They come from outside, so reading a bucket costs no more than the file's size, whatever it holds. */
import {
  BUCKET_BYTES,
  decodeMeta,
  ELEMENT_BYTES,
  IS_BUCKET,
  type Meta,
  PAGE_HEADER_BYTES,
  PAGE_KIND,
} from "./format.ts";

/** Of a file of etcd's: a page is as large as the machine's that made it. */
const PAGE_BYTES_MIN = 1024;
const PAGE_BYTES_MAX = 65_536;
/** Deeper than any tree that fits on a disk: a page that leads back to itself. */
const HEIGHT_MAX = 64;
const META_BYTES = 128;

/** The file is no whole database of bbolt's. */
export class BoltError extends Error {
  override readonly name = "BoltError";
}

/** `read` returns less only at its end. */
export interface BoltSource {
  readonly bytes: number;
  read(offset: number, length: number): Promise<Uint8Array>;
}

/** A leaf's, where they lie: nothing is copied. */
export interface BoltElement {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly isBucket: boolean;
}

/** A page, or what stands for one inside another. */
interface Page {
  readonly kind: number;
  readonly count: number;
  /** From its header on. */
  readonly bytes: Buffer;
}

/** Reads a database of bbolt's, live or saved. What is behind its last page does not matter to it. */
export class BoltReader {
  readonly #source: BoltSource;
  readonly #meta: Meta;

  /** Null: it is another kind of file. Rejects with `BoltError`, and with the system's errors. */
  static async open(source: BoltSource): Promise<BoltReader | null> {
    const meta = await newestMeta(source);
    if (meta === null) return null;
    const bytes = meta.pages * meta.pageBytes;
    if (bytes > source.bytes) throw new BoltError(`cut off: ${bytes} bytes are wanted, and there are ${source.bytes}`);
    return new BoltReader(source, meta);
  }

  private constructor(source: BoltSource, meta: Meta) {
    this.#source = source;
    this.#meta = meta;
  }

  /** What it takes on a disk, the free pages included. */
  get bytes(): number {
    return this.#meta.pages * this.#meta.pageBytes;
  }

  /** False: somebody has written to it since it was opened, and what was read may be of no moment at all. */
  async isUnchanged(): Promise<boolean> {
    return (await newestMeta(this.#source))?.transaction === this.#meta.transaction;
  }

  /** The names of its buckets, in order. */
  async buckets(): Promise<readonly string[]> {
    return (await this.#roots()).map(({ name }) => name);
  }

  /** A bucket's rows in the order of their keys, page by page; none where there is no such bucket. */
  async *rows(name: string): AsyncGenerator<readonly BoltElement[]> {
    const { root } = (await this.#roots()).find((bucket) => bucket.name === name) ?? {};
    if (root === undefined) return;
    if (root.length < BUCKET_BYTES) throw new BoltError(`bucket ${name}: its root is not whole`);
    const number = numberAt(root, 0);
    // A small one lies in its parent, as a page without a number.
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
    /** From the root on, each with the child that is next. */
    const way: { readonly page: Page; next: number }[] = [{ page: root, next: 0 }];
    let seenBytes = 0;
    let lastKey: Uint8Array = new Uint8Array(0);
    for (let at = way.at(-1); at !== undefined; at = way.at(-1)) {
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
        way.pop();
        continue;
      }
      at.next++;
      const child = await this.#page(numberAt(page.bytes, PAGE_HEADER_BYTES + next * ELEMENT_BYTES + 8));
      // Overflow pages count too: a tree that is larger than its file uses some page twice.
      seenBytes += child.bytes.length;
      if (way.length === HEIGHT_MAX || seenBytes > this.bytes) throw new BoltError("a page leads back to itself");
      way.push({ page: child, next: 0 });
    }
  }

  async #page(number: number): Promise<Page> {
    const { pageBytes, pages } = this.#meta;
    const read = async (count: number): Promise<Buffer> => {
      if (number < 2 || number + count > pages) throw new BoltError(`there is no page ${number}`);
      const bytes = await this.#source.read(number * pageBytes, count * pageBytes);
      if (bytes.length < count * pageBytes) throw new BoltError(`page ${number} is cut off`);
      return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    };
    const first = await read(1);
    if (numberAt(first, 0) !== number) throw new BoltError(`page ${number} has another one's number`);
    const overflow = first.readUInt32LE(12);
    return pageOf(overflow === 0 ? first : await read(1 + overflow));
  }
}

/** Whether it is a database of bbolt's, whole or not. */
export async function isBolt(source: BoltSource): Promise<boolean> {
  return (await newestMeta(source)) !== null;
}

/** Null: there is none. */
async function newestMeta(source: BoltSource): Promise<Meta | null> {
  // The second page's place follows from its size, which the first one may not be whole enough to tell.
  const places = [0];
  for (let bytes = PAGE_BYTES_MIN; bytes <= PAGE_BYTES_MAX; bytes *= 2) places.push(bytes);
  let newest: Meta | null = null;
  for (const place of places) {
    const meta = decodeMeta((await source.read(place, META_BYTES)).subarray(PAGE_HEADER_BYTES));
    if (meta === null || meta.pageBytes < PAGE_BYTES_MIN || (place !== 0 && meta.pageBytes !== place)) continue;
    if (newest === null || meta.transaction > newest.transaction) newest = meta;
  }
  return newest;
}

function pageOf(bytes: Buffer): Page {
  const kind = bytes.length < PAGE_HEADER_BYTES ? 0 : bytes.readUInt16LE(8);
  const count = kind === 0 ? 0 : bytes.readUInt16LE(10);
  if (kind !== PAGE_KIND.branch && kind !== PAGE_KIND.leaf) throw new BoltError("a page of a tree is of another kind");
  if (PAGE_HEADER_BYTES + count * ELEMENT_BYTES > bytes.length)
    throw new BoltError("a page has more elements than room");
  if (kind === PAGE_KIND.branch && count === 0) throw new BoltError("a branch page has no children");
  return { kind, count, bytes };
}

/** Of a leaf. */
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

/** A page's. */
function numberAt(bytes: Buffer, at: number): number {
  return Number(bytes.readBigUInt64LE(at));
}
