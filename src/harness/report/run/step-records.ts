/** Selects the records of a history that a timeline shows. */
import { callOfRecord, rangesOf } from "../../checks/index/calls.ts";
import { inRange } from "../../checks/model/store.ts";
import { stepOf } from "../../checks/steps.ts";
import type { HistoryRecord } from "../../model/history.ts";
import type { CounterexampleStep } from "../../model/verdict.ts";

const STEP_TYPES = ["operation", "call", "list", "event", "lease", "lock"] as const;

export type DrawnRecord = Extract<HistoryRecord, { type: (typeof STEP_TYPES)[number] }>;

/** The part of a step that a timeline draws. */
export type DrawnStep = Omit<CounterexampleStep, "revision" | "entries">;

export function isDrawnRecord(record: HistoryRecord): record is DrawnRecord {
  return (STEP_TYPES as readonly string[]).includes(record.type);
}

/** Whether the record names `key`, or a range that holds it. The key of a lease or a lock is its lane. */
export function touches(record: DrawnRecord, key: string): boolean {
  if (record.type === "lease" || record.type === "lock") return stepOf(record).actor === key;
  if (record.type === "event") return record.key === key;
  if (record.type === "operation") return record.request.key === key;
  return rangesOf(callOfRecord(record).call).some((range) => inRange(key, range));
}
