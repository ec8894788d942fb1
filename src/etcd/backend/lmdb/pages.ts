/**
 * Reads an LMDB file page by page, without LMDB, and validates its structure. LMDB trusts its file: on a corrupt page
 * it crashes or silently skips records. Opening a file in LMDB also blocks the event loop for 10 ms or more.
 */
import { readSync } from "node:fs";
import { open as openFile } from "node:fs/promises";
import { setImmediate as nextTurn } from "node:timers/promises";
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
/** Bytes to read per event loop turn: 2 to 3 ms of work. Visiting a record counts as `RECORD_BYTES` more. */
const SLICE_BYTES = 1024 ** 2;
const RECORD_BYTES = 400;
/** Consecutive pages are read with one system call, up to this many bytes. */
const RUN_BYTES = 128 * 1024;
/** One buffer per key length, for keys so short that copying them is cheaper than creating a view. */
const SHORT_KEYS = Array.from({ length: 33 }, (_, length) => new Uint8Array(length));

/**
 * Receives one record, whose bytes are valid only during the call. `prefix` is the first byte of its key (-1 if that is
 * empty), and `key` the rest. `transaction` is the id of the transaction that wrote the record's page.
 */
export type RecordVisitor = (prefix: number, key: Uint8Array, value: Uint8Array, transaction: number) => void;

/** Compares the keys of two nodes, each given by its page and its offset there. */
type CompareNodes = (page: Uint8Array, node: number, otherPage: Uint8Array, otherNode: number) => number;

/** A node of a branch, whose key bounds those of a subtree. */
interface Bound {
  readonly page: Uint8Array;
  readonly node: number;
}

/** The pages [first, end) of the file. */
interface Run {
  readonly bytes: Uint8Array;
  readonly first: number;
  readonly end: number;
}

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
  readonly compare: CompareNodes;
  readonly visit: RecordVisitor;
  entries: number;
}

/**
 * Visits every record of the file's newest transaction in key order, yielding to the event loop between slices. Needs
 * memory for one value and a few pages, plus one byte per page. Rejects with `DamageError` if the structure is corrupt,
 * or with the system error if the file cannot be read. Resolves with the file's page size in bytes.
 */
export function readRecords(path: string, visit: RecordVisitor): Promise<number> {
  return withReader(path, async (reader) => {
    for (const _ of reader.read(visit)) await nextTurn();
    return reader.pageBytes;
  });
}

/**
 * Visits the records in the first leaf of the transaction before the newest, whose pages LMDB has not reused yet.
 * Visits none if there is no such transaction. Rejects like `readRecords`.
 */
export function readPreviousHead(path: string, visit: RecordVisitor): Promise<void> {
  return withReader(path, async (reader) => reader.readPreviousHead(visit));
}

async function withReader<Result>(path: string, read: (reader: PageReader) => Promise<Result>): Promise<Result> {
  const file = await openFile(path, "r");
  try {
    return await read(new PageReader(path, file.fd, (await file.stat()).size));
  } finally {
    await file.close();
  }
}

class PageReader {
  readonly #path: string;
  readonly #descriptor: number;
  readonly #fileBytes: number;
  readonly #meta: Meta;
  readonly #previous: Meta;
  /** One flag per page: 1 once the page was seen in a tree or in the free list. */
  readonly #isSeen: Uint8Array;
  /** For each tree level, the pages that were read last. */
  readonly #levels: (Run | undefined)[] = [];
  #large = new Uint8Array(0);
  #sliceBytes = 0;

  constructor(path: string, descriptor: number, fileBytes: number) {
    this.#path = path;
    this.#descriptor = descriptor;
    this.#fileBytes = fileBytes;
    [this.#previous, this.#meta] = this.#metas();
    this.#isSeen = new Uint8Array(Math.floor(fileBytes / this.#meta.pageBytes));
  }

  get pageBytes(): number {
    return this.#meta.pageBytes;
  }

  readPreviousHead(visit: RecordVisitor): void {
    const { root, depth } = this.#previous.main;
    if (root === EMPTY_ROOT) return;
    for (let level = 1, number = root; level <= depth; level++) {
      const isLeaf = level === depth;
      this.#claim(number, 1);
      const page = this.#readPage(number, level, 1);
      this.#checkHeader(page, number, isLeaf ? KIND.leaf : KIND.branch);
      const nodes = this.#nodesOf(page, number, isLeaf);
      if (isLeaf) this.#visitRecords({ depth, compare: compareKeys, visit, entries: 0 }, page, nodes, 0);
      else number = childOf(page, nodes[0] as number);
    }
  }

  /** Validates both trees and visits the records. Yields after each slice. */
  *read(visit: RecordVisitor): Generator<void> {
    const { free, main, lastPage } = this.#meta;
    const runs: number[] = [];
    yield* this.#tree(free, compareIntegers, (_prefix, _key, list) => this.#addFreeRuns(list, runs));
    yield* this.#tree(main, compareKeys, visit);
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

  #metas(): readonly [older: Meta, newer: Meta] {
    const first = this.#metaAt(0, 0);
    const second = this.#metaAt(1, first.pageBytes);
    const [older, newer] = second.transaction > first.transaction ? [first, second] : [second, first];
    // Commits alternate between the two meta pages. In a new or defragmented file, the older one is blank.
    const isInTurn = newer.transaction % 2 === (newer === first ? 0 : 1);
    const isNext = older.transaction === 0 || older.transaction === newer.transaction - 1;
    if (!isInTurn || !isNext || first.pageBytes !== second.pageBytes) throw this.#damage("its meta pages disagree");
    return [older, newer];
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
    if (root !== EMPTY_ROOT) yield* this.#page(walk, root, 1, 1, null, null);
    if (walk.entries !== entries) throw this.#damage(`a tree has ${walk.entries} records, expected ${entries}`);
  }

  /**
   * Validates a page and its subtree. The page's keys must lie in [from, to); null is unbounded. `ahead` is the number
   * of consecutive pages, from this one on, that its level will need.
   */
  *#page(
    walk: Walk,
    number: number,
    level: number,
    ahead: number,
    from: Bound | null,
    to: Bound | null,
  ): Generator<void> {
    const isLeaf = level >= walk.depth;
    this.#claim(number, 1);
    const page = this.#readPage(number, level, ahead);
    this.#checkHeader(page, number, isLeaf ? KIND.leaf : KIND.branch);
    const nodes = this.#nodesOf(page, number, isLeaf);
    // The first key of a branch is implied by its parent.
    if (!isAscending(page, isLeaf ? nodes : nodes.slice(1), from, to, walk.compare))
      throw this.#damage(`the keys of page ${number} are out of order`);
    for (let at = 0, runEnd = 0; at < nodes.length;) {
      if (isLeaf) {
        at = this.#visitRecords(walk, page, nodes, at);
      } else {
        const [node, next] = [nodes[at] as number, nodes[at + 1]];
        if (at >= runEnd) runEnd = endOfRun(page, nodes, at);
        const [low, high] = [at === 0 ? from : { page, node }, next === undefined ? to : { page, node: next }];
        yield* this.#page(walk, childOf(page, node), level + 1, runEnd - at++, low, high);
      }
      if (this.#sliceBytes < SLICE_BYTES) continue;
      this.#sliceBytes = 0;
      yield;
    }
  }

  /** Visits a leaf's records from index `first` on, until the slice is used up. Returns the index of the next one. */
  #visitRecords(walk: Walk, page: Uint8Array, nodes: readonly number[], first: number): number {
    const transaction = uint64(page, PAGE.transaction);
    let at = first;
    do {
      const node = nodes[at++] as number;
      const start = node + NODE.bytes;
      const end = keyEnd(page, node);
      const prefix = start === end ? -1 : (page[start] as number);
      walk.visit(prefix, keyIn(page, Math.min(start + 1, end), end), this.#valueOf(page, node), transaction);
      this.#sliceBytes += RECORD_BYTES;
    } while (at < nodes.length && this.#sliceBytes < SLICE_BYTES);
    walk.entries += at - first;
    return at;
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
    const start = keyEnd(page, node);
    const bytes = uint32(page, node);
    if (uint16(page, node + NODE.flags) !== NODE.isLarge) return page.subarray(start, start + bytes);
    return this.#largeValue(uint64(page, start), uint64(page, start + OVERFLOW.pages), bytes);
  }

  #largeValue(first: number, pages: number, bytes: number): Uint8Array {
    const end = PAGE.bytes + bytes;
    if (end > pages * this.#meta.pageBytes) throw this.#damage(`the value at page ${first} exceeds its pages`);
    this.#claim(first, pages);
    if (end > this.#large.length) this.#large = new Uint8Array(end);
    this.#readAt(first, this.#large, end);
    this.#checkHeader(this.#large, first, KIND.overflow);
    if (uint32(this.#large, PAGE.overflowPages) !== pages) throw this.#damage(`page ${first} is malformed`);
    return this.#large.subarray(PAGE.bytes, end);
  }

  /** Returns a page, which stays valid until the next one of its level is read. */
  #readPage(number: number, level: number, ahead: number): Uint8Array {
    const { pageBytes } = this.#meta;
    let run = this.#levels[level];
    if (run === undefined || number < run.first || number >= run.end) {
      const pages = Math.min(ahead, RUN_BYTES / pageBytes, this.#isSeen.length - number);
      const length = pages * pageBytes;
      const bytes = run !== undefined && run.bytes.length >= length ? run.bytes : new Uint8Array(length);
      this.#readAt(number, bytes, length);
      run = { bytes, first: number, end: number + pages };
      this.#levels[level] = run;
    }
    const start = (number - run.first) * pageBytes;
    return run.bytes.subarray(start, start + pageBytes);
  }

  #readAt(page: number, target: Uint8Array, length: number): void {
    if (readSync(this.#descriptor, target, 0, length, page * this.#meta.pageBytes) < length) throw this.#truncated();
    this.#sliceBytes += length;
  }

  #checkHeader(page: Uint8Array, number: number, kind: number): void {
    const isNewer = uint64(page, PAGE.transaction) > this.#meta.transaction;
    if (uint64(page, 0) !== number || uint16(page, PAGE.flags) !== kind || isNewer)
      throw this.#damage(`page ${number} has a wrong header`);
  }

  /** Marks a run of pages as used. Each page may be referenced only once, which also catches cycles. */
  #claim(first: number, pages: number): void {
    if (first < META_PAGES || first + pages - 1 > this.#meta.lastPage)
      throw this.#damage(`page ${first} is out of range`);
    if (first + pages > this.#isSeen.length) throw this.#truncated();
    if (!this.#markSeen(first, first + pages)) throw this.#damage(`page ${first} is used twice`);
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

/** Returns page[start, end), valid until the next call. */
function keyIn(page: Uint8Array, start: number, end: number): Uint8Array {
  if (end - start >= SHORT_KEYS.length) return page.subarray(start, end);
  const key = SHORT_KEYS[end - start] as Uint8Array;
  for (let at = start; at < end; at++) key[at - start] = page[at] as number;
  return key;
}

/** The index after the last of a branch's children that follow the one at `first` in the file. */
function endOfRun(page: Uint8Array, nodes: readonly number[], first: number): number {
  const offset = childOf(page, nodes[first] as number) - first;
  let end = first + 1;
  while (end < nodes.length && childOf(page, nodes[end] as number) === offset + end) end++;
  return end;
}

function isAscending(
  page: Uint8Array,
  nodes: readonly number[],
  from: Bound | null,
  to: Bound | null,
  compare: CompareNodes,
): boolean {
  if (nodes.length === 0) return true;
  if (from !== null && compare(from.page, from.node, page, nodes[0] as number) > 0) return false;
  if (to !== null && compare(page, nodes[nodes.length - 1] as number, to.page, to.node) >= 0) return false;
  for (let at = 1; at < nodes.length; at++)
    if (compare(page, nodes[at - 1] as number, page, nodes[at] as number) >= 0) return false;
  return true;
}

function compareKeys(page: Uint8Array, node: number, otherPage: Uint8Array, otherNode: number): number {
  const length = uint16(page, node + NODE.keyBytes);
  const otherLength = uint16(otherPage, otherNode + NODE.keyBytes);
  for (let at = NODE.bytes, end = NODE.bytes + Math.min(length, otherLength); at < end; at++) {
    const difference = (page[node + at] as number) - (otherPage[otherNode + at] as number);
    if (difference !== 0) return difference;
  }
  return length - otherLength;
}

function compareIntegers(page: Uint8Array, node: number, otherPage: Uint8Array, otherNode: number): number {
  const integerAt = (bytes: Uint8Array, at: number): number =>
    uint64(bytes.subarray(0, keyEnd(bytes, at)), at + NODE.bytes);
  return integerAt(page, node) - integerAt(otherPage, otherNode);
}
