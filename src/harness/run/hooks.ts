/** The interfaces through which a run reports progress and is interrupted. */
import type { StopSignal } from "../model/events.ts";

/** Receives a run's progress messages. */
export interface Progress {
  /** Prints a permanent line, such as the start of a phase or a fault. */
  log(text: string): void;
  /** Updates the transient status line. Called frequently. */
  status(text: string): void;
  /** Clears the status line. */
  end(): void;
}

/** Lets the caller stop a run, gracefully or by force. */
export interface Interruption {
  /** Aborted to request a graceful stop: the run heals its faults, stops the cluster and saves its results. */
  readonly signal: AbortSignal;
  readonly by: StopSignal | null;
  /** Resolves to force a stop: all processes are killed immediately. */
  readonly again: Promise<StopSignal>;
}
