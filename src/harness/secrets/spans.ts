/** Finds a secret in a text, also where it is escaped, encoded or cut short. */

import { escapeHtml } from "../../base/escape-html.ts";
import { siteOf } from "../model/failure.ts";
import { REDACTED } from "./find.ts";

/** A shorter secret, such as "1", is replaced only beside its name. */
export const WORD_MIN_LENGTH = 4;
/** A shorter secret, such as "root", is replaced only as a whole word. */
export const DISTINCT_MIN_LENGTH = 8;
/** A text of this length may have been cut off without an ellipsis. */
const CUT_TEXT_MIN_LENGTH = 200;
/** Fewer letters, such as the "https" that a crash's site leaves of a URL, give nothing of a secret away. */
const REMNANT_MIN_LENGTH = 6;
/** Matches a text that ends on a user's name. The name is public, even if the password begins with it. */
const FINAL_USER_NAME = /\buser(name)?[ =][\w.@-]+$/;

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

/** Where the text has the secret, or what a limit on its length has left of the secret. */
export function spansOf(secret: string, text: string): readonly Span[] {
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
