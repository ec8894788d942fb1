/** Reads a report of etcd's robustness tests: a folder with `operations.json` and `watch.json` in each `client-N`. */
import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { displayName, readBytes, STANDARD_INPUT } from "../../../env/node/text-files.ts";
import type { ImportedHistory, ReportEntry, StoreRecord } from "../../history/imported.ts";
import { HistoryError } from "../reader.ts";
import { ImportError, type LineParser, OPERATION_MAX_CHARACTERS, parseLines } from "./input.ts";
import { isFromEarlierReport, upgradedOperation, upgradedWatches } from "./robustness-earlier.ts";
import { readObject } from "./robustness-fields.ts";
import { decodeOperation } from "./robustness-operation.ts";
import { decodeWatch } from "./robustness-watch.ts";

const CLIENT_FOLDER = /^client-\d+$/;

/** The paths of the files called `name`, or `name`.gz, in those of `folders` that have one. */
function filesIn(folders: readonly string[], name: string): string[] {
  return folders.flatMap((folder) => [name, `${name}.gz`].map((file) => join(folder, file)).find(existsSync) ?? []);
}

/** Until May 2023, one file had the operations of all clients, and each member's folder had a watch. */
function reportFiles(folder: string): { readonly operations: string[]; readonly watches: string[] } {
  const inner = readdirSync(folder)
    .sort()
    .map((entry) => join(folder, entry));
  const clients = inner.filter((path) => CLIENT_FOLDER.test(basename(path)));
  return clients.length > 0
    ? { operations: filesIn(clients, "operations.json"), watches: filesIn(clients, "watch.json") }
    : { operations: filesIn([folder], "full-history.json"), watches: filesIn(inner, "responses.json") };
}

export function isRobustnessReport(folder: string): boolean {
  return reportFiles(folder).operations.length > 0;
}

export async function importReportFolder(folder: string): Promise<ImportedHistory> {
  const { operations, watches } = reportFiles(folder);
  if (operations.length === 0)
    throw new HistoryError(`${folder} has no client-N/operations.json: expected a report of etcd's robustness tests`);
  const entries: ReportEntry[] = [];
  let isEarlier = false;
  const ofOperation = (data: unknown): StoreRecord[] => {
    isEarlier ||= isFromEarlierReport(data);
    return operationRecords(data);
  };
  for (const file of operations) await parseLines(file, readBytes(file), objectsParser(file, ofOperation, entries));
  const lastNs = entries.reduce((last, { record }) => Math.max(last, "endNs" in record ? record.endNs : 0), 0);
  const defaults = { omitsFalse: !isEarlier, endNs: lastNs + 1 };
  let watchers = 0;
  const ofWatch = (data: unknown): StoreRecord[] =>
    upgradedWatches(data).flatMap((watch) => decodeWatch(watch, watchers++, defaults));
  for (const file of watches) await parseLines(file, readBytes(file), objectsParser(file, ofWatch, entries));
  // The clients are numbered from 1, and each has a folder even if it sent nothing.
  const numbers = readdirSync(folder).flatMap((entry) =>
    CLIENT_FOLDER.test(entry) ? Number(entry.slice("client-".length)) : [],
  );
  const hasAllClients = numbers.every((number) => number <= numbers.length);
  // Earlier tests also gave numbers to the clients of some failpoints, and wrote no folder for those.
  const doubts = hasAllClients || isEarlier ? [] : ["a client's folder is missing from the report"];
  return { model: "etcd", entries, hasAllClients, doubts };
}

/** Reads the concatenated operations.json of all clients. */
export async function importReportFile(file: string, bytes: AsyncIterable<Uint8Array>): Promise<ImportedHistory> {
  const entries: ReportEntry[] = [];
  await parseLines(file, bytes, objectsParser(displayName(file), operationRecords, entries));
  const parent = dirname(resolve(file));
  if (file !== STANDARD_INPUT && CLIENT_FOLDER.test(basename(parent)))
    throw new HistoryError(`${file} has only one client's operations: check the report's folder, ${dirname(parent)}`);
  return { model: "etcd", entries, hasAllClients: false, doubts: [] };
}

function operationRecords(data: unknown): StoreRecord[] {
  return decodeOperation(upgradedOperation(data));
}

/** Splits a sequence of JSON objects, indented or not, and appends their records to `entries`. */
function objectsParser(file: string, decode: (data: unknown) => StoreRecord[], entries: ReportEntry[]): LineParser {
  let depth = 0;
  let json = "";
  let line = 0;
  const append = (object: string): void => {
    const source = { file, line };
    try {
      for (const record of decode(readObject(object))) entries.push({ record, source });
    } catch (error) {
      throw error instanceof ImportError ? new ImportError(error.message.replace(/\s+/g, " "), line) : error;
    }
  };
  return {
    line(text: string, number: number): void {
      let from = 0;
      let isInString = false;
      for (let at = 0; at < text.length; at++) {
        const character = text[at];
        if (isInString) {
          if (character === "\\") at++;
          else if (character === '"') isInString = false;
        } else if (character === "{") {
          if (depth++ === 0) [from, line] = [at, number];
        } else if (depth === 0) {
          if (character !== " " && character !== "\t") throw new ImportError("expected a sequence of JSON objects");
        } else if (character === '"') isInString = true;
        else if (character === "}" && --depth === 0) {
          append(json + text.slice(from, at + 1));
          json = "";
        }
      }
      if (depth > 0) json += `${text.slice(from)}\n`;
      if (json.length > OPERATION_MAX_CHARACTERS) throw new ImportError("JSON object is larger than 16 MiB", line);
    },
    end(): void {
      if (depth > 0) throw new ImportError("truncated: the JSON object that starts here is never closed", line);
    },
  };
}
