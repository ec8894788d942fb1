/** Opens the history of a run folder, whether it is whole or in epochs. */
import { readBytes } from "../../env/node/text-files.ts";
import type { HistoryHeader, HistoryRecord } from "../model/history.ts";
import { epochFolder, isInEpochs, keptEpochs, readEpochsHeader, truncatedEpochError } from "./epochs/files.ts";
import { HistoryError, type LineFilter, openHistory } from "./reader.ts";
import { historyOf, isUnfinished, readVerdict } from "./run-files.ts";
import { untilKilled } from "./unfinished.ts";

/** Reports and packs show the records this close to a finding. */
const REACH_NS = 30e9;
const EPOCHS_READ_MAX = 64;
const CHUNK_BYTES = 256 * 1024;

/**
 * Of a run in epochs, `records` has only the kept epochs around the findings of its verdict, since all of them could
 * take an hour to read. Rejects as `openHistory` does, except that a killed run's history may break off.
 */
export async function openRunHistory(
  folder: string,
  isWanted?: LineFilter,
): Promise<{ readonly header: HistoryHeader; readonly records: AsyncIterable<HistoryRecord> }> {
  if (isInEpochs(folder)) return { header: await readEpochsHeader(folder), records: aroundFindings(folder, isWanted) };
  const file = historyOf(folder);
  // The history of a killed run breaks off, and its last chunk is then lost.
  const chunkBytes = isUnfinished(folder) ? undefined : CHUNK_BYTES;
  const { header, records } = await openHistory(file, readBytes(file, chunkBytes), isWanted);
  return { header, records: untilKilled(folder, records) };
}

/** Reads only the header, and closes the file. Rejects as `openHistory` does. */
export async function readRunHeader(folder: string): Promise<HistoryHeader> {
  if (isInEpochs(folder)) return await readEpochsHeader(folder);
  const { header, records } = await openHistory(historyOf(folder));
  for await (const _first of records) break;
  return header;
}

/** Yields every record of a finished run. Rejects as `openHistory` does, and if an epoch has been deleted. */
export async function* allRecordsOf(folder: string): AsyncGenerator<HistoryRecord> {
  for (const part of isInEpochs(folder) ? allEpochFolders(folder) : [folder])
    yield* (await openHistory(historyOf(part))).records;
}

function allEpochFolders(folder: string): readonly string[] {
  const kept = keptEpochs(folder);
  if (kept.find(({ isLast }) => isLast)?.epoch !== kept.length)
    throw new HistoryError(`${folder}: some of its epochs were not kept`);
  return kept.map(({ epoch }) => epochFolder(folder, epoch));
}

async function* aroundFindings(folder: string, isWanted?: LineFilter): AsyncGenerator<HistoryRecord> {
  const times = readVerdict(folder).checks.flatMap(({ findings }) => findings.flatMap(({ atNs }) => atNs ?? []));
  if (times.length === 0) return;
  const near = keptEpochs(folder).filter(({ fromNs, untilNs }) =>
    times.some((ns) => ns > fromNs - REACH_NS && ns < untilNs + REACH_NS),
  );
  for (const { epoch } of near.slice(0, EPOCHS_READ_MAX)) {
    const file = historyOf(epochFolder(folder, epoch));
    try {
      yield* (await openHistory(file, readBytes(file, CHUNK_BYTES), isWanted)).records;
    } catch (error) {
      throw error instanceof HistoryError && error.truncated ? truncatedEpochError(file) : error;
    }
  }
}
