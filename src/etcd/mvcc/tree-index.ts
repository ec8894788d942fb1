/**
 * A B+tree of slots in key order. Its leaves are linked, so a range takes one descent and a walk. Leaves hold only
 * slots; their keys are looked up in the key table.
 */
import { assert } from "../../base/assert.ts";
import { compareBytes } from "../../base/bytes.ts";
import type { Slot } from "./key-table.ts";

/** Gives the tree access to the keys of its slots. */
export interface OrderedKeys {
  /** Returns a negative number if the slot's key sorts before `key`, 0 if they are equal, else a positive one. */
  compare(slot: Slot, key: Uint8Array): number;
  /** Returns a copy of the slot's key. */
  key(slot: Slot): Uint8Array;
}

/** Receives slots[start, end), at most `NODE_KEYS_MAX`. */
export type LookAhead = (slots: readonly Slot[], start: number, end: number) => void;

interface Leaf {
  readonly slots: Slot[];
  readonly children: null;
  next: Leaf | null;
}

/** `children[i]` holds the keys k with keys[i - 1] <= k < keys[i]. */
interface Inner {
  readonly keys: Uint8Array[];
  readonly slots: null;
  readonly children: Node[];
}

type Node = Leaf | Inner;

interface Split {
  readonly separator: Uint8Array;
  readonly right: Node;
}

export const NODE_KEYS_MAX = 64;
/** A node that shrinks below this size is merged or rebalanced with a sibling. */
const NODE_KEYS_MIN = 16;
/** Nodes that `fill` builds between two yields: a few milliseconds. */
const FILL_SLICE_NODES = 1024;

export class TreeIndex {
  readonly #ordered: OrderedKeys;
  #root: Node = leafOf([], null);
  #size = 0;

  constructor(ordered: OrderedKeys) {
    this.#ordered = ordered;
  }

  get size(): number {
    return this.#size;
  }

  get(key: Uint8Array): Slot | null {
    const { slots } = this.#leafFor(key);
    const slot = slots[this.#lowerBound(slots, key)];
    return slot !== undefined && this.#ordered.compare(slot, key) === 0 ? slot : null;
  }

  /** Builds the tree, which must be empty, from slots in key order. Yields between slices of the work. */
  *fill(slots: Int32Array): Generator<void> {
    assert(this.#size === 0, "only an empty tree is filled");
    /** The nodes of one level, each with its lowest key. */
    let level: Split[] = [];
    let previous: Leaf | null = null;
    for (const [start, end] of evenParts(slots.length)) {
      const leaf = leafOf([], null);
      for (let at = start; at < end; at++) leaf.slots.push(slots[at] as Slot);
      if (previous !== null) previous.next = leaf;
      previous = leaf;
      level.push({ separator: this.#ordered.key(slots[start] as Slot), right: leaf });
      if (level.length % FILL_SLICE_NODES === 0) yield;
    }
    while (level.length > 1) level = Array.from(evenParts(level.length), (part) => parentOf(level.slice(...part)));
    this.#root = level[0]?.right ?? this.#root;
    this.#size = slots.length;
  }

  /** Adds the slot of a key, which must not be present. */
  add(key: Uint8Array, slot: Slot): void {
    if (this.#append(key, slot)) return;
    const split = this.#insert(this.#root, key, slot);
    this.#size++;
    if (split !== null) this.#root = innerOf([split.separator], [this.#root, split.right]);
  }

  /** Fast path for keys that arrive in order: appends to the last leaf without a search. Returns false if it cannot. */
  #append(key: Uint8Array, slot: Slot): boolean {
    let node = this.#root;
    while (node.children !== null) node = node.children.at(-1) as Node;
    const last = node.slots.at(-1);
    if (last === undefined || node.slots.length === NODE_KEYS_MAX || this.#ordered.compare(last, key) >= 0)
      return false;
    node.slots.push(slot);
    this.#size++;
    return true;
  }

  /** Removes a key, which must be present. */
  remove(key: Uint8Array): void {
    this.#remove(this.#root, key);
    this.#size--;
    // Collapse a root that has only one child left.
    if (this.#root.children?.length === 1) this.#root = this.#root.children[0] as Node;
  }

  /**
   * Visits the keys in [from, to) in order until `visit` returns false; a null `to` is unbounded. `visit` must not
   * modify the tree. `ahead` sees each leaf's slots before `visit` does.
   */
  ascend(from: Uint8Array, to: Uint8Array | null, visit: (slot: Slot) => boolean, ahead?: LookAhead): void {
    let leaf: Leaf | null = this.#leafFor(from);
    let at = this.#lowerBound(leaf.slots, from);
    while (leaf !== null) {
      const { slots } = leaf;
      const last = slots.at(-1);
      // A leaf that lies entirely inside the range needs only one comparison.
      const inside = to === null || (last !== undefined && this.#ordered.compare(last, to) < 0);
      const end = inside ? slots.length : this.#lowerBound(slots, to);
      ahead?.(slots, at, end);
      for (; at < end; at++) if (!visit(slots[at] as Slot)) return;
      if (!inside && slots.length > 0) return;
      leaf = leaf.next;
      at = 0;
    }
  }

  #leafFor(key: Uint8Array): Leaf {
    let node = this.#root;
    while (node.children !== null) node = node.children[childAt(node.keys, key)] as Node;
    return node;
  }

  #insert(node: Node, key: Uint8Array, slot: Slot): Split | null {
    if (node.children === null) return this.#insertIntoLeaf(node, key, slot);
    const at = childAt(node.keys, key);
    const split = this.#insert(node.children[at] as Node, key, slot);
    if (split === null) return null;
    node.keys.splice(at, 0, split.separator);
    node.children.splice(at + 1, 0, split.right);
    if (node.keys.length <= NODE_KEYS_MAX) return null;
    return splitInner(node, splitPoint(at, node.keys.length));
  }

  #insertIntoLeaf(leaf: Leaf, key: Uint8Array, slot: Slot): Split | null {
    const { slots } = leaf;
    const at = this.#lowerBound(slots, key);
    const here = slots[at];
    assert(here === undefined || this.#ordered.compare(here, key) !== 0, "a key is added to the index once");
    slots.splice(at, 0, slot);
    if (slots.length <= NODE_KEYS_MAX) return null;
    return this.#splitLeaf(leaf, splitPoint(at, slots.length));
  }

  #remove(node: Node, key: Uint8Array): void {
    if (node.children === null) {
      const at = this.#lowerBound(node.slots, key);
      const slot = node.slots[at];
      assert(slot !== undefined && this.#ordered.compare(slot, key) === 0, "a removed key is present");
      node.slots.splice(at, 1);
      return;
    }
    const at = childAt(node.keys, key);
    const child = node.children[at] as Node;
    this.#remove(child, key);
    const { length } = child.children === null ? child.slots : child.keys;
    if (length < NODE_KEYS_MIN && node.children.length > 1) this.#mergeOrRebalance(node, Math.max(0, at - 1));
  }

  /** Merges the children at `at` and `at + 1`, and splits the result evenly if it is too large. */
  #mergeOrRebalance(parent: Inner, at: number): void {
    const [left, right] = [parent.children[at] as Node, parent.children[at + 1] as Node];
    let split: Split | null = null;
    if (left.children === null) {
      assert(right.children === null, "siblings are at the same level");
      left.slots.push(...right.slots);
      left.next = right.next;
      if (left.slots.length > NODE_KEYS_MAX) split = this.#splitLeaf(left, left.slots.length >> 1);
    } else {
      assert(right.children !== null, "siblings are at the same level");
      left.keys.push(parent.keys[at] as Uint8Array, ...right.keys);
      left.children.push(...right.children);
      if (left.keys.length > NODE_KEYS_MAX) split = splitInner(left, left.keys.length >> 1);
    }
    if (split === null) {
      parent.keys.splice(at, 1);
      parent.children.splice(at + 1, 1);
    } else {
      parent.keys[at] = split.separator;
      parent.children[at + 1] = split.right;
    }
  }

  #splitLeaf(leaf: Leaf, middle: number): Split {
    const right = leafOf(leaf.slots.splice(middle), leaf.next);
    leaf.next = right;
    return { separator: this.#ordered.key(right.slots[0] as Slot), right };
  }

  /** Returns the first position whose key is >= `key`. */
  #lowerBound(slots: readonly Slot[], key: Uint8Array): number {
    let low = 0;
    let high = slots.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#ordered.compare(slots[middle] as Slot, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function leafOf(slots: Slot[], next: Leaf | null): Leaf {
  return { slots, children: null, next };
}

function innerOf(keys: Uint8Array[], children: Node[]): Inner {
  assert(children.length === keys.length + 1, "an inner node has one child more than keys");
  return { keys, slots: null, children };
}

/** Divides [0, count) evenly into the fewest parts that each fit a node. */
function* evenParts(count: number): Generator<readonly [start: number, end: number]> {
  const parts = Math.ceil(count / NODE_KEYS_MAX);
  for (let part = 0; part < parts; part++)
    yield [Math.floor((part * count) / parts), Math.floor(((part + 1) * count) / parts)];
}

function parentOf(children: readonly Split[]): Split {
  const [separator, ...keys] = children.map((child) => child.separator);
  return {
    separator: separator as Uint8Array,
    right: innerOf(
      keys,
      children.map(({ right }) => right),
    ),
  };
}

function splitInner(node: Inner, middle: number): Split {
  const separator = node.keys[middle] as Uint8Array;
  const right = innerOf(node.keys.splice(middle + 1), node.children.splice(middle + 1));
  node.keys.pop();
  return { separator, right };
}

/** Splits in the middle, except after an append, so that keys that arrive in order leave nodes full. */
function splitPoint(insertedAt: number, length: number): number {
  return insertedAt === length - 1 ? length - 2 : length >> 1;
}

/** Returns the index of the child that holds `key`: the number of separators <= `key`. */
function childAt(separators: readonly Uint8Array[], key: Uint8Array): number {
  let low = 0;
  let high = separators.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareBytes(separators[middle] as Uint8Array, key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
