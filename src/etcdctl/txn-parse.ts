/** Parses the input lines of `etcdctl txn`, such as `mod("key") > "0"` and `put key "value" --lease=12`. */
import type { Command } from "commander";
import { type Compared, compare, type Operator, op } from "../client/txn.ts";
import type { Compare, RequestOp } from "../proto/gen/etcdserverpb.ts";
import { optionValues, parseWords } from "./command-line.ts";
import { type DelOptions, delCommand, delRequest } from "./del.ts";
import { CommandError, ExitCode } from "./errors.ts";
import { type GetOptions, getCommand, getRequest } from "./get.ts";
import { type PutOptions, putCommand, putRequest } from "./put.ts";
import { bytesOf } from "./text.ts";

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

/** Splits a line at spaces. Double quotes allow escapes; single quotes are literal. */
export function splitWords(line: string): string[] {
  const words = line.match(/"(?:[^"\\]|\\.)*"|'[^']*'|[^\s"']+/g) ?? [];
  return words.map((word) => {
    if (word.startsWith('"')) return unquote(word);
    return word.startsWith("'") ? word.slice(1, -1) : word;
  });
}

/** Decodes a Go string literal: interpreted in double quotes, raw in backquotes. */
function unquote(literal: string): string {
  const inner = literal.slice(1, -1);
  if (literal.startsWith("`")) return inner;
  const escapes: Readonly<Record<string, string>> = { n: "\n", t: "\t", r: "\r", a: "\x07", b: "\b", f: "\f", v: "\v" };
  return inner.replace(/\\(x[0-9a-f]{2}|u[0-9a-f]{4}|.)/gi, (_, code: string) => {
    const unit = Number.parseInt(code.slice(1), 16);
    // In Go, an escape from \x80 to \xff is a single raw byte, which a JavaScript string cannot represent.
    if (/^x[89a-f]/i.test(code)) throw invalid(`byte escapes above \\x7f are not supported: ${literal}`);
    if (code.length > 1) return String.fromCharCode(unit);
    if (code === "\\" || code === '"') return code;
    const plain = escapes[code];
    if (plain === undefined) throw invalid(`invalid escape in ${literal}`);
    return plain;
  });
}

function invalid(message: string): CommandError {
  return new CommandError(ExitCode.INVALID_INPUT, message);
}
