/** Parses the input lines of `etcdctl txn`, such as `mod("key") > "0"` and `put key "value" --lease=12`. */
import type { Command } from "commander";
import { type Compared, compare, type Operator, op } from "../client/txn.ts";
import type { Compare, RequestOp } from "../proto/gen/etcdserverpb.ts";
import { optionValues, parseWords } from "./command-line.ts";
import { type DelOptions, delCommand, delRequest } from "./del.ts";
import { CommandError, ExitCode } from "./errors.ts";
import { type GetOptions, getCommand, getRequest } from "./get.ts";
import { type PutOptions, putCommand, putRequest } from "./put.ts";
import { characterOfByte, decodeLosslessly, encodeLosslessly } from "./raw-bytes.ts";
import { bytesOf } from "./text.ts";

/** A word in double quotes, in single quotes, or bare. `\s` would also split at spaces that Go leaves in a word. */
const WORD = /"[^"\\]*(?:\\.[^"\\]*)*"|'[^']*'|[^"' \t\n\f\r][^ \t\n\f\r]*/gs;
const ESCAPE = /\\([0-3][0-7]{2}|x[\da-fA-F]{2}|u[\da-fA-F]{4}|U[\da-fA-F]{8}|.)/gs;
const SHORT_ESCAPES: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
  "\\": "\\",
  '"': '"',
};

export function parseCompare(line: string): Compare {
  const match = /^(\w+)\(("(?:[^"\\]|\\.)*"|`[^`]*`)\)\s*(=|!=|<|>)\s*("(?:[^"\\]|\\.)*"|`[^`]*`)$/.exec(line);
  if (match === null) throw invalid(`malformed comparison: ${line}`);
  const [, target, key, operator, value] = match as unknown as [string, string, string, Operator, string];
  return compare(bytesOf(unquote(key)), parseTarget(line, target, unquote(value)), operator);
}

function parseTarget(line: string, name: string, value: string): Compared {
  const integer = (): number => {
    if (!/^-?\d+$/.test(value) || !Number.isSafeInteger(Number(value)))
      throw invalid(`invalid txn compare request: ${line}`);
    return Number(value);
  };
  switch (name.toLowerCase()) {
    case "ver":
    case "version":
      return { version: integer() };
    case "c":
    case "create":
      return { createRevision: integer() };
    case "m":
    case "mod":
      return { modRevision: integer() };
    case "val":
    case "value":
      return { value: bytesOf(value) };
    case "lease":
      if (!/^[0-9a-f]{1,16}$/i.test(value)) throw invalid(`invalid txn compare request: ${line}`);
      return { lease: BigInt.asIntN(64, BigInt(`0x${value}`)) };
    default:
      throw invalid(`malformed comparison: ${line} (unknown target ${name})`);
  }
}

/** Parses a get, put or del line, with that command's flags. */
export async function parseOperation(line: string): Promise<RequestOp> {
  const [name, ...words] = splitWords(line);
  switch (name) {
    case "get": {
      const { args, options } = parseFlags<GetOptions>(getCommand(), words);
      return op.range(getRequest(args, options));
    }
    case "put": {
      const { args, options } = parseFlags<PutOptions>(putCommand(), words);
      return op.put(await putRequest(args, options, () => Promise.reject(invalid(`invalid txn request: ${line}`))));
    }
    case "del": {
      const { args, options } = parseFlags<DelOptions>(delCommand(), words);
      return op.deleteRange(delRequest(args, options));
    }
    default:
      throw invalid(`invalid txn request: ${line}`);
  }
}

function parseFlags<Options>(
  command: Command,
  words: readonly string[],
): { args: readonly string[]; options: Options } {
  try {
    const line = parseWords(command, words);
    if (line.wantsHelp) throw invalid("unknown flag: --help");
    return { args: line.args, options: optionValues<Options>(command, line) };
  } catch (error) {
    throw invalid(`invalid txn request: ${(error as Error).message}`);
  }
}

/** Trims like Go's strings.TrimSpace. JavaScript's `trim` would also take U+FEFF from a key, and leave U+0085. */
export function trimSpace(line: string): string {
  let end = line.length;
  while (/\p{White_Space}/u.test(line.charAt(end - 1))) end--;
  return line.slice(0, end).replace(/^\p{White_Space}+/u, "");
}

/**
 * Splits a line as Go's etcdctl does. A quote is special only at the start of a word, where it is dropped if nothing
 * closes it. Double quotes allow escapes; single quotes are literal.
 */
export function splitWords(line: string): string[] {
  const words = line.match(WORD) ?? [];
  return words.map((word) => {
    if (word.startsWith('"')) return unquote(word);
    return word.startsWith("'") ? word.slice(1, -1) : word;
  });
}

/** Decodes a Go string literal: interpreted in double quotes, raw in backquotes. */
function unquote(literal: string): string {
  const inner = literal.slice(1, -1);
  if (literal.startsWith("`")) return inner;
  const text = inner.replace(ESCAPE, (_, code: string) => {
    const character = characterOfEscape(code);
    if (character === undefined) throw invalid(`invalid escape in ${literal}`);
    return character;
  });
  // Escaped bytes may add up to valid text, as "\xc3\xa9" does.
  return decodeLosslessly(encodeLosslessly(text));
}

/** `code` is what follows the backslash. Returns undefined if Go rejects it. */
function characterOfEscape(code: string): string | undefined {
  if (code.length === 1) return SHORT_ESCAPES[code];
  if (/^\d/.test(code)) return characterOfByte(Number.parseInt(code, 8));
  const number = Number.parseInt(code.slice(1), 16);
  if (code.startsWith("x")) return characterOfByte(number);
  const isSurrogate = number >= 0xd800 && number <= 0xdfff;
  return isSurrogate || number > 0x10ffff ? undefined : String.fromCodePoint(number);
}

function invalid(message: string): CommandError {
  return new CommandError(ExitCode.INVALID_INPUT, message);
}
