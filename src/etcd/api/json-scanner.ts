/**
 * The tokens of JSON text (RFC 8259), in one pass. `JSON.parse` would round 64-bit integers, hide duplicate fields,
 * refuse several values in a row, and build unknown fields only to have them dropped.
 */

/** The text is not JSON, or not that of the message. */
export class JsonError extends Error {
  override readonly name = "JsonError";
}

/** Arrays and objects inside each other in a value that is skipped. */
const SKIPPED_DEPTH_MAX = 1_000;
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const SPACE = 0x20;

/** Every method skips white space first, and throws `JsonError` for malformed text. */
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

  /** After an item of an array or object: true past a comma, false past `closer`. */
  continues(closer: "]" | "}"): boolean {
    if (this.take(",")) return true;
    if (this.take(closer)) return false;
    throw this.unexpected();
  }

  /** A field's name and its colon. */
  key(): string {
    const name = this.string();
    if (name === null || !this.take(":")) throw this.unexpected();
    return name;
  }

  /** Null: no string comes next. */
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

  /** As it is written. Null: no number comes next. */
  number(): string | null {
    this.#skipSpace();
    const start = this.#at;
    NUMBER.lastIndex = start;
    if (!NUMBER.test(this.#text)) return null;
    this.#at = NUMBER.lastIndex;
    return this.#text.slice(start, this.#at);
  }

  /** Checks the next value and drops it. */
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

  /** The error for whatever comes next. */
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
