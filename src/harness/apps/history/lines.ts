/** Splits an application's output into lines at a bounded rate, and matches them against a plan's patterns. */
import { stripVTControlCharacters } from "node:util";
import type { LinePattern } from "../model/checks.ts";

export interface LineLimits {
  readonly lineBytes: number;
  /** Each line counts as at least `LINE_COST_BYTES`. */
  readonly bytesPerSecond: number;
}

const LINE_COST_BYTES = 100;
const NEWLINE = 10;

/** Yields whole lines. Output beyond the limits is discarded unread, so that a flood cannot stall the harness. */
export class LineSplitter {
  readonly #limits: LineLimits;
  #pending: Buffer[] = [];
  #pendingBytes = 0;
  /** The start of the current line was discarded. */
  #isTorn = false;
  #second = 0;
  #spentBytes = 0;

  constructor(limits: LineLimits) {
    this.#limits = limits;
  }

  /** The lines that `chunk` completes, with a null wherever output was discarded. */
  *split(chunk: Buffer, atNs: number): Generator<string | null> {
    const second = Math.floor(atNs / 1e9);
    if (second !== this.#second) [this.#second, this.#spentBytes] = [second, 0];
    for (let start = 0; start < chunk.length;) {
      const isFlooded = this.#spentBytes >= this.#limits.bytesPerSecond;
      const newline = isFlooded ? -1 : chunk.indexOf(NEWLINE, start);
      const part = chunk.subarray(start, newline < 0 ? chunk.length : newline);
      start += part.length + 1;
      this.#spentBytes += Math.max(part.length, LINE_COST_BYTES);
      if (isFlooded || this.#pendingBytes + part.length > this.#limits.lineBytes) {
        this.rest();
        this.#isTorn = part.at(-1) !== NEWLINE;
        yield null;
      } else if (!this.#isTorn) {
        this.#pending.push(Buffer.from(part));
        this.#pendingBytes += part.length;
        if (newline >= 0) yield this.rest().replace(/\r$/, "");
      }
      if (newline >= 0) this.#isTorn = false;
    }
  }

  /** Removes and returns the text after the last newline. */
  rest(): string {
    const text = Buffer.concat(this.#pending).toString();
    [this.#pending, this.#pendingBytes, this.#isTorn] = [[], 0, false];
    return text;
  }
}

/** Looks up a named group of the match, or else a field of the JSON line. A dot leads into a nested object. */
export type Fields = (name: string) => unknown;

/** Returns a function that gives the fields of a line that matches, and null for any other. */
export function matcherOf(pattern: LinePattern | undefined): (line: string) => Fields | null {
  if (pattern === undefined) return () => null;
  if (typeof pattern === "string") {
    const expression = new RegExp(pattern);
    return (line) => {
      const match = expression.exec(line);
      return match === null ? null : (name) => match.groups?.[name];
    };
  }
  const expressions = Object.entries(pattern).map(([field, source]) => [field, new RegExp(source)] as const);
  return (line) => {
    const object = objectOf(line);
    const groups = new Map<string, unknown>();
    for (const [field, expression] of expressions) {
      const text = scalarText(fieldOf(object, field));
      const match = text === undefined ? null : expression.exec(text);
      if (match === null) return null;
      for (const [name, value] of Object.entries(match.groups ?? {})) groups.set(name, value);
    }
    return (name) => groups.get(name) ?? fieldOf(object, name);
  };
}

/** Returns a function that says what in the format of a line kept it from matching any of `patterns`, if anything. */
export function formatHinterOf(...patterns: (LinePattern | undefined)[]): (line: string) => string | undefined {
  const matchers = patterns.map(matcherOf);
  const expectsJson = patterns.some((pattern) => typeof pattern === "object");
  const matches = (line: string): boolean => matchers.some((matcher) => matcher(line) !== null);
  return (line) => {
    if (expectsJson && line === "{") return "the output has indented JSON, and an object must be on one line";
    const isColoured = line.includes("\u001b") && !matches(line) && matches(stripVTControlCharacters(line));
    return isColoured ? "a line would match without its colour codes" : undefined;
  };
}

/** A string, number or boolean as text. Undefined for anything else, and for an integer that JSON.parse has rounded. */
export function scalarText(value: unknown): string | undefined {
  if (Number.isInteger(value) && !Number.isSafeInteger(value)) return undefined;
  return ["string", "number", "boolean"].includes(typeof value) ? String(value) : undefined;
}

/** A JSON object, given as such or as text; null for anything else. */
export function objectOf(value: unknown): Readonly<Record<string, unknown>> | null {
  if (typeof value !== "string")
    return typeof value === "object" && !Array.isArray(value) ? (value as Record<string, unknown> | null) : null;
  try {
    return value.trimStart().startsWith("{") ? JSON.parse(value) : null;
  } catch {
    return null;
  }
}

function fieldOf(object: Readonly<Record<string, unknown>> | null, name: string): unknown {
  if (object === null) return undefined;
  if (Object.hasOwn(object, name)) return object[name];
  const dot = name.indexOf(".");
  return dot < 0 ? undefined : fieldOf(objectOf(fieldOf(object, name.slice(0, dot))), name.slice(dot + 1));
}
