/**
 * Parses a configuration file's YAML into a small tree that preserves duplicate keys, with limits on depth and aliases.
 */
import { Composer, type CST, type Document, isAlias, isMap, isScalar, isSeq, Lexer, LineCounter, Parser } from "yaml";
import { ConfigError } from "./flags.ts";
import { CONFIG_FILE_MAX_BYTES } from "./table.ts";

export type Entry = readonly [key: string, value: YamlValue];
export type YamlValue =
  | { readonly kind: "scalar"; readonly value: unknown }
  | { readonly kind: "list"; readonly items: readonly YamlValue[] }
  | { readonly kind: "map"; readonly entries: readonly Entry[] };

const DEPTH_MAX = 16;
const TOO_DEEP = `nested more than ${DEPTH_MAX} levels deep`;
/** Maximum number of YAML aliases. Limited because resolving each one searches the whole document. */
const ALIASES_MAX = 100;

/** Returns one value per document, with aliases and merge keys (`<<`) expanded. Throws `ConfigError`. */
export function readYaml(text: string): readonly YamlValue[] {
  const lineCounter = new LineCounter();
  const documents = new Composer({ intAsBigInt: true, uniqueKeys: false }).compose(tokensOf(text, lineCounter), true);
  let aliases = 0;
  // Size budget in nodes plus characters. Only alias expansion can exhaust it.
  let budget = 4 * CONFIG_FILE_MAX_BYTES;
  const convert = (node: unknown, document: Document, depth: number): YamlValue => {
    if (depth > DEPTH_MAX) throw new ConfigError(TOO_DEEP);
    budget -= 1 + (isScalar(node) ? String(node.value).length : 0);
    if (budget < 0) throw new ConfigError("too large with its aliases expanded");
    const inner = (child: unknown): YamlValue => convert(child, document, depth + 1);
    if (isAlias(node)) {
      if (++aliases > ALIASES_MAX) throw new ConfigError(`more than ${ALIASES_MAX} aliases`);
      const target = node.resolve(document);
      if (target === undefined) throw new ConfigError(`*${node.source} is an alias without an anchor: quote the value`);
      return inner(target);
    }
    if (isSeq(node)) return { kind: "list", items: node.items.map(inner) };
    if (!isMap(node)) return { kind: "scalar", value: isScalar(node) ? node.value : null };
    return { kind: "map", entries: merged(node.items.map(({ key, value }) => [keyOf(inner(key)), inner(value)])) };
  };
  return Array.from(documents, (document) => {
    const [error] = document.errors;
    if (error === undefined) return convert(document.contents, document, 0);
    throw syntaxError(error.message, error.pos[0], lineCounter);
  });
}

/**
 * Tokenizes and checks the depth early, because composing recurses, and a stack overflow inside a regular expression
 * aborts the process.
 */
function* tokensOf(text: string, lineCounter: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lineCounter.addNewLine);
  lineCounter.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) {
      if (token.type === "error") throw syntaxError(token.message, token.offset, lineCounter);
      yield token;
    }
    // The 2 allows for the document and the current scalar, which are also on the parser's stack.
    if (parser.stack.length > DEPTH_MAX + 2) throw new ConfigError(TOO_DEEP);
  }
  yield* parser.end();
}

function syntaxError(message: string, offset: number, lineCounter: LineCounter): ConfigError {
  const { line, col } = lineCounter.linePos(offset);
  return new ConfigError(`${message} at line ${line}, column ${col}`);
}

/** A map's own keys override merged ones, and an earlier merged map overrides a later one. */
function merged(entries: readonly Entry[]): readonly Entry[] {
  const result = entries.filter(([key]) => key !== "<<");
  const keys = new Set(result.map(([key]) => key));
  const sources = entries.filter(([key]) => key === "<<").map(([, value]) => value);
  for (const source of sources.flatMap((value) => (value.kind === "list" ? value.items : [value]))) {
    if (source.kind !== "map") throw new ConfigError("<< can merge only maps");
    for (const entry of source.entries) if (!keys.has(entry[0])) result.push(entry);
    for (const [key] of source.entries) keys.add(key);
  }
  return result;
}

/**
 * Converts a value to flag text: a list is joined by commas, a map becomes JSON, and null or an empty collection
 * becomes "".
 */
export function textOf(value: YamlValue): string {
  if (value.kind === "scalar") return String(value.value ?? "");
  if (value.kind === "list") return value.items.map(textOf).join(",");
  return value.entries.length === 0 ? "" : jsonOf(value);
}

function jsonOf(value: YamlValue): string {
  if (value.kind === "list") return `[${value.items.map(jsonOf).join(",")}]`;
  if (value.kind === "map")
    return `{${value.entries.map(([key, inner]) => `${JSON.stringify(key)}:${jsonOf(inner)}`).join(",")}}`;
  return typeof value.value === "string" ? JSON.stringify(value.value) : String(value.value);
}

function keyOf(key: YamlValue): string {
  if (key.kind === "scalar") return textOf(key);
  throw new ConfigError(
    "a key must not be a list or a map: check for an unexpanded template placeholder such as {{ name }}",
  );
}
