/**
 * Searches and walks the B+tree of one commit in LMDB's memory map. An open read transaction must keep its pages from
 * being reused. Unlike LMDB, the cursor checks every page number and offset before it follows it. It does not verify
 * what it finds: commit-reader.ts compares that with the checksums.
 */
import { KEY_MAX_BYTES } from "../backend.ts";
import type { FileMap, MappedTree, MapWindow } from "./file-map.ts";
import { KIND, META_PAGES, NODE, OVERFLOW, PAGE } from "./format.ts";
import { type Prefetch, prefetchPage } from "./prefetch.ts";

const NO_MEMORY = new ArrayBuffer(0);
const NO_WINDOW: MapWindow = { buffer: NO_MEMORY, view: new DataView(NO_MEMORY) };

/** The probe: the record key being looked up, which is a bucket number followed by the key bytes. */
const probe = new Uint8Array(1 + KEY_MAX_BYTES);
const probeView = new DataView(probe.buffer);
let probeLength = 0;

function setProbe(bucketNumber: number, key: Uint8Array): void {
  const { length } = key;
  probe[0] = bucketNumber;
  for (let at = 0; at < length; at++) probe[at + 1] = key[at] as number;
  probeLength = 1 + length;
}

export class TreeCursor {
  readonly tree: MappedTree;
  readonly #file: FileMap;
  readonly #damaged: (what: string) => Error;
  readonly #pagesPerWindow: number;
  /** The path from the root to the current leaf: each branch's page number, and the index that was followed in it. */
  readonly #branches: number[] = [];
  readonly #followed: number[] = [];
  /** The current page: its number, its window, its offset there, and its number of nodes. */
  #number = 0;
  #window = NO_WINDOW;
  #page = 0;
  #count = 0;
  /** The index of the current record in its leaf, and the offset of its node in the window. */
  #index = 0;
  #node = 0;

  /** `damaged` reports corruption and returns the error to throw. The cursor is unusable afterwards. */
  constructor(file: FileMap, tree: MappedTree, damaged: (what: string) => Error) {
    this.#file = file;
    this.tree = tree;
    this.#damaged = damaged;
    this.#pagesPerWindow = file.windowBytes / tree.pageBytes;
  }

  /** Moves to the record with this key, of at most `KEY_MAX_BYTES`. Returns false if there is none. */
  find(bucketNumber: number, key: Uint8Array): boolean {
    setProbe(bucketNumber, key);
    // Fast path: keys that were written together are often read together.
    if (this.#moveTo(this.#index + 1) && this.#compare(this.#node) === 0) return true;
    return this.#moveTo(this.#descend()) && this.#compare(this.#node) === 0;
  }

  /** Moves to the first record at or after this key, of at most `KEY_MAX_BYTES`. Returns false if there is none. */
  seek(bucketNumber: number, key: Uint8Array): boolean {
    setProbe(bucketNumber, key);
    return this.#moveTo(this.#descend()) || this.#nextLeaf();
  }

  /** Moves to the next record. Returns false if there is none. */
  next(): boolean {
    return this.#moveTo(this.#index + 1) || this.#nextLeaf();
  }

  /** The current record's page number. */
  get leaf(): number {
    return this.#number;
  }

  /** The offset of the current record in its page. */
  get offsetInLeaf(): number {
    return this.#node - this.#page;
  }

  /** Moves back to a record whose leaf is still in the tree, to read its value. `next` cannot continue from there. */
  returnTo(leaf: number, offsetInLeaf: number): void {
    this.#enter(leaf);
    this.#count = 0;
    this.#node = this.#page + offsetInLeaf;
  }

  /** Adds the start of the current record to `batch`. */
  addTo(batch: Prefetch): void {
    batch.add(this.#window.view, this.#node, this.#page + this.tree.pageBytes);
  }

  /** The page numbers of a branch's children. The cursor has no current record afterwards. */
  childrenOf(branch: number): number[] {
    this.#open(branch, KIND.branch);
    const children: number[] = [];
    for (let index = 0; index < this.#count; index++) children.push(this.#follow(0, index));
    this.#count = 0;
    return children;
  }

  /** The size of the current record's key, or null if the record is in another bucket. */
  keyLengthIn(bucketNumber: number): number | null {
    const { view } = this.#window;
    const length = view.getUint16(this.#node + NODE.keyBytes, true);
    return length === 0 || view.getUint8(this.#node + NODE.bytes) !== bucketNumber ? null : length - 1;
  }

  /** The size of the current record's value, which is at most that of the file. */
  valueLength(): number {
    const { view } = this.#window;
    const length = view.getUint32(this.#node, true);
    const { pageBytes, lastPage } = this.tree;
    const start = this.#valueStart();
    const fits = this.#isLarge()
      ? start + OVERFLOW.bytes <= this.#page + pageBytes &&
        this.#overflowOffset() + length <= (lastPage + 1) * pageBytes
      : start + length <= this.#page + pageBytes;
    if (!fits) throw this.#malformed();
    return length;
  }

  /**
   * Copies the current record's key and then its value. The lengths must come from `keyLengthIn` and `valueLength`, but
   * that of the value may be 0 instead.
   */
  copyRecord(target: Uint8Array, at: number, keyLength: number, valueLength: number): void {
    const isLarge = this.#isLarge();
    const bytesInPage = isLarge ? keyLength : keyLength + valueLength;
    target.set(new Uint8Array(this.#window.buffer, this.#node + NODE.bytes + 1, bytesInPage), at);
    if (isLarge) this.copyValue(target, at + keyLength, valueLength);
  }

  /** Copies the current record's value, whose `length` must come from `valueLength`, to `target` at `at`. */
  copyValue(target: Uint8Array, at: number, length: number): void {
    if (!this.#isLarge()) {
      target.set(new Uint8Array(this.#window.buffer, this.#valueStart(), length), at);
      return;
    }
    const { windowBytes } = this.#file;
    const first = this.#overflowOffset();
    for (let copied = 0; copied < length;) {
      const start = (first + copied) % windowBytes;
      const part = Math.min(length - copied, windowBytes - start);
      const { buffer } = this.#file.window(Math.floor((first + copied) / windowBytes));
      target.set(new Uint8Array(buffer, start, part), at + copied);
      copied += part;
    }
  }

  #isLarge(): boolean {
    return this.#window.view.getUint16(this.#node + NODE.flags, true) === NODE.isLarge;
  }

  #valueStart(): number {
    return this.#node + NODE.bytes + this.#window.view.getUint16(this.#node + NODE.keyBytes, true);
  }

  /** The file offset of a large value. */
  #overflowOffset(): number {
    const { view } = this.#window;
    const at = this.#valueStart();
    return (view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32) * this.tree.pageBytes + PAGE.bytes;
  }

  /** Opens the leaf in which the probe belongs. Returns the index of its first record at or after the probe. */
  #descend(): number {
    const { root, depth } = this.tree;
    if (depth === 0) return 0;
    let number = root;
    for (let level = 0; level < depth - 1; level++) {
      this.#open(number, KIND.branch);
      // The first key of a branch is implied by its parent.
      number = this.#follow(level, this.#search(1, 1) - 1);
    }
    this.#open(number, KIND.leaf);
    return this.#search(0, 0);
  }

  /** Returns the first index from `low` on whose key is at (`bound` 0) or after (`bound` 1) the probe, or the count. */
  #search(from: number, bound: 0 | 1): number {
    let low = from;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >> 1;
      const order = this.#compare(this.#nodeAt(middle));
      if (order === 0) return middle + bound;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #nextLeaf(): boolean {
    const { depth } = this.tree;
    let level = depth - 2;
    for (; level >= 0; level--) {
      this.#open(this.#branches[level] as number, KIND.branch);
      if ((this.#followed[level] as number) + 1 < this.#count) break;
    }
    if (level < 0) {
      this.#count = 0;
      return false;
    }
    let number = this.#follow(level, (this.#followed[level] as number) + 1);
    for (level++; level < depth - 1; level++) {
      this.#open(number, KIND.branch);
      number = this.#follow(level, 0);
    }
    this.#open(number, KIND.leaf);
    prefetchPage(this.#window.view, this.#page, this.#page + this.tree.pageBytes);
    return this.#moveTo(0);
  }

  /** Adds the current page, a branch, to the path. Returns the number of its child at `index`. */
  #follow(level: number, index: number): number {
    this.#branches[level] = this.#number;
    this.#followed[level] = index;
    const node = this.#nodeAt(index);
    const { view } = this.#window;
    // Page numbers have 48 bits, but 32 suffice for 16 TiB.
    if (view.getUint16(node + NODE.flags, true) !== 0) throw this.#malformed();
    return view.getUint32(node, true);
  }

  #enter(number: number): void {
    const { pageBytes, lastPage } = this.tree;
    if (number < META_PAGES || number > lastPage) throw this.#damaged(`page ${number} is out of range`);
    const window = (number / this.#pagesPerWindow) | 0;
    this.#number = number;
    this.#window = this.#file.window(window);
    this.#page = (number - window * this.#pagesPerWindow) * pageBytes;
  }

  #open(number: number, kind: number): void {
    this.#enter(number);
    const { pageBytes } = this.tree;
    const { view } = this.#window;
    const lower = view.getUint16(this.#page + PAGE.lower, true);
    this.#count = lower >> 1;
    if (view.getUint16(this.#page + PAGE.flags, true) !== kind || this.#count === 0 || PAGE.bytes + lower > pageBytes)
      throw this.#malformed();
  }

  /** Makes the current leaf's record at `index` the current one. Returns false if the leaf has fewer records. */
  #moveTo(index: number): boolean {
    if (index >= this.#count) return false;
    this.#index = index;
    this.#node = this.#nodeAt(index);
    return true;
  }

  /** The offset of one of the current page's nodes. Its header and key lie inside the page. */
  #nodeAt(index: number): number {
    const { view } = this.#window;
    const start = this.#page + PAGE.bytes;
    const node = start + view.getUint16(start + 2 * index, true);
    const room = this.#page + this.tree.pageBytes - node - NODE.bytes;
    if (room < 0 || view.getUint16(node + NODE.keyBytes, true) > room) throw this.#malformed();
    return node;
  }

  /** Negative if the node's key sorts before the probe, 0 if they are equal, else positive. */
  #compare(node: number): number {
    const { view } = this.#window;
    const start = node + NODE.bytes;
    const length = view.getUint16(node + NODE.keyBytes, true);
    const shared = length < probeLength ? length : probeLength;
    let at = 0;
    for (; at + 4 <= shared; at += 4) {
      const own = view.getUint32(start + at);
      const other = probeView.getUint32(at);
      if (own !== other) return own < other ? -1 : 1;
    }
    for (; at < shared; at++) {
      const difference = view.getUint8(start + at) - (probe[at] as number);
      if (difference !== 0) return difference;
    }
    return length - probeLength;
  }

  #malformed(): Error {
    return this.#damaged(`page ${this.#number} is malformed`);
  }
}
