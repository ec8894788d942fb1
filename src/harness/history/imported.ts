/** What the importers make of other tools' histories: operations with real-time intervals and source locations. */
import type { CallRecord, CompactionRecord, LeaseRecord, WatchEventRecord, WatcherRecord } from "../model/history.ts";
import type { SourceLine } from "../model/verdict.ts";

export interface ImportedOperation<Action> {
  readonly action: Action;
  /** Call time. Times only order the operations of one history, and have no unit. */
  readonly start: number;
  /** Return time, or null if the outcome is unknown: the operation may take effect at any later time, or never. */
  readonly end: number | null;
  /** The line of the invocation. */
  readonly source: SourceLine;
  /** The line of the completion, in formats that record it separately. */
  readonly completionLine?: number;
}

/** An operation on a compare-and-set register. Values are canonical EDN. */
export type RegisterAction =
  | { readonly kind: "read" | "write"; readonly value: string }
  | { readonly kind: "cas"; readonly expected: string; readonly value: string };

/**
 * An operation on a register that counts its writes, as in Jepsen's etcd test. `version` is the one that was read or
 * created; null if it is not known.
 */
export type VersionedAction = RegisterAction & { readonly version: number | null };

/** An operation on a string in Porcupine's key-value model. */
export interface StringAction {
  readonly kind: "get" | "put" | "append";
  readonly value: string;
}

/** The operations of each independent key. Keys are canonical EDN, or `SINGLE_REGISTER`. */
export type KeyedOperations<Action> = ReadonlyMap<string, readonly ImportedOperation<Action>[]>;

/** The key of a history that has only one register. */
export const SINGLE_REGISTER = "";

export type StoreRecord = CallRecord | LeaseRecord | CompactionRecord | WatchEventRecord | WatcherRecord;

/** A record of a report of etcd's robustness tests, with the line at which its operation or watch starts. */
export interface ReportEntry {
  readonly record: StoreRecord;
  readonly source: SourceLine;
}

export type ImportedHistory = {
  /** Reasons why the history cannot pass: parts that are missing, or that the importer does not read. */
  readonly doubts: readonly string[];
} & (
  | { readonly model: "register"; readonly keys: KeyedOperations<RegisterAction> }
  | { readonly model: "versioned-register"; readonly keys: KeyedOperations<VersionedAction> }
  | { readonly model: "key-value"; readonly keys: KeyedOperations<StringAction> }
  | {
      readonly model: "etcd";
      readonly entries: readonly ReportEntry[];
      /** False for a single file, and for a folder with a gap in its clients' numbers. */
      readonly hasAllClients: boolean;
    }
);

/** Shortens a key or value from the input for a message. */
export function excerpt(text: string): string {
  return text.length <= 80 ? text : `${text.slice(0, 38)}…${text.slice(-38)}`;
}
