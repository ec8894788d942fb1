/**
 * What the coordinator on the user's machine and the worker in a pod tell each other. Messages reach the worker as
 * numbered files in its inbox. It responds with numbered records in its log, which can be read again after a broken
 * connection and outlives a killed container.
 */
import type { StopSignal } from "../model/events.ts";
import type { SuiteHost } from "../model/suite-run.ts";
import type { SeriesContext } from "../run/series/series.ts";

/** The worker's volume. */
export const WORK_FOLDER = "/faultline";
/** The folder for messages, inside the worker's volume. */
export const INBOX = "inbox";
/** The interval of `alive` records. */
export const HEARTBEAT_MS = 5000;

const RECORD = /^faultline-record (\d+) (\{.*\})$/s;

/** Work that a pod does. Its input and its results travel as JSON. */
export interface Task<Input, Result> {
  readonly name: string;
  /** Returns soon after an interrupt, and still reports any finding. */
  run(input: Input, context: TaskContext<Result>): Promise<void>;
}

export interface TaskContext<Result> extends SeriesContext {
  /** The worker's volume. */
  readonly folder: string;
  /** Sends a result to the coordinator at once. */
  readonly report: (result: Result) => void;
}

export type Message =
  | { readonly type: "task"; readonly name: string; readonly input: unknown }
  /** Interrupts the current task, as the signal does. Default: SIGTERM. */
  | { readonly type: "stop"; readonly signal?: StopSignal }
  /** The coordinator has fetched all that it needs. */
  | { readonly type: "exit" };

export interface Hello {
  readonly type: "hello";
  readonly machine: Omit<SuiteHost, "probes">;
}

export type WorkerRecord =
  | Hello
  | { readonly type: "alive"; readonly isIdle: boolean }
  /** `atNs` is on the clock of the task's run. It is absent before the load, and in a series. */
  | { readonly type: "log"; readonly text: string; readonly atNs?: number }
  /** The task's status line, or null to clear it. Only a detached worker sends this. */
  | { readonly type: "status"; readonly text: string | null; readonly atNs?: number }
  | { readonly type: "result"; readonly result: unknown }
  /** The task has ended. If `isStopped`, it may be incomplete, and the worker does no further one. */
  | { readonly type: "end"; readonly isStopped: boolean }
  /** The task has failed. */
  | { readonly type: "error"; readonly exitCode: number; readonly text: string };

/** The name of the file in the inbox that holds the message with this number, counted from 0. */
export function messageFile(number: number): string {
  return `${number}.json`;
}

/** A record as a line of the log, without the line break. Records are counted from 0. */
export function recordLine(number: number, record: WorkerRecord): string {
  return `faultline-record ${number} ${JSON.stringify(record)}`;
}

/** Returns null for a truncated record, and for any other output of the container. */
export function parseRecordLine(line: string): { readonly number: number; readonly record: WorkerRecord } | null {
  const [, number, json] = RECORD.exec(line) ?? [];
  if (json === undefined) return null;
  try {
    return { number: Number(number), record: JSON.parse(json) as WorkerRecord };
  } catch {
    return null;
  }
}
