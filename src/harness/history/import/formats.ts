/** The history formats that `faultline check` reads: guesses a file's format, and selects its importer. */
import { TextReader } from "../../../base/text.ts";
import { displayName, readBytes } from "../../../env/node/text-files.ts";
import type { ImportedHistory } from "./imported.ts";
import { parseLines } from "./input.ts";
import { JepsenHistory } from "./jepsen.ts";
import { ednParser, LOG_OPERATION, logParser } from "./jepsen-events.ts";
import { importReportFile } from "./robustness.ts";

export const HISTORY_FORMATS = ["faultline", "jepsen", "jepsen-log", "porcupine", "etcd-robustness"] as const;
export type HistoryFormat = (typeof HISTORY_FORMATS)[number];

/** Number of bytes from which the format is guessed. */
const HEAD_BYTES = 64 * 1024;

/** The start of an operation map, possibly a record, possibly inside a vector. */
const EDN_START = /^(?:[[(]\s*)?(?:#[\w.$/-]+\s*)?\{[\s,]*:/;
const ROBUSTNESS_START = /^\{\s*"ClientId"\s*:\s*\d+\s*,\s*"Input"\s*:/;

export interface HistorySource {
  readonly format: HistoryFormat;
  /** The whole content, decompressed. It must be iterated, once, for the file to be closed. */
  readonly bytes: AsyncIterable<Uint8Array>;
}

/**
 * Opens a file, or standard input for "-", and guesses its format unless one is given. Each byte is read only once, so
 * pipes work. Never rejects: a read error is thrown by `bytes`, at the position where it occurred.
 */
export async function openSource(file: string, format: HistoryFormat | undefined): Promise<HistorySource> {
  const rest = readBytes(file);
  if (format !== undefined) return { format, bytes: rest };
  const head: Uint8Array[] = [];
  const errors: unknown[] = [];
  try {
    for (let length = 0; length < HEAD_BYTES; ) {
      const piece = await rest.next();
      if (piece.done === true) break;
      head.push(piece.value);
      length += piece.value.length;
    }
  } catch (error) {
    errors.push(error);
  }
  async function* replay(): AsyncGenerator<Uint8Array> {
    try {
      yield* head;
      if (errors.length > 0) throw errors[0];
      yield* rest;
    } finally {
      await rest.return(undefined);
    }
  }
  return { format: guessFormat(Buffer.concat(head).subarray(0, HEAD_BYTES)), bytes: replay() };
}

/**
 * Anything unrecognized counts as faultline's format, whose reader then reports what is wrong. Porcupine's histories
 * count as `jepsen`, whose importer recognizes them by their first operation.
 */
function guessFormat(head: Uint8Array): HistoryFormat {
  let text: string;
  try {
    text = new TextReader().read(head);
  } catch {
    return "faultline";
  }
  const lines = text.split("\n").filter((line) => !/^\s*(;|$)/.test(line));
  const start = lines.join("\n").trimStart();
  if (ROBUSTNESS_START.test(start) && !/"type"\s*:\s*"history"/.test(lines[0] ?? "")) return "etcd-robustness";
  if (EDN_START.test(start)) return "jepsen";
  if (/^\[?\s*\{/.test(start)) return "faultline";
  // A jepsen.log can begin with more set-up messages than the head holds.
  const isLog = lines.some((line) => LOG_OPERATION.test(line) || /\bjepsen\.(core|cli)\b/.test(line));
  return isLog ? "jepsen-log" : "faultline";
}

/** Reads another tool's history from `bytes`, the content of `file`. Rejects with `HistoryError` or a system error. */
export async function importFile(
  file: string,
  format: Exclude<HistoryFormat, "faultline">,
  bytes: AsyncIterable<Uint8Array> = readBytes(file),
): Promise<ImportedHistory> {
  if (format === "etcd-robustness") return await importReportFile(file, bytes);
  const history = new JepsenHistory(displayName(file), format === "porcupine" ? "key-value" : null);
  await parseLines(file, bytes, format === "jepsen-log" ? logParser(history) : ednParser(history));
  return history.finish();
}
