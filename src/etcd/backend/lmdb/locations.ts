/**
 * Locations let a repeated range go straight to each record and its checksum. The file is in revision order and a range
 * in key order, so without them each key costs two searches, which miss the CPU's caches at almost every step.
 *
 * A location names a leaf page. LMDB never changes a page of a committed tree: a commit replaces it, and a later one
 * reuses it. Comparing the trees before and after each commit therefore tells exactly which locations are outdated.
 *
 * Locations take 16 bytes per key. A cache of values would need the values' size, and would not help a list that
 * exceeds it.
 */
import { LOCATION_WORDS } from "../backend.ts";
import { Prefetch } from "./prefetch.ts";
import type { TreeCursor } from "./tree-cursor.ts";

/** Word offsets in a location. */
const [LEAF, OFFSET, CHECKSUM, EPOCH] = [0, 1, 2, 3];
const EPOCH_MAX = 2 ** 32 - 1;
/** A commit that replaces more branches of one level outdates all locations. Comparing these takes about 1 ms. */
const COMPARED_BRANCHES_MAX = 32;

/** Orders the writing and the outdating of locations. All files share it, so no location is valid in another file. */
let epoch = 0;

export class Locations {
  /** Locations that were written before this epoch are outdated. */
  #floor = ++epoch;
  /** The same for each leaf: the epoch at which it last left the tree. */
  #leafFloors = new Uint32Array(0);
  /** Whether a location was written since `#floor`. */
  #isUsed = false;
  readonly #batch = new Prefetch();

  /** Writes the location of the cursor's record, whose value has this checksum. */
  write(locations: Uint32Array, at: number, cursor: TreeCursor, checksum: number): void {
    if (epoch > EPOCH_MAX) return;
    if (cursor.leaf >= this.#leafFloors.length) {
      const larger = new Uint32Array(2 * cursor.tree.lastPage);
      larger.set(this.#leafFloors);
      this.#leafFloors = larger;
    }
    locations[at + LEAF] = cursor.leaf;
    locations[at + OFFSET] = cursor.offsetInLeaf;
    locations[at + CHECKSUM] = checksum;
    locations[at + EPOCH] = epoch;
    this.#isUsed = true;
  }

  /** Moves the cursor to a location's record. Returns false if the location is empty or outdated. */
  visit(locations: Uint32Array, at: number, cursor: TreeCursor): boolean {
    const written = locations[at + EPOCH] as number;
    const leaf = locations[at + LEAF] as number;
    if (written < this.#floor || written < (this.#leafFloors[leaf] as number)) return false;
    cursor.returnTo(leaf, locations[at + OFFSET] as number);
    return true;
  }

  /** See `ValueCopier.prefetch`. Moves the cursor. */
  prefetch(locations: Uint32Array, count: number, cursor: TreeCursor): void {
    for (let at = 0; at < count * LOCATION_WORDS; at += LOCATION_WORDS)
      if (this.visit(locations, at, cursor)) cursor.addTo(this.#batch);
    this.#batch.load();
  }

  /** Outdates the locations in the leaves that a commit has replaced. Both trees must be readable. */
  committed(before: TreeCursor, after: TreeCursor): void {
    if (!this.#isUsed) return;
    const replaced = ++epoch > EPOCH_MAX ? null : replacedLeaves(before, after);
    for (const leaf of replaced ?? []) if (leaf < this.#leafFloors.length) this.#leafFloors[leaf] = epoch;
    if (replaced !== null) return;
    this.#floor = epoch;
    this.#isUsed = false;
  }
}

export function checksumAt(locations: Uint32Array, at: number): number {
  return locations[at + CHECKSUM] as number;
}

/**
 * The leaves of the first tree that the second lacks, or null if that is too costly to find out. A page that is in both
 * trees has the same subtree in both, so only the others are expanded, level by level.
 */
function replacedLeaves(before: TreeCursor, after: TreeCursor): readonly number[] | null {
  let [old, fresh]: [number[], number[]] = [[], []];
  for (let height = Math.max(before.tree.depth, after.tree.depth); height > 0; height--) {
    if (Math.max(old.length, fresh.length) > COMPARED_BRANCHES_MAX) return null;
    const [had, has] = [pagesAt(before, height, old), pagesAt(after, height, fresh)];
    fresh = [];
    for (const page of has) if (!had.delete(page)) fresh.push(page);
    old = [...had];
  }
  return old;
}

/** The children of `parents`, or the root if the tree has this height. Leaves have height 1. */
function pagesAt(cursor: TreeCursor, height: number, parents: readonly number[]): Set<number> {
  const pages = new Set(height === cursor.tree.depth ? [cursor.tree.root] : []);
  for (const parent of parents) for (const child of cursor.childrenOf(parent)) pages.add(child);
  return pages;
}
