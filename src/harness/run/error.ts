/** The error that ends a run without a result, and its exit code. */

import type { StopSignal } from "../model/events.ts";
import { EnvironmentError, EXIT, isSystemError, SIGNAL_EXITS } from "../model/exit.ts";
import { PlanError } from "../plan/error.ts";
import { RunFileError } from "../stored/run-file-error.ts";

/**
 * A one-line reason why a run has no result. `kind` selects the exit code: a failure keeps its code even if the
 * report could not be written.
 */
export class RunError extends Error {
  override readonly name = "RunError";
  readonly kind: keyof typeof EXIT | StopSignal;
  constructor(message: string, kind: RunError["kind"], options?: ErrorOptions) {
    super(message, options);
    this.kind = kind;
  }
}

/** For the library, whose callers know only `RunError`. Returns any other error as it is. */
export function asRunError(error: unknown): unknown {
  return error instanceof EnvironmentError || isSystemError(error) ? new RunError(error.message, "environment") : error;
}

/** The exit code of a system error, or one that the harness throws on purpose. Null for any other, which is a bug. */
export function exitCodeOfError(error: unknown): number | null {
  if (error instanceof PlanError || error instanceof RunFileError) return EXIT.usage;
  if (error instanceof EnvironmentError || isSystemError(error)) return EXIT.environment;
  if (!(error instanceof RunError)) return null;
  return error.kind in EXIT
    ? EXIT[error.kind as keyof typeof EXIT]
    : SIGNAL_EXITS[error.kind as keyof typeof SIGNAL_EXITS];
}
