/** Reads a report of etcd's robustness tests: a folder with `operations.json` and `watch.json` in each `client-N`. */
import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { displayName, readBytes, STANDARD_INPUT } from "../../../env/node/text-files.ts";
import type { ImportedHistory, ReportEntry, StoreRecord } from "../../history/imported.ts";
import { HistoryError } from "../reader.ts";
import { ImportError, type LineParser, OPERATION_MAX_CHARACTERS, parseLines } from "./input.ts";
import { decodeOperation } from "./robustness-operation.ts";
import { decodeWatch } from "./robustness-watch.ts";

const CLIENT_FOLDER = /^client-\d+$/;

/** The paths of the files called `name`, or `name`.gz, in the client folders of a report. */
function clientFiles(folder: string, name: string): string[] {
  return readdirSync(folder)
    .filter((entry) => CLIENT_FOLDER.test(entry))
    .sort()
    .flatMap((client) => [name, `${name}.gz`].map((file) => join(folder, client, file)).find(existsSync) ?? []);
}

export function isRobustnessReport(folder: string): boolean {
  return clientFiles(folder, "operations.json").length > 0;
}

export async function importReportFolder(folder: string): Promise<ImportedHistory> {
  const files = clientFiles(folder, "operations.json");
  if (files.length === 0)
    throw new HistoryError(`${folder} has no client-N/operations.json: expected a report of etcd's robustness tests`);
  const entries: ReportEntry[] = [];
  for (const file of files) await parseLines(file, readBytes(file), objectsParser(file, decodeOperation, entries));
  let watchers = 0;
  const decode = (json: string): StoreRecord[] => decodeWatch(json, watchers++);
  for (const file of clientFiles(folder, "watch.json"))
    await parseLines(file, readBytes(file), objectsParser(file, decode, entries));
  // The clients are numbered from 1, and each has a folder even if it sent nothing.
  const numbers = readdirSync(folder).flatMap((entry) =>
    CLIENT_FOLDER.test(entry) ? Number(entry.slice("client-".length)) : [],
  );
  const hasAllClients = numbers.every((number) => number <= numbers.length);
  const doubts = hasAllClients ? [] : ["a client's folder is missing from the report"];
  return { model: "etcd", entries, hasAllClients, doubts };
}

/** Reads the concatenated operations.json of all clients. */
export async function importReportFile(file: string, bytes: AsyncIterable<Uint8Array>): Promise<ImportedHistory> {
  const entries: ReportEntry[] = [];
  await parseLines(file, bytes, objectsParser(displayName(file), decodeOperation, entries));
  const parent = dirname(resolve(file));
  if (file !== STANDARD_INPUT && CLIENT_FOLDER.test(basename(parent)))
    throw new HistoryError(`${file} has only one client's operations: check the report's folder, ${dirname(parent)}`);
  return { model: "etcd", entries, hasAllClients: false, doubts: [] };
}

/** Splits a sequence of JSON objects, indented or not, and appends their records to `entries`. */
function objectsParser(file: string, decode: (json: string) => StoreRecord[], entries: ReportEntry[]): LineParser {
  let depth = 0;
  let json = "";
  let line = 0;
  const append = (object: string): void => {
    const source = { file, line };
    try {
      for (const record of decode(object)) entries.push({ record, source });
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
