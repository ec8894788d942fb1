/**
 * Reads an LMDB file page by page, without LMDB, and validates its structure. LMDB trusts its file: on a corrupt page
 * it crashes or silently skips records. Opening a file in LMDB also blocks the event loop for 10 ms or more.
 */
import { readSync } from "node:fs";
import { open as openFile } from "node:fs/promises";
import { setImmediate as nextTurn } from "node:timers/promises";
import { compareBytes } from "../../../base/bytes.ts";
import { DamageError } from "../backend.ts";
import {
  childOf,
  DEPTH_MAX,
  EMPTY_ROOT,
  KIND,
  keyEnd,
  MAGIC,
  META,
  META_PAGES,
  NODE,
  OVERFLOW,
  PAGE,
  TREE,
  uint16,
  uint32,
  uint64,
} from "./format.ts";

const DATA_VERSION = 2;
/** Expected flags of the free list's tree: integer keys, plus the environment flag MDB_NOSUBDIR. */
const FREE_FLAGS = 0x4008;
/** Bytes to read per event loop turn: 2 to 3 ms of work. */
const SLICE_BYTES = 1024 ** 2;

/**
 * Receives one record, whose bytes are valid only during the call. `transaction` is the id of the transaction that
 * wrote the record's page.
 */
export type RecordVisitor = (key: Uint8Array, value: Uint8Array, transaction: number) => void;

interface Tree {
  readonly root: number;
  readonly depth: number;
  readonly entries: number;
}

interface Meta {
  readonly pageBytes: number;
  readonly lastPage: number;
  readonly transaction: number;
  readonly main: Tree;
  readonly free: Tree;
}

/** The state of one tree traversal. */
interface Walk {
  readonly depth: number;
  readonly compare: (a: Uint8Array, b: Uint8Array) => number;
  readonly visit: RecordVisitor;
  entries: number;
}

/**
 * Visits every record of the file's newest transaction in key order, yielding to the event loop between slices. Needs
 * memory for one value plus one byte per page. Rejects with `DamageError` if the structure is corrupt, or with the
 * system error if the file cannot be read.
 */
export async function readRecords(path: string, visit: RecordVisitor): Promise<void> {
  const file = await openFile(path, "r");
  try {
    const reader = new PageReader(path, file.fd, (await file.stat()).size);
    for (const _ of reader.read(visit)) await nextTurn();
  } finally {
    await file.close();
  }
}

class PageReader {
  readonly #path: string;
  readonly #descriptor: number;
  readonly #fileBytes: number;
  readonly #meta: Meta;
  /** One flag per page: 1 once the page was seen in a tree or in the free list. */
  readonly #isSeen: Uint8Array;
  /** One page buffer per tree level. */
  readonly #levels: Uint8Array[] = [];
  #large = new Uint8Array(0);
  #sliceBytes = 0;

  constructor(path: string, descriptor: number, fileBytes: number) {
    this.#path = path;
    this.#descriptor = descriptor;
    this.#fileBytes = fileBytes;
    this.#meta = this.#newestMeta();
    this.#isSeen = new Uint8Array(Math.floor(fileBytes / this.#meta.pageBytes));
  }

  /** Validates both trees and visits the records. Yields after each slice. */
  *read(visit: RecordVisitor): Generator<void> {
    const { free, main, lastPage } = this.#meta;
    const runs: number[] = [];
    yield* this.#tree(free, compareIntegers, (_, list) => this.#addFreeRuns(list, runs));
    yield* this.#tree(main, compareBytes, visit);
    // LMDB does not write pages that a transaction allocated and freed again, so the file may end before `lastPage`.
    const filePages = this.#isSeen.length;
    let missing = lastPage + 1 - filePages;
    for (let at = 0; at < runs.length; at += 2) {
      const [first, end] = [runs[at] as number, runs[at + 1] as number];
      missing -= Math.max(0, end - Math.max(first, filePages));
      // A free page that is in use, or listed twice, would be overwritten by a later commit.
      if (!this.#markSeen(first, Math.min(end, filePages)))
        throw this.#damage(`the free list has a page in use near ${first}`);
    }
    if (missing > 0) throw this.#truncated();
  }

  #newestMeta(): Meta {
    const first = this.#metaAt(0, 0);
    const second = this.#metaAt(1, first.pageBytes);
    const [older, newer] = second.transaction > first.transaction ? [first, second] : [second, first];
    // Commits alternate between the two meta pages. In a new or defragmented file, the older one is blank.
    const isInTurn = newer.transaction % 2 === (newer === first ? 0 : 1);
    const isNext = older.transaction === 0 || older.transaction === newer.transaction - 1;
    if (!isInTurn || !isNext || first.pageBytes !== second.pageBytes) throw this.#damage("its meta pages disagree");
    return newer;
  }

  #metaAt(number: number, offset: number): Meta {
    const bytes = new Uint8Array(META.bytes);
    const isWhole = readSync(this.#descriptor, bytes, 0, META.bytes, offset) === META.bytes;
    if (!isWhole || uint32(bytes, META.magic) !== MAGIC)
      throw this.#damage(`not an LMDB database (meta page ${number})`);
    const pageBytes = uint32(bytes, META.pageBytes);
    const transaction = uint64(bytes, META.transaction);
    const isValid =
      uint16(bytes, PAGE.flags) === KIND.meta &&
      uint32(bytes, META.version) === DATA_VERSION &&
      uint16(bytes, META.free + TREE.flags) === FREE_FLAGS &&
      uint16(bytes, META.main + TREE.flags) === 0 &&
      [4096, 8192, 16_384, 32_768, 65_536].includes(pageBytes) &&
      Number.isSafeInteger(transaction);
    if (!isValid) throw this.#damage(`meta page ${number} is invalid`);
    const tree = (at: number): Tree => ({
      root: uint64(bytes, at + TREE.root),
      depth: uint16(bytes, at + TREE.depth),
      entries: uint64(bytes, at + TREE.entries),
    });
    const lastPage = uint64(bytes, META.lastPage);
    return { pageBytes, lastPage, transaction, main: tree(META.main), free: tree(META.free) };
  }

  *#tree({ root, depth, entries }: Tree, compare: Walk["compare"], visit: RecordVisitor): Generator<void> {
    const walk: Walk = { depth, compare, visit, entries: 0 };
    if (depth > DEPTH_MAX) throw this.#damage(`its meta page has an invalid tree depth of ${depth}`);
    if (root !== EMPTY_ROOT) yield* this.#page(walk, root, 1, null, null);
    if (walk.entries !== entries) throw this.#damage(`a tree has ${walk.entries} records, expected ${entries}`);
  }

  /** Validates a page and its subtree. The page's keys must lie in [from, to); null is unbounded. */
  *#page(walk: Walk, number: number, level: number, from: Uint8Array | null, to: Uint8Array | null): Generator<void> {
    const isLeaf = level >= walk.depth;
    const page = this.#levels[level] ?? new Uint8Array(this.#meta.pageBytes);
    this.#levels[level] = page;
    this.#readPages(page, number, 1, isLeaf ? KIND.leaf : KIND.branch);
    const nodes = this.#nodesOf(page, number, isLeaf);
    const keys = nodes.map((node) => page.subarray(node + NODE.bytes, keyEnd(page, node)));
    // The first key of a branch is implied by its parent.
    if (!isAscending(isLeaf ? keys : keys.slice(1), from, to, walk.compare))
      throw this.#damage(`the keys of page ${number} are out of order`);
    const transaction = uint64(page, PAGE.transaction);
    for (let at = 0; at < nodes.length; at++) {
      const [node, key] = [nodes[at] as number, keys[at] as Uint8Array];
      if (isLeaf) {
        walk.visit(key, this.#valueOf(page, node), transaction);
        walk.entries++;
      } else {
        yield* this.#page(walk, childOf(page, node), level + 1, at === 0 ? from : key, keys[at + 1] ?? to);
      }
      if (this.#sliceBytes < SLICE_BYTES) continue;
      this.#sliceBytes = 0;
      yield;
    }
  }

  /** Returns the offsets of a page's nodes, which must exactly fill the page from `upper` to its end. */
  #nodesOf(page: Uint8Array, number: number, isLeaf: boolean): readonly number[] {
    const [lower, upper] = [PAGE.bytes + uint16(page, PAGE.lower), PAGE.bytes + uint16(page, PAGE.upper)];
    const nodes: number[] = [];
    let isValid = lower > PAGE.bytes && lower % 2 === 0 && lower <= upper && upper <= page.length;
    let used = 0;
    for (let at = PAGE.bytes; isValid && at < lower; at += 2) {
      const node = PAGE.bytes + uint16(page, at);
      const flags = isLeaf ? uint16(page, node + NODE.flags) : 0;
      const valueBytes = flags === NODE.isLarge ? OVERFLOW.bytes : uint32(page, node);
      const end = keyEnd(page, node) + (isLeaf ? valueBytes : 0);
      isValid = node >= upper && end <= page.length && flags <= NODE.isLarge;
      used += end - node + ((end - node) % 2);
      nodes.push(node);
    }
    if (!isValid || used !== page.length - upper) throw this.#damage(`page ${number} is malformed`);
    return nodes;
  }

  #valueOf(page: Uint8Array, node: number): Uint8Array {
    const [start, bytes] = [keyEnd(page, node), uint32(page, node)];
    if (uint16(page, node + NODE.flags) !== NODE.isLarge) return page.subarray(start, start + bytes);
    const [first, pages] = [uint64(page, start), uint64(page, start + OVERFLOW.pages)];
    const end = PAGE.bytes + bytes;
    if (end > pages * this.#meta.pageBytes) throw this.#damage(`the value at page ${first} exceeds its pages`);
    this.#checkBounds(first, pages);
    if (end > this.#large.length) this.#large = new Uint8Array(end);
    this.#readPages(this.#large.subarray(0, end), first, pages, KIND.overflow);
    if (uint32(this.#large, PAGE.overflowPages) !== pages) throw this.#damage(`page ${first} is malformed`);
    return this.#large.subarray(PAGE.bytes, end);
  }

  /** Reads a run of pages into `target`. Each page may be referenced only once, which also catches cycles. */
  #readPages(target: Uint8Array, first: number, pages: number, kind: number): void {
    this.#checkBounds(first, pages);
    if (!this.#markSeen(first, first + pages)) throw this.#damage(`page ${first} is used twice`);
    const bytes = readSync(this.#descriptor, target, 0, target.length, first * this.#meta.pageBytes);
    if (bytes < target.length) throw this.#truncated();
    this.#sliceBytes += bytes;
    const isNewer = uint64(target, PAGE.transaction) > this.#meta.transaction;
    if (uint64(target, 0) !== first || uint16(target, PAGE.flags) !== kind || isNewer)
      throw this.#damage(`page ${first} has a wrong header`);
  }

  #checkBounds(first: number, pages: number): void {
    if (first < META_PAGES || first + pages - 1 > this.#meta.lastPage)
      throw this.#damage(`page ${first} is out of range`);
    if (first + pages > this.#isSeen.length) throw this.#truncated();
  }

  /** Marks the pages [first, end) as seen. Returns false if one of them was seen before. */
  #markSeen(first: number, end: number): boolean {
    for (let page = first; page < end; page++) {
      if (this.#isSeen[page] === 1) return false;
      this.#isSeen[page] = 1;
    }
    return true;
  }

  /**
   * Appends the start and end of each run of pages in a free list to `runs`. A list holds its length, then page
   * numbers. A negative entry is the length of the run that starts at the next entry, and 0 is padding.
   */
  #addFreeRuns(list: Uint8Array, runs: number[]): void {
    const end = 8 * (1 + uint64(list, 0));
    if (end > list.length) throw this.#damage("the free list is malformed");
    for (let at = 8, pages = 1; at < end; at += 8) {
      const entry = uint32(list, at) + (uint32(list, at + 4) | 0) * 2 ** 32;
      if (entry > 0 && (entry < META_PAGES || entry + pages - 1 > this.#meta.lastPage))
        throw this.#damage(`the free list has page ${entry}, which is out of range`);
      if (entry > 0) runs.push(entry, entry + pages);
      pages = Math.max(1, -entry);
    }
  }

  #truncated(): DamageError {
    const { lastPage, pageBytes } = this.#meta;
    return this.#damage(`truncated: ${this.#fileBytes} bytes of ${(lastPage + 1) * pageBytes}`);
  }

  #damage(what: string): DamageError {
    return new DamageError(this.#path, what);
  }
}

function isAscending(
  keys: readonly Uint8Array[],
  from: Uint8Array | null,
  to: Uint8Array | null,
  compare: Walk["compare"],
): boolean {
  const [first, last] = [keys[0], keys.at(-1)];
  if (first === undefined || last === undefined) return true;
  if ((from !== null && compare(from, first) > 0) || (to !== null && compare(last, to) >= 0)) return false;
  return keys.every((key, at) => at === 0 || compare(keys[at - 1] as Uint8Array, key) < 0);
}

function compareIntegers(a: Uint8Array, b: Uint8Array): number {
  return uint64(a, 0) - uint64(b, 0);
}
