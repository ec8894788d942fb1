/**
 * The interface of the two ways in which a run keeps its history: whole (whole/), or in epochs that are checked as it
 * goes (epochs/). Both get their verdict from evaluate/, which knows neither.
 */

import type { OnProgress } from "../checks/progress.ts";
import type { RecordLists } from "../history/record-lists.ts";
import type { Recorder } from "../history/recorder.ts";
import type { Invocation } from "../invocation.ts";
import type { HealthyPeriod } from "../metrics/degradation.ts";
import type { AccountEntry } from "../model/account.ts";
import type { RunEvent } from "../model/events.ts";
import type { CustomRecord, HistoryHeader } from "../model/history.ts";
import type { Plan } from "../model/plan.ts";
import type { Samples } from "../model/samples.ts";
import type { Verdict } from "../model/verdict.ts";
import type { Registry } from "../registry.ts";
import type { Measurements, Recorded } from "./evaluate/samples.ts";
import type { Journal } from "./journal.ts";
import type { LogWatch } from "./observe/logged-failures.ts";

export interface HistoryLayout {
  /** Starts to store the history of a load that is about to begin. Throws system errors. */
  record(options: RecordingOptions): Recording;
  /**
   * Checks a stored run again, and writes nothing into its folder. A killed run cannot pass. Rejects with `RunError`,
   * `RunFileError` or a system error.
   */
  check(folder: string, registry: Registry, onProgress?: OnProgress): Promise<CheckedRun>;
  /** Like `check`, for a killed run. It leaves out what the run has already checked. */
  checkKilled(folder: string, registry: Registry): Promise<CheckedRun>;
}

export interface CheckedRun {
  readonly verdict: Verdict;
  /** The files of a finished run that a killed one lacks. */
  readonly remains?: { readonly events: readonly RunEvent[]; readonly samples: Samples };
  /** Set if the folder has lost files, so that the verdict must not replace the stored one. */
  readonly isPartial?: true;
}

export interface RecordingOptions {
  readonly folder: string;
  readonly plan: Plan;
  readonly registry: Registry;
  readonly header: HistoryHeader;
  readonly recorder: Recorder;
  readonly journal: Journal;
  /** Absent for an external cluster. */
  readonly logs?: LogWatch | undefined;
  /** Writes no report while the run goes on. Default: false. */
  readonly noPage?: boolean | undefined;
  /** For the commands in that report. Default: `BY_NAME`. */
  readonly invocation?: Invocation | undefined;
  /** Follows the checks that remain when the load has ended. */
  readonly onProgress?: OnProgress | undefined;
  /** Returns what has been measured so far. */
  readonly measure: () => Measurements;
  /** Receives the custom entries before they leave memory. */
  readonly onCustom: (records: readonly CustomRecord[]) => void;
}

/** The history of a live run. Its owner must call `finish` or `abandon`, and then `close`. */
export interface Recording {
  /** The period before the first fault. Undefined as long as the recorder has it. */
  healthyPeriod(): HealthyPeriod | null | undefined;
  /** Call it when every request has ended. */
  endLoad(): void;
  /** Completes the history's files, and measures the run. Rejects with `RunError` if it can get no verdict. */
  finish(recorded: Recorded): Promise<FinishedRecording>;
  /** Closes the files after an error of the run. Rejects with any write error. */
  abandon(): Promise<void>;
  /** Ends any thread that the recording has started. */
  close(): Promise<void>;
}

export interface FinishedRecording {
  readonly samples: Samples;
  /** The account of requests, unless it has been stored with the history. */
  readonly account?: readonly AccountEntry[];
  /** The records besides operations and watch events, if all of them are still in memory. */
  readonly records?: Omit<HistoryHeader, "watchers"> & RecordLists;
  /** The errors of writing the history, which the verdict does not depend on. */
  readonly writeErrors: readonly unknown[];
  /** May take minutes, so store the samples first. */
  check(): Verdict;
}
