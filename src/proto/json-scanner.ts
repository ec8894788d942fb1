/**
 * A single-pass tokenizer for JSON (RFC 8259). `JSON.parse` is unsuitable: it rounds 64-bit integers, hides duplicate
 * fields, rejects concatenated values, and allocates unknown fields that are then dropped.
 */

/** The text is not valid JSON, or does not match the message's schema. */
export class JsonError extends Error {
  override readonly name = "JsonError";
}

/** Maximum nesting of arrays and objects in a skipped value. */
const SKIPPED_DEPTH_MAX = 1_000;
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const SPACE = 0x20;

/** Reads JSON tokens from a string. Every method skips white space first, and throws `JsonError` for malformed text. */
export class JsonScanner {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  isAtEnd(): boolean {
    this.#skipSpace();
    return this.#at === this.#text.length;
  }

  /** Consumes `token` if it comes next. */
  take(token: string): boolean {
    this.#skipSpace();
    if (!this.#text.startsWith(token, this.#at)) return false;
    this.#at += token.length;
    return true;
  }

  /** Call after an array or object item. Consumes a comma and returns true, or consumes `closer` and returns false. */
  continues(closer: "]" | "}"): boolean {
    if (this.take(",")) return true;
    if (this.take(closer)) return false;
    throw this.unexpected();
  }

  /** Reads a field name and the colon after it. */
  key(): string {
    const name = this.string();
    if (name === null || !this.take(":")) throw this.unexpected();
    return name;
  }

  /** Reads a string, or returns null if the next token is not one. */
  string(): string | null {
    if (!this.take('"')) return null;
    const text = this.#text;
    const start = this.#at;
    let isPlain = true;
    let end = start;
    for (; end < text.length; end++) {
      const code = text.charCodeAt(end);
      if (code === QUOTE) break;
      if (code === BACKSLASH) end++;
      if (code === BACKSLASH || code < SPACE) isPlain = false;
    }
    this.#at = Math.min(end + 1, text.length);
    if (end >= text.length) throw this.unexpected();
    if (isPlain) return text.slice(start, end);
    try {
      return JSON.parse(text.slice(start - 1, end + 1)) as string;
    } catch {
      throw new JsonError(`invalid string in JSON at position ${start - 1}`);
    }
  }

  /** Reads a number as its literal text, or returns null if the next token is not one. */
  number(): string | null {
    this.#skipSpace();
    const start = this.#at;
    NUMBER.lastIndex = start;
    if (!NUMBER.test(this.#text)) return null;
    this.#at = NUMBER.lastIndex;
    return this.#text.slice(start, this.#at);
  }

  /** Validates and discards the next value. */
  skipValue(depth = 0): void {
    const closer = this.take("{") ? "}" : this.take("[") ? "]" : null;
    if (closer === null) {
      if (this.number() !== null || this.string() !== null) return;
      if (this.take("true") || this.take("false") || this.take("null")) return;
      throw this.unexpected();
    }
    if (depth >= SKIPPED_DEPTH_MAX) throw new JsonError("an unknown field is nested too deeply");
    if (this.take(closer)) return;
    do {
      if (closer === "}") this.key();
      this.skipValue(depth + 1);
    } while (this.continues(closer));
  }

  /** Returns a syntax error for the current position. */
  unexpected(): JsonError {
    if (this.isAtEnd()) return new JsonError("unexpected end of JSON");
    return new JsonError(`unexpected ${JSON.stringify(this.#text[this.#at])} in JSON at position ${this.#at}`);
  }

  #skipSpace(): void {
    for (; this.#at < this.#text.length; this.#at++) {
      const code = this.#text.charCodeAt(this.#at);
      if (code !== SPACE && code !== 0x0a && code !== 0x0d && code !== 0x09) return;
    }
  }
}
