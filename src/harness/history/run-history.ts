/** A whole history in memory: the input of every check. */
import type { RunEvent } from "../model/events.ts";
import type {
  CallRecord,
  CompactionRecord,
  CustomRecord,
  HistoryHeader,
  IdentityRecord,
  LeaseRecord,
  ListRecord,
  LockRecord,
  OperationRecord,
  WatchEventRecord,
  WatcherRecord,
} from "../model/history.ts";
import type { Operations } from "./operations.ts";
import type { WatchEvents } from "./watch-events.ts";

/** A run's history as checks receive it. Operations and watch events are in columns; `record(row)` returns one. */
export interface RunHistory extends Omit<RunRecords, "operations" | "watchEvents"> {
  readonly operations: Operations;
  readonly watchEvents: WatchEvents;
}

/** A run's history as plain records. An absent list is empty. */
export interface RunRecords {
  readonly header: HistoryHeader;
  readonly operations: readonly OperationRecord[];
  readonly watchEvents: readonly WatchEventRecord[];
  readonly watchers: readonly WatcherRecord[];
  readonly leases: readonly LeaseRecord[];
  /** Phases, faults, leader changes and crashes. */
  readonly events: readonly RunEvent[];
  /** Whether the file breaks off, so that it may lack requests that were in flight. Default: no. */
  readonly isTruncated?: boolean;
  readonly calls?: readonly CallRecord[];
  readonly identities?: readonly IdentityRecord[];
  readonly lists?: readonly ListRecord[];
  readonly compactions?: readonly CompactionRecord[];
  readonly locks?: readonly LockRecord[];
  /** Plugins' entries, in the order in which they were recorded. */
  readonly custom?: readonly CustomRecord[];
}
