/**
 * Finds many values in a text at once, also where a limit on the text's length has cut one. The values are kept in a
 * radix trie, so the cost of a search follows the text, and not their number.
 */
import { getOrAdd } from "../../base/get-or-add.ts";
import { DISTINCT_MIN_LENGTH, isWholeWord, type Span, WORD_MIN_LENGTH } from "./spans.ts";

/** A text of this length may have been cut off without an ellipsis. */
export const CUT_TEXT_MIN_LENGTH = 200;
/** Matches a text that ends on a user's name. The name is public, even if the password begins with it. */
const FINAL_USER_NAME = /\buser(name)?[ =][\w.@-]+$/;
const HEAD_LENGTH = 3;
const SLOTS = 2 ** 14;

interface TrieNode {
  /** The characters that lead here from the parent. */
  label: string;
  /** By the first code unit of their labels. Null in a leaf. */
  children: Map<number, TrieNode> | null;
  isValue: boolean;
  /** The length of the longest value that ends here or below. */
  longest: number;
}

/** Is told that the text has a value, or the start of some values, from `start` to `end`. */
type Visit = (start: number, end: number, isWhole: boolean, longest: number) => void;

export class Matcher {
  readonly #root = nodeOf("");
  readonly #values = new Set<string>();
  /** Marks the hashes of the values' heads, which rules out most positions. Null if a value is too short for that. */
  #heads: Uint8Array | null = new Uint8Array(SLOTS);
  /** The values backwards, to find one whose start was cut off. Only a long text needs them. */
  #reversed: Matcher | null = null;

  constructor(values: Iterable<string> = []) {
    for (const value of values) this.add(value);
  }

  get size(): number {
    return this.#values.size;
  }

  add(value: string): void {
    if (value === "" || this.#values.has(value)) return;
    this.#values.add(value);
    this.#reversed?.add(reversed(value));
    if (value.length < HEAD_LENGTH) this.#heads = null;
    else if (this.#heads !== null) this.#heads[slotOf(value, 0)] = 1;
    let node = this.#root;
    for (let depth = 0; depth < value.length; depth += node.label.length) {
      node.longest = Math.max(node.longest, value.length);
      node = childFor(node, value.slice(depth));
    }
    node.longest = Math.max(node.longest, value.length);
    node.isValue = true;
  }

  /** Where the text has whole values, in the order of their starts, and then of their ends. */
  wholeSpansIn(text: string): Span[] {
    const spans: Span[] = [];
    this.#search(text, (start, end, isWhole) => isWhole && spans.push([start, end]));
    return spans;
  }

  /** Where the text has a value, or what a limit on its length has left of one. A short one must be a whole word. */
  spansIn(text: string): Span[] {
    const spans: Span[] = [];
    const mayBeCut = text.length >= CUT_TEXT_MIN_LENGTH;
    const isCut = (start: number, end: number): boolean =>
      text[end] === "…" ||
      text.startsWith("..", end) ||
      (mayBeCut && end === text.length && !isInFinalUserName(text, start));
    this.#search(text, (start, end, isWhole, longest) => {
      const mayBeStart = end - start >= WORD_MIN_LENGTH && isCut(start, end);
      if (!isWhole && !mayBeStart) return;
      const isDistinct = (mayBeStart ? longest : end - start) >= DISTINCT_MIN_LENGTH;
      if (isDistinct || isWholeWord(text, start, end)) spans.push([start, end]);
    });
    const tailLength = mayBeCut ? this.#tailLengthAtStartOf(text) : 0;
    if (tailLength >= DISTINCT_MIN_LENGTH) spans.push([0, tailLength]);
    return spans;
  }

  /** The length of the longest end of a value with which the text begins. */
  #tailLengthAtStartOf(text: string): number {
    if (this.size === 0) return 0;
    this.#reversed ??= new Matcher(this.#values.values().map(reversed));
    const head = reversed(text.slice(0, this.#root.longest));
    let length = 0;
    this.#reversed.#search(head, (start, end) => {
      if (end === head.length) length = Math.max(length, end - start);
    });
    return length;
  }

  /** Follows the trie from each position, and visits every node on the way and the place where the text departs. */
  #search(text: string, visit: Visit): void {
    const { children: first } = this.#root;
    if (first === null) return;
    const heads = this.#heads;
    const last = text.length - (heads === null ? 1 : HEAD_LENGTH);
    for (let start = 0; start <= last; start++) {
      if (heads !== null && heads[slotOf(text, start)] === 0) continue;
      let end = start;
      for (let node = first.get(text.charCodeAt(end)); node !== undefined;) {
        const length = sharedLength(node.label, text, end);
        const isReached: boolean = length === node.label.length;
        end += length;
        const isWhole = isReached && node.isValue;
        if (isWhole || end - start >= WORD_MIN_LENGTH) visit(start, end, isWhole, node.longest);
        node = isReached && end < text.length ? node.children?.get(text.charCodeAt(end)) : undefined;
      }
    }
  }
}

function nodeOf(label: string): TrieNode {
  return { label, children: null, isValue: false, longest: 0 };
}

/** A hash of the `HEAD_LENGTH` characters at `start`. */
function slotOf(text: string, start: number): number {
  return (text.charCodeAt(start) * 961 + text.charCodeAt(start + 1) * 31 + text.charCodeAt(start + 2)) & (SLOTS - 1);
}

/** The child whose whole label begins `rest`. It is added, or split off from one that shares only a part. */
function childFor(parent: TrieNode, rest: string): TrieNode {
  parent.children ??= new Map();
  const child = getOrAdd(parent.children, rest.charCodeAt(0), () => nodeOf(rest));
  const length = sharedLength(child.label, rest, 0);
  if (length < child.label.length) {
    const lower = { ...child, label: child.label.slice(length) };
    child.label = child.label.slice(0, length);
    child.children = new Map([[lower.label.charCodeAt(0), lower]]);
    child.isValue = false;
  }
  return child;
}

/** How many of the label's first characters the text has at `start`. */
function sharedLength(label: string, text: string, start: number): number {
  const most = Math.min(label.length, text.length - start);
  let length = 0;
  while (length < most && label.charCodeAt(length) === text.charCodeAt(start + length)) length++;
  return length;
}

/** Reverses code units, not characters, so that a text which was cut inside a surrogate pair still matches. */
function reversed(text: string): string {
  return text.split("").reverse().join("");
}

function isInFinalUserName(text: string, start: number): boolean {
  const match = FINAL_USER_NAME.exec(text);
  return match !== null && match.index < start;
}
