/** The checker's archive on disk: one file of JSON lines for each partition, to which epochs only append. */
import { appendFileSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Archive, ArchiveEntry } from "../../checks/epochs/archive.ts";
import { readRecord } from "../../history/records.ts";
import { findConfined } from "../../stored/confined-path.ts";
import { RunFileError } from "../../stored/run-file-error.ts";

export class ArchiveFiles implements Archive {
  readonly #folder: string;

  /** The folder is created with the first entry. */
  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Throws system errors. */
  add(entries: readonly ArchiveEntry[]): void {
    if (entries.length > 0) mkdirSync(this.#folder, { recursive: true });
    for (const [partition, own] of Map.groupBy(entries, (entry) => entry.partition))
      appendFileSync(join(this.#folder, fileOf(partition)), own.map((entry) => `${JSON.stringify(entry)}\n`).join(""));
  }

  /** Ignores an unfinished last line, which a killed run may leave. Throws `RunFileError` for a damaged one. */
  read(partition: number): readonly ArchiveEntry[] {
    const path = findConfined(this.#folder, fileOf(partition), "file");
    const lines = path === null ? [] : readFileSync(path, "utf8").split("\n").slice(0, -1);
    return lines.map((line, at) => {
      try {
        const entry: ArchiveEntry = JSON.parse(line);
        for (const record of entry.lease?.records ?? [entry.write?.record]) readRecord(record);
        return entry;
      } catch (error) {
        throw new RunFileError(`${path}: line ${at + 1}: ${(error as Error).message}`);
      }
    });
  }
}

function fileOf(partition: number): string {
  return `${partition}.jsonl`;
}
