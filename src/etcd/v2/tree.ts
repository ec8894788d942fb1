/** The v2 store's nodes in memory: by key, by directory and by expiry time. */
import { assert } from "../../base/assert.ts";
import { ExpiryQueue } from "../lease/expiry-queue.ts";
import { isHiddenIn, parentOf, ROOT_KEY, type V2Node } from "./model.ts";

/** A node with the descendants that a read returns. It shares the immutable nodes, so later changes do not show. */
export interface Listing extends V2Node {
  readonly nodes?: readonly Listing[];
}

/** An upper bound for the memory that a node takes besides its key and value. */
const NODE_OVERHEAD_BYTES = 512;
const ROOT: V2Node = { key: ROOT_KEY, value: "", dir: true, expiresMs: 0, createdIndex: 0, modifiedIndex: 0 };

/** The bytes that a node counts towards the limits. */
export function sizeOf({ key, value }: Pick<V2Node, "key" | "value">): number {
  return NODE_OVERHEAD_BYTES + key.length + value.length;
}

export class V2Tree {
  /** Each directory's children by key. */
  readonly #directories = new Map<string, Map<string, V2Node>>([[ROOT_KEY, new Map()]]);
  /** Ties are broken by the nodes alone: a member that loaded them from disk must expire them in the same order. */
  readonly #expiring = new ExpiryQueue<V2Node>((a, b) =>
    a.modifiedIndex === b.modifiedIndex ? a.key < b.key : a.modifiedIndex < b.modifiedIndex,
  );
  #bytes = 0;

  /** The sum of `sizeOf` over all nodes but the root. */
  get bytes(): number {
    return this.#bytes;
  }

  get(key: string): V2Node | null {
    return key === ROOT_KEY ? ROOT : (this.#directories.get(parentOf(key))?.get(key) ?? null);
  }

  /** The longest prefix of `key` that exists, and the keys from there down to `key` that do not. */
  nearest(key: string): { readonly node: V2Node; readonly missing: readonly string[] } {
    const missing: string[] = [];
    for (let at = key; ; at = parentOf(at)) {
      const node = this.get(at);
      if (node !== null) return { node, missing: missing.reverse() };
      missing.push(at);
    }
  }

  hasChildren(key: string): boolean {
    return (this.#directories.get(key)?.size ?? 0) > 0;
  }

  /** The node that expires first, if it is due at `nowMs`. */
  due(nowMs: number): V2Node | null {
    const node = this.#expiring.first;
    return node !== undefined && node.expiresMs <= nowMs ? node : null;
  }

  /** Adds a node, or replaces one of the same kind. A directory keeps its children. */
  put(node: V2Node): void {
    const siblings = this.#directories.get(parentOf(node.key));
    assert(siblings !== undefined, "a v2 node's parent is a directory", { index: node.createdIndex });
    const before = siblings.get(node.key);
    if (before !== undefined) this.#forget(before);
    else if (node.dir) this.#directories.set(node.key, new Map());
    siblings.set(node.key, node);
    this.#bytes += sizeOf(node);
    if (node.expiresMs !== 0) this.#expiring.set(node, node.expiresMs);
  }

  /** Removes a node with all its descendants, and returns them all. */
  remove(top: V2Node): readonly V2Node[] {
    this.#directories.get(parentOf(top.key))?.delete(top.key);
    const removed = [top];
    for (const node of removed) {
      this.#forget(node);
      if (!node.dir) continue;
      for (const child of this.#directories.get(node.key)?.values() ?? []) removed.push(child);
      this.#directories.delete(node.key);
    }
    return removed;
  }

  /** Lists a node with its children, or with all its descendants, except hidden ones. `bytes` is their total size. */
  list(top: V2Node, recursive: boolean): { readonly listing: Listing; readonly bytes: number } {
    let bytes = sizeOf(top);
    const expand = (directory: V2Node): Listing => {
      const nodes: Listing[] = [];
      for (const child of this.#directories.get(directory.key)?.values() ?? []) {
        if (isHiddenIn(child.key, directory.key)) continue;
        bytes += sizeOf(child);
        nodes.push(recursive && child.dir ? expand(child) : child);
      }
      return { ...directory, nodes };
    };
    const listing = top.dir ? expand(top) : top;
    return { listing, bytes };
  }

  #forget(node: V2Node): void {
    this.#bytes -= sizeOf(node);
    if (node.expiresMs !== 0) this.#expiring.delete(node);
  }
}
