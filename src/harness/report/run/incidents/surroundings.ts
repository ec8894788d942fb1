/** Reads the operations of a finding, and those around them, from the history. Memory does not grow with its size. */

import { type OperationRecord, packsEvents } from "../../../model/history.ts";
import { openRunHistory, readRunHeader } from "../../../stored/open-run.ts";
import { hasNoDeliveries } from "../../../stored/reader.ts";
import { type DrawnRecord, type DrawnStep, isDrawnRecord, touches } from "../step-records.ts";
import { Nearest } from "./nearest.ts";

export const RELATED_MAX = 400;
export const OTHERS_MAX = 1200;
/** Operations further than this from every step are not shown. */
const REACH_NS = 5e9;

/** The steps of one counterexample, and the keys and leases that it is about. */
export interface IncidentScope {
  readonly steps: readonly DrawnStep[];
  readonly keys: readonly string[];
}

/** The records whose call or return is nearest to that of a step: those on the subject's keys, and all others. */
export interface Surroundings {
  readonly related: Nearest<DrawnRecord>;
  readonly others: Nearest<DrawnRecord>;
}

/** The operations with the given ids. Rejects as `openRunHistory` does. */
export async function readOperations(
  folder: string,
  ids: ReadonlySet<number>,
): Promise<ReadonlyMap<number, OperationRecord>> {
  const found = new Map<number, OperationRecord>();
  if (ids.size === 0) return found;
  const isWanted = (line: string): boolean => {
    const id = /"id":(\d+),/.exec(line)?.[1];
    return id === undefined ? hasNoDeliveries(line) : ids.has(Number(id));
  };
  const { records } = await openRunHistory(folder, isWanted);
  for await (const record of records) {
    if (record.type === "operation" && ids.has(record.id)) found.set(record.id, record);
    if (found.size === ids.size) break;
  }
  return found;
}

/** The surroundings of each subject, without its own steps. Rejects as `openRunHistory` does. */
export async function readSurroundings(
  folder: string,
  subjects: readonly IncidentScope[],
): Promise<readonly Surroundings[]> {
  const all = subjects.map((subject) => ({
    ...subject,
    times: subject.steps.flatMap(({ startNs, endNs }) => [startNs, endNs]),
    related: new Nearest<DrawnRecord>(RELATED_MAX, REACH_NS),
    others: new Nearest<DrawnRecord>(OTHERS_MAX, REACH_NS),
  }));
  const times = all.flatMap(({ times }) => times);
  if (times.length === 0) return all;
  // Operations are stored in order of their call, but other records in order of their return: hence twice the reach.
  const untilNs = Math.max(...times) + 2 * REACH_NS;
  // A `deliveries` line may follow much later requests, so only a later delivery shows that nothing near is to come.
  const isPacked = packsEvents(await readRunHeader(folder));
  const lastType = isPacked ? "event" : "operation";
  // Parsing is most of the cost of reading, so lines that are far from every step are skipped by their text.
  const isWanted = (line: string): boolean => {
    const [, start, end = start] = /"startNs":(\d+),"endNs":(\d+),/.exec(line) ?? /"atNs":(\d+),/.exec(line) ?? [];
    if (start === undefined) return true;
    const fromNs = Number(start) - REACH_NS;
    const toNs = Number(end) + REACH_NS;
    const mayBeLast = Number(end) > untilNs && !(isPacked && hasNoDeliveries(line));
    return mayBeLast || times.some((ns) => ns > fromNs && ns < toNs);
  };
  const { records } = await openRunHistory(folder, isWanted);
  for await (const record of records) {
    if (!isDrawnRecord(record)) continue;
    const [startNs, endNs] = record.type === "event" ? [record.atNs, record.atNs] : [record.startNs, record.endNs];
    if (record.type === lastType && startNs > untilNs) break;
    for (const { steps, keys, times, related, others } of all) {
      let distance = Number.POSITIVE_INFINITY;
      for (const ns of times) distance = Math.min(distance, Math.abs(startNs - ns), Math.abs(endNs - ns));
      if (distance >= REACH_NS) continue;
      if (distance === 0 && steps.some((step) => isSame(step, record, startNs, endNs))) continue;
      if (keys.some((key) => touches(record, key))) related.add(distance, record);
      // Every other lease would need a lane of its own.
      else if (record.type !== "lease" && record.type !== "lock") others.add(distance, record);
    }
  }
  return all;
}

function isSame(step: DrawnStep, record: DrawnRecord, startNs: number, endNs: number): boolean {
  if (record.type === "operation" && step.operation !== undefined) return step.operation === record.id;
  if (record.type === "event" && step.actor !== `watcher ${record.watcher}`) return false;
  return step.member === record.member && step.startNs === startNs && step.endNs === endNs;
}
