import { TextError, TextReader } from "../../base/text.ts";
import { displayName, readBytes } from "../../env/node/text-files.ts";
import type { HistoryHeader, HistoryRecord } from "../model/history.ts";
import { RecordError, readHeader, readRecord } from "./records.ts";

/** A longer line is not one of ours. */
const LINE_MAX_CHARACTERS = 16 * 1024 * 1024;

/** The file is not a history, or not a whole one: "file:line: what". */
export class HistoryError extends Error {
  override readonly name = "HistoryError";
  /** The file ends in the middle, as it does when its writer was killed: every record before that was good. */
  readonly truncated: boolean;
  constructor(message: string, truncated = false) {
    super(message);
    this.truncated = truncated;
  }
}

export interface HistoryFile {
  readonly header: HistoryHeader;
  /**
   * In the file's order; can be taken once. Throws `HistoryError` where the file goes wrong, after everything before it. Ending
   * the loop early closes the file.
   */
  readonly records: AsyncIterable<HistoryRecord>;
}

/**
 * Opens a history as people and programs save it: compressed or plain, in any encoding that `TextReader` knows, with blank lines, with or
 * without a last newline; "-" is standard input. Throws `HistoryError`, or the system's error when the file cannot be read.
 */
export async function openHistory(file: string): Promise<HistoryFile> {
  const name = displayName(file);
  const pieces = linesOf(file, name);
  try {
    let number = 1;
    for (let next = await pieces.next(); next.done !== true; next = await pieces.next()) {
      const lines = next.value;
      const at = lines.findIndex((line) => !isBlank(line));
      if (at < 0) number += lines.length;
      else {
        const header = parse(name, number + at, lines[at] as string, readHeader);
        return { header, records: recordsOf(name, number + at + 1, lines.slice(at + 1), pieces) };
      }
    }
    throw new HistoryError(`${name}: empty, not a history`);
  } catch (error) {
    await pieces.return(undefined);
    throw error;
  }
}

async function* recordsOf(
  name: string,
  number: number,
  first: readonly string[],
  pieces: AsyncGenerator<readonly string[]>,
): AsyncGenerator<HistoryRecord> {
  // Also when the loop ends early: the file is closed.
  try {
    for (let lines = first; ; ) {
      for (const line of lines) {
        if (!isBlank(line)) yield parse(name, number, line, readRecord);
        number++;
      }
      const next = await pieces.next();
      if (next.done === true) return;
      lines = next.value;
    }
  } finally {
    await pieces.return(undefined);
  }
}

/** Whole lines as they come, never an empty list. The last may lack its end, but not a part of its record. */
async function* linesOf(file: string, name: string): AsyncGenerator<readonly string[]> {
  const reader = new TextReader();
  let rest: string[] = [];
  let restLength = 0;
  let line = 0;
  try {
    for await (const bytes of readBytes(file)) {
      const text = reader.read(bytes);
      const end = text.lastIndexOf("\n");
      if (end >= 0) {
        const lines = (rest.join("") + text.slice(0, end)).split("\n");
        rest = [];
        restLength = 0;
        line += lines.length;
        yield lines;
      }
      rest.push(text.slice(end + 1));
      restLength += text.length - end - 1;
      if (restLength > LINE_MAX_CHARACTERS) throw new HistoryError(`${name}:${line + 1}: a line longer than 16 MiB`);
    }
    rest.push(reader.end());
  } catch (error) {
    throw explained(error, name, line);
  }
  const last = rest.join("");
  if (last.startsWith("{") && !isJson(last)) throw cut(name, line);
  if (last !== "") yield last.split("\n");
}

function explained(error: unknown, name: string, line: number): unknown {
  if (error instanceof TextError) {
    if (error.isTruncated) return cut(name, line);
    const place = error.linesBefore === null ? "" : `:${line + error.linesBefore + 1}`;
    return new HistoryError(`${name}${place}: ${error.message}`);
  }
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === "Z_BUF_ERROR") return cut(name, line);
  return code?.startsWith("Z_") ? new HistoryError(`${name}: damaged after line ${line}: ${message}`) : error;
}

function cut(name: string, line: number): HistoryError {
  return new HistoryError(`${name}: ends in the middle, after line ${line}: whoever wrote it was stopped`, true);
}

function isBlank(line: string): boolean {
  return !line.startsWith("{") && line.trim() === "";
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function parse<Result>(
  name: string,
  line: number,
  text: string,
  read: (input: unknown, line: number) => Result,
): Result {
  try {
    return read(JSON.parse(text), line);
  } catch (error) {
    if (error instanceof SyntaxError) {
      const advice = /^\s*[[{]\s*$/.test(text) ? "one object a line is wanted, as `jq -c` writes them" : error.message;
      throw new HistoryError(`${name}:${line}: not JSON: ${advice}`);
    }
    if (error instanceof RecordError) throw new HistoryError(`${name}:${line}: ${error.message}`);
    throw error;
  }
}
