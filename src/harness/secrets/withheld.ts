/**
 * The values that the allow-list withholds. Most of them are no secrets, so the ordinary ones among them must not
 * vanish from every sentence. Each is replaced in its own place in a plan or a command line, and beyond that:
 *
 * - one that is distinctive, such as "k7Fq2x", is replaced in every text, as are its distinctive pieces;
 * - one or two ordinary words, such as "INFO", are replaced beside their name, and if they are long, also in what an
 *   application printed;
 * - an application's short phrase, such as "no leader is known" or "DeadlineExceeded", is treated as a long word.
 */
import { existsSync } from "node:fs";
import { isAbsolute } from "node:path";
import { REDACTED } from "./find.ts";
import { Matcher } from "./matcher.ts";
import { DISTINCT_MIN_LENGTH, isWholeWord, type Span, spellingsOf, withoutSpans } from "./spans.ts";
import { type ScreenedValue, screenedValuesOfSetting } from "./supplied.ts";

const ENTRIES_MAX = 100_000;
/** A shorter value or piece, such as "v2" or "utf8", would turn up by chance. */
const PIECE_MIN_LENGTH = 5;
const ORDINARY_WORD = /^([A-Z]?[a-z]{1,16}|[A-Z]{1,16})$/;
const VERSION = /^v?\d{1,2}\.\d{1,2}\.\d{1,2}$/;
/** A date, a time, or one of the pieces into which a timestamp falls. */
const TIME =
  /^(?=.{5})(?!\d+$)(\d{4}-\d\d-\d\d[T ]?)?(\d\d(:\d\d){0,2})?(\.\d{1,9}|\d{1,7}(?=Z))?(Z|[+-]\d\d(:?\d\d)?)?$/;
const LOOPBACK = /^([a-z]{2,5}:)?(\/\/)?(127\.0\.0\.1|0\.0\.0\.0|localhost|\[::1\])(:\d{1,5})?\/?$/;
/** More words than these are likelier to be a passphrase than a part of one of our sentences. */
const PHRASE = /^([A-Za-z]+([,:;]? [A-Za-z]+){2,4}|([a-z]{2,16}|[A-Z][a-z]{1,16})([A-Z][a-z]{1,16}){1,2})$/;
/** Our messages name etcd's methods, and so may the arguments of a store or of its proxy. */
const ETCD_METHOD =
  /^(HashKV|RangeStream|DeleteRange|MoveLeader|Lease(Grant|Revoke|KeepAlive|TimeToLive|Leases)|Auth(Enable|Disable|Status)|(Member|User|Role)(Add|Get|List|Remove|Delete|Update|Promote|ChangePassword|(Grant|Revoke)(Role|Permission)))$/;
/** The options after which an interpreter takes a program's text. */
const EVALUATES = /^(-[ecp]|--eval)$/;
/** Few words have five consonants in a row, and most random letters do. */
const UNPRONOUNCEABLE = /[^aeiouy]{5}/i;
/** The form of our own identifiers, such as "member-exited", "put.steady.p99" and "exitCode". */
const OWN_IDENTIFIER = /^[a-z]+([-.][a-z]+|[A-Z][a-z]+)*([-.][np]\d+)?$/;
/** Matches an application's setting on a command line: its option, its path, and its value in quotes or without. */
const SETTING =
  /(?:(--vary)[ =]|-set[ =]|(?='))(?:'(apps[^\s=']*)=((?:[^']|'\\'')*)(?:'|$)|(apps[^\s=']*)=([^\s'"`]+))/dg;

/** Match the value of `NAME=VALUE` in a list with semicolons or with spaces, and the password of `NAME:PASSWORD@`. */
const FIELDS = [/=([^;\n]+)/g, /=(\S+)/g, /:(?!\/\/)(\S{1,256})@/g];
const JSON_STRING = /"(?:[^"\\\p{Cc}]|\\["\\/bfnrt]|\\u[\da-fA-F]{4})*"/gu;

/** What stands for a withheld value of `--vary`. */
const NUMBERED = new RegExp(`^${REDACTED} \\(\\d+\\)$`);

/** A value that is replaced only between two texts. */
export interface Quotation {
  readonly before: string;
  readonly value: string;
  readonly after: string;
}

/** Whether the text could be a part of any sentence. */
export function isOrdinary(text: string): boolean {
  if ([VERSION, TIME, LOOPBACK, ETCD_METHOD].some((pattern) => pattern.test(text))) return true;
  const words = text.split(/[-_./: ]+/).filter((word) => word !== "");
  return words.length <= 2 && words.every((word) => ORDINARY_WORD.test(word) && !UNPRONOUNCEABLE.test(word));
}

/** Whether the text is a few ordinary words, with spaces or in camel case, which our own sentences could contain. */
export function isPhrase(text: string): boolean {
  const isWord = (word: string): boolean => isOrdinary(word) && /[aeiouy]/i.test(word);
  return PHRASE.test(text) && text.split(/\W+|(?<=[a-z])(?=[A-Z])/).every(isWord);
}

/** The value and those of its pieces that a program might print alone, such as the password in a connection string. */
export function piecesOf(value: string): readonly string[] {
  const pieces = [/\n/, /["']/, /[\s"']/, /[\s"'`:@=,;&?|\\()[\]{}<>]/, /[^\p{L}\d+_-]/u].flatMap((separator) =>
    value.split(separator).map((piece) => piece.trim()),
  );
  // A password may contain the separators itself.
  const fields = FIELDS.flatMap((pattern) => [...value.matchAll(pattern)].map(([, field]) => field as string));
  pieces.push(...fields, ...(value.match(JSON_STRING) ?? []).map((literal) => JSON.parse(literal) as string));
  const isOfInterest = (piece: string): boolean => /\p{L}|^\d{14,}$/u.test(piece) && !/^(--|[${])/.test(piece);
  // Every other URL has the same scheme.
  const schemes = new Set(value.match(/\b[a-z]{1,8}(?=:\/\/)/g));
  return [...new Set([value, ...pieces.filter(isOfInterest)])].filter(
    (piece) => piece.length >= PIECE_MIN_LENGTH && !schemes.has(piece),
  );
}

/**
 * The words in a program's strings that may be secrets. The rest of its text is code, and the messages that it prints.
 */
function constantsOf(program: string): readonly string[] {
  const strings = program.match(/"[^"\n]*"|'[^'\n]*'|`[^`]*`/g) ?? [];
  return strings
    .flatMap((text) => piecesOf(text.slice(1, -1)))
    .filter((piece) => !/\s/.test(piece) && !isOrdinary(piece));
}

export class WithheldValues {
  /** What is published of each screened value. */
  readonly #shown = new Map<string, string>();
  readonly #spellings = new Matcher();
  readonly #longWords = new Matcher();
  /** The values with the texts around them, and where in each of those a value is. */
  readonly #quotations = new Matcher();
  readonly #placesInQuotations = new Map<string, readonly Span[]>();
  readonly #entriesMax: number;

  constructor(entriesMax: number = ENTRIES_MAX) {
    this.#entriesMax = entriesMax;
  }

  /** `published` has the names that reports show anyway. Throws `RangeError` beyond its limit of entries. */
  add({ value, name, path, withheld }: ScreenedValue, published = ""): void {
    if (value.includes(REDACTED)) return;
    const spans = withheld.map(({ start, text }): Span => [start, start + text.length]);
    const shown = withoutSpans(value, spans);
    if (spans.length > 0 || !this.#shown.has(value)) this.#shown.set(value, shown);
    for (const { text, start } of withheld) {
      const ownName =
        /([\w.-]+[= ]|(?<!\S)-[A-Za-z])["']?$/.exec(value.slice(Math.max(0, start - 100), start))?.[0] ?? "";
      const names = start > 0 ? [ownName] : ["=", ": ", " ", '="', '":"', '": "'].map((sign) => name + sign);
      if (start > 0 ? /^-|=/.test(ownName) : name !== "")
        for (const before of names) this.addQuotation({ before, value: text, after: "" });
      // Our own outputs name folders of this host, and a path that exists is no password.
      if (isAbsolute(text) && existsSync(text)) continue;
      const isProgram = start === 0 && EVALUATES.test(name) && /\w\(.*\)/s.test(text) && /["'`\s]/.test(text);
      const pieces = isProgram ? [text, ...constantsOf(text)] : piecesOf(text);
      const isPublished = (piece: string): boolean =>
        published.includes(piece) || (piece !== text && shown.includes(piece));
      for (const piece of pieces.filter((each) => !isPublished(each))) {
        // Only an application's output is searched for words, so the phrases of a store's command stay distinctive.
        if (path[0] === "apps" && isPhrase(piece)) {
          this.#longWords.add(piece);
          this.#addSpellings(spellingsOf(piece).filter((spelling) => spelling !== piece));
        } else if (!isOrdinary(piece)) this.addDistinctive(piece);
        else if (piece.length >= DISTINCT_MIN_LENGTH && (piece === text || /^[A-Z][a-z]+$|^[a-z]{13,}$/.test(piece)))
          this.#longWords.add(piece);
      }
    }
  }

  /** Throws `RangeError` beyond its limit of entries. */
  addDistinctive(value: string): void {
    this.#addSpellings(spellingsOf(value).filter((spelling) => spelling === value || !isOrdinary(spelling)));
  }

  /** Adds a value that is replaced only in what an application has printed. */
  addWord(value: string): void {
    this.#requireRoom();
    this.#longWords.add(value);
  }

  #addSpellings(spellings: readonly string[]): void {
    this.#requireRoom();
    for (const spelling of spellings) this.#spellings.add(spelling);
  }

  /** Throws `RangeError` beyond its limit of entries. */
  addQuotation({ before, value, after }: Quotation): void {
    this.#requireRoom();
    if (value === "") return;
    const whole = before + value + after;
    const [start, end] = [before.length, before.length + value.length];
    const others = this.#placesInQuotations.get(whole)?.filter((place) => place[0] !== start || place[1] !== end);
    this.#placesInQuotations.set(whole, [...(others ?? []), [start, end]]);
    this.#quotations.add(whole);
  }

  /** Whether the value of `--set PATH=TEXT`, or of `--vary` if `isList`, has nothing to withhold. */
  allowsSetting(path: string, text: string, isList = false): boolean {
    const isShown = ({ value, withheld }: ScreenedValue): boolean =>
      this.#shown.has(value) ? this.#shown.get(value) === value : withheld.length === 0;
    return screenedValuesOfSetting(path, text, isList).every(isShown);
  }

  /** What is published of a command or of a map of variables. Anything else is returned as it is. */
  shownIn(field: unknown): unknown {
    const shown = (value: unknown): unknown => (typeof value === "string" ? (this.#shown.get(value) ?? value) : value);
    if (typeof field !== "object" || field === null || this.#shown.size === 0) return field;
    if (Array.isArray(field)) return field.map(shown);
    return Object.fromEntries(Object.entries(field).map(([name, value]) => [name, shown(value)]));
  }

  /** What is published of a field whose key may be the path of a setting, as in a combination of `--vary`. */
  shownAt(key: string, field: unknown): unknown {
    if (!key.startsWith("apps.") || typeof field !== "string" || NUMBERED.test(field)) return field;
    return this.allowsSetting(key, field) ? field : REDACTED;
  }

  spansIn(text: string, isIdentifier: boolean): readonly Span[] {
    const spans = isIdentifier && OWN_IDENTIFIER.test(text) ? [] : this.distinctiveSpansIn(text);
    for (const [at, until] of this.#quotations.wholeSpansIn(text))
      for (const [start, end] of this.#placesInQuotations.get(text.slice(at, until)) as readonly Span[])
        if (at + end < until || !/\w/.test(text[until] ?? "")) spans.push([at + start, at + end]);
    return spans;
  }

  /** The withheld values of `--set`. A stored command line may have one that its plan no longer shows. */
  settingSpansIn(text: string): readonly Span[] {
    const spans: Span[] = [];
    if (!text.includes("apps")) return spans;
    for (const match of text.matchAll(SETTING)) {
      const group = match[2] === undefined ? 4 : 2;
      const value = (match[group + 1] as string).replaceAll("'\\''", "'");
      if (!this.allowsSetting(match[group] as string, value, match[1] !== undefined))
        spans.push(match.indices?.[group + 1] as Span);
    }
    return spans;
  }

  distinctiveSpansIn(text: string): Span[] {
    return this.#spellings.spansIn(text);
  }

  /** Where a text that an application printed has a withheld word, which stays in all other texts. */
  wordSpansIn(text: string): readonly Span[] {
    return this.#longWords.spansIn(text).filter((span) => isWholeWord(text, ...span));
  }

  /** To forget a value would be to publish it. */
  #requireRoom(): void {
    if (this.#spellings.size + this.#longWords.size + this.#quotations.size >= this.#entriesMax)
      throw new RangeError(`cannot withhold more than ${this.#entriesMax} values`);
  }
}
