/** String interning for the columnar history. */
import type { Columns, IntColumn } from "./numbers.ts";

/** A two-way mapping between strings and the numeric codes that columns store. */
export interface Texts {
  code(text: string): number;
  text(code: number): string;
}

export const TOO_MANY_TEXTS = "(too many distinct strings)";

/** Assigns codes in order of first appearance. Beyond `limit` distinct strings, all new ones share one placeholder. */
export class TextTable implements Texts {
  readonly #codes = new Map<string, number>();
  readonly #texts: string[] = [TOO_MANY_TEXTS];
  readonly #limit: number;
  /** The strings that were coded since the last `releaseUnused`. Null before the first. */
  #used: Set<string> | null = null;
  readonly #freeCodes: number[] = [];

  constructor(limit: number = Number.POSITIVE_INFINITY) {
    this.#limit = limit;
  }

  code(text: string): number {
    this.#used?.add(text);
    const known = this.#codes.get(text);
    if (known !== undefined) return known;
    if (this.#texts.length >= this.#limit) return 0;
    const code = this.#freeCodes.pop() ?? this.#texts.length;
    this.#codes.set(text, code);
    this.#texts[code] = text;
    return code;
  }

  /** Frees the codes of the strings that were not coded since the previous call, so a code outlives one call. */
  releaseUnused(): void {
    for (const [text, code] of this.#codes) {
      if (this.#used?.has(text) !== false) continue;
      this.#codes.delete(text);
      this.#freeCodes.push(code);
    }
    this.#used = new Set();
  }

  has(text: string): boolean {
    return this.#codes.has(text);
  }

  text(code: number): string {
    return this.#texts[code] as string;
  }
}

/** A column of lease ids, which takes no memory while no row has one. A row without a lease has "". */
export class LeaseColumn {
  readonly #codes: IntColumn;
  readonly #texts: Texts;

  constructor(texts: Texts, columns: Columns) {
    this.#codes = columns.add({ sparse: true });
    this.#texts = texts;
  }

  get(row: number): string {
    const code = this.#codes.get(row);
    return code === 0 ? "" : this.#texts.text(code - 1);
  }

  set(row: number, lease: string): void {
    if (lease !== "") this.#codes.set(row, this.#texts.code(lease) + 1);
    else if (this.#codes.get(row) !== 0) this.#codes.set(row, 0);
  }
}

/** Adds the field `lease` to a key-value pair or a request, unless the lease is "". */
export function withLease<Fields extends object>(fields: Fields, lease: string): Fields & { readonly lease?: string } {
  return lease === "" ? fields : { ...fields, lease };
}

const NUMBER_MAX = 0x7fffffff;
const NUMBER = /^(?:0|[1-9]\d{0,9})$/;

/**
 * Codes for values. Most values are decimal numbers, which are their own code and need no storage; other strings get
 * negative codes.
 */
export class ValueTexts implements Texts {
  readonly #others: TextTable;

  constructor(others: TextTable = new TextTable()) {
    this.#others = others;
  }

  code(text: string): number {
    const first = text.charCodeAt(0);
    if (first >= 48 && first <= 57 && NUMBER.test(text) && Number(text) <= NUMBER_MAX) return Number(text);
    return -1 - this.#others.code(text);
  }

  text(code: number): string {
    return code >= 0 ? String(code) : this.#others.text(-1 - code);
  }
}
