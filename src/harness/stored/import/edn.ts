/**
 * A streaming reader for EDN as Clojure prints it, including records and tagged literals. It evaluates nothing. It also
 * reads JSON, which differs only in its atoms and colons, and so gets the same line numbers, limits and exact integers.
 */
import { excerpt } from "../../history/imported.ts";
import { ImportError, type LineParser, OPERATION_MAX_CHARACTERS } from "./input.ts";

/**
 * A scalar as canonical text (`nil`, `1`, `:ok`, `"a"`, `#uuid "…"`), so that equal values are equal strings, or a
 * collection.
 */
export type Edn = string | EdnCollection;

interface EdnCollection {
  /** Lists count as vectors, as in Clojure's equality. */
  readonly kind: "vector" | "map" | "set";
  /** For a map, keys and values alternate. */
  readonly items: Edn[];
}

/** An unfinished form: a collection, or a tag or `#_` that applies to the next form. */
type Open = { readonly line: number } & (
  | { readonly collection: EdnCollection; readonly closer: string }
  | { readonly prefix: string }
);

const DEPTH_MAX = 100;
const DISCARD = "#_";
/** Whitespace or a comment. */
const BLANK = /[\s,]+|;.*/sy;
const JSON_BLANK = /[\s,:]+/y;
/** An opening or closing token, or an atom. Every character that is not blank starts one of them. */
const TOKEN = /#[{_]|#?"|[[\](){}]|\\?.[^\s,;"[\](){}]*/sy;
const JSON_TOKEN = /["[\]{}]|[^\s,:"[\]{}]+/y;
const JSON_ATOM = /^(?:null|true|false|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?)$/;
/** A whole string that is its own canonical text, because it has printable ASCII alone, and no escape. */
const PLAIN_STRING = /"[ !#-[\]-~]*"/y;
const STRING_STOP = /["\\]/g;
const OPENERS: ReadonlyMap<string, readonly [EdnCollection["kind"], closer: string]> = new Map([
  ["[", ["vector", "]"]],
  ["(", ["vector", ")"]],
  ["{", ["map", "}"]],
  ["#{", ["set", "}"]],
]);
const ESCAPES: Readonly<Record<string, string>> = { n: "\n", t: "\t", r: "\r", b: "\b", f: "\f" };

export type Notation = "EDN" | "JSON";

export class EdnReader implements LineParser {
  readonly #emit: (form: Edn, line: number) => void;
  readonly #unwraps: boolean;
  readonly #notation: Notation;
  readonly #open: Open[] = [];
  /** The top-level vector whose elements are being emitted. */
  #outer: { readonly closer: string; readonly line: number } | null = null;
  /** The string being read, with its escapes still in place. */
  #string: { raw: string; readonly line: number } | null = null;
  #formCharacters = 0;
  #endsInVector = false;

  /**
   * `emit` receives each top-level form and its first line. With `unwraps`, it receives the elements of a top-level
   * vector instead of the vector, which is never held in memory.
   */
  constructor(emit: (form: Edn, line: number) => void, unwraps: boolean, notation: Notation = "EDN") {
    this.#emit = emit;
    this.#unwraps = unwraps;
    this.#notation = notation;
  }

  /** Whether the last form that was emitted is an element of a top-level vector. */
  get endsInVector(): boolean {
    return this.#endsInVector;
  }

  line(text: string, number: number): void {
    for (let at = 0; at < text.length;) at = this.advance(text, at, number);
    if (this.#string !== null) this.#string.raw += "\n";
    this.#count(1);
  }

  /** Reads one token of a line, starting at offset `at`. Returns the offset after it. */
  advance(text: string, at: number, line: number): number {
    const next = this.#string === null ? this.#token(text, at, line) : this.#stringPart(this.#string, text, at);
    this.#count(next - at);
    return next;
  }

  end(): void {
    const unfinished = this.#open[0] ?? this.#string ?? this.#outer;
    if (unfinished !== null)
      throw new ImportError(`truncated: the ${this.#notation} form that starts here is never closed`, unfinished.line);
  }

  #count(characters: number): void {
    const form = this.#open[0] ?? this.#string;
    this.#formCharacters = form === null ? 0 : this.#formCharacters + characters;
    if (this.#formCharacters > OPERATION_MAX_CHARACTERS)
      throw new ImportError(`${this.#notation} form is larger than 16 MiB`, form?.line);
  }

  /** A history has millions of tokens, so their first characters tell them apart, and no match is allocated. */
  #token(text: string, at: number, line: number): number {
    const isJson = this.#notation === "JSON";
    const blankEnd = endOfMatch(isJson ? JSON_BLANK : BLANK, text, at);
    if (blankEnd > at) return blankEnd;
    const first = text[at];
    const plainEnd = first === '"' ? endOfMatch(PLAIN_STRING, text, at) : at;
    const end = plainEnd > at ? plainEnd : endOfMatch(isJson ? JSON_TOKEN : TOKEN, text, at);
    const token = text.slice(at, end);
    const opener = token.length <= 2 ? OPENERS.get(token) : undefined;
    if (plainEnd > at) this.#complete(token, line);
    else if (opener !== undefined) this.#begin(opener[0], opener[1], line);
    else if (token === "]" || token === ")" || token === "}") this.#close(token);
    else if (token === '"' || token === '#"') this.#string = { raw: "", line };
    else if (isJson) this.#complete(jsonAtom(token), line);
    else if (first === "#" && /^#[^#']/.test(token)) this.#push({ prefix: token, line });
    else this.#complete(canonicalAtom(token), line);
    return end;
  }

  #stringPart(string: { raw: string; readonly line: number }, text: string, at: number): number {
    STRING_STOP.lastIndex = at;
    const stop = STRING_STOP.exec(text);
    if (stop?.[0] !== '"') {
      const next = stop === null ? text.length : stop.index + 2;
      string.raw += text.slice(at, next);
      return next;
    }
    this.#string = null;
    this.#complete(JSON.stringify(unescaped(string.raw + text.slice(at, stop.index))), string.line);
    return stop.index + 1;
  }

  #begin(kind: EdnCollection["kind"], closer: string, line: number): void {
    if (this.#unwraps && kind === "vector" && this.#open.length === 0 && this.#outer === null)
      this.#outer = { closer, line };
    else this.#push({ collection: { kind, items: [] }, closer, line });
  }

  #push(open: Open): void {
    if (this.#open.push(open) > DEPTH_MAX)
      throw new ImportError(`${this.#notation} is nested deeper than ${DEPTH_MAX} levels`);
  }

  #close(closer: string): void {
    const open = this.#open.pop();
    if (open === undefined && this.#outer?.closer === closer) {
      this.#outer = null;
      return;
    }
    if (open === undefined || "prefix" in open || open.closer !== closer)
      throw new ImportError(`invalid ${this.#notation}: unexpected ${closer}`);
    if (open.collection.kind === "map" && open.collection.items.length % 2 === 1)
      throw new ImportError(`invalid ${this.#notation}: a map has a key without a value`, open.line);
    this.#complete(open.collection, open.line);
  }

  #complete(form: Edn, line: number): void {
    const parent = this.#open.at(-1);
    if (parent === undefined) {
      this.#endsInVector = this.#outer !== null;
      this.#emit(form, line);
    } else if ("collection" in parent) parent.collection.items.push(form);
    else {
      this.#open.pop();
      // A collection's tag is dropped, so that a record reads as a map.
      if (parent.prefix !== DISCARD)
        this.#complete(typeof form === "string" ? `${parent.prefix} ${form}` : form, parent.line);
    }
  }
}

/** Reads the first form of `text`, and ignores the rest. Returns undefined if there is no complete form. */
export function firstForm(text: string): Edn | undefined {
  const forms: Edn[] = [];
  const reader = new EdnReader((form) => forms.push(form), false);
  for (let at = 0; at < text.length && forms.length === 0;) at = reader.advance(text, at, 0);
  return forms[0];
}

/** The canonical text of one scalar, in EDN or JSON. Returns null if `text` is anything else. */
export function scalarOf(text: string): string | null {
  const forms: Edn[] = [];
  const reader = new EdnReader((form) => forms.push(form), false);
  try {
    reader.line(text, 0);
    reader.end();
  } catch (error) {
    if (error instanceof ImportError) return null;
    throw error;
  }
  const [form] = forms;
  return forms.length !== 1 || typeof form !== "string" ? null : form.replace(/^null$/, "nil");
}

/** Formats a form for a message, shortened if it is long. */
export function showEdn(form: Edn): string {
  if (typeof form === "string") return excerpt(form);
  const items = form.items.map(showEdn).join(" ");
  return excerpt(form.kind === "vector" ? `[${items}]` : `${form.kind === "set" ? "#" : ""}{${items}}`);
}

/** The offset after the match of a sticky pattern at `at`, or `at` if there is none. */
function endOfMatch(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at;
  return pattern.test(text) ? pattern.lastIndex : at;
}

function jsonAtom(token: string): string {
  if (!JSON_ATOM.test(token)) throw new ImportError(`invalid JSON: unexpected ${excerpt(token)}`);
  return token === "null" ? "nil" : canonicalAtom(token);
}

/** Gives equal integers the same text: `+1`, `1N` and `1`. */
function canonicalAtom(token: string): string {
  return /^(?:[+-]\d+N?|\d+N)$/.test(token) ? token.replace(/^\+|^-(?=0N?$)|N$/g, "") : token;
}

function unescaped(raw: string): string {
  return raw.replace(/\\(?:u([\da-fA-F]{4})|(.))/gs, (_, code: string | undefined, character: string) =>
    code === undefined ? (ESCAPES[character] ?? character) : String.fromCharCode(Number.parseInt(code, 16)),
  );
}
