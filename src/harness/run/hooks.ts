/** How a run reports progress and is interrupted, and the errors that an interrupt becomes. */
import type { StopSignal } from "../model/events.ts";
import { RunError } from "./error.ts";

/** Receives a run's progress messages. */
export interface Progress {
  /** Prints a permanent line, such as the start of a phase or a fault. `atNs` dates it; default: now. */
  log(text: string, atNs?: number): void;
  /** Updates the transient status line. Called frequently. */
  status(text: string): void;
  /** Clears the status line. */
  end(): void;
  /**
   * Dates the following lines by a run's clock, which reads `nowNs`, or null before its load. Absent where lines have
   * no time, or that of a whole series.
   */
  setClock?(nowNs: number | null): void;
}

/** Lets the caller stop a run, gracefully or by force. */
export interface Interruption {
  /** Aborted to request a graceful stop: the run heals its faults, stops the cluster and saves its results. */
  readonly signal: AbortSignal;
  readonly by: StopSignal | null;
  /** Resolves to force a stop: all processes are killed immediately. */
  readonly again: Promise<StopSignal>;
}

/** Throws `RunError` after the first signal. `before` completes "interrupted before", as "the load started" does. */
export function throwIfInterrupted({ by }: Interruption, before: string): void {
  if (by !== null) throw new RunError(`interrupted before ${before}`, by);
}

/** Awaits `work`. A signal ends every wait early, so a failure after one is reported as the interrupt. */
export async function unlessInterrupted<Result>(
  work: Promise<Result>,
  interruption: Interruption,
  before: string,
): Promise<Result> {
  try {
    return await work;
  } catch (error) {
    throwIfInterrupted(interruption, before);
    throw error;
  }
}

/**
 * Awaits `work`, but on the second signal only `kill`, and then rejects with `RunError`. `aftermath` tells the user
 * what is lost or left.
 */
export async function unlessForced<Result>(
  work: Promise<Result>,
  { again }: Interruption,
  { kill, aftermath }: { readonly kill?: () => unknown; readonly aftermath?: string } = {},
): Promise<Result> {
  // The race resolves without the result, which `again` would otherwise keep in memory until the command ends.
  const signal = await Promise.race([work.then(() => null), again]);
  if (signal === null) return await work;
  await kill?.();
  throw new RunError(aftermath === undefined ? "stopped immediately" : `stopped immediately; ${aftermath}`, signal);
}
