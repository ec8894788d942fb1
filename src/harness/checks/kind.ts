import type { Operations } from "../history/operations.ts";
import type { WatchEvents } from "../history/watch-events.ts";
import type { RunEvent } from "../model/events.ts";
import type {
  CompactionRecord,
  HistoryHeader,
  LeaseRecord,
  ListRecord,
  LockRecord,
  OperationRecord,
  WatchEventRecord,
  WatcherRecord,
} from "../model/history.ts";
import type { CheckResult } from "../model/verdict.ts";
import type { CheckWords } from "../plan/checks.ts";
import type { Budget } from "./linearizable/partitions.ts";

/** A promise that a run is held to: one file, and one line in the catalogue. */
export interface CheckKind extends CheckWords {
  /** Its heading on the page. */
  readonly label: string;
  /** What a run lacks in which it has judged nothing: "No write was acknowledged". */
  readonly nothing: string;
  /** The rules that `CheckResult.rules` can name. Absent: the check is a single rule. */
  readonly rules?: readonly string[];
  /** It needs more than a history has: what the run waited for, or what members said in the end. */
  readonly needsEvents?: true;
  /** It learns from every key's being read through every member at the end, which takes a while where there are many. */
  readonly needsFinalReads?: true;
  judge(records: RunTables, options: CheckOptions): CheckResult;
  /** Asks the members when everything has healed and they agree; the answer is kept in the run's events. */
  observe?(members: ObservedMembers): Promise<Observation>;
}

/** What a check may ask of a cluster in the end. */
export interface ObservedMembers {
  revisions(): Promise<Readonly<Record<string, number | null>>>;
  servesStrangers(): Promise<Readonly<Record<string, boolean | null>>>;
  hashes(revision: number): Promise<Readonly<Record<string, string | null>>>;
}

/** What each member said, and a sentence for people: kept as an event, which the check finds again when it judges. */
export type Observation = Pick<Extract<RunEvent, { kind: "observed" }>, "members" | "text">;

/** All that the checks look at. */
export interface RunTables extends Omit<RunRecords, "operations" | "watchEvents"> {
  readonly operations: Operations;
  readonly watchEvents: WatchEvents;
}

/** The same as it stands in a history. */
export interface RunRecords {
  readonly header: HistoryHeader;
  readonly operations: readonly OperationRecord[];
  readonly watchEvents: readonly WatchEventRecord[];
  readonly watchers: readonly WatcherRecord[];
  readonly leases: readonly LeaseRecord[];
  readonly events: readonly RunEvent[];
  /** Absent: nobody listed or compacted. */
  readonly lists?: readonly ListRecord[];
  readonly compactions?: readonly CompactionRecord[];
  /** Absent: nobody asked for a lock. */
  readonly locks?: readonly LockRecord[];
}

export interface CheckOptions {
  /** For a search. */
  readonly budget: Budget;
  /** Leases the plan holds. */
  readonly leases: number;
  /** Somebody compacted whom the records do not name: who is told that a revision is compacted may have been told the truth. */
  readonly othersCompact: boolean;
  /** All answered operations took effect in one order, serializable reads too: then no part of them has to be put in order again. */
  readonly isAllInOrder: () => boolean;
}
