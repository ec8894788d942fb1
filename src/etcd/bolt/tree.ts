/** Lays sorted rows out as the pages of a bbolt B+tree, in one pass. */
import { assert } from "../../base/assert.ts";
import { compareBytes } from "../../base/bytes.ts";
import { ELEMENT_BYTES, IS_BUCKET, PAGE_HEADER_BYTES, PAGE_KIND } from "./format.ts";

/** bbolt's page size on most machines. Readers take the size from the meta page. */
export const PAGE_BYTES = 4096;
/**
 * Minimum number of children of a branch page. bbolt asserts this when it rebalances: Go etcd panics on a branch with
 * one child at its next compaction.
 */
const CHILDREN_MIN = 2;
/** Pages are encoded into blocks of this size, because allocating each on its own costs more than filling it. */
const BLOCK_BYTES = 16 * PAGE_BYTES;

/** The elements of the page that is being filled. Their keys and values lie end to end, as they will in the page. */
class Node {
  readonly kind: number;
  /** Element `i` has its key at `offsets[2 * i]` and its value at `offsets[2 * i + 1]`. The last offset is the end. */
  readonly offsets: number[] = [0];
  /** For each element, its flags in a leaf, or its child's page id in a branch. */
  readonly words: number[] = [];
  data: Uint8Array = new Uint8Array(PAGE_BYTES);

  constructor(kind: number) {
    this.kind = kind;
  }

  get count(): number {
    return this.words.length;
  }

  get dataBytes(): number {
    return this.offsets[2 * this.count] as number;
  }

  /** The size of the page's header, elements and data. */
  get bytes(): number {
    return PAGE_HEADER_BYTES + this.count * ELEMENT_BYTES + this.dataBytes;
  }

  /** The key is valid until the next `add`. */
  key(index: number): Uint8Array {
    return this.data.subarray(this.offsets[2 * index], this.offsets[2 * index + 1]);
  }

  /** Copies `row`, which is a key followed by its value. */
  add(row: Uint8Array, keyBytes: number, word: number): void {
    const start = this.dataBytes;
    if (start + row.length > this.data.length) {
      const larger = new Uint8Array(start + row.length);
      larger.set(this.data.subarray(0, start));
      this.data = larger;
    }
    this.data.set(row, start);
    this.offsets.push(start + keyBytes, start + row.length);
    this.words.push(word);
  }

  truncate(count: number): void {
    this.offsets.length = 2 * count + 1;
    this.words.length = count;
  }
}

/** Assigns page ids in write order, starting at 2, and encodes the pages. */
export class PageSequence {
  readonly #isEncoding: boolean;
  #next = 2;
  /** The pages that `take` has yet to return are in `#full`, and then in `#block` from `#start` to `#end`. */
  #full: Uint8Array[] = [];
  #block = new Uint8Array(0);
  #view = new DataView(this.#block.buffer);
  #start = 0;
  #end = 0;

  /** Without `isEncoding`, pages are only counted. */
  constructor(isEncoding: boolean) {
    this.#isEncoding = isEncoding;
  }

  /** Number of pages so far, including the two meta pages. */
  get count(): number {
    return this.#next;
  }

  /** Adds a node as a page with any overflow pages, and returns its id. */
  add(node: Node): number {
    const number = this.#next;
    const pages = Math.ceil(node.bytes / PAGE_BYTES);
    this.#next += pages;
    if (this.#isEncoding) this.#encode(node, number, pages);
    return number;
  }

  /** Returns the bytes of the pages that were added since the last call. */
  take(): readonly Uint8Array[] {
    this.#cut();
    return this.#full.splice(0);
  }

  #cut(): void {
    if (this.#start < this.#end) this.#full.push(this.#block.subarray(this.#start, this.#end));
    this.#start = this.#end;
  }

  /** Returns the offset of `bytes` zeros in `#block`. */
  #reserve(bytes: number): number {
    if (this.#end + bytes > this.#block.length) {
      this.#cut();
      this.#block = new Uint8Array(Math.max(bytes, BLOCK_BYTES));
      this.#view = new DataView(this.#block.buffer);
      this.#start = 0;
      this.#end = 0;
    }
    this.#end += bytes;
    return this.#end - bytes;
  }

  #encode({ kind, count, offsets, words, data, dataBytes }: Node, number: number, pages: number): void {
    const page = this.#reserve(pages * PAGE_BYTES);
    const view = this.#view;
    view.setBigUint64(page, BigInt(number), true);
    view.setUint16(page + 8, kind, true);
    view.setUint16(page + 10, count, true);
    view.setUint32(page + 12, pages - 1, true);
    const dataAt = page + PAGE_HEADER_BYTES + count * ELEMENT_BYTES;
    for (let i = 0; i < count; i++) {
      const element = page + PAGE_HEADER_BYTES + i * ELEMENT_BYTES;
      const keyAt = offsets[2 * i] as number;
      const valueAt = offsets[2 * i + 1] as number;
      // bbolt stores the key's offset relative to its element header.
      const distance = dataAt + keyAt - element;
      if (kind === PAGE_KIND.leaf) {
        view.setUint32(element, words[i] as number, true);
        view.setUint32(element + 4, distance, true);
        view.setUint32(element + 8, valueAt - keyAt, true);
        view.setUint32(element + 12, (offsets[2 * i + 2] as number) - valueAt, true);
      } else {
        view.setUint32(element, distance, true);
        view.setUint32(element + 4, valueAt - keyAt, true);
        view.setBigUint64(element + 8, BigInt(words[i] as number), true);
      }
    }
    this.#block.set(data.subarray(0, dataBytes), dataAt);
  }
}

/**
 * Bulk-loads a B+tree from sorted rows. A page is written as soon as the next element does not fit, so only one page
 * per level is in memory. A full branch passes its last child to the next branch, which therefore has two children even
 * if the tree ends there.
 */
export class TreeWriter {
  readonly #pages: PageSequence;
  readonly #leaf = new Node(PAGE_KIND.leaf);
  /** The open branch of each level, from the lowest. */
  readonly #branches: Node[] = [];

  constructor(pages: PageSequence) {
    this.#pages = pages;
  }

  /** Copies `row`, which is a key followed by its value. Keys must be non-empty and strictly ascending. */
  add(row: Uint8Array, keyBytes: number, isBucket = false): void {
    const leaf = this.#leaf;
    const isAscending = leaf.count === 0 || compareBytes(leaf.key(leaf.count - 1), row.subarray(0, keyBytes)) < 0;
    assert(keyBytes > 0 && isAscending, "rows come in order");
    if (leaf.count > 0 && !fits(leaf, row)) this.#close(leaf, 0);
    leaf.add(row, keyBytes, isBucket ? IS_BUCKET : 0);
  }

  /** Writes the remaining pages and returns the root's page id. An empty tree is an empty leaf. */
  finish(): number {
    let node = this.#leaf;
    for (let level = 0; level < this.#branches.length; level++) {
      this.#close(node, level);
      node = this.#branches[level] as Node;
    }
    return this.#pages.add(node);
  }

  /** Writes a node as a page, adds that to the branch at the level `parent`, and empties the node. */
  #close(node: Node, parent: number): void {
    this.#addChild(parent, node.key(0), this.#pages.add(node));
    node.truncate(0);
  }

  #addChild(level: number, key: Uint8Array, child: number): void {
    this.#branches[level] ??= new Node(PAGE_KIND.branch);
    const branch = this.#branches[level];
    // A branch with too few children to split grows into overflow pages instead.
    if (branch.count > CHILDREN_MIN && !fits(branch, key)) {
      const last = branch.count - 1;
      const [lastKey, lastChild] = [branch.key(last).slice(), branch.words[last] as number];
      branch.truncate(last);
      this.#close(branch, level + 1);
      branch.add(lastKey, lastKey.length, lastChild);
    }
    branch.add(key, key.length, child);
  }
}

function fits(node: Node, row: Uint8Array): boolean {
  return node.bytes + ELEMENT_BYTES + row.length <= PAGE_BYTES;
}
