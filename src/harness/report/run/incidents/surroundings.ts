/** Reads the operations of a finding, and those around them, from the history. Memory does not grow with its size. */

import { type OperationRecord, packsEvents } from "../../../model/history.ts";
import { openRunHistory, readRunHeader } from "../../../stored/open-run.ts";
import { hasNoDeliveries, hasOperation, type LineFilter } from "../../../stored/reader.ts";
import { type DrawnRecord, type DrawnStep, isDrawnRecord, touches } from "../step-records.ts";
import { Nearest } from "./nearest.ts";

export const RELATED_MAX = 400;
export const OTHERS_MAX = 1200;
/** Operations further than this from every step are not shown. */
const REACH_NS = 5e9;
/** The lines of operations and watch events, which are most of a history, unless their key has escapes. */
const OPERATION_LINE = /^\{"type":"operation",.*?"key":"([^"\\]*)".*?"startNs":(\d+),"endNs":(\d+),/;
const EVENT_LINE = /^\{"type":"event",.*?"atNs":(\d+),"kind":"\w+","key":"([^"\\]*)"/;
/** An unparsed line retains the chunk that it was cut from, so one this far from the last is parsed at once. */
const SPARSE_LINES = 64;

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
  const { records } = await openRunHistory(folder, hasOperation(ids));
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
  const all = subjects.map((subject) => new Selection(subject));
  const times = all.flatMap(({ times }) => times);
  if (times.length === 0) return all.map((one) => one.result());
  // Operations are stored in order of their call, but other records in order of their return: hence twice the reach.
  const untilNs = Math.max(...times) + 2 * REACH_NS;
  // A `deliveries` line may follow much later requests, so only a later delivery shows that nothing near is to come.
  const isPacked = packsEvents(await readRunHeader(folder));
  const lastType = isPacked ? "event" : "operation";
  // Nearer lines displace nearly all of those within reach, so each is parsed only if it is still there in the end.
  const defer = (type: string, key: string, startNs: number, endNs: number, parse: () => unknown): boolean => {
    if (type === lastType && startNs > untilNs) return true;
    for (const one of all) one.add(startNs, endNs, parse as () => DrawnRecord, key);
    return false;
  };
  const isWanted: LineFilter = (line, parse) => {
    // Parsing a line that was cut short reports the damage.
    if (!line.endsWith("}")) return true;
    const operation = OPERATION_LINE.exec(line);
    if (operation !== null)
      return defer("operation", operation[1] as string, Number(operation[2]), Number(operation[3]), parse);
    const event = EVENT_LINE.exec(line);
    if (event !== null) return defer("event", event[2] as string, Number(event[1]), Number(event[1]), parse);
    // Other lines are skipped if they are far from every step.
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
    for (const one of all) one.add(startNs, endNs, () => record);
  }
  return all.map((one) => one.result());
}

/** Selects the surroundings of one subject. */
class Selection {
  readonly times: readonly number[];
  readonly #subject: IncidentScope;
  readonly #related = { nearest: new Nearest<() => DrawnRecord>(RELATED_MAX, REACH_NS), lastAdded: 0 };
  readonly #others = { nearest: new Nearest<() => DrawnRecord>(OTHERS_MAX, REACH_NS), lastAdded: 0 };
  #added = 0;

  constructor(subject: IncidentScope) {
    this.#subject = subject;
    this.times = subject.steps.flatMap(({ startNs, endNs }) => [startNs, endNs]);
  }

  /** Given the `key` of an operation or an event, it rarely calls `read`. */
  add(startNs: number, endNs: number, read: () => DrawnRecord, key?: string): void {
    const { steps, keys } = this.#subject;
    let distance = Number.POSITIVE_INFINITY;
    for (const ns of this.times) distance = Math.min(distance, Math.abs(startNs - ns), Math.abs(endNs - ns));
    if (distance >= REACH_NS) return;
    if (distance === 0 && steps.some((step) => isSame(step, read(), startNs, endNs))) return;
    const isRelated = key === undefined ? keys.some((one) => touches(read(), one)) : keys.includes(key);
    // Every other lease would need a lane of its own.
    if (!isRelated && key === undefined && ["lease", "lock"].includes(read().type)) return;
    const group = isRelated ? this.#related : this.#others;
    const isSparse = ++this.#added - group.lastAdded > SPARSE_LINES;
    group.lastAdded = this.#added;
    group.nearest.add(distance, isSparse ? constant(read()) : read);
  }

  result(): Surroundings {
    return { related: this.#related.nearest.map((read) => read()), others: this.#others.nearest.map((read) => read()) };
  }
}

function constant<Value>(value: Value): () => Value {
  return () => value;
}

function isSame(step: DrawnStep, record: DrawnRecord, startNs: number, endNs: number): boolean {
  if (record.type === "operation" && step.operation !== undefined) return step.operation === record.id;
  if (record.type === "event" && step.actor !== `watcher ${record.watcher}`) return false;
  return step.member === record.member && step.startNs === startNs && step.endNs === endNs;
}
