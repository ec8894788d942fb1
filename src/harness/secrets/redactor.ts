/** Replaces secrets in texts and in data, also where they are escaped, encoded or cut short. */

import { escapeHtml } from "../../base/escape-html.ts";
import { siteOf } from "../model/failure.ts";
import { assignmentsIn, credentialsIn, isCode, namedWord, PRIVATE_KEY, REDACTED, secretOf } from "./find.ts";

/** A shorter secret, such as "1", is replaced only beside its name. */
const WORD_MIN_LENGTH = 4;
/** A shorter secret, such as "root", is replaced only as a whole word. */
export const DISTINCT_MIN_LENGTH = 8;
/** A text of this length may have been cut off without an ellipsis. */
const CUT_TEXT_MIN_LENGTH = 200;
/** Fewer letters, such as the "https" that a crash's site leaves of a URL, give nothing of a secret away. */
const REMNANT_MIN_LENGTH = 6;
const SECRETS_MAX = 100_000;

/** The fields that quote users and their programs. In any other, a single word is an identifier or a path. */
const QUOTING_FIELD = /^(text|output|details|key|value|viewed|stored|env|command|prepare|verify)$/;
/** The fields by which a stored record is matched with its baseline and its folder. Folder names show them anyway. */
const IDENTITY_FIELD = /^(plan|target|suite|night|folder|report)$/;
/** A name, a path or a built-in target. A plugin's target, `NAME=ARGUMENT`, may hold a real secret. */
const IDENTITY_VALUE = /^((etcd|ts)=)?[\w./@+-]+$/;
/** Matches the names whose values are replaced even if they are unknown. A log's `token=7` is a fencing token. */
const CERTAIN_NAME = /^--|(^|\.)[A-Z][A-Z\d_]*$/;
/** Matches a text that ends on a user's name. The name is public, even if the password begins with it. */
const FINAL_USER_NAME = /\buser(name)?[ =][\w.@-]+$/;

type Span = readonly [start: number, end: number];

export class Redactor {
  readonly #secrets = new Set<string>();
  readonly #spellings = new Set<string>();

  /** Throws `RangeError` beyond `SECRETS_MAX`, because to forget a secret would be to publish it. */
  add(secret: string): void {
    if (this.#secrets.has(secret) || secret.trim() === "" || secret.includes(REDACTED)) return;
    if (this.#secrets.size >= SECRETS_MAX) throw new RangeError(`cannot redact more than ${SECRETS_MAX} secrets`);
    this.#secrets.add(secret);
    if (secret.length >= WORD_MIN_LENGTH) for (const spelling of spellingsOf(secret)) this.#spellings.add(spelling);
  }

  /** The parts of `text` that are added secrets or pieces of them. */
  quotedIn(text: string): readonly string[] {
    return this.#knownSpans(text, false).map((span) => text.slice(...span));
  }

  /** Replaces the added secrets, and those that the text itself shows to be such. */
  text(text: string, isIdentifier = false): string {
    const spans = this.#knownSpans(text, isIdentifier);
    for (const { index, 0: key } of text.matchAll(PRIVATE_KEY)) spans.push([index, index + key.length]);
    for (const { value, start } of credentialsIn(text)) spans.push([start, start + value.length]);
    for (const { name, value, start } of assignmentsIn(text)) {
      const isCertain =
        CERTAIN_NAME.test(name) && text[start - 1] === "=" && !/^\d+$/.test(value) && !isCode({ name, value });
      if (isCertain || this.#secrets.has(value)) spans.push([start, start + value.length]);
    }
    return withoutSpans(text, spans);
  }

  /**
   * A copy of plain data with its texts redacted. Numbers and identifiers keep their values, so that the password
   * "pass" cannot change an outcome. An object that occurs twice is copied once.
   */
  data<Value>(value: Value): Value {
    const copies = new Map<object, unknown>();
    const words = new Map<string, string>();
    const unquoted = (text: string): string => {
      if (!words.has(text)) words.set(text, this.text(text, /^[\w./@=+:,-]*$/.test(text)));
      return words.get(text) as string;
    };
    const copy = (node: unknown, isQuote: boolean): unknown => {
      if (typeof node === "string") return isQuote ? this.text(node) : unquoted(node);
      if (typeof node !== "object" || node === null) return node;
      if (!copies.has(node)) copies.set(node, copyObject(node, isQuote));
      return copies.get(node);
    };
    const copyObject = (node: object, isQuote: boolean): unknown => {
      if (node instanceof Map) return new Map(copy([...node], isQuote) as [unknown, unknown][]);
      if (Array.isArray(node))
        return node.map((item, i) =>
          copy(typeof item === "string" ? this.#named(item, ...namedWord(node, i)) : item, isQuote),
        );
      if (![Object.prototype, null].includes(Object.getPrototypeOf(node))) return node;
      const fields = Object.entries(node).map(([key, field]) => {
        if (!isQuote && isIdentity(key, field)) return [key, field];
        const isScalar = typeof field === "string" || typeof field === "number";
        const shown = isScalar ? this.#named(field, key, String(field)) : field;
        return [unquoted(key), copy(shown, isQuote || QUOTING_FIELD.test(key))];
      });
      return Object.fromEntries(fields);
    };
    return copy(value, false) as Value;
  }

  /** Replaces the `value` at the end of `item`, however short it is, if it is a secret beside its name. */
  #named(item: string | number, name: string, value: string): string | number {
    const mayBeSecret = this.#secrets.has(value) || value.includes(":");
    const secret = mayBeSecret ? secretOf(name, value) : null;
    return secret !== null && this.#secrets.has(secret) ? String(item).slice(0, -secret.length) + REDACTED : item;
  }

  #knownSpans(text: string, isIdentifier: boolean): Span[] {
    return [...this.#spellings].flatMap((secret) => (isIdentifier && isPlainWord(secret) ? [] : spansOf(secret, text)));
  }
}

function isIdentity(key: string, field: unknown): boolean {
  return typeof field === "string" && IDENTITY_FIELD.test(key) && IDENTITY_VALUE.test(field);
}

/** Whether one of our own identifiers could contain the secret by chance. */
function isPlainWord(secret: string): boolean {
  return /^([a-z-]{1,16}|[A-Z]{1,12}|\d{1,8})$/.test(secret);
}

/** How a secret looks in JSON, a shell, YAML, HTML, a URL and base64, and in output that is recorded line by line. */
function spellingsOf(secret: string): readonly string[] {
  const bytes = Buffer.from(secret);
  const inJson = (text: string): string => JSON.stringify(text).slice(1, -1);
  // Headlines and reasons collapse the white space of what they quote.
  const collapsed = secret.replaceAll(/\s+/g, " ").trim();
  const quoted = [secret, inJson(secret), secret.replaceAll("'", "''")];
  const pieces = [...secret.split(/\p{Cc}/u).map((line) => line.trim()), bytes.toString("base64").replace(/=+$/, "")];
  return [
    ...quoted.flatMap((text) => [text, inJson(text), text.replaceAll("'", "'\\''")]),
    secret.trim(),
    collapsed,
    ...[secret, collapsed].flatMap(remnantInSite),
    escapeHtml(secret),
    encodeURIComponent(bytes.toString()),
    secret.replace(/(%[\da-f]{2})+/gi, (escaped) => Buffer.from(escaped.replaceAll("%", ""), "hex").toString()),
    ...pieces.filter((piece) => piece.length >= DISTINCT_MIN_LENGTH),
  ].filter((spelling) => spelling.length >= WORD_MIN_LENGTH);
}

/** What the site of a crash, which masks numbers and paths, still shows of a secret in its signature. */
function remnantInSite(secret: string): readonly string[] {
  const site = siteOf(secret);
  return site.replace(/PATH|\bN\b|\W/g, "").length >= REMNANT_MIN_LENGTH ? [site] : [];
}

/** Where the text has the secret, or what a limit on its length has left of the secret. */
function spansOf(secret: string, text: string): readonly Span[] {
  const spans: Span[] = [];
  const isDistinct = secret.length >= DISTINCT_MIN_LENGTH;
  const mayBeCut = text.length >= CUT_TEXT_MIN_LENGTH;
  const head = secret.slice(0, WORD_MIN_LENGTH);
  for (let start = text.indexOf(head); start >= 0; start = text.indexOf(head, start + 1)) {
    let end = start + head.length;
    while (end < text.length && text[end] === secret[end - start]) end++;
    const isWhole = end - start === secret.length;
    const isAtLimit = mayBeCut && end === text.length && !isInFinalUserName(text, start);
    const isCut = text[end] === "…" || text.startsWith("..", end) || isAtLimit;
    if ((isWhole || isCut) && (isDistinct || isWholeWord(text, start, end))) spans.push([start, end]);
  }
  const tailStart = mayBeCut ? secret.indexOf(text.slice(0, DISTINCT_MIN_LENGTH)) : -1;
  if (tailStart > 0 && text.startsWith(secret.slice(tailStart))) spans.push([0, secret.length - tailStart]);
  return spans;
}

function isInFinalUserName(text: string, start: number): boolean {
  const match = FINAL_USER_NAME.exec(text);
  return match !== null && match.index < start;
}

/** A part of "app.test.js" or of "0.1234" is not a whole word. */
function isWholeWord(text: string, start: number, end: number): boolean {
  return !/\w[.-]?$/.test(text.slice(Math.max(0, start - 2), start)) && !/^[.-]?\w/.test(text.slice(end, end + 2));
}

/** Spans that overlap become one marker, so that neither secret leaves a piece of the other. */
function withoutSpans(text: string, spans: readonly Span[]): string {
  let result = "";
  let position = 0;
  for (const [start, end] of spans.toSorted((a, b) => a[0] - b[0])) {
    if (start >= position) result += text.slice(position, start) + REDACTED;
    position = Math.max(position, end);
  }
  return result + text.slice(position);
}
