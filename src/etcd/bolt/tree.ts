/** Lays sorted rows out as the pages of a bbolt B+tree, in one pass. */
import { assert } from "../../base/assert.ts";
import { ELEMENT_BYTES, IS_BUCKET, PAGE_HEADER_BYTES, PAGE_KIND } from "./format.ts";

/** bbolt's page size on most machines. Readers take the size from the meta page. */
export const PAGE_BYTES = 4096;
/**
 * Minimum number of children of a branch page. bbolt asserts this when it rebalances: Go etcd panics on a branch with
 * one child at its next compaction.
 */
const CHILDREN_MIN = 2;

/** A page element: a key with its value (leaf) or with its child page (branch). */
interface Element {
  readonly key: Uint8Array;
  /** The row's value. Used by leaf elements only, as is `isBucket`. */
  readonly value: Uint8Array;
  readonly isBucket: boolean;
  /** The child's page id. Used by branch elements only. */
  readonly child: number;
}

interface Level {
  elements: Element[];
  bytes: number;
}

const NO_BYTES = new Uint8Array(0);

/** Assigns page ids in write order, starting at 2, and encodes the pages. */
export class PageSequence {
  readonly #write: ((page: Uint8Array) => void) | null;
  #next = 2;

  /** With a null `write`, pages are only counted and values are not read. */
  constructor(write: ((page: Uint8Array) => void) | null) {
    this.#write = write;
  }

  /** Number of pages so far, including the two meta pages. */
  get count(): number {
    return this.#next;
  }

  /** Adds a page and returns its id. `bytes` is the total size of its header, elements and data. */
  add(kind: number, elements: readonly Element[], bytes: number): number {
    const number = this.#next;
    const pages = Math.ceil(bytes / PAGE_BYTES);
    this.#next += pages;
    this.#write?.(encodePage(number, kind, elements, pages));
    return number;
  }
}

/**
 * Bulk-loads a B+tree from sorted rows. A page is written as soon as the next element does not fit, so only one page
 * per level is in memory. A full branch passes its last child to the next branch, which therefore has two children even
 * if the tree ends there.
 */
export class TreeWriter {
  readonly #pages: PageSequence;
  readonly #levels: Level[] = [{ elements: [], bytes: PAGE_HEADER_BYTES }];
  #last: Uint8Array = NO_BYTES;

  constructor(pages: PageSequence) {
    this.#pages = pages;
  }

  /** Keys must be non-empty and strictly ascending. The caller must not modify the bytes until `finish`. */
  add(key: Uint8Array, value: Uint8Array, isBucket = false): void {
    assert(Buffer.compare(this.#last, key) < 0, "rows come in order");
    this.#last = key;
    this.#addTo(0, { key, value, isBucket, child: 0 });
  }

  /** Writes the remaining pages and returns the root's page id. An empty tree is an empty leaf. */
  finish(): number {
    for (let height = 0; ; height++) {
      const page = this.#close(height);
      if (height === this.#levels.length - 1) return page.child;
      this.#addTo(height + 1, page);
    }
  }

  #addTo(height: number, element: Element): void {
    this.#levels[height] ??= { elements: [], bytes: PAGE_HEADER_BYTES };
    const level = this.#levels[height] as Level;
    if (level.bytes + sizeOf(element) > PAGE_BYTES) {
      if (height === 0 && level.elements.length > 0) this.#addTo(1, this.#close(0));
      // A branch with too few children to split grows into overflow pages instead.
      else if (level.elements.length > CHILDREN_MIN) this.#splitBranch(height);
    }
    level.elements.push(element);
    level.bytes += sizeOf(element);
  }

  #splitBranch(height: number): void {
    const level = this.#levels[height] as Level;
    const last = level.elements.pop() as Element;
    level.bytes -= sizeOf(last);
    this.#addTo(height + 1, this.#close(height));
    this.#addTo(height, last);
  }

  /** Writes a level's elements as a page, and returns the element that points to it from the parent. */
  #close(height: number): Element {
    const level = this.#levels[height] as Level;
    const { elements, bytes } = level;
    const child = this.#pages.add(height === 0 ? PAGE_KIND.leaf : PAGE_KIND.branch, elements, bytes);
    level.elements = [];
    level.bytes = PAGE_HEADER_BYTES;
    return { key: elements[0]?.key ?? NO_BYTES, value: NO_BYTES, isBucket: false, child };
  }
}

function sizeOf({ key, value }: Element): number {
  return ELEMENT_BYTES + key.length + value.length;
}

function encodePage(number: number, kind: number, elements: readonly Element[], pages: number): Uint8Array {
  const page = Buffer.alloc(pages * PAGE_BYTES);
  page.writeBigUInt64LE(BigInt(number), 0);
  page.writeUInt16LE(kind, 8);
  page.writeUInt16LE(elements.length, 10);
  page.writeUInt32LE(pages - 1, 12);
  let data = PAGE_HEADER_BYTES + elements.length * ELEMENT_BYTES;
  for (const [i, { key, value, isBucket, child }] of elements.entries()) {
    const element = PAGE_HEADER_BYTES + i * ELEMENT_BYTES;
    // bbolt stores the key's offset relative to its element header.
    const distance = data - element;
    if (kind === PAGE_KIND.leaf) {
      page.writeUInt32LE(isBucket ? IS_BUCKET : 0, element);
      page.writeUInt32LE(distance, element + 4);
      page.writeUInt32LE(key.length, element + 8);
      page.writeUInt32LE(value.length, element + 12);
    } else {
      page.writeUInt32LE(distance, element);
      page.writeUInt32LE(key.length, element + 4);
      page.writeBigUInt64LE(BigInt(child), element + 8);
    }
    page.set(key, data);
    page.set(value, data + key.length);
    data += key.length + value.length;
  }
  return page;
}
