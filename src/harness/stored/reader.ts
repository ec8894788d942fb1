/** Streams the records of a history file, and reports malformed input with its file and line. */

import { TextError, TextReader } from "../../base/text.ts";
import { displayName, readBytes } from "../../env/node/text-files.ts";
import { unpackDeliveries } from "../history/deliveries.ts";
import { RecordError } from "../history/fields.ts";
import { type DecoderOptions, isListLine, ListDecoder } from "../history/list-differences.ts";
import { readHeader, readLine, readRecord } from "../history/records.ts";
import type { DeliveriesRecord, HistoryHeader, HistoryRecord } from "../model/history.ts";
import { RunFileError } from "./run-file-error.ts";

/** Maximum line length, which bounds memory on a file that is not a history. */
const LINE_MAX_CHARACTERS = 16 * 1024 * 1024;

/** The file is malformed or truncated. The message has the form "file:line: reason". */
export class HistoryError extends RunFileError {
  override readonly name = "HistoryError";
  /** Whether the file is truncated, as when its writer was killed. All earlier records were valid. */
  readonly truncated: boolean;
  constructor(message: string, truncated = false) {
    super(message);
    this.truncated = truncated;
  }
}

interface HistoryFile<Item = HistoryRecord> {
  readonly header: HistoryHeader;
  /**
   * The records in file order; can be iterated once. Throws `HistoryError` at the first invalid line, after yielding
   * everything before it. Leaving the loop early closes the file.
   */
  readonly records: AsyncIterable<Item>;
  /** The number of pairs that the lists so far share with earlier ones. */
  readonly sharedKeys: () => number;
}

/**
 * Chooses the lines to parse, which is most of the cost of reading. It is called in file order, once the consumer has
 * taken the records before the line. With `parse`, it can parse an operation's line itself, at any later time.
 */
export type LineFilter = (line: string, parse: () => HistoryRecord | DeliveriesRecord | null) => boolean;

/**
 * Opens a history file, or standard input for "-". Accepts gzip or plain text in any encoding that `TextReader`
 * supports, blank lines, and a missing final newline. Throws `HistoryError`, or a system error if the file cannot be
 * read. `bytes` is the file's content, if the caller has already opened it. Records whose line `isWanted` rejects are
 * skipped without being parsed.
 */
export function openHistory(
  file: string,
  bytes: AsyncIterable<Uint8Array> = readBytes(file),
  isWanted?: LineFilter,
): Promise<HistoryFile> {
  return open(file, bytes, { isWanted, unpacks: true }) as Promise<HistoryFile>;
}

/** Like `openHistory`, but yields a `deliveries` record itself instead of the events that it stands for. */
export function openPackedHistory(
  file: string,
  bytes: AsyncIterable<Uint8Array> = readBytes(file),
  admitList?: DecoderOptions["admitList"],
): Promise<HistoryFile<HistoryRecord | DeliveriesRecord>> {
  return open(file, bytes, { isWanted: undefined, unpacks: false, admitList });
}

/** A filter for readers that need no watch events, which can be nearly all of a history. */
export function hasNoDeliveries(line: string): boolean {
  return !line.startsWith('{"type":"deliveries"');
}

/** A filter for readers of some types of record. It also passes any line that does not look like a record. */
export function hasType(...types: readonly HistoryRecord["type"][]): (line: string) => boolean {
  const other = new RegExp(`^\\{"type":"(?!(?:${types.join("|")})")[a-z-]+",`);
  return (line) => !other.test(line) || !line.endsWith("}");
}

/** A filter for readers of the operations with these ids. Like `hasType`, it may pass other lines too. */
export function hasOperation(ids: ReadonlySet<number>): (line: string) => boolean {
  const isOperation = hasType("operation");
  return (line) => {
    const id = /^\{"type":"operation","id":(\d+),/.exec(line)?.[1];
    return id === undefined ? isOperation(line) : ids.has(Number(id)) || !line.endsWith("}");
  };
}

interface Reading {
  readonly isWanted: LineFilter | undefined;
  readonly unpacks: boolean;
  readonly admitList?: DecoderOptions["admitList"];
}

async function open(
  file: string,
  bytes: AsyncIterable<Uint8Array>,
  reading: Reading,
): Promise<HistoryFile<HistoryRecord | DeliveriesRecord>> {
  const name = displayName(file);
  const pieces = linesOf(bytes, name, (last, linesBefore) => {
    if (last.startsWith("{") && !isJson(last)) throw truncatedError(name, linesBefore);
  });
  try {
    let number = 1;
    for (let next = await pieces.next(); next.done !== true; next = await pieces.next()) {
      const lines = next.value;
      const at = lines.findIndex((line) => !isBlank(line));
      if (at < 0) number += lines.length;
      else {
        const header = parseLine(name, number + at, lines[at] as string, readHeader);
        const options = { isFiltered: reading.isWanted !== undefined, admitList: reading.admitList };
        const lists = header.version === 3 ? new ListDecoder(options) : null;
        const records = recordsOf(name, number + at + 1, lines.slice(at + 1), pieces, reading, lists);
        return { header, records, sharedKeys: () => lists?.sharedKeys ?? 0 };
      }
    }
    throw new HistoryError(`${name}: empty file, expected a history`);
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
  { isWanted = () => true, unpacks }: Reading,
  lists: ListDecoder | null,
): AsyncGenerator<HistoryRecord | DeliveriesRecord> {
  const read = (input: unknown, line: number): HistoryRecord | DeliveriesRecord | null => {
    // Only version 3 has a decoder of lists, and compact records.
    if (lists === null) return readRecord(input, line);
    return isListLine(input) ? lists.read(input) : readLine(input, line);
  };
  const recordIn = (line: string, at: number): ReturnType<typeof read> => {
    const parse = (): ReturnType<typeof read> => parseLine(name, at, line, read);
    // A later list may repeat the keys of one that is not wanted.
    return isWanted(line, parse) || line.startsWith('{"type":"list-keys"') ? parse() : null;
  };
  // The `finally` also closes the file when the consumer stops early.
  try {
    for (let lines = first; ;) {
      for (const line of lines) {
        const record = isBlank(line) ? null : recordIn(line, number);
        if (record?.type === "deliveries" && unpacks) for (const event of unpackDeliveries(record)) yield event;
        else if (record !== null) yield record;
        number++;
      }
      const next = await pieces.next();
      if (next.done === true) break;
      lines = next.value;
    }
    if (lists?.isWithinList) throw truncatedError(name, number - 1);
  } finally {
    await pieces.return(undefined);
  }
}

/**
 * Yields non-empty batches of lines. If the last line lacks its newline, `onUnterminated` is called before it is
 * yielded. Throws `HistoryError`, with `name` as the file, or a system error.
 */
export async function* linesOf(
  content: AsyncIterable<Uint8Array>,
  name: string,
  onUnterminated: (last: string, linesBefore: number) => void,
): AsyncGenerator<readonly string[]> {
  const reader = new TextReader();
  let rest: string[] = [];
  let restLength = 0;
  let line = 0;
  try {
    for await (const bytes of content) {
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
      if (restLength > LINE_MAX_CHARACTERS) throw new HistoryError(`${name}:${line + 1}: line is longer than 16 MiB`);
    }
    rest.push(reader.end());
  } catch (error) {
    throw toHistoryError(error, name, line);
  }
  const last = rest.join("");
  if (last === "") return;
  onUnterminated(last, line);
  yield last.split("\n");
}

function toHistoryError(error: unknown, name: string, line: number): unknown {
  if (error instanceof TextError)
    return error.isTruncated ? truncatedError(name, line) : new HistoryError(`${name}: ${error.message}`);
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === "Z_BUF_ERROR") return truncatedError(name, line);
  return code?.startsWith("Z_") ? new HistoryError(`${name}: corrupt after line ${line}: ${message}`) : error;
}

function truncatedError(name: string, line: number): HistoryError {
  return new HistoryError(`${name}: truncated after line ${line}; its writer was probably killed`, true);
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

/** Parses one line with `read`. Throws `HistoryError`, with `name` as the file. */
export function parseLine<Result>(
  name: string,
  line: number,
  text: string,
  read: (input: unknown, line: number) => Result,
): Result {
  try {
    return read(JSON.parse(text), line);
  } catch (error) {
    if (error instanceof SyntaxError) {
      const advice = /^\s*[[{]\s*$/.test(text) ? "expected one object per line, as `jq -c` writes" : error.message;
      throw new HistoryError(`${name}:${line}: not JSON: ${advice}`);
    }
    if (error instanceof RecordError) throw new HistoryError(`${name}:${line}: ${error.message}`);
    throw error;
  }
}
