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
    // Go's JSON escapes the characters of HTML.
    inJson(secret).replace(/[<>&]/g, (character) => `\\u00${hexOf(character).toLowerCase()}`),
    ...spellingsInUrl(bytes.toString()),
    secret.replace(/(%[\da-f]{2})+/gi, (escaped) => Buffer.from(escaped.replaceAll("%", ""), "hex").toString()),
    ...pieces.filter((piece) => piece.length >= DISTINCT_MIN_LENGTH),
  ].filter((spelling) => spelling.length >= WORD_MIN_LENGTH);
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

/** A part of "app.test.js" or of "0.1234" is not a whole word, but the value in "-pVALUE" is. */
export function isWholeWord(text: string, start: number, end: number): boolean {
  const before = text.slice(Math.max(0, start - 3), start);
  return (
    (!/\w[.-]?$/.test(before) || /(^|[^\w-])-[A-Za-z]$/.test(before)) && !/^[.-]?\w/.test(text.slice(end, end + 2))
  );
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
