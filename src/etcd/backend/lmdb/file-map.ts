/**
 * An open database with direct access to LMDB's memory map of its file. A call into the `lmdb` package costs more than
 * all other work on a small record, so reads walk the mapped pages themselves (tree-cursor.ts).
 *
 * When the file outgrows the map, LMDB creates a larger one, and keeps the earlier ones until the database is closed.
 * A window therefore stays readable until `close`.
 */
import { closeSync, openSync, readSync } from "node:fs";
import { addressOfBase, type Database, memoryAt, type Stats } from "./database.ts";
import { childOf, EMPTY_ROOT, keyEnd, META, NODE, PAGE, TREE, uint16, uint32, uint64 } from "./format.ts";

/** The map is exposed in windows of this size, because an ArrayBuffer holds at most 4 GiB. No page spans two. */
const WINDOW_BYTES = 256 * 1024 ** 2;
/** Every operating system aligns a memory map to at least this many bytes. */
const MAP_ALIGNMENT = 4096;

export interface MapWindow {
  readonly buffer: ArrayBufferLike;
  readonly view: DataView;
}

/** The tree of records at one commit. */
export interface MappedTree {
  readonly root: number;
  /** The number of levels; 0 if the tree is empty. */
  readonly depth: number;
  readonly pageBytes: number;
  readonly lastPage: number;
}

export class FileMap {
  readonly database: Database;
  readonly windowBytes: number;
  readonly #descriptor: number;
  #pageBytes: number | null = null;
  #address = 0;
  #mapBytes = 0;
  #windows: (MapWindow | undefined)[] = [];
  #isClosed = false;

  /** Takes ownership of `database`, whose file is at `path` now. `windowBytes` must be a multiple of its page size. */
  constructor(database: Database, path: string, windowBytes: number = WINDOW_BYTES) {
    this.database = database;
    this.windowBytes = windowBytes;
    this.#descriptor = openSync(path, "r");
  }

  /**
   * Returns the tree of the last commit, or null if the file contradicts `stats`. No commit may be in flight, and the
   * database's read transaction must be at that commit.
   */
  lastTree({ transaction, mapBytes }: Stats): MappedTree | null {
    this.#pageBytes ??= uint32(this.#read(0, META.bytes), META.pageBytes);
    const pageBytes = this.#pageBytes;
    const meta = this.#read((transaction % 2) * pageBytes, META.bytes);
    const [root, lastPage] = [uint64(meta, META.main + TREE.root), uint64(meta, META.lastPage)];
    const tree = { root, depth: root === EMPTY_ROOT ? 0 : uint16(meta, META.main + TREE.depth), pageBytes, lastPage };
    if (uint64(meta, META.transaction) !== transaction || (lastPage + 1) * pageBytes > mapBytes) return null;
    if (tree.depth === 0 || mapBytes === this.#mapBytes) return tree;
    // The package does not reveal the map's address, but it does reveal a value's, whose offset the file tells.
    const [base, offset] = [addressOfBase(this.database), this.#offsetOfFirstValue(tree)];
    if (base === null || offset === null || (base - offset) % MAP_ALIGNMENT !== 0) return null;
    this.#address = base - offset;
    this.#mapBytes = mapBytes;
    this.#windows = [];
    return tree;
  }

  /** Returns the window that starts at `number * windowBytes`, which must lie in a tree's pages. */
  window(number: number): MapWindow {
    const known = this.#windows[number];
    if (known !== undefined) return known;
    const start = number * this.windowBytes;
    const buffer = memoryAt(this.#address + start, Math.min(this.windowBytes, this.#mapBytes - start));
    this.#windows[number] = { buffer, view: new DataView(buffer) };
    return this.#windows[number];
  }

  /** Closes the database, which unmaps every window. Idempotent. */
  close(): Promise<void> {
    if (!this.#isClosed) closeSync(this.#descriptor);
    this.#isClosed = true;
    return this.database.close();
  }

  /** The file offset of the first record's value, or null if a page on the way has a wrong header. */
  #offsetOfFirstValue({ root, depth, pageBytes, lastPage }: MappedTree): number | null {
    for (let level = 1, number = root; number <= lastPage; level++) {
      const page = this.#read(number * pageBytes, pageBytes);
      if (uint64(page, 0) !== number) break;
      const node = PAGE.bytes + uint16(page, PAGE.bytes);
      if (level < depth) number = childOf(page, node);
      else if (uint16(page, node + NODE.flags) !== NODE.isLarge) return number * pageBytes + keyEnd(page, node);
      else return uint64(page, keyEnd(page, node)) * pageBytes + PAGE.bytes;
    }
    return null;
  }

  #read(offset: number, length: number): Uint8Array {
    const bytes = Buffer.allocUnsafe(length).fill(0);
    readSync(this.#descriptor, bytes, 0, length, offset);
    return bytes;
  }
}
