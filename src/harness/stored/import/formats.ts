/** The history formats that `faultline check` reads: guesses a file's format, and selects its importer. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { TextReader } from "../../../base/text.ts";
import { displayName, readBytes } from "../../../env/node/text-files.ts";
import type { ImportedHistory } from "../../history/imported.ts";
import { parseLines } from "./input.ts";
import { JepsenHistory } from "./jepsen.ts";
import { LOG_OPERATION, logParser, mapsParser } from "./jepsen-events.ts";
import { importReportFile } from "./robustness.ts";

export const HISTORY_FORMATS = [
  "faultline",
  "jepsen",
  "jepsen-json",
  "jepsen-log",
  "porcupine",
  "etcd-robustness",
] as const;
export type HistoryFormat = (typeof HISTORY_FORMATS)[number];
type ImportedFormat = Exclude<HistoryFormat, "faultline">;

/** Number of bytes from which the format is guessed. */
const HEAD_BYTES = 64 * 1024;

/** The start of a map or a JSON object, possibly a record, possibly inside a vector. */
const MAP_START = /^(?:[[(]\s*)?(?:#[\w.$/-]+\s*)?\{/;
/** The formats that consist of maps, each with what only it contains, in the order in which they are tried. */
const MAP_FORMATS: readonly (readonly [HistoryFormat, RegExp])[] = [
  ["jepsen", /^[^{]*\{[\s,]*:/],
  ["faultline", /^.*"type"\s*:\s*"history"/],
  ["etcd-robustness", /"ClientId"\s*:\s*\d/],
  ["jepsen-json", /":?type"\s*:\s*":?(?:invoke|ok|fail|info)"/],
  ["jepsen", /:type[\s,]+:(?:invoke|ok|fail|info)\b/],
];

/** The histories in the folder of a Jepsen run, best first: the others drop fields or may lose entries. */
const JEPSEN_FILES: readonly (readonly [name: string, ImportedFormat])[] = [
  ["history.edn", "jepsen"],
  ["history.json", "jepsen-json"],
  ["history.txt", "jepsen-log"],
  ["jepsen.log", "jepsen-log"],
];

/** The history in the folder of a Jepsen run, in `format` if that is given. Returns null if there is none. */
export function jepsenFileIn(
  folder: string,
  format: HistoryFormat | undefined,
): { readonly file: string; readonly format: ImportedFormat } | null {
  const files = JEPSEN_FILES.filter(([, own]) => own === (format ?? own)).flatMap(([name, own]) =>
    [name, `${name}.gz`].map((file) => ({ file: join(folder, file), format: own })),
  );
  return files.find(({ file }) => existsSync(file)) ?? null;
}

interface HistorySource {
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
    for (let length = 0; length < HEAD_BYTES;) {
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

/** Anything unrecognized counts as faultline's format, whose reader then reports what is wrong. */
function guessFormat(head: Uint8Array): HistoryFormat {
  try {
    return historyFormatOf(new TextReader().read(head)) ?? "faultline";
  } catch {
    return "faultline";
  }
}

/**
 * The format of the history that begins with `text`, or null if it does not look like one. Porcupine's histories count
 * as `jepsen`, whose importer recognizes them by their first operation.
 */
export function historyFormatOf(text: string): HistoryFormat | null {
  const lines = text.split("\n").filter((line) => !/^\s*(;|$)/.test(line));
  const start = lines.join("\n").trimStart();
  if (MAP_START.test(start)) return MAP_FORMATS.find(([, mark]) => mark.test(start))?.[0] ?? null;
  // A jepsen.log can begin with more set-up messages than the head holds.
  const isLog = lines.some((line) => LOG_OPERATION.test(line) || /\bjepsen\.(core|cli)\b/.test(line));
  return isLog ? "jepsen-log" : null;
}

/** Reads another tool's history from `bytes`, the content of `file`. Rejects with `HistoryError` or a system error. */
export async function importFile(
  file: string,
  format: ImportedFormat,
  bytes: AsyncIterable<Uint8Array> = readBytes(file),
): Promise<ImportedHistory> {
  if (format === "etcd-robustness") return await importReportFile(file, bytes);
  const history = new JepsenHistory(displayName(file), format === "porcupine" ? "key-value" : null);
  const notation = format === "jepsen-json" ? "JSON" : "EDN";
  await parseLines(file, bytes, format === "jepsen-log" ? logParser(history) : mapsParser(history, notation));
  return history.finish();
}
