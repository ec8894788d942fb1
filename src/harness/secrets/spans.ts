/** The forms that a secret takes in a text, and the replacing of those parts of the text. */

import { escapeHtml } from "../../base/escape-html.ts";
import { siteOf } from "../model/failure.ts";
import { REDACTED } from "./find.ts";

/** A shorter secret, such as "1", is replaced only beside its name. */
export const WORD_MIN_LENGTH = 4;
/** A shorter secret, such as "root", is replaced only as a whole word. */
export const DISTINCT_MIN_LENGTH = 8;
/** Fewer letters, such as the "https" that a crash's site leaves of a URL, give nothing of a secret away. */
const REMNANT_MIN_LENGTH = 6;

export type Span = readonly [start: number, end: number];

/** How a secret looks in JSON, a shell, YAML, HTML, a URL and base64, and in output that is recorded line by line. */
export function spellingsOf(secret: string): readonly string[] {
  const bytes = Buffer.from(secret);
  const base64 = bytes.toString("base64").replace(/=+$/, "");
  // Most values have nothing to escape, and a file may have many thousands.
  if (/^[\w.-]+$/.test(secret))
    return [secret, ...remnantInSite(secret), ...(base64.length >= DISTINCT_MIN_LENGTH ? [base64] : [])].filter(
      (spelling) => spelling.length >= WORD_MIN_LENGTH,
    );
  const inJson = (text: string): string => JSON.stringify(text).slice(1, -1);
  // Headlines and reasons collapse the white space of what they quote.
  const collapsed = secret.replaceAll(/\s+/g, " ").trim();
  const inAscii = inJson(secret).replace(/[^ -~]/g, (unit) => `\\u${hexOf(unit).toLowerCase().padStart(4, "0")}`);
  const inSingleQuotes = inJson(secret).replaceAll('\\"', '"');
  const quoted = [secret, inJson(secret), secret.replaceAll("'", "''")];
  const pieces = [...secret.split(/\p{Cc}/u).map((line) => line.trim()), base64];
  const spellings = [
    ...quoted.flatMap((text) => [text, inJson(text), text.replaceAll("'", "'\\''")]),
    secret.trim(),
    collapsed,
    ...[secret, collapsed].flatMap(remnantInSite),
    escapeHtml(secret),
    // Go's JSON escapes the characters of HTML.
    inJson(secret).replace(/[<>&]/g, (character) => `\\u00${hexOf(character).toLowerCase()}`),
    // Python's JSON escapes all but ASCII, PHP's also slashes, and that of .NET also most punctuation.
    ...[inAscii, inAscii.replaceAll("/", "\\/")],
    inJson(secret).replace(/\\"|[<>&'+`]|[^ -~]/g, (text) => `\\u${hexOf(text.slice(-1)).padStart(4, "0")}`),
    // Python and Node print a string in single quotes.
    ...[inSingleQuotes, inSingleQuotes.replaceAll("'", "\\'")],
    ...spellingsBeyondAscii(secret, bytes),
    ...spellingsInUrl(bytes.toString()),
    secret.replace(/(%[\da-f]{2})+/gi, (escaped) => Buffer.from(escaped.replaceAll("%", ""), "hex").toString()),
    ...pieces.filter((piece) => piece.length >= DISTINCT_MIN_LENGTH),
  ];
  return [...new Set(spellings)].filter((spelling) => spelling.length >= WORD_MIN_LENGTH);
}

/** What becomes of other characters in a program that takes UTF-8 for Latin-1 or the reverse, or that prints bytes. */
function spellingsBeyondAscii(secret: string, bytes: Buffer): readonly string[] {
  if (bytes.length === secret.length) return [];
  const inLatin1 = [secret, bytes.toString("latin1")];
  const escaped = (text: string): string => text.replace(/[\x80-\xff]/g, (byte) => `\\x${hexOf(byte).toLowerCase()}`);
  const misread = /[\u0100-\uffff]/.test(secret) ? [] : [Buffer.from(secret, "latin1").toString()];
  return [...inLatin1, ...inLatin1.map(escaped), ...misread];
}

/** Libraries differ in the punctuation that they escape, in how they write a space, and in the case of the digits. */
function spellingsInUrl(secret: string): readonly string[] {
  const component = encodeURIComponent(secret);
  const escaping = (marks: RegExp): string => component.replace(marks, (mark) => `%${hexOf(mark)}`);
  const strict = escaping(/[!'()*]/g);
  return [component, strict, strict.replaceAll("%2F", "/"), escaping(/[!'()~]/g), encodeURI(secret)]
    .flatMap((text) => [text, text.replaceAll("%20", "+")])
    .flatMap((text) => [text, text.replace(/%../g, (escaped) => escaped.toLowerCase())]);
}

function hexOf(character: string): string {
  return character.charCodeAt(0).toString(16).toUpperCase();
}

/** What the site of a crash, which masks numbers and paths, still shows of a secret in its signature. */
function remnantInSite(secret: string): readonly string[] {
  const site = siteOf(secret);
  return site.replace(/PATH|\bN\b|\W/g, "").length >= REMNANT_MIN_LENGTH ? [site] : [];
}

/**
 * A part of "app.test.js" or of "0.1234" is not a whole word. The value in "-pVALUE" is one, and so is a word after an
 * escaped line break or a terminal's colour code.
 */
export function isWholeWord(text: string, start: number, end: number): boolean {
  const before = text.slice(Math.max(0, start - 4), start);
  const isAtStart = !/\w[.-]?$/.test(before) || /((^|[^\w-])-[A-Za-z]|\\[nrt]|[[;]\d\d?m)$/.test(before);
  return isAtStart && !/^[.-]?\w/.test(text.slice(end, end + 2));
}

/** Spans that overlap become one marker, so that neither secret leaves a piece of the other. */
export function withoutSpans(text: string, spans: readonly Span[]): string {
  let result = "";
  let position = 0;
  for (const [start, end] of spans.toSorted((a, b) => a[0] - b[0])) {
    if (start >= position) result += text.slice(position, start) + REDACTED;
    position = Math.max(position, end);
  }
  return result + text.slice(position);
}
