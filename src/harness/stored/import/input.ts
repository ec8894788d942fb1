/** Feeds an importer the lines of a file, within limits, and adds the file and line to its errors. */
import { getHeapStatistics } from "node:v8";
import { displayName } from "../../../env/node/text-files.ts";
import { HistoryError, linesOf } from "../reader.ts";

const FILE_MAX_CHARACTERS = 2 ** 31;
/** Maximum size of one operation, which may span many lines. */
export const OPERATION_MAX_CHARACTERS: number = 16 * 1024 * 1024;
/** Maximum share of Node's heap in use while reading. The rest is left for the search. */
const HEAP_SHARE_MAX = 0.5;

/** The input is malformed, or has something that no model covers. */
export class ImportError extends Error {
  override readonly name = "ImportError";
  /** The line to report. Default: the line being read. */
  readonly line: number | undefined;
  constructor(message: string, line?: number) {
    super(message);
    this.line = line;
  }
}

/** A push parser. Both methods throw `ImportError`. */
export interface LineParser {
  /** `isTerminated` is false for a last line without a newline. */
  line(text: string, number: number, isTerminated: boolean): void;
  end(): void;
}

/** Parses `bytes`, the content of `file`. Rejects with `HistoryError`, or a system error if it cannot be read. */
export async function parseLines(file: string, bytes: AsyncIterable<Uint8Array>, parser: LineParser): Promise<void> {
  const name = displayName(file);
  let number = 0;
  let characters = 0;
  let isTerminated = true;
  const onUnterminated = (): void => {
    isTerminated = false;
  };
  try {
    for await (const lines of linesOf(bytes, name, onUnterminated)) {
      for (const text of lines) {
        characters += text.length + 1;
        parser.line(text, ++number, isTerminated);
      }
      if (characters > FILE_MAX_CHARACTERS) throw new ImportError("file is larger than 2 GiB");
      const heap = getHeapStatistics();
      if (heap.used_heap_size > HEAP_SHARE_MAX * heap.heap_size_limit)
        throw new ImportError("too many operations for Node's heap; set NODE_OPTIONS=--max-old-space-size=16384");
    }
    if (number === 0) throw new HistoryError(`${name}: empty file, expected a history`);
    parser.end();
  } catch (error) {
    throw error instanceof ImportError ? new HistoryError(`${name}:${error.line ?? number}: ${error.message}`) : error;
  }
}
