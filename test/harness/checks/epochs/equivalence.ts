/** Checks a history whole and in epochs, and tells how the two verdicts of the reference model differ. */
import type { ArchiveEntry } from "../../../../src/harness/checks/epochs/archive.ts";
import { type Carry, checkEpoch } from "../../../../src/harness/checks/epochs/step.ts";
import type { Margins, Segment } from "../../../../src/harness/checks/epochs/window.ts";
import { Layer } from "../../../../src/harness/checks/index/layer.ts";
import { type RunChecksOptions, runChecks } from "../../../../src/harness/checks/run-checks.ts";
import { Operations } from "../../../../src/harness/history/operations.ts";
import { type ObjectRecord, recordLists } from "../../../../src/harness/history/record-lists.ts";
import type { RunHistory, RunRecords } from "../../../../src/harness/history/run-history.ts";
import { WatchEvents } from "../../../../src/harness/history/watch-events.ts";
import type { HistoryRecord } from "../../../../src/harness/model/history.ts";
import type { CheckResult } from "../../../../src/harness/model/verdict.ts";

export interface Case {
  readonly history: RunRecords | RunHistory;
  readonly epochs: number;
  readonly margins: Margins;
  /** The records that reach a segment late, each with the time at which it does. */
  readonly delayed?: ReadonlyMap<HistoryRecord, number>;
  readonly options?: Partial<RunChecksOptions>;
}

/** `released` means inconclusive because of a cut, and `unknown` for another reason. */
type Outcome = "valid" | "invalid" | "unknown" | "released";

export interface Compared {
  readonly whole: Outcome;
  readonly inEpochs: Outcome;
  readonly wholeResults: readonly CheckResult[];
  /** The results of all epochs, and those of the last. */
  readonly results: readonly CheckResult[];
  readonly lastResults: readonly CheckResult[];
  /** How many epochs moved the cut, and how many the floor. */
  readonly cuts: number;
  readonly floors: number;
  readonly archive: readonly ArchiveEntry[];
}

export const MODEL_OPTIONS: RunChecksOptions = {
  checks: ["linearizable", "serializable", "lists", "watch"],
  windows: [],
  interruptedBy: null,
  hasUnrecordedCompactions: false,
  nowMs: () => 0,
};

export function compare(given: Case): Compared {
  const wholeResults = runChecks(given.history, { ...MODEL_OPTIONS, ...given.options }).checks;
  const checked = checkInEpochs(given);
  return { whole: outcomeOf(wholeResults), inEpochs: outcomeOf(checked.results), wholeResults, ...checked };
}

export function checkInEpochs(given: Case): Omit<Compared, "whole" | "inEpochs" | "wholeResults"> {
  const { history, epochs, margins, delayed, options } = given;
  const archive: ArchiveEntry[] = [];
  const read = (wanted: number): ArchiveEntry[] => archive.filter(({ partition }) => partition === wanted);
  const cuts = new Set([history.header.initialRevision]);
  const floors = new Set(cuts);
  const results: CheckResult[] = [];
  let lastResults: readonly CheckResult[] = [];
  let carry: Carry | null = null;
  for (const segment of segmentsOf(history, epochs, delayed)) {
    const result = checkEpoch(carry, segment, { ...MODEL_OPTIONS, ...options, margins, archive: { read } });
    carry = asStored(result.carry).carry;
    archive.push(...JSON.parse(JSON.stringify(result.archived)));
    lastResults = result.checks;
    results.push(...lastResults.filter(({ cause }) => segment.isLast || cause !== "missing-data"));
    const { past } = result.carry.model;
    cuts.add(past?.cut ?? history.header.initialRevision);
    floors.add(past?.floor ?? history.header.initialRevision);
  }
  return { results, lastResults, cuts: cuts.size - 1, floors: floors.size - 1, archive };
}

/** A carry as it is after being written and read, and its size. */
export function asStored(carry: Carry): { carry: Carry; bytes: number } {
  const layers = (carry.model.past?.layers ?? []).map((layer) => Buffer.concat(layer.encode()));
  const json = JSON.stringify(carry, (name, value) => (name === "layers" ? [] : value));
  const read = JSON.parse(json);
  read.model.past?.layers.push(...layers.map((layer) => Layer.decode(layer)));
  return { carry: read, bytes: layers.reduce((sum, { length }) => sum + length, json.length) };
}

function outcomeOf(results: readonly CheckResult[]): Outcome {
  const thrown = results.find(({ cause }) => cause === "check-threw");
  if (thrown !== undefined) throw new Error(thrown.summary);
  if (results.some(({ verdict }) => verdict === "invalid")) return "invalid";
  if (results.some(({ cause }) => cause === "history-released")) return "released";
  return results.some(({ verdict, cause }) => verdict === "unknown" && cause !== "nothing-to-check")
    ? "unknown"
    : "valid";
}

/** Both outcomes, each with its first reasons. */
export function describe({ whole, inEpochs, wholeResults, results }: Compared): string {
  const reasons = (all: readonly CheckResult[]): string[] =>
    all
      .filter(({ verdict, cause }) => verdict !== "valid" && cause !== "nothing-to-check")
      .slice(0, 2)
      .map(({ check, findings, summary }) => `  ${check}: ${findings[0]?.text ?? summary}`);
  return [`whole: ${whole}`, ...reasons(wholeResults), `in epochs: ${inEpochs}`, ...reasons(results)].join("\n");
}

export function allRecords(history: RunRecords | RunHistory): HistoryRecord[] {
  const { operations, watchEvents, watchers, leases, calls, lists, compactions, identities, custom } = history;
  const tables = [operations, watchEvents].map((table) =>
    "record" in table ? Array.from({ length: table.length }, (_, row) => table.record(row)) : table,
  );
  return [...tables, watchers, leases, calls, lists, compactions, identities, custom].flatMap(
    (list): readonly HistoryRecord[] => list ?? [],
  );
}

export function historyOfRecords(
  { header, events }: Pick<RunRecords, "header" | "events">,
  records: readonly HistoryRecord[],
): RunHistory {
  const operations = Operations.of(records.filter((record) => record.type === "operation"));
  const watchEvents = WatchEvents.of(
    records.filter((record) => record.type === "event"),
    operations.texts,
  );
  return { header, events, operations, watchEvents, ...recordLists(records as readonly ObjectRecord[]) };
}

/** Splits a history into about `count` segments of equal size. */
function* segmentsOf(history: RunRecords | RunHistory, count: number, delayed: Case["delayed"]): Iterable<Segment> {
  const placedNs = (record: HistoryRecord): number => delayed?.get(record) ?? recordedNs(record);
  const records = allRecords(history);
  const times = records.map(placedNs).sort((a, b) => a - b);
  const ends = Array.from({ length: count - 1 }, (_, at) => times[Math.floor(((at + 1) * times.length) / count)] ?? 0);
  const lastNs = (times.at(-1) ?? 0) + 1;
  let fromNs = Number.NEGATIVE_INFINITY;
  for (const untilNs of new Set([...ends, lastNs])) {
    const isLast = untilNs === lastNs;
    const own = records.filter((record) => fromNs <= placedNs(record) && placedNs(record) < untilNs);
    const events = history.events.filter(({ atNs }) => isLast || atNs < untilNs);
    yield { ...historyOfRecords({ header: history.header, events }, own), untilNs, isLast };
    fromNs = untilNs;
  }
}

/** The recorder places whatever may write at its start, and other records at their end. */
function recordedNs(record: HistoryRecord): number {
  if ("atNs" in record) return record.atNs;
  const mayWrite =
    record.type === "lease" ? record.action === "revoke" : ["operation", "call", "compaction"].includes(record.type);
  return mayWrite ? record.startNs : record.endNs;
}
