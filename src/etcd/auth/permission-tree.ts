/**
 * Decides, as Go etcd does, on a range whose end precedes its start. Go etcd searches a red-black tree of the user's
 * permissions for the start key, and gives up at any permission between the end and the start. So its answer depends on
 * the shape of that tree.
 */
import { contains, type KeyRange } from "../mvcc/key.ts";

interface TreeNode {
  readonly range: KeyRange;
  isRed: boolean;
  left: TreeNode | null;
  right: TreeNode | null;
}

type Side = "left" | "right";

const OPPOSITE = { left: "right", right: "left" } as const;

export class PermissionTree {
  readonly #root: TreeNode | null = null;

  /** `ranges` are in the order of the user's roles, and of each role's permissions. */
  constructor(ranges: readonly KeyRange[]) {
    for (const range of ranges) {
      this.#root = inserted(this.#root, range);
      this.#root.isRed = false;
    }
  }

  allowsInverted(from: string, to: string): boolean {
    const finds = (node: TreeNode | null): boolean => {
      if (node === null) return false;
      if (contains(node.range, from)) return true;
      if (from < node.range.from) return finds(node.left);
      return node.range.from < to && (finds(node.right) || finds(node.left));
    };
    return finds(this.#root);
  }
}

/** Returns the new root of the subtree. */
function inserted(node: TreeNode | null, range: KeyRange): TreeNode {
  if (node === null) return { range, isRed: true, left: null, right: null };
  const side = precedes(range, node.range) ? "left" : "right";
  const child = inserted(node[side], range);
  node[side] = child;
  const hasTwoRedsInRow = child.isRed && (child.left?.isRed || child.right?.isRed);
  if (!hasTwoRedsInRow) return node;
  node.isRed = true;
  const other = OPPOSITE[side];
  const sibling = node[other];
  if (sibling?.isRed) {
    child.isRed = false;
    sibling.isRed = false;
    return node;
  }
  if (child[other]?.isRed) node[side] = rotated(child, other);
  const root = rotated(node, side);
  root.isRed = false;
  return root;
}

/** Lifts the child on `side` above `node`, and returns it. */
function rotated(node: TreeNode, side: Side): TreeNode {
  const child = node[side] as TreeNode;
  node[side] = child[OPPOSITE[side]];
  child[OPPOSITE[side]] = node;
  return child;
}

function precedes(a: KeyRange, b: KeyRange): boolean {
  if (a.from !== b.from) return a.from < b.from;
  return a.to !== null && (b.to === null || a.to < b.to);
}
