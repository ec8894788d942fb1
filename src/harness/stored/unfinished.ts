/**
 * Reads and writes unfinished.jsonl, which a run has from the start of its load until its verdict is stored. It holds
 * what the report of a killed run needs besides the history: a header, and then each event as it happens.
 */
import { appendFileSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { replaceFile } from "../../env/node/replace-file.ts";
import type { RunEvent } from "../model/events.ts";
import type { HistoryRecord } from "../model/history.ts";
import { requireConfined } from "./confined-path.ts";
import { EVENT } from "./formats/events.ts";
import { parseStored } from "./formats/format.ts";
import { UNFINISHED_HEADER, type UnfinishedHeader } from "./formats/samples.ts";
import { HistoryError } from "./reader.ts";
import { isUnfinished, jsonLines, RUN_FILES, unredactedMode } from "./run-files.ts";
import { typedEvent } from "./upgrade/causes.ts";
import { typedEnvironment } from "./upgrade/qualifiers.ts";
import { standardCommand } from "./upgrade/spellings.ts";

export interface UnfinishedRun {
  readonly header: UnfinishedHeader;
  /** In order of time. */
  readonly events: readonly RunEvent[];
}

/** Creates the file, or throws a system error. Returns a function that appends an event, and never throws. */
export function markUnfinished(folder: string, { header, events }: UnfinishedRun): (event: RunEvent) => void {
  const path = join(folder, RUN_FILES.unfinished);
  replaceFile(path, jsonLines([header, ...events]), unredactedMode(folder));
  let hasFailed = false;
  return (event) => {
    try {
      if (!hasFailed) appendFileSync(path, jsonLines([event]));
    } catch {
      // The run goes on from memory, and its history reports the full disk. A torn line must stay the last one.
      hasFailed = true;
    }
  };
}

export function markFinished(folder: string): void {
  rmSync(join(folder, RUN_FILES.unfinished), { force: true });
}

/** Passes on the records of the run in `folder`. Its history may break off only if the run is unfinished. */
export async function* untilKilled(
  folder: string,
  records: AsyncIterable<HistoryRecord>,
): AsyncGenerator<HistoryRecord> {
  try {
    yield* records;
  } catch (error) {
    if (!(error instanceof HistoryError && error.truncated && isUnfinished(folder))) throw error;
  }
}

/** Ignores a torn last line. Throws `RunFileError` or a system error. */
export function readUnfinished(folder: string): UnfinishedRun {
  const path = requireConfined(folder, RUN_FILES.unfinished);
  const [first = "", ...rest] = readFileSync(path, "utf8").split("\n").slice(0, -1);
  const header = parseStored(first, UNFINISHED_HEADER, `${path}:1`);
  const events = rest.map((line, i) => typedEvent(parseStored(line, EVENT, `${path}:${i + 2}`)));
  const environment = typedEnvironment(header.environment);
  const command = standardCommand(header.command);
  return { header: { ...header, command, environment }, events: events.sort((a, b) => a.atNs - b.atNs) };
}
